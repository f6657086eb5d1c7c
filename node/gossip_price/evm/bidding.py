"""Chooses a transaction's next offer from the endpoint's rejections, or says why none is left.

The rule in `fees` keeps a pending transaction replaceable or final, except in three cases:

- If the endpoint's fee cap does not cover one pair's gas at the limit, an offer near that cap
  cannot be replaced.
- If the wallet affords only an offer within 10% of the limit, funding it does not make that offer
  replaceable. It is mined once the market's price falls to it.
- To replace a large move with a call that needs more gas, such as a handover, the wallet may have
  to afford that gas at the limit for large moves.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from gossip_price.adapters.rpc_errors import Cause, RpcError
from gossip_price.evm.fees import (
    ETHER,
    GWEI,
    LARGE_OPTION,
    FeeLimitError,
    Ladder,
    Limits,
    Market,
    Offer,
    bump,
    leave_room,
    round_up,
)

TOO_LOW: Final = frozenset({Cause.UNDERPRICED, Cause.REPLACEMENT_UNDERPRICED})
TOO_HIGH: Final = frozenset({Cause.INSUFFICIENT_FUNDS, Cause.FEE_CAP})
_REJECTIONS_MAX: Final = 48


class UnaffordableError(RpcError):
    """The balance or the endpoint's fee cap permits no offer. The message includes the remedy."""


class Rejection(NamedTuple):
    """An offer that the endpoint found too low or too high."""

    offer: Offer
    error: RpcError


