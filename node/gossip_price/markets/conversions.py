"""Prices computed from other prices: cross rates, inverses and quote currency conversion.

`ETH-BTC` can be derived from `ETH-USD` and `BTC-USD`, and `USD-ETH` from `ETH-USD`. Whether an
input multiplies or divides follows from its currencies, so it cannot be misconfigured.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from decimal import Context, Decimal
from typing import Final, NamedTuple

Derived = Mapping[str, Sequence[str]]
"""Maps each derived pair to the one or two pairs from which it is computed."""

#: 60 significant digits, so that products and medians of prices lose no precision.
ARITHMETIC: Final = Context(prec=60)


class Factor(NamedTuple):
    """An input of a derived price. Its price is a multiplier, or a divisor if `is_inverted`."""

    pair: str
    is_inverted: bool


def find_factors(pair: str, parts: Sequence[str]) -> tuple[Factor, ...]:
    """Return the factors that compute the price of `pair` from the prices of `parts`.

    Raises ValueError unless `parts`, in order, convert the base currency to the quote currency.
    """
    currency, _, quote = pair.partition("-")
    factors = []
    for part in parts:
        base, _, priced = part.partition("-")
        if currency not in (base, priced):
            break
        factors.append(Factor(part, is_inverted=currency != base))
        currency = priced if currency == base else base
    if currency != quote or len(factors) != len(parts):
        given = " and ".join(parts)
        raise ValueError(
            f"{pair}: cannot be derived from {given}; list pairs that convert its base currency to"
            " its quote currency, in that order"
        )
    return tuple(factors)


def multiply(factors: Iterable[Factor], prices: Mapping[str, Decimal]) -> Decimal:
    """Return the product of the factors. `prices` must contain the pair of every factor."""
    product = Decimal(1)
    for pair, is_inverted in factors:
        combine = ARITHMETIC.divide if is_inverted else ARITHMETIC.multiply
        product = combine(product, prices[pair])
    return product


def order_derived(derived: Derived) -> tuple[str, ...]:
    """Return the derived pairs in dependency order, each after its inputs.

    Raises ValueError if a pair cannot be derived from its inputs, or if there is a dependency
    cycle.
    """
    ordered: dict[str, None] = {}

    def visit(pair: str, path: tuple[str, ...]) -> None:
        if pair in path:
            cycle = " → ".join((*path[path.index(pair) :], pair))
            raise ValueError(f"dependency cycle: {cycle}; remove one of these derived pairs")
        if pair in ordered or pair not in derived:
            return
        find_factors(pair, derived[pair])
        for part in derived[pair]:
            visit(part, (*path, pair))
        ordered[pair] = None

    for pair in derived:
        visit(pair, ())
    return tuple(ordered)
