"""Compare the configured sources with the other presets, to find a wrong asset or a dead market.

Consensus cannot do this, because every member reads the same wrong price.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from statistics import median
from typing import Final, NamedTuple

from gossip_price.adapters.sources.observer import SourceAnswer
from gossip_price.network.presets import PRESETS
from gossip_price.network.sources import Source

#: A price is far from the rest if it differs from their median by more than this fraction.
TOLERANCE: Final = 0.02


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
    return (*configured, *(one for one in PRESETS.values() if one.name not in names))


def compare(pair: str, answers: Iterable[SourceAnswer], configured: Collection[str]) -> Comparison:
    """Compare all sources' prices for `pair`. Failures count only for `configured` sources."""
    relevant = [one for one in answers if one.pair == pair]
    # Prices that aggregation rejected for their value are the ones to find.
    prices = {
        one.source: one.price
        for one in relevant
        if one.price and one.reason in ("", "outlier", "out_of_range")
    }
    far = tuple(name for name in prices if _is_far(name, prices))
    failed = [
        one.source
        for one in relevant
        if one.source in configured and one.source not in prices and one.reason != "unlisted"
    ]
    problem = ""
    if far:
        problem = (
            f"{', '.join(far)}: more than {TOLERANCE:.0%} from the other sources; check the asset,"
            " then correct the source's aliases or exclude the pair"
        )
    elif failed:
        problem = f"{', '.join(failed)}: no usable price"
    elif not prices.keys() & set(configured):
        problem = "no configured source provides this pair"
    elif len(prices) == 1:
        problem = "no other source has a price to compare with; check the asset yourself"
    return Comparison(pair, len(prices), far, problem)


def _is_far(name: str, prices: dict[str, int]) -> bool:
    # The median of two is their mean, which would halve the difference.
    rest = [price for other, price in prices.items() if other != name or len(prices) != 2]
    return abs(prices[name] / median(rest) - 1) > TOLERANCE
