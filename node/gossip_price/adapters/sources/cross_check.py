"""Compare the configured sources with the other presets, to find a wrong asset or a dead market.

Consensus cannot do this, because every member reads the same wrong price.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from statistics import median
from typing import Final, NamedTuple

from gossip_price.adapters.sources.observer import SourceAnswer
from gossip_price.markets.conversions import Derived
from gossip_price.markets.coverage import list_requested_pairs
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.price_policy import PriceBounds
from gossip_price.markets.sources import Source
from gossip_price.pricing.reasons import Reason
from gossip_price.proofs.types import SourcePrice

#: A price is far from the rest if it differs from their median by more than this fraction.
TOLERANCE: Final = 0.02
#: The source name of a derived price. It is not a valid name for a configured source.
_DERIVED: Final = "(derived)"
_UNCONFIRMED: Final = "no other source has a price to compare with; check the asset yourself"


class Comparison(NamedTuple):
    """The cross-check of one pair.

    `compared` is the number of sources with a current price, and `far` names those that disagree.
    `problem` explains why the check failed, or is empty.
    """

    pair: str
    compared: int
    far: tuple[str, ...]
    problem: str


def add_references(configured: Sequence[Source]) -> tuple[Source, ...]:
    """Return the configured sources followed by every other preset."""
    names = {source.name for source in configured}
    added = (one for one in PRESETS.values() if one.name not in names)
    return (*configured, *(replace(one, is_reference=True) for one in added))


def admit_references(bounds: Mapping[str, PriceBounds]) -> dict[str, PriceBounds]:
    """Return the limits with every preset added to each pair's own list of sources."""
    return {
        pair: one._replace(sources=one.sources and tuple({*one.sources, *PRESETS}))
        for pair, one in bounds.items()
    }


def compare(
    pair: str, answers: Iterable[SourceAnswer], configured: Collection[str], failure: str = ""
) -> Comparison:
    """Compare all sources' prices for `pair`. `failure` is why the `configured` ones give none.

    Other sources are only references: they may fail, and a minority of them may deviate.
    """
    relevant = [one for one in answers if one.pair == pair]
    # Prices that aggregation rejected for their value are the ones to find.
    prices = {
        one.source: one.price
        for one in relevant
        if one.price and one.reason in (None, Reason.OUTLIER, Reason.OUT_OF_RANGE)
    }
    far = tuple(name for name in prices if _is_far(name, prices))
    failed = [
        one.source
        for one in relevant
        if one.source in configured
        and one.source not in prices
        and one.reason is not Reason.UNLISTED
    ]
    problem = ""
    has_majority = 2 * len(far) < len(prices)
    if far and (set(far) & set(configured) or not has_majority):
        problem = (
            f"{', '.join(far)}: more than {TOLERANCE:.0%} from the other sources; check the asset,"
            " then correct the source's aliases or exclude the pair"
        )
    elif failed:
        problem = f"{', '.join(failed)}: no usable price"
    elif prices.keys().isdisjoint(configured):
        problem = "no configured source provides this pair"
    elif failure:
        problem = f"the configured sources give no price: {failure}"
    elif len(prices) == 1:
        problem = _UNCONFIRMED
    return Comparison(pair, len(prices), far, problem)


def compare_derived(
    prices: Iterable[SourcePrice],
    direct: Sequence[SourceAnswer],
    components: Sequence[Comparison],
    derived: Derived,
) -> list[Comparison]:
    """Add the comparison of each derived price with the `direct` answers of sources that list it.

    A derived price that passes also confirms its components that have only one source, such as a
    contract's rate.
    """
    added: list[Comparison] = []
    confirmed: set[str] = set()
    for one in prices:
        if one.pair in derived and one.price:
            own = SourceAnswer(_DERIVED, one.pair, one.pair, one.price)
            result = compare(one.pair, [own, *direct], [_DERIVED])
            if result.compared > 1:
                added.append(result)
            if not result.problem:
                confirmed.update(list_requested_pairs([one.pair], (), derived))
    kept = [one for one in components if one.problem != _UNCONFIRMED or one.pair not in confirmed]
    return [*kept, *added]


def _is_far(name: str, prices: dict[str, int]) -> bool:
    # The median of two is their mean, which would halve the difference.
    rest = [price for other, price in prices.items() if other != name or len(prices) != 2]
    return abs(prices[name] / median(rest) - 1) > TOLERANCE
