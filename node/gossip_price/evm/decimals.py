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


def find_loss(pair: str, decimals: int, price: int, option: str = "--feed") -> str | None:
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
        f"at {decimals} decimals, the price {format_price(price)} reads as {effect}; use"
        f" {option} {pair}:{suggested}"
    )


def describe_range(decimals: int) -> str:
    """Describe the prices that `decimals` suit, for a pair whose price is unknown."""
    lowest = format_price(_ANSWER_MIN * _get_unit(decimals))
    return (
        f"{decimals} decimals suit a price of at least {lowest}, and a lower one needs more, as in"
        f" --feed PAIR:{DECIMALS_MAX}"
    )


def find_pull_fault(pair: str, decimals: int, price: int) -> str | None:
    """Like `find_loss` for a PullFeed, which also refuses a price that is too high."""
    suggested = decimals
    while suggested and _HEADROOM * price > _PULL_ANSWER_MAX * _get_unit(suggested):
        suggested -= 1
    if suggested == decimals:
        return find_loss(pair, decimals, price, "--pull-feed")
    return (
        f"the price is {format_price(price)}, and {describe_pull_range(decimals)}, above which"
        f" updates revert; use --pull-feed {pair}:{suggested}"
    )


def describe_pull_range(decimals: int) -> str:
    """Describe the prices that a PullFeed's `decimals` suit."""
    lowest, highest = (one * _get_unit(decimals) for one in (_ANSWER_MIN, _PULL_ANSWER_MAX))
    return f"{decimals} decimals suit prices from {format_price(lowest)} to {format_price(highest)}"


def _get_unit(decimals: int) -> int:
    unit: int = 10 ** (DECIMALS_MAX - decimals)
    return unit
