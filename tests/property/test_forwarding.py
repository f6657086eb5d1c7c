"""Gossip reaches every peer that has a path of honest peers to the message's author."""

from __future__ import annotations

from zlib import crc32

from hypothesis import given
from hypothesis import strategies as st

from gossip_price.adapters.libp2p.forwarding import FORWARDERS, Forwarding

Links = dict[str, frozenset[str]]


@st.composite
def networks(draw: st.DrawFn) -> tuple[Links, frozenset[str]]:
    """Draw a topology and up to two Byzantine peers that forward nothing. `peer0` is the author."""
    names = [f"peer{number}" for number in range(draw(st.integers(2, 12)))]
    pairs = [(a, b) for place, a in enumerate(names) for b in names[place + 1 :]]
    edges = draw(st.sets(st.sampled_from(pairs)))
    links = {
        name: frozenset(a if b == name else b for a, b in edges if name in (a, b)) for name in names
    }
    byzantine = draw(st.sets(st.sampled_from(names[1:]), max_size=2))
    return links, frozenset(byzantine)


def make_forwardings(links: Links) -> dict[str, Forwarding]:
    """Return each peer's forwarding state after it has learned its neighbours' connections."""
    forwardings = {name: Forwarding(name) for name in links}
    for name, peers in links.items():
        for peer in peers:
            forwardings[name].learn(peer, links[peer])
    return forwardings


def find_reachable(links: Links, byzantine: frozenset[str]) -> set[str]:
    """Return the peers reachable from the author when Byzantine peers do not forward."""
    reached = {"peer0"}
    wave = ["peer0"]
    while wave:
        name = wave.pop()
        if name not in byzantine:
            added = links[name] - reached
            reached |= added
            wave += added
    return reached


@given(networks())
def test_two_byzantine_peers_cannot_block_an_honest_path(
    network: tuple[Links, frozenset[str]],
) -> None:
    links, byzantine = network
    forwardings = make_forwardings(links)
    has = {"peer0"} | links["peer0"]  # the author sends directly to all its peers
    wave = list(has)
    while wave:
        name = wave.pop()
        if name in byzantine or name == "peer0":
            continue
        plan = forwardings[name].plan("peer0", links[name])
        added = {*plan.forward, *plan.advertise} - has  # a notified peer requests the message
        has |= added
        wave += added
    assert has == find_reachable(links, byzantine)


@given(networks())
def test_peer_receives_no_more_copies_than_needed(network: tuple[Links, frozenset[str]]) -> None:
    links, _ = network
    forwardings = make_forwardings(links)
    for peer, neighbours in links.items():
        if peer == "peer0":
            continue
        senders = [
            name
            for name in neighbours
            if peer in forwardings[name].plan("peer0", links[name]).forward
        ]
        if "peer0" in neighbours:
            assert senders == []
        else:
            assert len(senders) == min(FORWARDERS, len(neighbours))


def test_peer_with_unknown_connections_receives_every_message() -> None:
    forwarding = Forwarding("we")
    assert forwarding.plan("author", frozenset({"newcomer", "author"})).forward == ("newcomer",)
    forwarding.learn("newcomer", frozenset({"we", "author"}))
    assert forwarding.plan("author", frozenset({"newcomer", "author"})) == ((), ())
    forwarding.forget("newcomer")
    assert forwarding.plan("author", frozenset({"newcomer", "author"})).forward == ("newcomer",)


def test_forwarders_are_the_three_with_the_lowest_checksum() -> None:
    """Releases that chose differently could each leave the forwarding to the other."""
    hears = frozenset(f"peer{number}" for number in range(20))
    far = frozenset({"far"})
    forwardings = make_forwardings({"far": hears} | dict.fromkeys(hears, far))
    ranked = sorted(hears, key=lambda name: crc32(b"author" + b"far" + name.encode()))
    assert [name for name in ranked if forwardings[name].plan("author", far).forward] == ranked[:3]
    assert all(forwardings[name].plan("author", far).advertise for name in ranked[3:])
