"""Pushers with several RPC endpoints of a modelled chain, on a manual clock."""

from __future__ import annotations

import copy
import math
from collections.abc import Callable, Sequence
from typing import Any

from gossip_price.adapters.rpc_errors import Cause, RpcError
from gossip_price.evm.endpoints import Endpoints
from gossip_price.pusher.loop import PushLoop
from gossip_price.pusher.poll import Pusher
from support.evm.model_chain import ModelChain
from support.evm.push_world import PushWorld
from support.protocol.networks import PAIR

SEND = "eth_sendRawTransaction"
SECRET = "k3yk3y0123456789"
#: The faults after which the pusher must use another endpoint.
LOUD_FAULTS = (
    *("down", "hangs", "slow", "rate_limited", "expired", "loses_responses", "flaps"),
    *("other_chain", "no_contract", "refuses_estimates", "refuses_transactions"),
)
FAULTS = (*LOUD_FAULTS, "drops", "frozen", "frozen_and_drops")


def _refuse(message: str) -> dict[str, Any]:
    return {"error": {"code": -32000, "message": message}}


class ModelEndpoint:
    """A provider in front of `chain`, which has one of FAULTS or none."""

    def __init__(self, world: SpareWorld, number: int) -> None:
        self.url = f"https://rpc{number}.example/{SECRET}"
        self.chain = world.chain
        self.fault = ""
        #: The methods that polls have requested, and those that checks have.
        self.polled: list[str] = []
        self.checked: list[str] = []
        #: The transactions that it was sent.
        self.sent: list[str] = []
        self._world = world
        self._frozen_blocks = 0
        self._next_fault = ""
        self._requests_left = math.inf

    def fail(self, fault: str, *, after: int = 0) -> None:
        """Start a fault, or end it with "", after so many more requests of polls."""
        self._next_fault = fault
        self._requests_left = after
        if not after:
            self._start_fault()

    def fork(self) -> ModelChain:
        """Follow a branch of its own, whose next block differs from the chain's."""
        self.chain = copy.copy(self.chain)
        self.chain.blocks = list(self.chain.blocks)
        self.chain.pool = {}
        self.chain.received = []
        self.chain.mine()
        self._world.chain.mine()
        return self.chain

    def make_request(self, method: str, params: Any) -> dict[str, Any]:
        if self._world.is_checking:
            self.checked.append(method)
        else:
            if self._requests_left <= 0:
                self._start_fault()
            self._requests_left -= 1
            self.polled.append(method)
        if method == SEND:
            self.sent += params
        self._fail_in_transport(method, params)
        return self._respond(method, params)

    def _start_fault(self) -> None:
        self.fault = self._next_fault
        self._requests_left = math.inf
        self._frozen_blocks = len(self.chain.blocks)

    def _fail_in_transport(self, method: str, params: Any) -> None:
        fault = self.fault
        if fault in ("hangs", "slow") and not self._world.is_checking:
            self._world.pass_time(10 if fault == "hangs" else 6)
        if fault == "loses_responses":
            self.chain.make_request(method, params)
        if fault == "rate_limited":
            raise RpcError(Cause.RATE_LIMITED, "rate limited (status 429)", retry_after_s=300)
        is_flapping = fault == "flaps" and len(self.polled + self.checked) % 5 == 0
        if is_flapping or fault in ("down", "hangs", "loses_responses"):
            raise RpcError(Cause.UNAVAILABLE, "ConnectError")

    def _respond(self, method: str, params: Any) -> dict[str, Any]:
        refusal = _refuse(f"not allowed for {SECRET}")
        responses = {
            ("expired", method): refusal,
            ("refuses_estimates", "eth_estimateGas"): refusal,
            ("refuses_transactions", SEND): refusal,
            ("other_chain", "eth_chainId"): {"result": "0x1"},
            ("other_chain", "eth_call"): {"result": "0x"},
            ("other_chain", SEND): _refuse("invalid sender"),
            ("no_contract", "eth_call"): {"result": "0x"},
            ("drops", SEND): {"result": "0x11"},
            ("frozen_and_drops", SEND): {"result": "0x11"},
        }
        if response := responses.get((self.fault, method)):
            return response
        if not self.fault.startswith("frozen"):
            return self.chain.make_request(method, params)
        self.chain.lag = len(self.chain.blocks) - self._frozen_blocks
        response = self.chain.make_request(method, params)
        self.chain.lag = 0
        return {"result": "0x11"} if method == SEND else response


class SpareWorld(PushWorld):
    """Runs pushers at the pace of their loops. With `block_s` 0, blocks appear on demand.

    The checks of spares run between two seconds, also while a poll waits for a response.
    """

    def __init__(
        self, count: int = 2, block_s: int = 0, pairs: tuple[str, ...] = (PAIR,), **terms: Any
    ) -> None:
        super().__init__(pairs, interval=2, skew=1, **terms)
        self.block_s = block_s
        self.chain.auto_mine = not block_s
        self.endpoints = [ModelEndpoint(self, number) for number in range(count)]
        self.is_checking = False
        self.price = 3000
        self._checks: list[Callable[[], None]] = []
        self._next_polls: dict[PushLoop, float] = {}
        self._proven_at = -math.inf

    def add_pusher(
        self, number: int = 1, endpoints: Sequence[ModelEndpoint] = (), **policy: Any
    ) -> Pusher:
        """Start a pusher with the wallet `number`, by default on the world's endpoints."""
        providers = endpoints or self.endpoints
        provider = providers[0]
        if len(providers) > 1:
            provider = Endpoints(
                providers,
                self.chain.chain_id,
                mono_s=lambda: self.now,
                wall_s=lambda: self.now,
                start=self._checks.append,
            )
        policy = {"heartbeat_s": 86_400, **policy}
        pusher = self.start(number, provider=provider, chain_id=self.chain.chain_id, **policy)
        self._next_polls[PushLoop(pusher, 5, str, lambda: self.now)] = self.now
        return pusher

    def pass_time(self, seconds: int) -> None:
        """Let time pass without a poll."""
        for _ in range(seconds):
            self.is_checking = True
            while self._checks:
                self._checks.pop(0)()
            self.is_checking = False
            self.now += 1
            if self.block_s and self.now % self.block_s == 0:
                self.chain.mine()

    def play(self, seconds: int, until: Callable[[], bool] = lambda: False) -> float:
        """Run the pushers. Return the seconds until the condition held, or else infinity."""
        started_at = self.now
        while self.now < started_at + seconds:
            if self.now - self._proven_at >= 60:
                self._publish()
            for loop, at in self._next_polls.items():
                if at <= self.now:
                    loop.pusher.poll()
                    self._next_polls[loop] = self.now + loop.choose_delay()[0]
            if until():
                return self.now - started_at
            self.pass_time(1)
        return math.inf

    def move(self, limit_s: int = 300) -> float:
        """Make every price due, and return the seconds until the contract has them all."""
        self.pass_time(2)  # a new round
        self.price += self.price // 50
        self._publish()
        pairs = self.active.document.pairs
        return self.play(limit_s, lambda: all(self.dollars(pair) == self.price for pair in pairs))

    def _publish(self) -> None:
        self._proven_at = self.now
        self.prove(self.price)
