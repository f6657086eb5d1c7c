"""A node's faults during an outage, from its real read models in a simulated network."""

import re

import pytest

from support.monitoring.fault_cases import quote, start_world
from support.monitoring.monitored_world import MonitoredWorld
from support.protocol.networks import make_network


async def read_network(world, target=0):
    return (await world.request(target, "/api/v1/network")).json()


@pytest.mark.parametrize(
    ("stopped", "text"),
    [
        ((1, 2), "2 members are online, 3 must sign (missing: Globex, Initech)"),
        ((1, 2, 3), "1 member is online, 3 must sign (missing: Globex, Initech, Hooli)"),
    ],
)
async def test_lost_quorum_names_the_stopped_members_at_once(monkeypatch, stopped, text):
    world = start_world(monkeypatch)
    for member in stopped:
        world.kill(member)
    network = await read_network(world)
    [fault] = network["faults"]
    assert fault["text"] == f"no quorum: {text}"
    assert fault["missing"] == [network["members"][index]["address"] for index in stopped]


async def test_one_stopped_member_costs_the_margin_at_once_but_is_no_fault_yet(monkeypatch):
    world = start_world(monkeypatch)
    world.kill(1)
    network = await read_network(world)
    assert network["quorum"] == {"alive": 3, "able": 3, "needed": 3, "margin": 0}
    assert network["faults"] == []


async def test_members_behind_a_relay_are_online_from_their_next_heartbeat(monkeypatch):
    world = start_world(monkeypatch)
    world.set_links(lambda *ends: 1 in ends)
    assert (await read_network(world, "replica"))["quorum"]["alive"] == 4
    world.run_minutes(2)
    assert (await read_network(world))["quorum"]["alive"] == 4


@pytest.mark.slow
async def test_each_overdue_pair_has_its_own_age(monkeypatch):
    pairs = tuple(f"{letter * 3}-USD" for letter in "ABCDEFG")
    world = MonitoredWorld(make_network(1, interval=60, pairs=pairs), monkeypatch)
    world.run_minutes(2)
    for stopped in (pairs[:1], pairs[1:2], pairs[2:3], pairs[3:4], pairs[4:6]):
        quote({0: None}, stopped)(world)
        world.run_minutes(1)
    world.run_minutes(4)
    faults = [one for one in (await read_network(world))["faults"] if one["kind"] == "price"]
    texts = [one["text"].partition(" old")[0] for one in faults]
    age_s = int(re.findall(r"\d+", texts[0])[0])
    is_ = "the latest settled price is"
    assert texts == [
        f"EEE-USD, FFF-USD: {is_} {age_s} s",
        f"DDD-USD: {is_} {age_s + 60} s",
        f"CCC-USD: {is_} {age_s + 120} s",
        f"BBB-USD, AAA-USD: {is_} {age_s + 180} s to {age_s + 240} s",
    ]
    assert faults[0]["pairs"] == ["EEE-USD", "FFF-USD"]
