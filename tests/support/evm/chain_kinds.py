"""Generated fee markets on chains whose rules differ from Ethereum's.

Each class imitates only the rules that its docstring names. The pool is otherwise geth's.
"""

from __future__ import annotations

from contextlib import closing
from statistics import median_high

from support.evm.evm_rpc import GWEI, RpcError, decode_transaction
from support.evm.fee_market import UPDATE_GAS, FeeMarket
from support.evm.push_world import FEE_MAX

#: GossipPricePusherPoor fires below this.
UPDATES_LEFT_MIN = 100


class SteadyChain(FeeMarket):
    """Restarts, dropped transactions and large moves, without spikes."""

    def __init__(self, seed):
        super().__init__(seed, is_calm=True)
        self.base_fee = self.tip = self.chain.tip = 0
        self.set_up()

    def set_up(self):
        """Choose the chain's parameters."""

    def move_fees(self):
        pass

    def set_fees(self):
        self.chain.base_fee = self.base_fee
        self.chain.block_tip_min = self.tip
        return self.base_fee + self.tip

    def recover(self):
        self.dollars = self.world.dollars(self.pairs[0]) + 90
        return super().recover()


class MinimumPrice(SteadyChain):
    """Only eth_gasPrice shows the minimum, which changes up to tenfold now and then."""

    def set_up(self):
        self.base_fee = self.random.choice([0, 7])
        minimum = self.random.choice([1000, self.draw(0.0001, 1) * FEE_MAX])
        self.tip = int(minimum) - self.base_fee
        self.chain.overrides["eth_gasPrice"] = lambda _: hex(self.base_fee + self.tip)
        if self.happens(once_in=3):
            self.chain.balance = UPDATE_GAS * FEE_MAX

    def move_fees(self):
        if self.happens(once_in=200):
            self.tip = min(int(self.tip * self.draw(0.1, 10)), FEE_MAX - self.base_fee)


class BesuMinimum(MinimumPrice):
    """Validators ignore a lower price, and the suggested tip is the median of recent blocks."""

    def mine(self):
        prices = super().mine()
        tips = [one.tip for block in self.chain.blocks[-100:] for one, _ in block.mined]
        self.chain.tip = median_high(tips or [0])
        return prices


class BesuRequiredTip(SteadyChain):
    """Validators require the suggested tip. The gas price shows it only after legacy senders."""

    def set_up(self):
        self.base_fee = self.random.choice([0, 7])
        self.tip = self.chain.tip = int(self.draw(0.001, 0.5) * FEE_MAX)
        self.is_legacy = False
        self.has_legacy_sender = False
        self.chain.overrides["eth_gasPrice"] = lambda _: hex(
            self.base_fee + self.tip if self.has_legacy_sender else 1000
        )

    def move_fees(self):
        if self.happens(once_in=20):
            self.has_legacy_sender = not self.has_legacy_sender


class CosmosMinimum(MinimumPrice):
    """The endpoint accepts a lower price that is never mined, or else it rejects that price."""

    def set_up(self):
        super().set_up()
        self.is_rejecting = self.happens(once_in=2)

    def check_and_send(self, send, raw):
        fields = decode_transaction(raw)
        tip = min(fields["maxPriorityFeePerGas"], fields["maxFeePerGas"] - self.base_fee)
        if self.is_rejecting and tip < self.tip:
            raise RpcError("provided fee < minimum global fee: insufficient fee")
        return super().check_and_send(send, raw)


class FreeGas(SteadyChain):
    """Validators charge nothing, although an empty wallet's endpoint may name a price or a tip."""

    def set_up(self):
        self.chain.balance = self.random.choice([0, int(self.draw(1, 10**20))])
        self.names_price = self.chain.balance == 0 and self.happens(once_in=2)
        self.chain.overrides["eth_gasPrice"] = lambda _: hex(1000 if self.names_price else 0)
        if self.chain.balance == 0 and not self.names_price:
            self.chain.tip = self.random.choice([0, GWEI])

    def advance(self):
        super().advance()
        pusher = self.pusher
        can_know = not self.names_price or pusher.sender.outcomes["succeeded"]
        if can_know and pusher.balance is not None:
            is_poor = pusher.count_updates(pusher.balance) < UPDATES_LEFT_MIN
            self.outcome.has_false_alert |= is_poor or "low_balance" in pusher.status.warnings


class IdleOrbit(SteadyChain):
    """Blocks appear only on demand, the last one hours ago. Gas includes the cost of L1 data."""

    def set_up(self):
        self.base_fee = int(self.draw(0.01, 0.1) * GWEI)
        self.chain.gas_limit = self.chain.transaction_gas_max = 2**50
        self.chain.data_gas = int(self.draw(10**4, 10**7))
        self.set_fees()
        self.chain.mine()
        self.world.now += int(self.draw(2, 48)) * 3600
        self.world.prove(self.dollars)

    def mine(self):
        return super().mine() if self.chain.pool else []


class ZkSync(SteadyChain):
    """The fee moves between blocks, and a lower offer is rejected with the code of a revert."""

    def set_up(self):
        self.base_fee = int(self.draw(0.02, 1) * GWEI)
        self.chain.error_code = 3
        self.chain.overrides["eth_gasPrice"] = lambda _: hex(self.base_fee)

    def move_fees(self):
        if self.happens(once_in=10):
            self.base_fee = int(self.draw(0.02, 1) * GWEI)

    def mine(self):
        # The chain collects no tips.
        return [self.base_fee for _ in super().mine()]

    def check_and_send(self, send, raw):
        if decode_transaction(raw)["maxFeePerGas"] < self.base_fee:
            raise RpcError("max fee per gas less than block base fee")
        return super().check_and_send(send, raw)


KINDS = {
    "Besu with a minimum": BesuMinimum,
    "Besu with a required tip": BesuRequiredTip,
    "Cosmos EVM with a minimum": CosmosMinimum,
    "free gas": FreeGas,
    "idle Orbit chain": IdleOrbit,
    "ZKsync": ZkSync,
}


def play_kind(kind, seed):
    market = KINDS[kind](seed)
    with closing(market.world):
        return market.play()
