"""The margin and the relays in the status, against a brute-force search of generated graphs."""

import random
from itertools import combinations, product

import pytest
from msgspec.structs import replace

from gossip_price.core.reachability import MemberPresence, Obstacle
from gossip_price.proofs.types import Now
from gossip_price.readmodel.network_view import NetworkFacts
from support.api.response_json import describe_network, find_degraded
from support.protocol.networks import START, make_network

NOW = Now(START * 1000, 1_000_000)
RELAY = "is the only link between other members"
STAR = {(0, 1), (0, 2), (0, 3)}


def make_presences(document, links):
    addresses = document.addresses
    return [
        MemberPresence(
            address,
            received=NOW,
            boot=NOW.wall_ms - 3_600_000,
            clock_ms=NOW.wall_ms,
            connected=frozenset(addresses[sum(link) - index] for link in links if index in link),
            heard=dict.fromkeys(addresses, 1),
        )
        for index, address in enumerate(addresses)
    ]


def judge(document, presences):
    """Return the margin, and the indices of the members that the status names as relays."""
    network = describe_network(NetworkFacts(NOW, document, None, presences=presences))
    named = {one["member"] for one in find_degraded(network) if one["problem"] == RELAY}
    relays = {one["index"] for one in network["members"] if one["address"] in named}
    return network["quorum"]["margin"], relays


def find_signers(links, running, able):
    """Return the largest set of able members that reach each other through running ones."""
    reach = {member: {member} for member in running}
    for one, other in links:
        if {one, other} <= running:
            merged = reach[one] | reach[other]
            reach.update(dict.fromkeys(merged, merged))
    return max((group & able for group in reach.values()), key=len, default=set())


@pytest.mark.parametrize("members", [3, 4, 5, 7, 10])
def test_positive_margin_survives_any_one_failure_and_every_relay_is_named(members):
    rng = random.Random(members)  # noqa: S311  # seeded
    document = make_network(members).document
    quorum = document.minimum_signers
    for _ in range(200):
        density = rng.uniform(1, 4) / members
        links = {link for link in combinations(range(members), 2) if rng.random() < density}
        running = {member for member in range(members) if rng.random() < 0.95}
        able = {member for member in running if rng.random() < 0.95}
        presences = [
            replace(
                one,
                missed=0 if index in running else 9,
                obstacle=None if index in able else Obstacle.JOURNAL,
            )
            for index, one in enumerate(make_presences(document, links))
        ]
        margin, relays = judge(document, presences)

        vital = {one for one in running if len(find_signers(links, running - {one}, able)) < quorum}
        signers = find_signers(links, running, able)
        spare = len(able) - quorum
        assert margin == (min(0, spare) if vital else spare)
        assert relays == {one for one in vital if len(signers - {one}) >= quorum}


def test_hub_of_a_star_is_named():
    document = make_network(4).document
    assert judge(document, make_presences(document, STAR)) == (0, {0})


def test_links_through_listeners_raise_no_alarm_and_promise_nothing():
    document = make_network(4).document
    assert judge(document, make_presences(document, {(0, 1), (2, 3)})) == (0, set())


def test_no_mixture_of_heartbeats_during_a_restart_names_a_relay():
    document = make_network(4).document
    mesh = set(combinations(range(4), 2))
    before = make_presences(document, mesh)
    without = make_presences(document, mesh - STAR)
    reconnecting = [
        replace(make_presences(document, links)[0], boot=NOW.wall_ms - uptime_ms)
        for count in range(4)
        for links in combinations(STAR, count)
        for uptime_ms in (1_000, 59_000)
    ]
    for presences in product(
        [before[0], *reconnecting], *zip(before[1:], without[1:], strict=True)
    ):
        assert judge(document, presences)[1] == set()


def test_margin_follows_the_newer_report_of_each_link():
    document = make_network(4).document
    mesh = set(combinations(range(4), 2))
    linked = make_presences(document, mesh)[0]
    others = make_presences(document, mesh - STAR)[1:]
    for offset_ms, margin in ((-1, 0), (1, 1)):
        received = Now(NOW.wall_ms, NOW.mono_ms + offset_ms)
        assert judge(document, [replace(linked, received=received), *others]) == (margin, set())
