"""Addresses, identify, simultaneous dials and duplicate instances with go-libp2p."""

from __future__ import annotations

import asyncio

import pytest

from interop.go_peer import GoError, GoPeer
from interop.peers import (
    MEMBER_KEY,
    Peers,
    get_id,
    make_labels,
    publish,
    wait_for_labels,
    wait_until_received,
    wait_until_subscribed,
)
from support.p2p.p2p_network import RunningNode, secret, until


async def test_a_node_dials_an_address_with_an_ed25519_id(peers: Peers) -> None:
    peer = await peers.start_go(key="ed25519")
    assert peer.id.startswith("12D3KooW")

    node = await peers.start_node(1, bootstrap=(peer.address,), open_access=False)

    await wait_until_subscribed(peer, node)
    assert node.transport.get_peers() == {peer.id}


async def test_a_private_network_refuses_an_unlisted_peer(peers: Peers) -> None:
    node = await peers.start_node(1, open_access=False)
    unlisted = await peers.start_go()

    with pytest.raises(GoError):  # noqa: PT012  # The refusal can follow a completed handshake.
        await unlisted.run("connect", address=node.address)
        await unlisted.run("ping", peer=get_id(node))

    assert node.count("refused_peers") > 0
    assert node.transport.get_peers() == frozenset()


async def test_an_rsa_identity_is_refused_without_a_ban(peers: Peers) -> None:
    node = await peers.start_node(1)
    peer = await peers.start_go(key="rsa")

    with pytest.raises(GoError):
        await peer.run("connect", address=node.address)

    assert node.transport.get_peers() == frozenset()
    assert node.count("bans") == node.count("bugs") == 0


async def test_identify_has_the_standard_fields(peers: Peers) -> None:
    node = await peers.start_node(1)
    peer = await peers.start_go(node)

    record = await peer.wait_for(lambda record: get_id(node) in record.identified)

    identity = record.identified[get_id(node)]
    assert identity["agent"].startswith("gossip-price/")
    assert identity["version"] == "/gossip-price/1.0.0"
    assert identity["observed"] == identity["local"]
    assert identity["addresses"] == [node.address.partition("/p2p/")[0]]
    assert {"/ipfs/id/1.0.0", "/ipfs/ping/1.0.0", "/meshsub/1.1.0"} <= set(identity["protocols"])


async def dial_simultaneously(peers: Peers, key: str) -> tuple[RunningNode, GoPeer]:
    """Return node 1 and a Go peer, after each has completed a dial to the other."""
    peer = await peers.start_go(key=key, hold=True)
    node = await peers.start_node(1, bootstrap=(peer.address,))
    await peer.wait_for(lambda record: record.counts["accepted"])
    await peer.run("connect", address=node.address)
    await peer.wait_for(lambda record: record.counts["connected"] >= 2)
    return node, peer


async def test_simultaneous_dials_settle(peers: Peers) -> None:
    node, peer = await dial_simultaneously(peers, MEMBER_KEY)
    await asyncio.sleep(3)  # A node retries a closed pubsub stream after 1 s.
    await wait_until_received(peer, node)
    before = await peer.read_record()

    labels = make_labels(10)
    for label in labels:
        await peer.publish([label])
        await publish(node, [label])
        await asyncio.sleep(0.3)

    await wait_for_labels(node, peer.id, labels)
    after = await peer.wait_for(lambda record: labels <= record.get_labels(get_id(node)))
    for name in ("pubsub_streams", "connected", "disconnected"):
        assert after.counts[name] == before.counts[name], name


@pytest.mark.parametrize("inbound", [False, True], ids=["outbound", "inbound"])
async def test_gossip_continues_when_one_of_two_connections_closes(
    peers: Peers, inbound: bool
) -> None:
    """Go forgets a peer's subscriptions when its own stream closes, even if the peer's does not."""
    node, peer = await dial_simultaneously(peers, MEMBER_KEY)
    await wait_until_received(peer, node)

    await peer.run("disconnect", inbound=inbound)

    await asyncio.sleep(0.5)
    await wait_until_received(peer, node)
    await wait_until_subscribed(peer, node)


async def test_a_duplicate_instance_is_detected_after_simultaneous_dials(peers: Peers) -> None:
    """A process detects a duplicate when it receives a message under its own peer id."""
    hub, peer = await dial_simultaneously(peers, secret(2).hex())
    await wait_until_received(peer, hub)
    duplicate = await peers.start_node(2, bootstrap=(hub.address,))
    assert get_id(duplicate) == peer.id
    await until(lambda: get_id(hub) in duplicate.transport.get_peers())

    await wait_until_received(peer, duplicate)

    assert hub.count("bans") == 0
