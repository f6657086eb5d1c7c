"""The fees that a transaction offers, in wei per gas. No offer exceeds the configured limit."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

GWEI: Final = 10**9
ETHER: Final = 10**18
#: A raised fee is at least geth's default minimum tip, because a multiple of zero is zero.
_RAISED_MIN: Final = 10**6
#: After a rejection, offers first rise in this many small steps, then in at most as many large
#: ones.
_STEPS: Final = 5
#: A reduced tip starts at the highest permitted one divided by this. Nine replacements reach that.
_REDUCTION: Final = 32


class FeeLimitError(Exception):
    """The required fee per gas exceeds the configured maximum."""


class Limit(NamedTuple):
    """A maximum fee per gas, and the option that sets it."""

    wei: int
    option: str = "--fee-max"


class Offer(NamedTuple):
    """The maximum fee per gas, and the priority fee that it includes.

    `tip` is None for a legacy transaction, which pays `fee` in full. `tip_max` is set if the offer
    is reduced, because the suggested fee exceeds the limit. It is the tip that the limit permits.
    """

    fee: int
    tip: int | None
    tip_max: int = 0


def make_offer(base_fee: int | None, suggested: int, limit: Limit, floor: int = 0) -> Offer:
    """Return the offer for a new transaction. Raises FeeLimitError.

    `suggested` is the priority fee or, without a base fee, the gas price, which is at least
    `floor`. It is only advice: on a quiet chain, it repeats what a few senders have overpaid.
    """
    required = (base_fee or 0) + suggested
    if required > limit.wei:
        floor = base_fee or floor
        if (tip_max := limit.wei - floor) > 0:
            tip = tip_max // _REDUCTION
            reduced = Offer(_bump(floor) + tip, None if base_fee is None else tip, tip_max)
            return _fit_reduced(reduced, limit.wei)
        raise FeeLimitError(
            f"the required fee of {required / GWEI:.4g} gwei per gas exceeds the limit of"
            f" {limit.wei / GWEI:g}; raise {limit.option} or wait for lower fees"
        )
    if base_fee is None:
        return Offer(suggested, None)
    # Twice the base fee stays eligible for a few full blocks, and only the actual base fee is
    # charged. A transaction at the limit can never be replaced, so leave room where possible.
    roomy = max(limit.wei * 3 // 4, _bump(base_fee) + suggested)
    return Offer(min(2 * base_fee + suggested, roomy, limit.wei), suggested)


def outbid(before: Offer, market: Offer, limit: int) -> Offer:
    """Return the offer that replaces a stuck transaction, as far as `limit` allows.

    An offer that the limit cuts short is still worth sending: the pool may have dropped `before`.
    """
    fee = max(market.fee, _bump(before.fee), _RAISED_MIN)
    # The tip rises faster, because a block producer's minimum tip is not announced.
    tip = max(market.tip or 0, (before.tip or 0) * 3 // 2, _RAISED_MIN)
    if market.tip is None:
        if market.tip_max:
            return _fit_reduced(market._replace(fee=max(fee, before.fee * 3 // 2)), limit)
        return Offer(min(fee, limit), None)
    if market.tip_max:
        fee = max(fee, market.fee - market.tip + tip)
        return _fit_reduced(Offer(fee, tip, market.tip_max), limit)
    return Offer(min(max(fee, tip), limit), min(tip, limit))


def list_offers(first: Offer, limit: int) -> Iterator[Offer]:
    """Yield `first`, then rising offers up to `limit` for a pool that keeps rejecting them.

    The pool's minimum, or the fee of a transaction sent before a restart, is unknown. The maximum
    fee costs nothing by itself, so it reaches the limit before the tip takes large steps.
    """
    offer = first
    yield offer
    for step in range(2 * _STEPS):
        paid = offer.fee if offer.tip is None else offer.tip
        if paid >= limit:
            return
        if step < _STEPS:
            paid = min(max(paid * 5 // 4, _RAISED_MIN), limit)
        else:
            paid = _approach(paid, limit, 2 * _STEPS - step)
        if offer.tip is None:
            offer = Offer(paid, None)
        else:
            offer = Offer(_approach(max(offer.fee, paid), limit, max(1, _STEPS - step)), paid)
        yield offer


def _fit_reduced(offer: Offer, limit: int) -> Offer:
    """Return `offer`, or all that `limit` permits if no later offer could replace it."""
    if _bump(offer.fee) <= limit:
        return offer
    tip = None if offer.tip is None else min(max(offer.tip, offer.tip_max), limit)
    return offer._replace(fee=limit, tip=tip)


def _approach(wei: int, limit: int, steps: int) -> int:
    """Return the first of `steps` geometric steps from `wei` to `limit`."""
    return limit if steps == 1 else min(max(int(wei * (limit / wei) ** (1 / steps)), wei), limit)


def _bump(wei: int) -> int:
    """Add 12.5%: the most that a base fee rises per block, and more than the 10% that pools ask."""
    return wei * 9 // 8 + 1
