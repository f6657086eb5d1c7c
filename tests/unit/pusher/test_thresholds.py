"""A deviation and a heartbeat for each pair."""

from __future__ import annotations

import random

import pytest

from gossip_price.evm.fees import GWEI
from gossip_price.pusher.alerts import find_alerts
from support.evm.push_world import LARGE_FEE_MAX, name_pairs

PAIRS = name_pairs(4)
FIRST, SECOND, *_ = PAIRS


@pytest.fixture
def make_priced(make_world):
    def make():
        world = make_world(PAIRS, interval=60)
        world.chain.submit(world.prove(10_000))
        return world

    return make


def choose_values(rng, values):
    return {pair: rng.choice(values) for pair in rng.sample(PAIRS, rng.randint(0, len(PAIRS)))}


@pytest.mark.parametrize("seed", range(5))
def test_one_pusher_stores_what_a_pusher_for_each_pair_would(make_priced, seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    deviations = choose_values(rng, (0, 10, 100, 200))
    heartbeats = choose_values(rng, (60, 180, 86_400))
    shared = make_priced()
    pusher = shared.start(pair_deviations_bp=deviations, pair_heartbeats_s=heartbeats)
    separate = make_priced()
    pushers = [
        separate.start(
            number,
            pairs=[pair],
            deviation_bp=deviations.get(pair, 50),
            heartbeat_s=heartbeats.get(pair, 600),
        )
        for number, pair in enumerate(PAIRS, 1)
    ]

    dollars = len(PAIRS) * [10_000]
    for _ in range(15):
        dollars = [one + rng.choice((0, 0, 0, -10, 30, -60, 120)) for one in dollars]
        mined = len(shared.chain.received)
        for world, running in ((shared, [pusher]), (separate, pushers)):
            world.now += 60
            world.prove(*dollars)
            for one in running:
                assert not world.run(one, 2, 0)
        assert list(map(shared.read, PAIRS)) == list(map(separate.read, PAIRS))
        assert len(shared.chain.received) - mined <= 1, "due pairs share a transaction"
    assert shared.chain.received
    assert not pusher.status.warnings


@pytest.mark.parametrize("setting", ["pair_deviations_bp", "pair_heartbeats_s"])
@pytest.mark.parametrize("unused", ["P00O-USD", SECOND], ids=["misspelled", "not selected"])
def test_threshold_of_a_pair_that_is_not_pushed_is_only_a_warning(make_priced, setting, unused):
    world = make_priced()
    pusher = world.start(pairs=[FIRST], **{setting: {FIRST: 60, unused: 60}})
    pusher.plan()
    assert f"set for {unused}, which" in pusher.status.warnings["unused_threshold"]
    world.now += 60
    world.prove(10_100)
    for _ in range(4):  # the last polls are idle
        assert (world.run(pusher), set(pusher.status.warnings)) == (set(), {"unused_threshold"})
    assert world.dollars(FIRST) == 10_100
    assert not find_alerts(pusher, pusher.status)


def test_warning_ends_when_the_network_adds_the_pair(make_priced):
    world = make_priced()
    pusher = world.start(pair_deviations_bp={"USDC-USD": 10})
    world.run(pusher)
    assert "unused_threshold" in pusher.status.warnings
    world.now = world.hand_over(1, pairs=(*PAIRS, "USDC-USD")).document.start
    world.prove(10_000)
    assert (world.run(pusher, 4), pusher.status.warnings) == (set(), {})


@pytest.mark.parametrize("has_handover", [False, True])
@pytest.mark.parametrize(("default_bp", "own_bp", "is_paid"), [(50, 1000, False), (1000, 50, True)])
def test_large_move_must_reach_the_pairs_own_deviation(
    make_priced, has_handover, default_bp, own_bp, is_paid
):
    world = make_priced()
    world.chain.base_fee = 200 * GWEI
    pusher = world.start(
        deviation_bp=default_bp,
        pair_deviations_bp={FIRST: own_bp},
        large_move_fee_max=LARGE_FEE_MAX,
    )
    if has_handover:
        world.hand_over(1)
    world.now += 660  # the heartbeat makes every pair due
    world.prove(10_700, 10_000, 10_000, 10_000)
    world.run(pusher, 3)
    assert bool(world.chain.received) == is_paid
    assert (world.dollars(FIRST) == 10_700) == is_paid


def test_each_pair_is_too_old_by_its_own_heartbeat(make_priced):
    world = make_priced()
    pusher = world.start(pair_heartbeats_s={FIRST: 60, SECOND: 86_400})
    world.run(pusher)
    assert [pusher.compute_age_max(pair) for pair in PAIRS] == [240, 172_920, 1320, 1320]
    assert pusher.compute_age_max() == 172_920
    world.now += 300
    assert f"of {FIRST} (over 4m) is too old" in find_alerts(pusher, pusher.status)["old_price"]
    world.now += 3600
    detail = find_alerts(pusher, pusher.status)["old_price"]
    assert [pair in detail for pair in PAIRS] == [True, False, True, True]
