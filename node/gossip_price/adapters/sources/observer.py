"""The HTTP implementation of `PriceSource`.

It queries all sources concurrently and aggregates their quotes into one price per pair.
"""

from __future__ import annotations

import asyncio
import random
from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import suppress
from decimal import Decimal
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple

import httpx

from gossip_price.adapters.sources.chain import ChainClient
from gossip_price.adapters.sources.client import GOOD, QuoteResult, SourceClient
from gossip_price.adapters.sources.failures import Failures
from gossip_price.adapters.sources.fetch import make_client, make_tls
from gossip_price.adapters.sources.pricing import (
    Aggregate,
    QuoteResults,
    aggregate,
    compute_median,
    convert,
    derive,
)
from gossip_price.adapters.sources.response import Quote, SourceError, to_units
from gossip_price.adapters.sources.stream import StreamClient
from gossip_price.core.types import SourcePrice
from gossip_price.network.conversions import (
    ARITHMETIC,
    Derived,
    find_factors,
    multiply,
    order_derived,
)
from gossip_price.network.coverage import (
    find_coverage_problem,
    list_requested_pairs,
    resolve_derived,
)
from gossip_price.network.price_bounds import UNBOUNDED, PriceBounds
from gossip_price.network.sources import Source
from gossip_price.ports import Clock

_ResultsBySource = dict[str, dict[str, QuoteResult]]
"""Results by source name and pair, filled in as responses arrive."""


class Counters(NamedTuple):
    """Counts by (source, outcome), of HTTP requests and of results for individual pairs."""

    requests: Mapping[tuple[str, str], int]
    answers: Mapping[tuple[str, str], int]


class SourceAnswer(NamedTuple):
    """One source's result for one pair in the most recent observation, for display.

    `price` is in units of 10^-18 of the pair's quote currency, or 0 if there is none. `market` is
    the pair that was requested from the source. `time_ms` is the source's timestamp in Unix ms, if
    it gave one. `latency_ms` is the request time, or None for a streamed price. `deviation_bp`
    is the deviation from the median in basis points.

    If the result was not used, `reason` is a metric label, `detail` is a readable explanation and
    `since_ms` is when the failure began, in Unix ms.
    """

    source: str
    pair: str
    market: str
    price: int = 0
    time_ms: int | None = None
    latency_ms: int | None = 0
    deviation_bp: int | None = None
    reason: str = ""
    detail: str = ""
    since_ms: int | None = None


