"""Remember which pairs a source does not list, and decide when to ask for them again."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Final

from gossip_price.pricing.quotes import QuoteResult, SourceError
from gossip_price.pricing.reasons import Reason

#: The longest time for which a pair is not requested.
UNLISTED_MS: Final = 3_600_000
#: The longest pause of requests for all markets. A source that rejects even those is overloaded or
#: blocking this node.
SEARCH_PAUSE_MS_MAX: Final = 60_000
#: A pause is this fraction of the time that the fault has lasted, so a brief one ends at once.
BACKOFF: Final = 0.25
#: Failure reasons that may mean that the source does not list one of the requested pairs.
_POSSIBLY_UNLISTED: Final = frozenset({Reason.HTTP_4XX, Reason.MISSING_PATH, Reason.NOT_A_NUMBER})


def is_refusal(results: Collection[QuoteResult]) -> bool:
    """Return whether all results of a request failed in a way that suggests an unlisted pair."""
    return bool(results) and all(
        isinstance(one, SourceError) and one.reason in _POSSIBLY_UNLISTED for one in results
    )


class Unlisted:
    """One source's unlisted pairs. Times are monotonic.

    Some sources reject a whole batch for one unlisted pair. A *search* then requests all their
    markets to find it.
    """

    def __init__(self) -> None:
        #: The error of each pair that should not be requested now.
        self.errors: dict[str, SourceError] = {}
        #: The earliest time for the next search.
        self.search_from_ms = 0.0
        #: Whether a search is waiting for the rate limit. It gets the next turn.
        self.is_search_due = False
        self._until_ms: dict[str, float] = {}
        #: For each pair that the source has quoted, since when it is missing, or None.
        self._missing_ms: dict[str, int | None] = {}
        self._refused_ms: int | None = None

    @property
    def quoted(self) -> Collection[str]:
        """The pairs that the source has ever quoted."""
        return self._missing_ms.keys()

    def expire(self, pairs: Iterable[str], now_ms: int) -> dict[str, SourceError]:
        """Forget and return the errors of those `pairs` that are due for another request."""
        due = [pair for pair in self.errors.keys() & pairs if now_ms >= self._until_ms[pair]]
        return {pair: self.errors.pop(pair) for pair in due}

    def end_pause(self, pairs: Iterable[str]) -> None:
        """Make unlisted pairs due for another request."""
        self._until_ms.update(dict.fromkeys(pairs, 0))

    def update(self, results: Mapping[str, QuoteResult], now_ms: int) -> None:
        """Record which pairs a response or a stream has listed, and which it has not."""
        for pair, result in results.items():
            if not isinstance(result, SourceError) or result.quote:
                self.errors.pop(pair, None)
                self._missing_ms[pair] = self._refused_ms = None
            elif result.reason is Reason.UNLISTED:
                # A node that has just started cannot know what was quoted, so it asks twice.
                pause_ms: float = UNLISTED_MS if pair in self._until_ms else 0
                if pair in self._missing_ms:
                    since_ms = self._missing_ms[pair] = self._missing_ms[pair] or now_ms
                    pause_ms = min(UNLISTED_MS, (now_ms - since_ms) * BACKOFF)
                self.errors[pair] = result
                self._until_ms[pair] = now_ms + pause_ms

    def pause_search(self, now_ms: int) -> None:
        """Record that the source has rejected a search."""
        self._refused_ms = self._refused_ms or now_ms
        pause_ms = min((now_ms - self._refused_ms) * BACKOFF, SEARCH_PAUSE_MS_MAX)
        self.search_from_ms = now_ms + pause_ms
