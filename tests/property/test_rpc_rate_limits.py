"""Pushers on endpoints with generated rate limits, on a fake clock.

Behind a limit per second, every update lands a few seconds late, once, and without a problem. An
exhausted quota fails the poll. Set PUSHER_SEEDS to run more seeds.
"""

from __future__ import annotations

import os
import random
from collections.abc import Callable, Iterator
from contextlib import closing
from functools import partial
from itertools import pairwise

import pytest

from gossip_price.adapters.rpc_errors import Cause, RpcError
from gossip_price.evm import rpc
from gossip_price.pusher.loop import PushLoop
from support.evm.push_world import PushWorld, name_pairs
from support.evm.rate_limit import SharedClock, TokenBucket
from support.protocol.networks import START

SEEDS = range(int(os.environ.get("PUSHER_SEEDS", "12")))
EVERY_S = 5
#: A JSON-RPC error, or the Retry-After of a response with status 429.
REFUSALS = (
    {"code": -32000, "message": "rate limit reached"},
    {"code": -32005, "message": "slow down"},
    {"code": 429, "message": "Your app has exceeded its compute units per second capacity"},
    0,
    1,
    2,
)


class Run:
    """A world whose chain is behind a limit that all pushers share."""

    def __init__(self, seed: int, clock: SharedClock) -> None:
        self.random = random.Random(seed)  # noqa: S311  seeded, for repeatable runs
        choose = self.random.choice
        self.clock = clock
        self.pairs = name_pairs(choose([1, 1, 3, 40]))
        self.world = PushWorld(self.pairs, interval=30)
        self.bucket = TokenBucket(choose([2, 5, 5, 8]), choose([2, 2, 3, 10]), clock.monotonic)
        self.refusal = REFUSALS[seed % len(REFUSALS)]
        self.latency_s = choose([0.001, 0.02, 0.1])
        self.block_s = choose([1, 2, 12])
        self.problems: set[str] = set()
        self.moved_at: list[int] = []
        self.requested_at: list[float] = []
        self.world.chain.auto_mine = False
        self._respond = self.world.chain.make_request
        self.world.chain.make_request = self._limit

    def sleep(self, seconds: float) -> None:
        self.clock.sleep(seconds)
        self.world.now = START + int(self.clock.monotonic())

    def push(self, until_s: float, number: int = 1, **policy: int) -> None:
        loop = PushLoop(self.world.start(number, **policy), EVERY_S, str, lambda: self.world.now)
        while self.clock.monotonic() < until_s:
            loop.poll()
            self.problems |= loop.status.problems.keys()
            self.sleep(loop.choose_delay()[0])

    def mine(self, until_s: float) -> None:
        while self.clock.monotonic() < until_s:
            self.sleep(self.block_s)
            self.world.chain.mine()

    def move_prices(self, moves: int) -> None:
        for move in range(moves):
            self.world.prove(3000 + 100 * move)
            self.moved_at.append(self.world.now)
            self.sleep(self.random.uniform(45, 50))

    def _limit(self, method: str, params: list) -> object:
        self.sleep(self.latency_s)
        self.requested_at.append(self.clock.monotonic())
        if self.bucket.admit():
            return self._respond(method, params)
        if isinstance(self.refusal, int):
            raise RpcError(Cause.RATE_LIMITED, "status 429", retry_after_s=self.refusal)
        return {"error": self.refusal}


@pytest.fixture
def run(seed: int, monkeypatch: pytest.MonkeyPatch) -> Iterator[Run]:
    clock = SharedClock()
    monkeypatch.setattr(rpc, "time", clock)
    made = Run(seed, clock)
    with closing(made.world):
        yield made


@pytest.mark.parametrize("has_standby", [False, True])
@pytest.mark.parametrize("seed", SEEDS)
def test_every_update_lands_once_and_a_few_seconds_late(run: Run, has_standby: bool) -> None:
    moves, end_s = 3, 140
    tasks: list[Callable[[], None]] = [
        partial(run.move_prices, moves),
        partial(run.mine, end_s),
        partial(run.push, end_s),
    ]
    if has_standby:
        tasks.append(partial(run.push, end_s, 2, standby_s=60))
    run.clock.run(*tasks)

    chain = run.world.chain
    mined = chain.list_mined(succeeded=True)
    assert len(mined) == len({one.hash for one in chain.received}) == moves
    assert {run.world.dollars(pair) for pair in run.pairs} == {3200}
    delays_s = [one.time - moved_at for one, moved_at in zip(mined, run.moved_at, strict=True)]
    assert max(delays_s) <= EVERY_S + (20 if has_standby else 10)
    assert not run.problems


@pytest.mark.parametrize("seed", SEEDS)
def test_exhausted_quota_fails_the_poll_within_seconds(run: Run, seed: int) -> None:
    run.bucket = TokenBucket(seed % 10, 0, run.clock.monotonic)  # runs out at each request in turn
    run.world.prove(3000)
    pusher = run.world.start()
    run.clock.run(pusher.poll)
    assert "raise --every or the provider's quota" in pusher.status.problems["rpc_unavailable"]
    assert run.clock.monotonic() < 15


@pytest.mark.parametrize("retry_after_s", [2, 3, 90])
@pytest.mark.parametrize("seed", SEEDS[:1])
def test_no_request_comes_before_retry_after(run: Run, retry_after_s: int) -> None:
    run.bucket = TokenBucket(0, 0, run.clock.monotonic)
    run.refusal = retry_after_s
    run.clock.run(partial(run.push, 200))
    assert min(later - earlier for earlier, later in pairwise(run.requested_at)) >= retry_after_s
    assert run.problems == {"rpc_unavailable"}
