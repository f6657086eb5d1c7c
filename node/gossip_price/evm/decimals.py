"""The precision that a PriceFeed loses by rounding a price down to its decimals."""

from __future__ import annotations

from typing import Final

from gossip_price.core.proof import format_price

#: Prices count units of 10⁻¹⁸, so a feed with this many decimals is exact.
DECIMALS_MAX: Final = 18
#: Rounding takes less than 0.01% from an answer that is at least this large.
_ANSWER_MIN: Final = 10_000
#: Suggested decimals still suffice after the price has fallen by this factor.
_HEADROOM: Final = 100


def find_loss(pair: str, decimals: int, price: int) -> str | None:
    """Describe the loss and suggest decimals if `decimals` are too few for `price`."""
    unit = _get_unit(decimals)
    if unit == 1 or price >= _ANSWER_MIN * unit:
        return None
    answer = price - price % unit
    effect = "0, so the feed has no price"
    if answer:
        effect = (
            f"{format_price(answer)}, which is {1 - answer / price:.2%} low, and moves in steps of"
            f" {unit / price:.2%}"
        )
    suggested = decimals
    while suggested < DECIMALS_MAX and price < _HEADROOM * _ANSWER_MIN * _get_unit(suggested):
        suggested += 1
    return (
        f"at {decimals} decimals, the price {format_price(price)} reads as {effect}; use --feed"
        f" {pair}:{suggested}"
    )


def describe_range(pair: str, decimals: int) -> str:
    """Describe the prices that `decimals` suit, for a pair whose price is unknown."""
    lowest = format_price(_ANSWER_MIN * _get_unit(decimals))
    return (
        f"{decimals} decimals suit a price of at least {lowest}, and a lower one needs more, as in"
        f" --feed {pair}:{DECIMALS_MAX}"
    )


def _get_unit(decimals: int) -> int:
    unit: int = 10 ** (DECIMALS_MAX - decimals)
    return unit
