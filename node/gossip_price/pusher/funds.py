"""Compares the wallet's balance with what updates cost."""

from __future__ import annotations

import logging
import math
from typing import Final

from gossip_price.evm.fees import ETHER, GWEI, LARGE_OPTION, NORMAL_OPTION, Limits, Market, round_up
from gossip_price.evm.rpc import Head
from gossip_price.evm.wallet import Wallet
from gossip_price.pusher.sender import UPDATE_GAS, Sender
from gossip_price.pusher.status import Status

log = logging.getLogger(__name__)

#: The warning that a few transactions at the fee limit would empty the wallet.
COSTLY_LIMIT: Final = "costly_limit"
_UPDATES_MIN: Final = 10
#: Roughly the gas of each further pair in an update, and the pairs that one update can hold.
_PAIR_GAS: Final = 15_000
_PAIRS_MAX: Final = 150


def guess_gas(pairs: int) -> int:
    """Return the approximate gas of an update of `pairs` pairs, for when none can be estimated."""
    further_pairs = max(0, min(pairs, _PAIRS_MAX) - 1)
    return UPDATE_GAS + further_pairs * _PAIR_GAS


class Funds:
    """The balance of one pusher's wallet, and what it is enough for."""

    def __init__(self, wallet: Wallet, sender: Sender, large_move_fee_max: int | None) -> None:
        self._wallet = wallet
        self._sender = sender
        self._large_move_fee_max = large_move_fee_max or 0
        self._balance = 0
        self._is_gas_free = False
        self._can_pay = True
        self._has_warned = False

    def observe(self, balance: int, head: Head) -> None:
        """Record the balance at `head`, and what gas costs there."""
        self._balance = balance
        fee_max = self._wallet.fee_max
        # A base fee shows that gas has a price, which saves an idle pusher the requests.
        market = Market(head.base_fee, 0) if head.base_fee else self._wallet.recall_market(head)
        if market is not None:
            self._is_gas_free = self._costs_nothing(market)
            price = min(market.base_fee or market.choose_tip(fee_max), fee_max)
            self._can_pay = self._is_gas_free or balance >= UPDATE_GAS * price

    def count_updates(self, balance: int) -> float:
        """Estimate how many updates `balance` (in wei) pays for at the maximum fee."""
        if self._is_gas_free:
            return math.inf
        return balance / (max(1, self._sender.gas) * self._wallet.fee_max)

    def check(self, status: Status) -> None:
        """Report a balance that is too low for the smallest update, or for a large move."""
        if not self._can_pay:
            self.report_shortage(status)
        cost = self._sender.gas * self._large_move_fee_max
        if self._balance < cost and not self._is_gas_free:
            status.add(
                "low_balance",
                f"{self._describe_balance()}, but one update at {LARGE_OPTION} needs about"
                f" {cost / ETHER:.6f}; fund it",
            )

    def report_shortage(self, status: Status) -> None:
        """Report that the wallet cannot pay for an update."""
        detail = f"{self._describe_balance()}, too little for an update; fund it"
        status.add("insufficient_funds", detail)

    def warn_of_limit(self, head: Head) -> None:
        """Log the result of `review_limit`, but only once, because the limit may be deliberate."""
        has_funds_to_lose = self._can_pay and self._balance > 0
        if self._has_warned or not has_funds_to_lose:
            return
        if detail := self.review_limit(self._sender.expected_gas, head):
            self._has_warned = True
            log.warning(COSTLY_LIMIT, extra={"detail": detail})

    def review_limit(self, gas: int, head: Head) -> str:
        """Return a warning if the balance covers few updates of `gas` at the limit, or else ""."""
        fee_max = self._wallet.fee_max
        cost_max = gas * fee_max
        if self._is_gas_free or self._balance >= _UPDATES_MIN * cost_max:
            return ""
        market = self._wallet.recall_market(head)
        if market is None:
            return ""
        usual_cost = min(gas * market.asking_price, cost_max)
        return (
            f"{self._describe_balance()}, which covers fewer than {_UPDATES_MIN} updates at"
            f" {NORMAL_OPTION} ({fee_max / GWEI:g} gwei); an update of {gas:,} gas usually costs"
            f" {round_up(usual_cost, ETHER)} ether, but up to"
            f" {round_up(cost_max, ETHER)} ether if blocks keep ignoring it; fund the wallet or"
            f" lower {NORMAL_OPTION}, but a lower limit stops updates in a fee spike"
        )

    def _costs_nothing(self, market: Market) -> bool:
        if self._sender.last_cost is not None:
            # A receipt outweighs one of the two suggestions, because validators may charge less
            # than the endpoint asks. It also shows a rollup's data fee.
            return self._sender.last_cost == 0 and 0 in (market.price, market.gas_price)
        offered = market.apply_gas_price(Limits(self._wallet.fee_max), self._balance // UPDATE_GAS)
        return offered.price == market.gas_price == 0

    def _describe_balance(self) -> str:
        return f"wallet {self._wallet.address} has {self._balance / ETHER:.6f} ether"
