"""Whether a feed's decimals suit a price: too few lose precision, and too many overflow."""

from __future__ import annotations

from typing import Final

from gossip_price.proofs.proof import format_price

#: Prices count units of 10⁻¹⁸, so a feed with this many decimals is exact.
DECIMALS_MAX: Final = 18
#: Rounding takes less than 0.01% from an answer that is at least this large.
_ANSWER_MIN: Final = 10_000
#: Suggested decimals still suffice after the price has fallen or risen by this factor.
_HEADROOM: Final = 100
#: Pyth's prices are of type int64.
_PULL_ANSWER_MAX: Final = 2**63 - 1


def find_loss(decimals: int, price: int) -> str | None:
    """Describe the loss if one step at `decimals` is more than 0.01% of `price`.

    The step counts and not this price's remainder, which can be small by chance.
    """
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
    return f"at {decimals} decimals, the price {format_price(price)} reads as {effect}"


def find_overflow(decimals: int, price: int) -> str | None:
    """Describe the risk if `price` is near or above a PullFeed's highest price at `decimals`."""
    if not _is_near_overflow(decimals, price):
        return None
    return (
        f"the price is {format_price(price)}, and {describe_pull_range(decimals)}, above which"
        " updates revert"
    )


def suggest_more(decimals: int, price: int) -> int:
    """Return the fewest decimals, from `decimals`, that still suit `price` after a large fall."""
    while decimals < DECIMALS_MAX and price < _HEADROOM * _ANSWER_MIN * _get_unit(decimals):
        decimals += 1
    return decimals


def suggest_fewer(decimals: int, price: int) -> int:
    """Return the most decimals, up to `decimals`, that leave a PullFeed room for a large rise."""
    while _is_near_overflow(decimals, price):
        decimals -= 1
    return decimals


def describe_range(decimals: int) -> str:
    """Describe the prices that a PriceFeed's `decimals` suit."""
    lowest = format_price(_ANSWER_MIN * _get_unit(decimals))
    return f"{decimals} decimals suit a price of at least {lowest}"


def describe_pull_range(decimals: int) -> str:
    """Describe the prices that a PullFeed's `decimals` suit."""
    lowest, highest = (one * _get_unit(decimals) for one in (_ANSWER_MIN, _PULL_ANSWER_MAX))
    return f"{decimals} decimals suit prices from {format_price(lowest)} to {format_price(highest)}"


def _is_near_overflow(decimals: int, price: int) -> bool:
    """Return False at 0 decimals, where there is nothing to suggest."""
    return decimals > 0 and _HEADROOM * price > _PULL_ANSWER_MAX * _get_unit(decimals)


def _get_unit(decimals: int) -> int:
    unit: int = 10 ** (DECIMALS_MAX - decimals)
    return unit
