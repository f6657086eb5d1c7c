"""What the requests to one source share during one observation."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from math import inf
from typing import Final

from gossip_price.adapters.sources.credentials import Credentials
from gossip_price.adapters.sources.retries import Retries
from gossip_price.pricing.quotes import QuoteResult, SourceError, get_quote

#: Maximum concurrent requests to one source, which matters when each pair has its own URL.
REQUESTS_MAX: Final = 16


@dataclass
class QueryContext:
    """State shared by all requests to one source during one observation."""

    url: str = field(repr=False)
    credentials: Credentials
    results: dict[str, QuoteResult]
    retries: Retries
    #: The errors of the pairs that the source is known not to list, which responses update.
    unlisted: Mapping[str, SourceError]
    #: The pairs for which the stream supplied a quote.
    streamed: set[str] = field(default_factory=set)
    #: The pairs that are requested although they have a quote, which a failure must not replace.
    kept: set[str] = field(default_factory=set)
    #: The age up to which results are reused if the budget allows no request.
    reuse_ms: float = inf
    slots: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(REQUESTS_MAX))

    def detach(self) -> QueryContext:
        """Return a context for a request between observations, which must not change this one."""
        return QueryContext(self.url, self.credentials, {}, self.retries, self.unlisted)

    def keep_quotes(self, results: Mapping[str, QuoteResult]) -> None:
        """Protect the pairs that have a quote in `results` from the failure of a later request."""
        self.kept.update(pair for pair, result in results.items() if get_quote(result))

    def record(self, updates: Mapping[str, QuoteResult]) -> None:
        """Add results to the observation.

        Streamed quotes are never overwritten. A pair that is cached as unlisted keeps that reason
        even if the request fails in another way.
        """
        if not (self.streamed or self.kept or self.unlisted):
            self.results.update(updates)
            return
        for pair, result in updates.items():
            if pair not in self.streamed and (pair not in self.kept or get_quote(result)):
                self.results[pair] = self.unlisted.get(pair, result)

    def hide(self, text: str) -> str:
        """Return `text` with credentials redacted, since servers may echo them in errors."""
        return self.credentials.hide(text, self.url)

    def hide_quoted(self, error: SourceError) -> SourceError:
        """Redact a quoted response, but not the words before it, which the URL may also contain."""
        hidden = re.sub(r"""(?s)(?<!\w)['"].*""", lambda found: self.hide(found[0]), error.detail)
        return SourceError(
            error.reason, hidden, retry_after_s=error.retry_after_s, quote=error.quote
        )
