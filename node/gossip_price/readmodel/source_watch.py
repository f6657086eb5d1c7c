"""Finds the price sources that are wrong for a long time, which the median would hide."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Sequence
from statistics import median
from typing import Final

from gossip_price.markets.price_policy import UNBOUNDED
from gossip_price.network.status_response import OUTLIER_AFTER_S, StatusOutlier
from gossip_price.pricing.aggregation import Aggregate, list_outliers
from gossip_price.pricing.combining import Combination
from gossip_price.pricing.quotes import get_live_quote
from gossip_price.proofs.types import PRICE_DECIMALS, Prices

#: The most pairs of one source that the metrics and the status name.
OUTLIERS_SHOWN_MAX: Final = 20
#: A typical distance is the median of this many samples, which are at least `_SAMPLE_S` apart.
SAMPLES: Final = 60
_SAMPLE_S: Final = 10


class SourceWatch:
    """Follows each source's outliers, and its distance from the signed prices."""

    def __init__(self) -> None:
        #: The first and the latest round in which a (source, pair) was an outlier, oldest first.
        self._outliers: dict[tuple[str, str], tuple[int, int]] = {}
        self._distances: dict[str, deque[float]] = defaultdict(lambda: deque(maxlen=SAMPLES))
        self._sampled = 0

    def track(self, round_: int, *outcomes: Combination) -> None:
        """Update the outliers with a round's quotes."""
        aggregated: dict[str, Aggregate] = {}
        for outcome in outcomes:
            for pair, found in outcome.aggregated.items():
                if pair in outcome.unneeded:
                    continue
                aggregated[pair] = found
                for name in list_outliers(found, outcome.plan.bounds.get(pair, UNBOUNDED)):
                    first, _ = self._outliers.get((name, pair), (round_, round_))
                    self._outliers[name, pair] = min(first, round_), round_
        for (name, pair), (_, last) in tuple(self._outliers.items()):
            result = known.results.get(name) if (known := aggregated.get(pair)) else None
            # A failed request does not show that the source is right again.
            is_unknown = result is not None and get_live_quote(result) is None
            if last != round_ and not (is_unknown and 0 < round_ - last < OUTLIER_AFTER_S // 2):
                del self._outliers[name, pair]

    def compare(
        self, round_: int, outcome: Combination, signed: Prices, pairs: Sequence[str] = ()
    ) -> None:
        """Sample each source's distance from a round's signed prices, averaged over the pairs.

        `pairs` names the prices, which is needed if not all of them were observed.
        """
        if abs(round_ - self._sampled) < _SAMPLE_S:
            return
        self._sampled = round_
        ratios = defaultdict(list)
        for pair, price in zip(pairs or outcome.plan.with_edges, signed, strict=True):
            if price and (found := outcome.find(pair)):
                scale = 10**PRICE_DECIMALS / price
                for name, result in found.results.items():
                    if quote := get_live_quote(result):
                        ratios[name].append(abs(float(quote.price) * scale - 1))
        for name, values in ratios.items():
            self._distances[name].append(sum(values) / len(values))

    def get_distances(self) -> dict[str, float]:
        """Return each source's typical distance from the signed price, where 0.01 is 1%."""
        return {name: median(samples) for name, samples in self._distances.items()}

    def list_outliers(self, since_s: float = float("inf")) -> list[StatusOutlier]:
        """Return the sources that have been outliers since the Unix time `since_s`, or longer."""
        by_source = defaultdict(list)
        for (name, pair), (first, _) in self._outliers.items():
            if first <= since_s:
                by_source[name].append((pair, first))
        return [
            StatusOutlier(source=name, count=len(pairs), since=dict(pairs[:OUTLIERS_SHOWN_MAX]))
            for name, pairs in by_source.items()
        ]
