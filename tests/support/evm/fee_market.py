"""The real pusher in a generated fee market, on a virtual clock and against geth's pool rules.

A run has 20 minutes of fee spikes, restarts, dropped transactions and large moves. The market then
settles at a price within the limit, and the wallet is blocked if the due price does not arrive.
"""

from __future__ import annotations

import math
import random
from contextlib import closing
from dataclasses import dataclass, field

from support.evm.evm_rpc import GWEI
from support.evm.model_contract import parse_call
from support.evm.push_world import E18, FEE_MAX, LARGE_FEE_MAX, PushWorld, name_pairs

BLOCK_S = 12
ROUND_S = 60
TURBULENT_BLOCKS = 100
#: A tip that starts at 0.001 gwei needs 35 minutes to reach the higher limit.
RECOVERY_BLOCKS = 200
#: The gas limit of one pair's update, rounded up.
UPDATE_GAS = 75_000
#: The range of the suggested tip, as a multiple of the tip that blocks need.
SUGGESTIONS = {"accurate": (1, 1), "low": (0.1, 0.8), "high": (2, 1000)}


@dataclass
class Outcome:
    suggestions: str
    is_blocked: bool = False
    #: The fee and tip of each offer that the limits did not allow.
    excessive: list[tuple[int, int]] = field(default_factory=list)
    #: For each mined transaction, its price and the lowest that its block would have accepted.
    prices: list[tuple[int, int]] = field(default_factory=list)
    #: Blocks before the market settles that lacked a due price although it was within the limit.
    late_blocks: int = 0
    #: Whether the pusher asked for funds although gas was free.
    has_false_alert: bool = False

    @property
    def has_failed(self):
        return self.is_blocked or self.has_false_alert or bool(self.excessive)

    def list_ratios(self):
        """Return the price of each mined transaction as a multiple of the market's, unless free."""
        return [paid / needed for paid, needed in self.prices if needed]


