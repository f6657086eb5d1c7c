"""Query a slow source once per `pollInterval`, and reuse its results in the rounds between."""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Sequence

from gossip_price.adapters.sources.response import Quote, QuoteResult, SourceError, get_quote
from gossip_price.adapters.sources.retries import TRANSIENT, Retries
from gossip_price.core.types import Now
from gossip_price.ports import Clock

Query = Callable[[Sequence[str], dict[str, QuoteResult], Retries], Coroutine[None, None, None]]
"""Queries a source for pairs, and adds each result to the dictionary as it arrives."""


class Poller:
    """Calls `query` in the first round of each interval, and in every round until it has succeeded.

    Intervals are counted from the Unix epoch, so that all members read the source in the same round
    and agree on its price. A quote is reused until it is `max_age_ms` old, also while polls fail.
    """

    def __init__(self, query: Query, interval_s: int, max_age_ms: int, clock: Clock) -> None:
        self._query = query
        self._interval_ms = interval_s * 1_000
        self._max_age_ms = max_age_ms
        self._clock = clock
        #: The interval and the pairs of the last poll, if it succeeded.
        self._polled: tuple[int, tuple[str, ...]] | None = None
        #: Each pair's last result from a readable response, and when it was requested (monotonic).
        self._kept: dict[str, tuple[QuoteResult, int]] = {}

    async def query(
        self, pairs: Sequence[str], results: dict[str, QuoteResult], retries: Retries
    ) -> None:
        """Add the kept results to `results`, and replace them by new ones if a poll is due."""
        now = self._clock.now()
        self._kept = {pair: self._kept[pair] for pair in pairs if pair in self._kept}
        results.update({pair: self._check_age(*kept, now) for pair, kept in self._kept.items()})
        poll = now.wall_ms // self._interval_ms, tuple(pairs)
        if poll == self._polled:
            return
        new: dict[str, QuoteResult] = {}
        try:
            await self._query(pairs, new, retries)
        finally:  # also when the observation's deadline cancels the query
            is_readable = any(map(get_quote, new.values()))
            final = {pair: one for pair, one in new.items() if is_readable and _is_final(one)}
            self._kept |= {pair: (one, now.mono_ms) for pair, one in final.items()}
            self._polled = poll if len(final) == len(pairs) else None
            for pair, one in new.items():
                if pair in final or not isinstance(results.get(pair), Quote):
                    results[pair] = one

    def _check_age(self, result: QuoteResult, polled_ms: int, now: Now) -> QuoteResult:
        if isinstance(result, SourceError):
            return result
        age_ms = now.mono_ms - polled_ms if result.time_ms is None else now.wall_ms - result.time_ms
        if age_ms <= self._max_age_ms:
            return result
        return SourceError(
            "stale", f"the last polled price is {age_ms // 1_000} s old", quote=result
        )


def _is_final(result: QuoteResult) -> bool:
    return isinstance(result, Quote) or result.reason not in (*TRANSIENT, "rate_limit")
