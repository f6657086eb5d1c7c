"""An idle pusher makes few requests to the chain, delays nothing, and still notices changes."""

from __future__ import annotations

import random
from collections.abc import Callable

import pytest

from gossip_price.evm.calldata import hash_terms
from gossip_price.evm.fees import GWEI
from gossip_price.evm.wallet import STUCK_S
from gossip_price.pusher import poll as pusher_module
from gossip_price.pusher.poll import IDLE_S, Pusher
from support.evm.push_world import E18, PushWorld
from support.protocol.networks import PAIR

EVERY_S = 5


@pytest.fixture
def idle(world: PushWorld) -> Pusher:
    """A pusher that has just read its own update from the chain."""
    pusher = world.start()
    assert not world.run(pusher, 2)
    return pusher


def count_daily_credits(world: PushWorld, pusher: Pusher) -> int:
    """Extrapolate two minutes with an unchanged price to a day, at Infura's prices."""
    world.chain.requests.clear()
    for _ in range(8):
        world.prove(3000)
        world.run(pusher, 3, EVERY_S)
    return 720 * sum(5 if method == "eth_chainId" else 80 for method in world.chain.requests)


def test_idle_day_needs_a_quarter_of_a_free_plan(world: PushWorld, idle: Pusher) -> None:
    assert 0 < count_daily_credits(world, idle) < 750_000


def test_waiting_for_the_nodes_is_idle(world: PushWorld) -> None:
    world.are_nodes_up = False
    pusher = world.start()
    assert count_daily_credits(world, pusher) < 800_000
    assert set(pusher.status.problems) == {"nodes_unavailable"}
    world.are_nodes_up = True
    assert (world.run(pusher), world.dollars()) == (set(), 3000)


def test_empty_wallet_on_a_legacy_chain_is_idle(world: PushWorld, idle: Pusher) -> None:
    world.chain.base_fee = None
    world.chain.tip = GWEI
    world.chain.balance = 1
    assert count_daily_credits(world, idle) < 1_000_000
    assert world.run(idle) == {"insufficient_funds"}


def test_dropped_transaction_that_nothing_needs_is_idle(world: PushWorld) -> None:
    world.chain.auto_mine, pusher = False, world.start()
    world.run(pusher)
    world.chain.pool.clear()
    world.chain.submit(world.prove(3000))
    world.run(pusher, seconds=STUCK_S)
    assert count_daily_credits(world, pusher) < 1_000_000


def test_sends_the_same_at_the_same_time_as_without_idling(make_world, monkeypatch) -> None:
    def play(idle_s: int) -> tuple[list[tuple[int, bytes]], int]:
        monkeypatch.setattr(pusher_module, "IDLE_S", idle_s)
        world, moves = make_world(), random.Random(1)  # noqa: S311  seeded, for repeatable runs
        pusher = world.start(heartbeat_s=60)
        dollars = 3000
        for index in range(24):
            dollars += moves.choice([0, 0, 0, 1, -1, 20])
            world.prove(dollars)
            if index in (5, 14):
                world.hand_over(30)
            world.run(pusher, 3, EVERY_S)
        return [(one.time, one.data) for one in world.chain.received], len(world.chain.requests)

    (always, requests), (idling, fewer) = play(0), play(3600)
    assert idling == always
    assert len(always) > 8
    assert fewer < requests


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        (lambda chain: setattr(chain, "balance", 10**6), "insufficient_funds"),
        (lambda chain: chain.fail("*", "502 Bad Gateway"), "rpc_unavailable"),
        (lambda chain: chain.fail("eth_call", "502 Bad Gateway"), "rpc_unavailable"),
        (lambda chain: setattr(chain, "call_lag", 100), "rpc_stale"),
    ],
)
def test_problem_is_noticed_and_stays(world, idle, change: Callable, problem: str) -> None:
    change(world.chain)
    world.run(idle, IDLE_S // EVERY_S * (2 if problem == "rpc_stale" else 1) - 1)
    assert [world.run(idle) for _ in range(8)] == 8 * [{problem}]


def test_handover_and_the_new_epochs_price_do_not_wait(world: PushWorld, idle: Pusher) -> None:
    following = world.hand_over(3600)
    world.run(idle, seconds=1)
    assert world.chain.contract.newest == hash_terms(following.document)
    world.now = following.document.start - 40
    world.run(idle, seconds=0)
    world.now += 10
    world.prove(4000, network=following, ahead_s=30)
    world.run(idle, seconds=0)
    assert world.dollars() == 4000


def test_pending_transaction_is_watched_although_nothing_is_due(world: PushWorld) -> None:
    world.chain.auto_mine, pusher = False, world.start()
    world.run(pusher)
    world.chain.submit(world.prove(3000))
    world.run(pusher)
    world.chain.mine()
    world.run(pusher)
    assert pusher.sender.outcomes["reverted"] == 1


def test_failure_of_the_nodes_is_noticed_at_once(world: PushWorld, idle: Pusher) -> None:
    world.are_nodes_up = False
    assert world.run(idle) == {"nodes_unavailable"}


def test_problem_with_prices_stays_between_reads(world: PushWorld, idle: Pusher) -> None:
    world.now += 3600
    assert [world.run(idle) for _ in range(3)] == 3 * [{"stale_prices"}]


def test_another_senders_update_is_noticed(world: PushWorld, idle: Pusher) -> None:
    world.now += 5
    world.chain.submit(world.prove(3001))
    world.run(idle, seconds=IDLE_S - 5)
    assert idle.on_chain[PAIR].price == 3001 * E18


def test_due_price_is_checked_against_the_chain_first(world: PushWorld, idle: Pusher) -> None:
    world.now += 5
    world.chain.submit(world.prove(4000))
    world.chain.requests.clear()
    assert not world.run(idle)
    assert "eth_estimateGas" not in world.chain.requests
    assert idle.on_chain[PAIR].price == 4000 * E18
