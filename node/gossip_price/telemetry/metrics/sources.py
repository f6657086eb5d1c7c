"""Metrics for requests to price sources and their outcomes."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Final

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from gossip_price.adapters.sources.sender import GOOD
from gossip_price.network.bands import omit_edges
from gossip_price.proofs.types import SourcePrice
from gossip_price.telemetry.families import Family
from gossip_price.telemetry.metrics.pairs import PAIRS_SHOWN_MAX

_REQUESTS = Family(
    "counter",
    "gossip_price_source_requests_total",
    "Requests to each price source, by outcome (`ok` or the kind of failure). Those for a pool's"
    " samples are counted one `window` late.",
    ("source", "outcome"),
)
_ANSWERS = Family(
    "counter",
    "gossip_price_source_answers_total",
    "Per-pair results from each price source, by outcome (`ok` or the kind of failure).",
    ("source", "outcome"),
)
_FAILING_SINCE = Family(
    "gauge",
    "gossip_price_source_failing_since_timestamp_seconds",
    "Time since which the source has returned no valid price for any pair, or 0 while it works.",
    ("source",),
)
_OBSERVED_SOURCES = Family(
    "gauge",
    "gossip_price_observed_sources",
    "Number of sources in this node's latest price of the pair, component or conversion rate, or 0"
    " if it has none. For a derived pair, the fewest of any component.",
    ("pair",),
)
_EXPECTED_SOURCES = Family(
    "gauge",
    "gossip_price_expected_sources",
    "Number of sources that have a liquid market for the pair or had one since this node started,"
    " except those that fail for all pairs. NaN before the first observation.",
    ("pair",),
)
_SPREAD = Family(
    "gauge",
    "gossip_price_source_spread_ratio",
    "Highest minus lowest live quote in this node's latest observation of the pair, as a fraction"
    " of their median. It includes outliers. NaN before the first observation.",
    ("pair",),
)
SOURCE_FAMILIES: Final = (
    _REQUESTS,
    _ANSWERS,
    _FAILING_SINCE,
    _OBSERVED_SOURCES,
    _EXPECTED_SOURCES,
    _SPREAD,
)
_UNOBSERVED: Final = {_OBSERVED_SOURCES: 0, _EXPECTED_SOURCES: math.nan, _SPREAD: math.nan}

Outcomes = Mapping[tuple[str, str], int]
"""Counts keyed by (source, outcome)."""


class SourceCollector(Collector):
    """Exports each price source's request outcomes, per-pair results and failure start time.

    `pairs` are the pairs that have series before the first observation.
    """

    def __init__(
        self,
        get_counters: Callable[[], tuple[Outcomes, Outcomes]],
        get_failing_since: Callable[[], Mapping[str, float]],
        get_seen: Callable[[], Sequence[SourcePrice]] = tuple,
        count_expected: Callable[[str], int | None] = lambda _pair: None,
        pairs: Sequence[str] = (),
    ) -> None:
        self._pairs = omit_edges(pairs)[:PAIRS_SHOWN_MAX]
        self._count_expected = count_expected
        self._get_seen = get_seen
        self._get_counters = get_counters
        self._get_failing_since = get_failing_since

    def collect(self) -> Iterable[Metric]:
        """Yield the current price source metrics."""
        failing = self._get_failing_since()
        for family, outcomes in zip((_REQUESTS, _ANSWERS), self._get_counters(), strict=True):
            counts = {(name, GOOD): 0 for name in failing} | dict(outcomes)
            yield family.show_all({(name, outcome): n for (name, outcome), n in counts.items()})
        yield _FAILING_SINCE.show_all({(name,): since_s for name, since_s in failing.items()})
        seen = self._get_seen()[:PAIRS_SHOWN_MAX]
        if not seen:
            for family, value in _UNOBSERVED.items():
                yield family.show_all({(pair,): value for pair in self._pairs})
            return
        yield _OBSERVED_SOURCES.show_all({(one.pair,): len(one.sources) for one in seen})
        fetched = [(one, n) for one in seen if (n := self._count_expected(one.pair)) is not None]
        yield _EXPECTED_SOURCES.show_all({(one.pair,): count for one, count in fetched})
        yield _SPREAD.show_all({(one.pair,): one.spread_bp / 10_000 for one, _ in fetched})
