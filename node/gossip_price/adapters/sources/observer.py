"""The HTTP implementation of `PriceSource`.

It queries all sources concurrently and aggregates their quotes into one price per pair.
"""

from __future__ import annotations

import asyncio
import random
import ssl
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import suppress
from decimal import Decimal
from itertools import filterfalse
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple

import httpx

from gossip_price.adapters.sources.client import QuoteResult, SourceClient
from gossip_price.adapters.sources.failures import Failures
from gossip_price.adapters.sources.fetch import make_client, make_tls
from gossip_price.adapters.sources.plan import Plan
from gossip_price.adapters.sources.pricing import (
    Aggregate,
    aggregate,
    compute_median,
    convert,
    derive,
    price_directly,
)
from gossip_price.adapters.sources.response import Quote, SourceError, to_units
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
from gossip_price.network.price_policy import UNBOUNDED, PriceBounds
from gossip_price.network.sources import Source
from gossip_price.ports import Clock

if TYPE_CHECKING:  # these load pydantic and websockets, so only the sources that need them do
    from gossip_price.adapters.sources.chain import ChainClient
    from gossip_price.adapters.sources.stream import StreamClient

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
        if pairs and all(find_coverage_problem((pair,), sources, derived) for pair in pairs):
            raise ValueError(find_coverage_problem(pairs[:1], sources, derived))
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
        # Without the CA bundle, which takes 1 MB, the context trusts no server.
        is_plain = ca_file is None and not _uses_tls(sources, proxy)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT) if is_plain else make_tls(ca_file)
        self._http: httpx.AsyncClient = make_client(proxy, tls)
        self._streams: dict[str, StreamClient] = {}
        self._clients: dict[str, SourceClient | ChainClient] = {}
        for source in sources:
            if may_stream and source.stream is not None:
                from gossip_price.adapters.sources import stream  # noqa: PLC0415  # see the imports

                self._streams[source.name] = stream.StreamClient(
                    source,
                    source.stream,
                    max_age_s=max_age_s,
                    timeout_s=timeout_s,
                    clock=clock,
                    tls=tls,
                    proxy=proxy,
                )
            if source.chain is not None:
                from gossip_price.adapters.sources import chain  # noqa: PLC0415  # see the imports

                self._clients[source.name] = chain.ChainClient(
                    source, source.chain, self._http, timeout_s=timeout_s, clock=clock
                )
                continue
            self._clients[source.name] = SourceClient(
                source,
                self._http,
                self._streams.get(source.name),
                max_age_s=max_age_s,
                timeout_s=timeout_s,
                clock=clock,
                jitter=jitter,
                sleep=sleep,
            )
        self._plan = Plan((), sources, derived)
        self._failures = Failures(names, clock)
        #: The most recent observation's pairs, each with its aggregate or its direct quote.
        self._newest_pairs: Sequence[str] = ()
        self._newest: Mapping[str, Aggregate] = {}
        self._direct: Mapping[str, Quote] = {}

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
        return Counters(requests, dict(self._failures.outcomes))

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
        if tuple(pairs) != self._plan.pairs:
            self._plan = Plan(pairs, self._sources, self._parts)
        plan = self._plan
        by_source: _ResultsBySource = {
            name: dict(one.unavailable) for name, one in plan.by_source.items()
        }

        def is_covered(pair: str) -> bool:
            good = self._list_good(pair, by_source)
            # A pair that serves only as a conversion rate needs just one quote.
            if pair not in plan.required:
                return bool(good)
            return len(good) >= self._count_needed(plan.on_chain.get(pair, ()), good)

        def is_enough(pairs: Collection[str]) -> bool:
            return all(map(is_covered, pairs))

        tasks = [
            asyncio.create_task(
                client.query(plan.by_source[name].requested, by_source[name], is_enough)
            )
            for name, client in self._clients.items()
        ]
        try:
            done = await _wait_for_sources(
                tasks, deadline_s, lambda: any(map(is_covered, plan.required))
            )
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
        for task in done:
            task.result()  # an exception here is a bug, so let it propagate
        too_late = SourceError("timeout", f"no response within {deadline_s:g} s")
        for name, results in by_source.items():
            results.update(
                dict.fromkeys(
                    filterfalse(results.__contains__, plan.by_source[name].requested), too_late
                )
            )
        self.observed_ms = self._clock.now().wall_ms
        self._newest_pairs, self._direct = plan.all_pairs, self._find_direct(plan, by_source)
        self._newest = newest = self._aggregate_all(plan, by_source)
        self._failures.record({pair: one.results for pair, one in newest.items()}, self._direct)
        seen = price_directly(self._sources[0].name, self._direct)
        seen.update({pair: one.seen for pair, one in newest.items()})
        self.seen = tuple(map(seen.__getitem__, pairs))
        return self.seen

    def _count_needed(self, on_chain: Collection[str], good: Collection[str]) -> int:
        """Return the number of quotes that a pair requires, given the sources with a `good` one.

        A contract's rate may have no other source. For a pair that is only a component of others,
        it is therefore enough that all its `on_chain` sources have a quote.
        """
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

    def _find_direct(self, plan: Plan, by_source: _ResultsBySource) -> dict[str, Quote]:
        """Return the quotes that need no aggregation, because the only source's quote is final."""
        given = by_source[self._sources[0].name]
        return {
            pair: quote
            for pair in plan.direct
            if isinstance(quote := given[pair], Quote) and pair not in self._bounds
        }

    def _compute_rates(self, plan: Plan, by_source: _ResultsBySource) -> dict[str, Decimal]:
        """Return the prices of the conversion rates, from the quotes that need no conversion."""
        prices: dict[str, Decimal] = {}
        for pair in plan.rate_parts:
            unconverted = {
                name: results[pair]
                for name, results in by_source.items()
                if pair in results and pair not in plan.by_source[name].rates
            }
            bounds = self._get_bounds(pair)
            one = aggregate(pair, unconverted, 1, is_weighted=self._is_weighted, bounds=bounds)
            if one.price:
                prices[pair] = one.price
        for pair, factors in self._derived.items():
            if all(factor.pair in prices for factor in factors):
                price = multiply(factors, prices)
                if not self._get_bounds(pair).find_violation(price):
                    prices[pair] = price
        return prices

    def _aggregate_all(self, plan: Plan, by_source: _ResultsBySource) -> dict[str, Aggregate]:
        """Aggregate the conversion rates first, then the requested pairs, then derived pairs.

        The pairs with a direct quote are omitted.
        """
        prices = self._compute_rates(plan, by_source)
        by_pair: dict[str, dict[str, QuoteResult]] = {
            pair: {} for pair in filterfalse(self._direct.__contains__, plan.all_pairs)
        }
        for name, given in by_source.items():
            for pair, results in by_pair.items():
                if pair in given:
                    results[name] = given[pair]
            for pair, rate in plan.by_source[name].rates.items():
                by_pair[pair][name] = convert(given[pair], rate, prices)
        aggregated: dict[str, Aggregate] = {}
        is_weighted = self._is_weighted
        for pair, results in by_pair.items():
            needed, bounds = self.min_sources, self._bounds.get(pair, UNBOUNDED)
            if pair in plan.on_chain:
                good = aggregate(pair, results, 1, bounds=bounds).seen.sources
                needed = self._count_needed(plan.on_chain[pair], good)
            aggregated[pair] = aggregate(
                pair, results, needed, is_weighted=is_weighted, bounds=bounds
            )
        for pair, factors in self._derived.items():
            if all(factor.pair in aggregated for factor in factors):
                aggregated[pair] = derive(pair, factors, aggregated, self._get_bounds(pair))
        return aggregated

    def describe(self, pair: str | None = None) -> tuple[SourceAnswer, ...]:
        """Return each source's result for each pair in the most recent observation.

        If `pair` is given, only that pair, its components and its conversion rates are included.
        """
        all_pairs = (
            self._newest_pairs
            if pair is None
            else list_requested_pairs((pair,), self._sources, self._parts)
        )
        described: list[SourceAnswer] = []
        for one in all_pairs:
            found = self._newest.get(one)
            if one in self._direct:
                found = aggregate(one, {self._sources[0].name: self._direct[one]}, 1)
            if found is None:
                continue
            median, results = found.price, found.results
            quotes = {name: _get_quote(result) for name, result in results.items()}
            received = sorted(quote.price for quote in quotes.values() if quote is not None)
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


def _uses_tls(sources: Sequence[Source], proxy: str | None) -> bool:
    """Return whether a connection to the proxy or to any endpoint of the sources may use TLS."""
    endpoints = [part for one in sources for part in (one, one.single, one.stream) if part]
    urls = [proxy or "http:", *(endpoint.url for endpoint in endpoints)]
    return not all(url.lower().startswith(("http:", "ws:")) for url in urls)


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
