"""Aggregation of the members' observations into prices and a report (PROP-2).

With at most `faulty` Byzantine members, each price lies within the range of the honest
observations. With fewer than `minimumSigners`, some honest observation h is within one unit or
`maxDeviation` d of the price. As d is a fraction of the price, it allows h / (1 + d) to
h / (1 - d), which has no upper limit at 100%.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import compress
from typing import Final, NamedTuple

from gossip_price.network.document import Document
from gossip_price.proofs.types import (
    Observation,
    Prices,
    Report,
    make_price_tree,
    pack_prices,
    unpack_prices,
)

_BASIS_POINTS: Final = 10_000


def select_listed(document: Document, prices: Prices) -> Prices:
    """Return the prices of `document.listed_pairs`, given those of `document.pairs`."""
    if not document.bands:
        return prices
    return tuple(compress(prices, map(set(document.listed_pairs).__contains__, document.pairs)))


def unpack_listed(document: Document, packed: bytes) -> Prices:
    """Like `select_listed`, for packed prices."""
    return select_listed(document, unpack_prices(packed))


def is_within_deviation(price: int, median: int, max_deviation_bp: int) -> bool:
    """Return whether `price` is within `max_deviation_bp` basis points or one unit of `median`."""
    distance = abs(price - median)
    return distance <= 1 or distance * _BASIS_POINTS <= max_deviation_bp * median


def list_deviating(prices: Prices, agreed: Prices, max_deviation_bp: int) -> list[int]:
    """Return the positions at which both have a price and `is_within_deviation` is false."""
    return [
        place
        for place, (price, median) in enumerate(zip(prices, agreed, strict=False))
        # The first condition is part of the last, and saves the call for nearly every pair.
        if abs(price - median) * _BASIS_POINTS > max_deviation_bp * median
        and price
        and median
        and not is_within_deviation(price, median, max_deviation_bp)
    ]


def compute_median(ordered: Sequence[int]) -> int:
    """Return the median of one or more sorted prices, rounded down."""
    count = len(ordered)
    return (ordered[(count - 1) // 2] + ordered[count // 2]) // 2


def count_agreeing(prices: Iterable[int], median: int, max_deviation_bp: int) -> int:
    """Return how many of the prices are within the maximum deviation of `median`."""
    return sum(is_within_deviation(price, median, max_deviation_bp) for price in prices)


def compute_price(observed: Sequence[int], minimum_signers: int, max_deviation_bp: int) -> int:
    """Return the median of a pair's observed prices, or 0 if too few members agree.

    At least `minimum_signers` prices must be within the maximum deviation of the median. `observed`
    holds the members' non-zero prices in any order.
    """
    if len(observed) < minimum_signers:
        return 0
    ordered = sorted(observed)
    median = compute_median(ordered)
    # Usually the whole range is within the deviation, so there is no need to count.
    if (ordered[-1] - ordered[0]) * _BASIS_POINTS <= max_deviation_bp * median:
        return median
    return median if count_agreeing(ordered, median, max_deviation_bp) >= minimum_signers else 0


def compute_prices(document: Document, observations: Iterable[Observation]) -> Prices:
    """Return the aggregated price of each pair in document order, with 0 for no price."""
    seen = [unpack_prices(one.prices) for one in observations]
    if len(seen) < document.minimum_signers:
        return (0,) * len(document.pairs)
    minimum_signers = document.minimum_signers
    max_deviation = document.max_deviation
    by_pair: Iterable[Sequence[int]] = zip(*seen, strict=True)
    if not all(map(all, seen)):
        by_pair = (one if all(one) else list(filter(None, one)) for one in by_pair)
    return tuple([compute_price(one, minimum_signers, max_deviation) for one in by_pair])


class Outcome(NamedTuple):
    """A report derived from observations, with its packed prices."""

    report: Report
    prices: bytes


def compute_report(
    document: Document, round_start: int, observations: Sequence[Observation]
) -> Outcome | None:
    """Derive a round's report from observations. Returns None if no pair has a price."""
    prices = compute_prices(document, observations)
    if not any(prices):
        return None
    packed = pack_prices(prices)
    root = make_price_tree(document.pairs, packed).root
    return Outcome(Report(document.hash, round_start, root), packed)
