"""Query a slow source once per `pollInterval`, and reuse its results in the rounds between."""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Sequence
from typing import Final

from gossip_price.adapters.sources.schedule import Observation
from gossip_price.ports import Clock
from gossip_price.pricing.quotes import Quote, QuoteResult, SourceError, get_quote, is_unlisted
from gossip_price.pricing.reasons import Reason
from gossip_price.proofs.types import Now

#: The longest delay before a failed poll is repeated.
REPEAT_MS_MAX: Final = 3_600_000
#: A poll that missed its deadline is repeated once this soon, while its connection is still open.
LATE_REPEAT_MS_MAX: Final = 10_000
_UNANSWERED: Final = SourceError(Reason.TIMEOUT, "no response to the last poll")

Query = Callable[[Sequence[str], dict[str, QuoteResult], Observation], Coroutine[None, None, None]]
"""Queries a source for pairs, and adds each result to the dictionary as it arrives."""


class Poller:
    """Calls `query` in the first round of each interval, when a quote expires and after a failure.

    Intervals are counted from the Unix epoch, so that all members read the source in the same round
    and agree on its price. A quote is reused until it is `max_age_ms` old, also while polls fail.
    """

    def __init__(self, query: Query, interval_s: int, max_age_ms: int, clock: Clock) -> None:
        self._query = query
        self._interval_ms = interval_s * 1_000
        self._max_age_ms = max_age_ms
        self._clock = clock
        #: The interval and the pairs of the last poll, and its results.
        self._polled: tuple[int, tuple[str, ...]] | None = None
        self._results: dict[str, QuoteResult] = {}
        #: Each pair's last quote. This and all other times are monotonic.
        self._quotes: dict[str, tuple[Quote, int]] = {}
        #: The pairs that have ever had a quote. If one is unlisted, that may be a passing fault.
        self._quoted: set[str] = set()
        #: The pairs that the last poll failed for, since when, and when to repeat it.
        self._failed: set[str] = set()
        self._failed_ms = self._repeat_ms = 0
        self._is_repeated_soon = False

    async def query(
        self, pairs: Sequence[str], results: dict[str, QuoteResult], observation: Observation
    ) -> None:
        """Add the kept results to `results`, and replace them by new ones if a poll is due."""
        now = self._clock.now()
        poll = now.wall_ms // self._interval_ms, tuple(pairs)
        kept = {pair: self._quotes[pair] for pair in pairs if pair in self._quotes}
        self._quotes = {pair: one for pair, one in kept.items() if self._is_current(*one, now)}
        is_expired = len(self._quotes) < len(kept)
        is_repeat = self._failed and now.mono_ms >= self._repeat_ms
        results.update({pair: quote for pair, (quote, _) in self._quotes.items()})
        if poll == self._polled and not is_expired and not is_repeat:
            results.update(self._results | results)
            return
        new: dict[str, QuoteResult] = {}
        try:
            await self._query(pairs, new, observation)
        finally:  # also when the observation's deadline cancels the query
            self._polled = poll
            self._results = new
            self._keep(pairs, now.mono_ms)
            results.update(new | {pair: quote for pair, (quote, _) in self._quotes.items()})

    def find_fetched_ms(self, pair: str) -> int | None:
        """Return when the pair's quote was polled (monotonic), or None if none is kept."""
        return self._quotes[pair][1] if pair in self._quotes else None

    def find_covered(self) -> dict[str, SourceError]:
        """Return the errors of the last poll for the pairs that reuse an earlier quote."""
        results = {pair: self._results.get(pair, _UNANSWERED) for pair in self._quotes}
        return {pair: one for pair, one in results.items() if isinstance(one, SourceError)}

    def _is_current(self, quote: Quote, polled_ms: int, now: Now) -> bool:
        age_ms = now.mono_ms - polled_ms if quote.time_ms is None else now.wall_ms - quote.time_ms
        return age_ms <= self._max_age_ms

    def _keep(self, pairs: Sequence[str], mono_ms: int) -> None:
        """Keep a poll's quotes, and schedule its repetition if it failed for any pair."""
        failed = set(pairs)
        for pair, result in self._results.items():
            if isinstance(result, Quote):
                self._quotes[pair] = result, mono_ms
                self._quoted.add(pair)
            elif is_unlisted(result) or get_quote(result):
                self._quotes.pop(pair, None)  # the market itself is gone or dead
            is_unknown = is_unlisted(result) and pair not in self._quoted
            if (isinstance(result, Quote) and not result.wide) or is_unknown:
                failed.discard(pair)
        if failed != self._failed:
            self._failed = failed
            self._failed_ms = mono_ms
        is_late = not self._results.keys() >= set(pairs)
        self._is_repeated_soon = is_late and not self._is_repeated_soon
        limit_ms = LATE_REPEAT_MS_MAX if self._is_repeated_soon else REPEAT_MS_MAX
        # A brief failure is repeated in the next round, and a lasting one spends little quota.
        self._repeat_ms = mono_ms + min((mono_ms - self._failed_ms) // 2, limit_ms)
