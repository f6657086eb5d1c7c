"""GossipPriceDegraded ignores routine work, and leaves no lasting fault without an alert.

promtool evaluates the shipped rules on the metrics of a simulated network.
tests/page/test_faults.py has the single faults.
"""

from __future__ import annotations

import random

import pytest

from support.monitoring.fault_cases import FAULTS, TOKEN, plan_epoch, quote, start_world
from support.monitoring.scraped_rules import FIRED, FIRING, check_queries, label_alerts
from support.protocol.networks import PAIR
from support.protocol.world import PRICE

pytestmark = pytest.mark.slow

NEW_PAIR = "ZZZ-USD"
RELAY = "all links go through one member"


def add_pair(world, lead_minutes):
    """Let the nodes adopt an epoch one after another, over most of its lead time."""
    chain = plan_epoch(world, lead_minutes, pairs=(PAIR, TOKEN, NEW_PAIR))
    for node in world.nodes:
        world.adopt(node.index, chain)
        if node.index == 0:
            world.run_minutes(lead_minutes - 1)


@pytest.mark.parametrize(
    "interval", [600, *(pytest.param(one, marks=pytest.mark.long) for one in (15, 3600))]
)
def test_a_slow_rollout_and_an_epoch_change_raise_no_alert(interval, monkeypatch, tmp_path):
    world = start_world(monkeypatch, interval=interval)
    for member in range(4):
        world.kill(member)
        world.run_minutes(4)
        world.restart(member, lost_volume=member == 3)
        world.run_minutes(1)
    world.restart(world.replica, lost_volume=True)
    add_pair(world, lead_minutes=20)
    world.run_minutes(20 + interval // 60)

    assert world.select(0).site.list_faults() == []
    check_queries(world, world.list_running(), {FIRED: []}, tmp_path)


def test_a_new_pair_without_a_price_is_left_to_its_own_alert(monkeypatch, tmp_path):
    world = start_world(monkeypatch)
    quote(dict.fromkeys(range(4)), (NEW_PAIR,))(world)
    add_pair(world, lead_minutes=2)
    world.run_minutes(32)

    expected = label_alerts(["NoObservation", "PairUnpriced"])
    check_queries(world, world.list_running(), {FIRED: expected}, tmp_path)


def test_a_stopped_pair_without_series_of_its_own_raises_the_alert(monkeypatch, tmp_path):
    monkeypatch.setattr("gossip_price.telemetry.metrics.pairs.PAIRS_SHOWN_MAX", 1)
    world = start_world(monkeypatch, interval=120)
    FAULTS["a pair stops"].cause(world)
    world.run_minutes(24)

    check_queries(world, world.list_running(), {FIRED: label_alerts(["Degraded price"])}, tmp_path)


def test_a_pair_that_misses_every_other_round_hides_no_overdue_price(monkeypatch, tmp_path):
    world = start_world(monkeypatch)
    FAULTS["only a replica lacks prices"].cause(world)
    for price in (PRICE, None) * 3:
        quote(dict.fromkeys(range(4), price))(world)
        world.run_minutes(10)

    check_queries(world, world.list_running(), {FIRING: label_alerts(["Degraded price"])}, tmp_path)


@pytest.mark.parametrize(
    ("fault", "stopped"), [("a member's network file is half copied", 1), (RELAY, 1), (RELAY, 2)]
)
def test_the_alert_lasts_while_a_member_is_down_and_ends_with_the_repair(
    fault, stopped, monkeypatch, tmp_path
):
    world = start_world(monkeypatch)
    targets = world.list_running()
    FAULTS[fault].cause(world)
    world.run_minutes(20)
    world.kill(stopped)
    world.run_minutes(12)
    degraded = FIRING.replace("{", '{alertname="GossipPriceDegraded",')
    check_queries(world, targets, {degraded: label_alerts(FAULTS[fault].alerts)}, tmp_path)

    world.set_links(lambda *_: True)
    world.restart(stopped)
    world.run_minutes(8)
    check_queries(world, targets, {FIRING: []}, tmp_path)


def test_a_restart_that_repairs_no_link_does_not_end_the_alert(monkeypatch, tmp_path):
    world = start_world(monkeypatch)
    FAULTS[RELAY].cause(world)
    world.run_minutes(20)
    world.kill(2)
    world.run_until_ms(world.true_ms + 30_000)  # the next scrape sees it connecting
    world.restart(2)
    world.run_minutes(8)

    check_queries(world, world.list_running(), {FIRING: label_alerts(["Degraded relay"])}, tmp_path)


def test_the_relay_alert_ends_in_a_network_that_now_needs_every_member(monkeypatch, tmp_path):
    world = start_world(monkeypatch)
    FAULTS[RELAY].cause(world)
    world.run_minutes(20)
    chain = plan_epoch(world, 3, members=3)
    for node in world.nodes:
        world.adopt(node.index, chain)
    world.run_minutes(12)
    world.set_links(lambda *_: True)
    world.run_minutes(10)

    kept = [one.index for one in world.nodes[:4] if one.signer.address in chain.newest.addresses]
    relay = '{alertname="GossipPriceDegraded",fault="relay",'
    expected = {
        FIRED.replace("{", relay): label_alerts(["Degraded relay"]),
        FIRING.replace("{", relay): [],
    }
    check_queries(world, kept, expected, tmp_path)


@pytest.mark.parametrize(
    "seed", [0, 1, *(pytest.param(seed, marks=pytest.mark.long) for seed in range(2, 60))]
)
def test_generated_faults_raise_an_alert_wherever_a_status_shows_them(seed, monkeypatch, tmp_path):
    rng = random.Random(seed)  # noqa: S311  # seeded
    members = rng.choice((3, 4, 7))
    interval = rng.choice((60, 300, 600))
    world = start_world(monkeypatch, members, interval)
    scraped = [*range(rng.choice((1, 2, members))), *rng.sample(("replica", "bootstrap"), 1)]
    causes = [case.cause for case in FAULTS.values()]
    causes += [lambda world: world.split(*rng.sample(range(members), 2))] * 3
    for cause in rng.sample(causes, rng.randint(1, 2)):
        cause(world)
        world.run_minutes(rng.randint(0, 5))
    world.run_minutes(32 + 3 * interval // 60)

    running = set(scraped).intersection(world.list_running())
    kinds = {fault.kind for one in running for fault in world.select(one).site.list_faults()}
    if kinds - {"no_database"}:
        expected = {'group(ALERTS{alertstate="firing"})': [{}]}
    else:
        expected = {'ALERTS{alertname="GossipPriceDegraded"}': []}
    check_queries(world, scraped, expected, tmp_path)
