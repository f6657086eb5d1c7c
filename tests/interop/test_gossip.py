"""Publishing, relaying and mesh control with go-libp2p-pubsub."""

from __future__ import annotations

import asyncio

import pytest

from gossip_price.core.limits import MESSAGE_BYTES_MAX
from interop.go_peer import TOPIC
from interop.peers import (
    MEMBER_KEY,
    Peers,
    get_id,
    get_labels,
    make_labels,
    publish,
    wait_for_labels,
    wait_until_received,
    wait_until_subscribed,
)


async def test_a_go_peer_relays_between_two_nodes(peers: Peers) -> None:
    first, second = await peers.start_node(1), await peers.start_node(2)
    relay = await peers.start_go(first, second)
    await wait_until_subscribed(relay, first, second)

    await publish(first, small := make_labels(20))
    await publish(second, largest := make_labels(2), size=MESSAGE_BYTES_MAX)

    await wait_for_labels(second, get_id(first), small)
    await wait_for_labels(first, get_id(second), largest)
    assert max(map(len, first.payloads)) == MESSAGE_BYTES_MAX
    assert first.transport.get_peers() == second.transport.get_peers() == {relay.id}
    assert (await relay.read_record()).counts["rejected"] == 0


async def test_a_node_relays_between_two_go_peers(peers: Peers) -> None:
    node = await peers.start_node(1)
    author = await peers.start_go(node)
    receiver = await peers.start_go(node)
    await wait_until_subscribed(receiver, node)
    await wait_until_received(author, node)

    await author.publish(labels := make_labels(20))

    record = await receiver.wait_for(lambda record: labels <= record.get_labels(author.id))
    assert record.counts["rejected"] == 0


@pytest.mark.parametrize(("count", "size"), [(600, 50), (6, 400_000)], ids=["many", "large"])
async def test_a_batched_iwant_response_is_delivered_without_a_ban(
    peers: Peers, count: int, size: int
) -> None:
    node = await peers.start_node(1)
    peer = await peers.start_go(node, key=MEMBER_KEY, gossip="meshless")
    await peer.wait_for(lambda record: get_id(node) in record.pruned)

    await peer.publish(labels := make_labels(count), size=size)

    await wait_for_labels(node, peer.id, labels)
    assert node.count("bans") == 0
    assert (await peer.read_record()).counts["disconnected"] == 0


async def test_other_topics_and_oversized_data_are_dropped_without_a_ban(peers: Peers) -> None:
    node = await peers.start_node(1)
    peer = await peers.start_go(node, key=MEMBER_KEY)
    await wait_until_received(peer, node)

    await peer.run("subscribe", topic=f"{TOPIC}/other")
    await peer.run("publish", topic=f"{TOPIC}/other", labels=["other"])
    await peer.publish(["oversized"], size=MESSAGE_BYTES_MAX + 1)

    await wait_until_received(peer, node)
    assert not {"other", "oversized"} & get_labels(node, peer.id)
    assert node.count("bans") == 0
    assert (await peer.read_record()).counts["disconnected"] == 0


async def test_an_unsigned_message_from_a_direct_peer_is_not_delivered(peers: Peers) -> None:
    node = await peers.start_node(1)
    peer = await peers.start_go(node, gossip="unsigned")
    await wait_until_received(peer, node, sign=True)

    await peer.publish(unsigned := make_labels(5))

    await wait_until_received(peer, node, sign=True)  # This follows on the same stream.
    assert not unsigned & get_labels(node, peer.id)


async def test_nothing_is_forwarded_to_a_peer_that_sent_prune(peers: Peers) -> None:
    author = await peers.start_node(1)
    nodes = [author, *[await peers.start_node(n, bootstrap=(author.address,)) for n in (2, 3)]]
    peer = await peers.start_go(*nodes, gossip="meshless")
    await peer.wait_for(lambda record: record.pruned == set(map(get_id, nodes)))
    await wait_until_subscribed(peer, *nodes)
    await wait_until_received(peer, author)  # An IHAVE follows the PRUNE on the same stream.
    before = await peer.read_record()

    await publish(author, labels := make_labels(20))

    for node in nodes[1:]:
        await wait_for_labels(node, get_id(author), labels)
    await peer.wait_for(lambda record: labels <= record.get_labels(get_id(author)))
    await asyncio.sleep(0.5)  # Forwarded copies would arrive now.
    after = await peer.read_record()
    # Forwarding would add 40. A few copies can answer an IWANT that overtook the author's message.
    assert after.counts["duplicates"] - before.counts["duplicates"] < 10
    assert after.counts["grafts"] == before.counts["grafts"]


async def test_a_peer_that_sent_prune_gets_other_authors_through_ihave(peers: Peers) -> None:
    node = await peers.start_node(1)
    author = await peers.start_node(2, bootstrap=(node.address,))
    peer = await peers.start_go(node, gossip="meshless")
    await peer.wait_for(lambda record: get_id(node) in record.pruned)
    await wait_until_subscribed(peer, node)

    await publish(author, labels := make_labels(5))

    await peer.wait_for(lambda record: labels <= record.get_labels(get_id(author)))
    assert peer.id not in author.transport.get_peers()