class FeeMarket:
    """One run. With `is_calm`, fees vary only a little and suggestions are accurate."""

    def __init__(self, seed, *, is_calm=False):
        self.random = random.Random(seed)  # noqa: S311  seeded, for repeatable runs
        choose = self.random.choice
        self.is_calm = is_calm
        self.is_legacy = self.random.random() < 0.2
        self.large_fee_max = choose([None, None, LARGE_FEE_MAX, LARGE_FEE_MAX, 150 * GWEI])
        self.pairs = name_pairs(choose([1, 1, 3]))
        suggestions = "accurate" if is_calm else choose(["accurate", *SUGGESTIONS])
        self.outcome = Outcome(suggestions)
        self.bias = self.draw(*SUGGESTIONS[suggestions])
        self.calm_fee = self.draw(1, 70) * GWEI
        self.base_fee = self.target_fee = self.calm_fee
        self.tip = self.draw(0.05, 3) * GWEI
        self.level = self.dollars = 3000

        self.world = PushWorld(self.pairs, interval=ROUND_S)
        self.chain = self.world.chain
        self.chain.auto_mine = False
        self.chain.evict_s = math.inf
        self.chain.overrides["eth_sendRawTransaction"] = self.check_and_send
        self.chain.submit(self.world.prove(self.dollars))
        # The model charges nothing, as if a small wallet were topped up after each transaction.
        if not is_calm and self.random.random() < 0.3:
            self.chain.balance = int(UPDATE_GAS * self.draw(20, 1000) * GWEI)
        self.accepted = set()
        self.restart()

    def draw(self, low, high):
        """Return a number with a uniformly distributed logarithm."""
        return low * (high / low) ** self.random.random()

    def happens(self, once_in):
        return self.random.random() < 1 / once_in

    def restart(self):
        self.pusher = self.world.start(large_move_fee_max=self.large_fee_max)

    def play(self):
        for _ in range(TURBULENT_BLOCKS):
            self.move_fees()
            if (self.world.now + BLOCK_S) % ROUND_S < BLOCK_S:
                self.move_price()
            if self.happens(once_in=40):
                self.restart()
            if self.happens(once_in=60):
                self.chain.pool.clear()
            self.advance()
            if self.base_fee + self.tip <= FEE_MAX and not self.has_arrived():
                self.outcome.late_blocks += 1
        if not self.is_calm:
            self.settle()
        self.outcome.is_blocked = not self.recover()
        return self.outcome

    def move_fees(self):
        if self.is_calm:
            self.target_fee = self.calm_fee * self.draw(0.9, 1.1)
            return
        if self.happens(once_in=20):
            near_limit = self.draw(0.7, 1.3) * FEE_MAX
            far_above = self.draw(1, 13) * FEE_MAX
            self.target_fee = self.random.choice([self.calm_fee, near_limit, far_above])
        if self.happens(once_in=10):
            self.tip = self.draw(0.05, 3) * GWEI + self.draw(0.001, 0.5) * self.base_fee

    def move_price(self):
        if self.happens(once_in=4):
            self.level = 2400 if self.level == 3000 else 3000
        self.dollars = self.level + self.random.choice([0, 30, 60])

    def settle(self):
        """Choose the final market, and a price that is due. The wallet can pay at its limit."""
        limit = FEE_MAX
        self.dollars = self.world.dollars(self.pairs[0]) + 90
        if self.large_fee_max and self.happens(once_in=3):
            limit = self.large_fee_max
            self.dollars = 1000
        price = self.random.choice([self.draw(0.02, 1), self.draw(0.9, 1)]) * limit
        self.tip = price * self.draw(0.01, 1)
        self.target_fee = price - self.tip
        self.chain.balance = max(self.chain.balance, UPDATE_GAS * limit)
        if self.happens(once_in=3):
            self.restart()

    def recover(self):
        """Return whether the due price arrives."""
        for _ in range(RECOVERY_BLOCKS):
            self.advance()
            if self.has_arrived():
                return True
        return False

    def has_arrived(self):
        return any(self.world.dollars(pair) == self.dollars for pair in self.pairs)

    def advance(self):
        """Let the pusher poll, then mine a block whose fees it could not know."""
        world = self.world
        chain = self.chain
        world.now += BLOCK_S
        if world.now % ROUND_S < BLOCK_S:
            world.prove(self.dollars)
        if len(chain.blocks) > 2:  # The first fees are set below.
            self.pusher.poll()
        needed = self.set_fees()
        self.outcome.prices += [(paid, needed) for paid in self.mine()]

    def set_fees(self):
        """Give the chain the next block's fees, and return the lowest price that it accepts."""
        chain = self.chain
        self.base_fee = min(max(self.target_fee, self.base_fee * 7 / 8), self.base_fee * 9 / 8)
        price = int(self.base_fee + self.tip)
        chain.base_fee = None if self.is_legacy else int(self.base_fee)
        chain.block_tip_min = price - (chain.base_fee or 0)
        chain.tip = int(chain.block_tip_min * self.bias) + 1
        return price

    def mine(self):
        """Mine a block, and return the price of each of its transactions."""
        self.chain.mine()
        return [int(receipt["effectiveGasPrice"], 16) for _, receipt in self.chain.blocks[-1].mined]

    def check_and_send(self, send, raw):
        """Pass a transaction to the pool, and record it if it exceeds the limits."""
        pending = next(iter(self.chain.pool.values()), None)
        try:
            hash_ = send(raw)
        finally:
            sent = self.chain.received[-1]
            if sent.hash not in self.accepted and not self.is_permitted(sent, pending):
                self.outcome.excessive.append((sent.fee, sent.tip))
        self.accepted.add(hash_)
        return hash_

    def is_permitted(self, sent, pending):
        if sent.fee <= FEE_MAX:
            return True
        if sent.fee > (self.large_fee_max or 0):
            return False
        if self.has_only_large_moves(sent):
            return True
        if pending is None or sent.tip > FEE_MAX:
            return False
        # After a restart, only the pool's response shows whether the pending fee is that high.
        was_rejected = sent not in self.chain.pool.values()
        return pending.fee > FEE_MAX or (was_rejected and self.pusher.wallet.sent is None)

    def has_only_large_moves(self, sent):
        _, (_, _, prices, _) = parse_call(sent.data)
        for pair, price, _ in prices:
            old = self.world.dollars(pair.rstrip(b"\0").decode())
            if 20 * abs(price // E18 - old) < old:
                return False
        return True


def play(seed, *, is_calm=False):
    market = FeeMarket(seed, is_calm=is_calm)
    with closing(market.world):
        return market.play()
