"""Pushers whose RPC endpoints fail at any step of a poll, while one endpoint works.

Each price is mined within 90 s plus the standby delay, in one transaction and at the usual tip.
Set PUSHER_SEEDS to run more seeds.
"""

from __future__ import annotations

import os
import random
from contextlib import closing

import pytest

from gossip_price.evm import rpc
from support.evm.evm_rpc import GWEI
from support.evm.model_contract import parse_call
from support.evm.spare_world import FAULTS, SECRET, ModelEndpoint, SpareWorld

SEEDS = range(int(os.environ.get("PUSHER_SEEDS", "6")))
GUARANTEE_S = 90
STANDBY_S = 20
MOVES = 6


@pytest.fixture(autouse=True)
def _skip_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rpc, "_PAUSES_S", ())


def check_payments(world: SpareWorld, count: int, races: int = 0) -> None:
    """Check that `count` calls were paid once each, at the usual tip.

    A standby does not delay handovers, so two pushers race for each. With any number of endpoints,
    the loser's transaction reverts, or is replaced after a minute.
    """
    chain = world.chain
    mined = chain.list_mined(succeeded=True)
    assert len(mined) == count, "paid twice"
    reverted = chain.list_mined(succeeded=False)
    assert all(parse_call(one.data)[0] == "follow" for one in reverted), "paid for a revert"
    raised = [one for one in mined if one.tip != GWEI]
    assert len(reverted) + len(raised) <= races, "paid for a revert, or raised the tip"
    assert len(chain.replaced) <= races, "replaced a transaction"


def fail_at_step(scenario: str, fault: str, step: int, block_s: int) -> bool:
    """Fail the first endpoint after `step` requests. Return whether the update needed so many."""
    with closing(SpareWorld(2, block_s)) as world:
        first = world.endpoints[0]
        standby_s = STANDBY_S if scenario == "standby" else 0
        pusher = world.add_pusher(standby_s=standby_s)
        assert world.move() <= GUARANTEE_S + standby_s
        world.play(5)
        first.fail(fault, after=step)
        if scenario == "handover":
            world.now = world.hand_over(1).document.start
        assert world.move() <= GUARANTEE_S + standby_s, "late"
        world.play(GUARANTEE_S, lambda: pusher.wallet.sent is None)
        has_failed = bool(first.fault)
        assert world.move() <= GUARANTEE_S + standby_s, "late"
        world.play(GUARANTEE_S, lambda: pusher.wallet.sent is None)
        check_payments(world, 3 + (scenario == "handover"))
        assert not pusher.status.problems
        assert SECRET not in str(pusher.status)
    return has_failed


def fail_at_every_step(scenario: str, fault: str, block_s: int) -> None:
    step = 0
    while fail_at_step(scenario, fault, step, block_s):
        step += 1
    assert step >= 9, "an update takes more requests than that"


@pytest.mark.parametrize("scenario", ["plain", "standby", "handover"])
def test_a_switch_at_any_step_pays_once(scenario: str) -> None:
    fail_at_every_step(scenario, "loses_responses", 0)


@pytest.mark.slow
@pytest.mark.parametrize("fault", FAULTS)
def test_any_fault_at_any_step_pays_once(fault: str) -> None:
    fail_at_every_step("plain", fault, 2 * (FAULTS.index(fault) % 2))


def disturb(endpoints: list[ModelEndpoint], faults: list[str], rng: random.Random) -> None:
    """Repair one endpoint, and give most others a fault that starts within a few requests."""
    working = rng.choice(endpoints)
    for endpoint in endpoints:
        if endpoint is working:
            endpoint.fail("")
        elif rng.random() < 0.8:
            endpoint.fail(rng.choice(faults), after=rng.choice((0, rng.randrange(15))))


def play(seed: int) -> None:
    rng = random.Random(seed)  # noqa: S311  # seeded
    with closing(SpareWorld(rng.randint(2, 4), rng.choice((0, 0, 2, 12)))) as world:
        world.add_pusher()
        assert world.move() <= GUARANTEE_S
        groups = [world.endpoints]
        faults = list(FAULTS)
        has_standby = rng.random() < 0.3
        if has_standby:
            groups.append([ModelEndpoint(world, 5), ModelEndpoint(world, 6)])
            world.add_pusher(2, groups[1], standby_s=GUARANTEE_S + 10)
            # The pushers take turns, so one's wait for a response would stop the other too.
            faults = [fault for fault in FAULTS if fault not in ("hangs", "slow")]
        handovers = 0
        for _ in range(MOVES):
            for group in groups:
                disturb(group, faults, rng)
            world.play(rng.choice((0, 5, 40, 150)))
            if rng.random() < 0.2:
                world.now = world.hand_over(1).document.start
                handovers += 1
            assert world.move() <= GUARANTEE_S, "late"
        world.play(GUARANTEE_S)
        check_payments(world, 1 + MOVES + handovers, races=handovers if has_standby else 0)


@pytest.mark.parametrize("seed", SEEDS)
def test_prices_are_mined_in_time_while_one_endpoint_works(seed: int) -> None:
    play(seed)