@dataclass(frozen=True)
class Bidding:
    """What determines the offers for a transaction with the gas limit `gas`."""

    market: Market
    limits: Limits
    gas: int
    address: str
    balance: int
    #: The offer of the transaction to replace. It is unknown after a restart.
    pending: Offer | None = None
    #: Whether the caller can send a part instead, which needs less gas and so affords a higher fee.
    is_divisible: bool = False

    def choose_offer(self, rejections: Sequence[Rejection] = ()) -> Offer | None:
        """Return the lowest offer that may still be accepted, or None if there is none."""
        if len(rejections) >= _REJECTIONS_MAX:
            return None
        if self.is_divisible and _select(rejections, TOO_HIGH):
            return None
        too_low = _select(rejections, TOO_LOW)
        affordable = min(self._find_budget(rejections), self.balance // self.gas)
        market = self.market.apply_gas_price(self.limits, affordable)
        for ceiling in self._list_ceilings(rejections):
            for offer in Ladder(market, self.limits, ceiling).climb(self.pending):
                if not any(rejection.offer.covers(offer) for rejection in too_low):
                    return offer
        return None

    def explain(self, rejections: Sequence[Rejection]) -> UnaffordableError | FeeLimitError:
        """Return the error that names the limit, balance or fee cap that has to rise."""
        budget = self._find_budget(rejections)
        is_raised = self._may_exceed_limit(rejections)
        fee_max = self.limits.highest if is_raised else self.limits.active
        # An unknown transaction that withstood the active limit is most likely a final offer.
        is_final = budget >= self.limits.active and self.pending is None and not self.is_divisible
        if budget < fee_max and not is_final:
            return self._explain_budget(rejections)
        return self._explain_limit(_select(rejections, TOO_LOW)[-1].error, fee_max)

    @property
    def _price(self) -> int:
        """The lowest fee that is worth offering for a new transaction."""
        return self.market.base_fee + self.market.choose_tip(self.limits.active)

    def _list_ceilings(self, rejections: Sequence[Rejection]) -> Iterator[int]:
        """Yield the maximum fee of each ladder to climb, lowest first."""
        limits = self.limits
        budget = self._find_budget(rejections)
        for limit in (limits.normal, limits.active):
            if leave_room(limit) < budget < limit:
                # An offer at this budget could not be replaced even after the wallet is funded.
                yield leave_room(limit)
                if not self.is_divisible:
                    yield budget
                return
        yield min(limits.active, budget)

        if self._may_exceed_limit(rejections):
            # The next large move must be able to replace this offer in turn.
            ceiling = leave_room(min(limits.highest, budget))
            if ceiling > limits.active:
                yield ceiling

    def _may_exceed_limit(self, rejections: Sequence[Rejection]) -> bool:
        """Return whether an ordinary update may have to replace a large move's transaction."""
        if self.market.is_legacy:
            return False
        if self.pending is not None and bump(self.pending.pool_tip) > self.limits.normal:
            return False
        final = Offer(self.limits.normal, self.limits.normal)
        return any(
            offer.covers(final) and error.cause is Cause.REPLACEMENT_UNDERPRICED
            for offer, error in rejections
        )

    def _find_budget(self, rejections: Sequence[Rejection]) -> int:
        """Return the highest fee that the balance and the endpoint's fee cap may permit."""
        too_high = _select(rejections, TOO_HIGH)
        if not too_high:
            # The endpoint has the last word, because some chains do not charge this balance.
            return max(self.balance // self.gas, min(self._price, self.limits.normal))

        # Neither the cap nor a rollup's data fee is known. Step down, but skip no fee that matters.
        rejected = min(rejection.offer.fee for rejection in too_high)
        candidates = [leave_room(rejected), self._price, self.limits.normal]
        if (priced := self.market.apply_gas_price(self.limits, rejected)) != self.market:
            candidates.append(priced.price)
        if self.pending is not None:
            candidates.append(bump(self.pending.fee))
        return max((fee for fee in candidates if fee < rejected), default=-1)

    def _explain_budget(self, rejections: Sequence[Rejection]) -> UnaffordableError:
        if _select(rejections, TOO_LOW):
            problem = "the pool needs a higher fee"
        else:
            cost = round_up(self.gas * self._price, ETHER)
            problem = f"the transaction needs at least {cost} ether, more"
        enough = f"{round_up(self.gas * self.limits.highest, ETHER)} ether for any permitted fee"

        too_high = _select(rejections, TOO_HIGH)
        if too_high and too_high[-1].error.cause is Cause.FEE_CAP:
            return UnaffordableError(
                Cause.FEE_CAP,
                f"{problem} than the RPC endpoint permits ({too_high[-1].error}); raise its fee cap"
                f" (geth's --rpc.txfeecap) to {enough}, or wait for lower fees",
            )
        remedy = f"fund it to {enough}"
        if too_high and self.gas * too_high[-1].offer.fee <= self.balance:
            remedy += f", plus the chain's other fees ({too_high[-1].error})"
        return UnaffordableError(
            Cause.INSUFFICIENT_FUNDS,
            f"insufficient funds: {problem} than wallet {self.address} can pay with"
            f" {self.balance / ETHER:.6f} ether; {remedy}",
        )

    def _explain_limit(self, error: RpcError, fee_max: int) -> FeeLimitError:
        problem = f"no fee up to the limit is accepted ({error})"
        if excess := self.market.describe_excess(self.limits.active):
            problem += f"; {excess}"
        if error.cause is not Cause.REPLACEMENT_UNDERPRICED:
            return FeeLimitError(f"{problem}; raise {self.limits.option}")
        if self.pending is not None and (advice := self.market.explain_ignored(self.pending)):
            return FeeLimitError(f"{problem}; {advice}")
        return FeeLimitError(f"{problem}; {self._advise_on_replacement(fee_max)}")

    def _advise_on_replacement(self, fee_max: int) -> str:
        """Return how to replace a pending transaction that no fee up to `fee_max` has outbid."""
        limits = self.limits
        fee = bump(max(fee_max, self.pending.fee if self.pending else 0))
        new_limit = fee if self.pending is not None else bump(limits.active)
        # If the endpoint asks for more, no exact limit can be advised: a replacement at `new_limit`
        # may never be mined, and the asking price may be inflated.
        is_uncertain = self.market.asking_price > new_limit
        amount = "by over 10%" if is_uncertain else f"to {round_up(new_limit, GWEI)} gwei"

        remedy = f"raise {limits.option} {amount}"
        if self.pending is None:
            if fee_max > limits.active:
                remedy += f" and {LARGE_OPTION} to {round_up(fee, GWEI)} gwei"
            remedy += " (or over 10% above an earlier, higher limit)"
        if self.gas * fee > self.balance:
            remedy += f" and fund the wallet to {round_up(self.gas * fee, ETHER)} ether"
        advice = f"to replace the pending transaction, {remedy}, or wait until it is mined"
        if is_uncertain:
            advice += "; if blocks need the endpoint's price, raise the limit to that instead"
        return advice


def _select(rejections: Sequence[Rejection], causes: frozenset[Cause]) -> list[Rejection]:
    return [rejection for rejection in rejections if rejection.error.cause in causes]
