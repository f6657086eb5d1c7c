"""Keep a source's latest results, for the rounds in which its rate limit allows no request."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

from gossip_price.adapters.sources.throttle import Throttle
from gossip_price.adapters.sources.unlisted import Unlisted
from gossip_price.markets.sources import Request, Source
from gossip_price.ports import Clock
from gossip_price.pricing.dead_markets import Freshness
from gossip_price.pricing.quotes import Quote, QuoteResult, SourceError
from gossip_price.pricing.reasons import Reason

_UNANSWERED: Final = SourceError(Reason.TIMEOUT, "no response to the last request")


class RecentResults:
    """What one source has said, by response or stream. `unlisted` has the pairs that it lacks."""

    def __init__(
        self, source: Source, freshness: Freshness, throttle: Throttle, clock: Clock
    ) -> None:
        self.unlisted = Unlisted()
        self._is_limited = source.limit is not None
        self._freshness = freshness
        self._throttle = throttle
        self._clock = clock
        #: Each pair's last result, and when it was read (monotonic).
        self._results: dict[str, tuple[QuoteResult, int]] = {}
        #: The error of each of those pairs that has failed since.
        self._failures: dict[str, SourceError] = {}

    def keep(self, pairs: Iterable[str]) -> None:
        """Forget the results of all other pairs."""
        self._results = {pair: self._results[pair] for pair in pairs if pair in self._results}
        for pair in self._failures.keys() - self._results.keys():
            del self._failures[pair]

    def remember(self, results: Mapping[str, QuoteResult], origin_ms: int) -> None:
        """Keep what the source said at `origin_ms` for later rounds."""
        self.unlisted.update(results, self._clock.now().mono_ms)
        if not self._is_limited:
            return
        for pair, result in results.items():
            self._failures.pop(pair, None)
            # A late response may have been overtaken.
            if pair not in self._results or self._results[pair][1] <= origin_ms:
                self._results[pair] = (result, origin_ms)

    def record_failures(self, results: Mapping[str, QuoteResult]) -> None:
        """Keep the errors among the final `results` of a query. A missing result is a timeout."""
        for pair in self._results:
            result = results.get(pair, _UNANSWERED)
            if isinstance(result, SourceError):
                self._failures[pair] = result

    def find_covered(self, results: Mapping[str, QuoteResult]) -> dict[str, SourceError]:
        """Return the errors that still apply, although `results` reuses an earlier quote."""
        failures = self._failures.items()
        return {pair: error for pair, error in failures if isinstance(results.get(pair), Quote)}

    def find_fetched_ms(self, pair: str) -> int | None:
        """Return when the pair's last result was read (monotonic), or None if none is kept."""
        return self._results[pair][1] if pair in self._results else None

    def lasts(self, request: Request, duration_s: float) -> bool:
        """Return whether a request has results that will be within `maxAge` for that long."""
        oldest_ms = self._clock.now().mono_ms + duration_s * 1_000 - self._freshness.max_age_ms
        kept = (self._results.get(reading.pair) for reading in request.readings)
        return all(one is not None and one[1] >= oldest_ms for one in kept)

    def reuse(self, request: Request, oldest_ms: float) -> dict[str, QuoteResult]:
        """Return the earlier results for a request's pairs, up to that age and `maxAge`."""
        if self._throttle.get_pause_s():
            return {}  # the pause must show as the source's failure
        now = self._clock.now()
        age_max_ms = min(oldest_ms, self._freshness.max_age_ms)
        reused = {}
        for pair in self._results.keys() & {reading.pair for reading in request.readings}:
            result, origin_ms = self._results[pair]
            age_ms = now.mono_ms - origin_ms
            if age_ms <= age_max_ms:
                reused[pair] = self._freshness.recheck(pair, result, age_ms, now)
        return reused
