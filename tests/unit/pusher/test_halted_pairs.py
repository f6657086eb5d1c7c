"""The pusher raises no alarm for a pair that all of its nodes call halted or closed."""

import pytest

from gossip_price.pusher.alerts import find_alerts
from support.protocol.networks import PAIR

ALARMS = {"stale_prices", "old_price"}


def wait_an_hour(world, pusher):
    """Return the reasons of `/readyz?alerts`."""
    world.run(pusher, 60, 60)
    return set(find_alerts(pusher, pusher.status)) - {"contract_outdated", "low_funds"}


@pytest.mark.parametrize(
    ("first", "second", "alerts", "is_warned"),
    [
        ("closed", "closed", set(), False),
        ("closed", "returning", set(), False),
        ("closed", "halted", set(), True),
        ("halted", "halted", set(), True),
        ("halted", None, ALARMS, False),
        (None, "closed", ALARMS, False),
    ],
)
def test_state_counts_only_if_every_node_that_answers_reports_it(
    world, first, second, alerts, is_warned
):
    pusher = world.start(nodes=("a", "b", "down"))
    world.run(pusher, 3)
    world.idle = {host: {PAIR: state} for host, state in (("a", first), ("b", second)) if state}
    assert wait_an_hour(world, pusher) == alerts
    assert ("pair_halted" in pusher.status.warnings) == is_warned


def test_alarms_return_with_the_opening(world):
    pusher = world.start()
    world.idle = {"node": {PAIR: "closed"}}
    assert not wait_an_hour(world, pusher)
    world.idle = {}
    assert wait_an_hour(world, pusher) == ALARMS


def test_first_price_after_the_opening_raises_no_alarm_on_its_way(world):
    pusher = world.start()
    world.idle = {"node": {PAIR: "closed"}}
    assert not wait_an_hour(world, pusher)
    world.idle = {}
    world.prove(3100)
    for _ in range(4):
        assert not world.run(pusher)
    assert world.dollars() == 3100


def test_unreachable_nodes_are_an_alarm_even_while_closed(world):
    pusher = world.start()
    world.idle = {"node": {PAIR: "closed"}}
    assert not wait_an_hour(world, pusher)
    world.are_nodes_up = False
    assert "nodes_unavailable" in wait_an_hour(world, pusher)


def test_nodes_are_not_asked_while_prices_flow(world):
    pusher = world.start()
    for dollars in range(3000, 3020):
        world.prove(dollars)
        world.run(pusher, 3)
    assert not [url for url in world.node_requests if "/network" in url]