class HttpPriceSource:
    """Observes prices by querying several HTTP sources and taking the median.

    A price needs valid quotes from `min_sources` sources. `derived` pairs are computed from other
    pairs instead of being requested. `pairs` are the pairs known at startup, and are used to
    validate the configuration. A quote is discarded if it is outside its pair's `bounds` or if its
    timestamp is more than `max_age_s` in the past or future.

    Each attempt takes at most `timeout_s`. `proxy` is a URL, and `ca_file` contains additional CA
    certificates. WebSocket streams are opened only if `may_stream` is true. `jitter` returns random
    numbers in [0, 1) for retry jitter, and `sleep` waits between attempts.

    Raises ValueError if the configuration is unusable.
    """

    def __init__(
        self,
        sources: Sequence[Source],
        *,
        min_sources: int,
        max_age_s: float,
        timeout_s: float,
        clock: Clock,
        pairs: Sequence[str] = (),
        derived: Derived = MappingProxyType({}),
        bounds: Mapping[str, PriceBounds] = MappingProxyType({}),
        is_weighted: bool = False,
        may_stream: bool = True,
        proxy: str | None = None,
        ca_file: Path | None = None,
        jitter: Callable[[], float] = random.random,
        sleep: Callable[[float], Awaitable[None]] = asyncio.sleep,
    ) -> None:
        names = [source.name for source in sources]
        if len(set(names)) != len(names):
            raise ValueError(f"source names must be unique, got {names}")
        if not 1 <= min_sources <= len(sources):
            raise ValueError(
                f"min_sources must be between 1 and the number of sources ({len(sources)}),"
                f" got {min_sources}"
            )
        if timeout_s <= 0 or max_age_s <= 0:
            raise ValueError(
                f"timeout_s and max_age_s must be positive, got {timeout_s} and {max_age_s}"
            )
        derived = resolve_derived(derived, sources)
        # Fail only if no pair can be priced. Otherwise one unsupported pair from a new epoch would
        # stop the node from restarting.
        problems = [find_coverage_problem((pair,), sources, derived) for pair in pairs]
        if problems and all(problems):
            raise ValueError(problems[0])
        self._sources = tuple(sources)
        #: The number of valid quotes required for a price.
        self.min_sources = min_sources
        #: When the most recent observation finished (Unix ms), or None before the first.
        self.observed_ms: int | None = None
        #: The most recent observation's price or failure reason for each pair.
        self.seen: tuple[SourcePrice, ...] = ()
        self._derived = {pair: find_factors(pair, derived[pair]) for pair in order_derived(derived)}
        self._parts = derived
        self._bounds = bounds
        self._is_weighted = is_weighted
        self._clock = clock
        tls = make_tls(ca_file)
        self._http: httpx.AsyncClient = make_client(proxy, tls)
        self._streams = {
            source.name: StreamClient(
                source,
                source.stream,
                max_age_s=max_age_s,
                timeout_s=timeout_s,
                clock=clock,
                tls=tls,
                proxy=proxy,
            )
            for source in sources
            if may_stream and source.stream is not None
        }
        self._clients: dict[str, SourceClient | ChainClient] = {
            source.name: SourceClient(
                source,
                self._http,
                self._streams.get(source.name),
                max_age_s=max_age_s,
                timeout_s=timeout_s,
                clock=clock,
                jitter=jitter,
                sleep=sleep,
            )
            if source.chain is None
            else ChainClient(source, source.chain, self._http, timeout_s=timeout_s, clock=clock)
            for source in sources
        }
        self._answers: Counter[tuple[str, str]] = Counter()
        self._failures = Failures(names, clock)
        #: The most recent observation's aggregated results, by pair.
        self._newest: Mapping[str, Aggregate] = {}

    @property
    def simulated(self) -> bool:
        """Whether any source provides simulated prices instead of market prices."""
        return any(source.simulated for source in self._sources)

    def get_counters(self) -> Counters:
        """Return the request and result counts by source and outcome. Success is `ok`."""
        requests = {
            (name, outcome): count
            for name, client in self._clients.items()
            for outcome, count in client.requests.items()
        }
        return Counters(requests, dict(self._answers))

    def get_failing_since(self) -> Mapping[str, float]:
        """Return when each source began failing for all pairs (Unix seconds), or 0 if it works."""
        return self._failures.get_failing_since()

    async def aclose(self) -> None:
        """Close all streams and HTTP connections."""
        for stream in self._streams.values():
            await stream.aclose()
        await self._http.aclose()

    async def observe(self, pairs: Sequence[str], deadline_s: float) -> tuple[SourcePrice, ...]:
        """Return each pair's median price across the sources, or price 0 with a failure reason.

        Returns when all sources have responded, or after `deadline_s` with the quotes received so
        far. If no pair has enough quotes by then, waits up to another `deadline_s` until one does.
        """
        all_pairs = list_requested_pairs(pairs, self._sources, self._parts)
        required = list_requested_pairs(pairs, (), self._parts)
        by_source: _ResultsBySource = {
            source.name: _find_unavailable(source, required) for source in self._sources
        }
        requested = {
            # Do not request conversion rates from a source with a fixed base currency: it would
            # return its one price as the rate.
            source.name: _list_requestable(
                source, all_pairs if source.names_base else required, by_source[source.name]
            )
            for source in self._sources
        }
        # A leg is a pair that is only a component of derived pairs. Pairs that serve only as
        # conversion rates are not listed here and need just one quote.
        is_leg = dict.fromkeys(required, True) | dict.fromkeys(pairs, False)

        def is_covered(pair: str) -> bool:
            good = self._list_good(pair, by_source)
            if pair not in is_leg:
                return bool(good)
            return len(good) >= self._count_needed(pair, good, is_leg=is_leg[pair])

        def is_enough(pairs: Collection[str]) -> bool:
            return all(map(is_covered, pairs))

        tasks = [
            asyncio.create_task(client.query(requested[name], by_source[name], is_enough))
            for name, client in self._clients.items()
        ]
        try:
            done = await _wait_for_sources(
                tasks, deadline_s, lambda: any(is_enough([pair]) for pair in required)
            )
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
        for task in done:
            task.result()  # an exception here is a bug, so let it propagate
        too_late = SourceError("timeout", f"no response within {deadline_s:g} s")
        for name, results in by_source.items():
            for pair in requested[name]:
                results.setdefault(pair, too_late)
        self.observed_ms = self._clock.now().wall_ms
        self._newest = self._aggregate_all(all_pairs, by_source, is_leg)
        self._failures.record({pair: one.results for pair, one in self._newest.items()})
        self.seen = tuple(self._newest[pair].seen for pair in pairs)
        return self.seen

    def _count_needed(self, pair: str, good: Collection[str], *, is_leg: bool) -> int:
        """Return the number of quotes that a pair requires, given the sources with a `good` one.

        A contract's rate may have no other source. For a pair that is only a component of others,
        it is therefore enough that all its on-chain sources have a quote.
        """
        on_chain = [
            one.name
            for one in self._sources
            if is_leg and one.chain and not one.find_exclusion(pair)
        ]
        if on_chain and all(name in good for name in on_chain):
            return min(self.min_sources, len(on_chain))
        return self.min_sources

    def _get_bounds(self, pair: str) -> PriceBounds:
        return self._bounds.get(pair, UNBOUNDED)

    def _list_good(self, pair: str, by_source: _ResultsBySource) -> list[str]:
        """List the sources with a usable quote so far. Bounds apply only after conversion."""
        bounds = self._get_bounds(pair)
        return [
            source.name
            for source in self._sources
            if isinstance(result := by_source[source.name].get(pair), Quote)
            and (not bounds.find_violation(result.price) or source.find_rate(pair))
        ]

    def _aggregate(self, pair: str, results: QuoteResults, min_sources: int) -> Aggregate:
        bounds = self._get_bounds(pair)
        return aggregate(pair, results, min_sources, is_weighted=self._is_weighted, bounds=bounds)

    def _aggregate_all(
        self, all_pairs: Sequence[str], by_source: _ResultsBySource, is_leg: Mapping[str, bool]
    ) -> dict[str, Aggregate]:
        """Aggregate the conversion rates first, then the requested pairs, then derived pairs."""
        rates = {
            source.name: {pair: source.find_rate(pair) or "" for pair in by_source[source.name]}
            for source in self._sources
        }
        prices: dict[str, Decimal] = {}
        needed = {rate for given in rates.values() for rate in given.values() if rate}
        for pair in list_requested_pairs(needed, (), self._parts):
            unconverted = {
                name: results[pair]
                for name, results in by_source.items()
                if pair in results and not rates[name][pair]
            }
            if price := self._aggregate(pair, unconverted, 1).price:
                prices[pair] = price
        for pair, factors in self._derived.items():
            if all(factor.pair in prices for factor in factors):
                price = multiply(factors, prices)
                if not self._get_bounds(pair).find_violation(price):
                    prices[pair] = price
        aggregated: dict[str, Aggregate] = {}
        for pair in all_pairs:
            results = {name: given[pair] for name, given in by_source.items() if pair in given}
            converted = convert(results, {name: rates[name][pair] for name in results}, prices)
            one = self._aggregate(pair, converted, 1)
            minimum = self._count_needed(pair, one.seen.sources, is_leg=is_leg.get(pair, False))
            if len(one.seen.sources) < minimum:
                one = self._aggregate(pair, converted, minimum)
            aggregated[pair] = one
            for name, result in one.results.items():
                outcome = result.reason if isinstance(result, SourceError) else GOOD
                self._answers[name, outcome] += 1
        for pair, factors in self._derived.items():
            if all(factor.pair in aggregated for factor in factors):
                aggregated[pair] = derive(pair, factors, aggregated, self._get_bounds(pair))
        return aggregated

    def describe(self, pair: str | None = None) -> tuple[SourceAnswer, ...]:
        """Return each source's result for each pair in the most recent observation.

        If `pair` is given, only that pair, its components and its conversion rates are included.
        """
        all_pairs = (
            self._newest
            if pair is None
            else list_requested_pairs((pair,), self._sources, self._parts)
        )
        described: list[SourceAnswer] = []
        for one in all_pairs:
            if one not in self._newest:
                continue
            median, _, results = self._newest[one]
            quotes = {name: _get_quote(result) for name, result in results.items()}
            received = [quote for quote in quotes.values() if quote is not None]
            if median is None and received:
                median = compute_median(received)
            for name, result in results.items():
                described.append(self._describe(name, one, median, quotes[name], result))
        return tuple(described)

    def _describe(
        self, name: str, pair: str, median: Decimal | None, quote: Quote | None, result: QuoteResult
    ) -> SourceAnswer:
        client = self._clients[name]
        rate = client.source.find_rate(pair)
        market = f"{pair.partition('-')[0]}-{rate.partition('-')[0]}" if rate else pair
        described = SourceAnswer(name, pair, market)
        if quote is not None and median is not None:
            share = ARITHMETIC.divide((quote.price - median) * 10_000, median)
            described = described._replace(
                price=to_units(quote.price),
                time_ms=quote.time_ms,
                latency_ms=None if pair in client.streamed else client.latency_ms,
                deviation_bp=int(share.to_integral_value()),
            )
        if isinstance(result, SourceError):
            since_ms = self._failures.find_since(name, pair)
            described = described._replace(
                reason=result.reason, detail=result.detail, since_ms=since_ms
            )
        return described


def _get_quote(result: QuoteResult) -> Quote | None:
    """Return the quote that the source sent, even if it was rejected."""
    return result.quote if isinstance(result, SourceError) else result


async def _wait_for_sources(
    tasks: Collection[asyncio.Task[None]], deadline_s: float, has_price: Callable[[], bool]
) -> set[asyncio.Task[None]]:
    """Wait up to `deadline_s` for the source tasks, and return those that finished.

    If `has_price` is still false then, wait up to another `deadline_s` for it to become true.
    """
    done, late = await asyncio.wait(tasks, timeout=deadline_s)
    with suppress(TimeoutError):
        async with asyncio.timeout(deadline_s):
            while late and not has_price():
                more, late = await asyncio.wait(late, return_when=asyncio.FIRST_COMPLETED)
                done |= more
    return done


def _list_requestable(
    source: Source, pairs: Sequence[str], unavailable: Collection[str]
) -> tuple[str, ...]:
    """Return the pairs that can be requested from a source.

    This omits those that are `unavailable` or that the source excludes.
    """
    return tuple(
        pair for pair in pairs if pair not in unavailable and not source.find_exclusion(pair)
    )


def _find_unavailable(source: Source, required: Sequence[str]) -> dict[str, QuoteResult]:
    """Return an error for each pair that the source's configuration cannot provide."""
    unavailable: dict[str, QuoteResult] = {}
    is_ambiguous = source.is_ambiguous(required)
    for pair in required:
        if exclusion := source.find_exclusion(pair):
            unavailable[pair] = SourceError("unlisted", exclusion)
        elif is_ambiguous:
            detail = "the source's url and path do not distinguish between the configured pairs"
            unavailable[pair] = SourceError("wrong_pair", detail)
    return unavailable
