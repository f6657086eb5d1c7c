"""Peer discovery with go-libp2p-kad-dht, and announcements by a Go peer."""

from __future__ import annotations

import json
from hashlib import sha256

import base58

from interop.go_peer import ANNOUNCEMENT_TOPIC, poll
from interop.peers import MEMBER_KEY, Peers, get_id
from support.p2p.p2p_network import QUICK, peer_id, until


def compute_distance(first: str, second: str) -> int:
    one, other = (int.from_bytes(sha256(base58.b58decode(id_)).digest()) for id_ in (first, second))
    return one ^ other


async def test_an_rsa_entry_does_not_hide_the_rest_of_a_response(peers: Peers) -> None:
    server = await peers.start_go(key=MEMBER_KEY, dht="server", gossip="off")
    nodes = [await peers.start_node(number, bootstrap=(server.address,)) for number in (1, 2)]
    members = set(map(get_id, nodes))
    rsa = await peers.start_go(server, key="rsa", dht="server", gossip="off")
    await server.wait_for_ids("routing_table", {rsa.id, *members})
    # Responses list the closest peer first, and this node is close to the RSA peer.
    number = min(range(10, 500), key=lambda each: compute_distance(peer_id(each), rsa.id))

    newcomer = await peers.start_node(number, bootstrap=(server.address,), tuning=QUICK)

    await until(lambda: members <= newcomer.transport.get_peers())


async def test_responses_list_dht_servers_but_not_clients(peers: Peers) -> None:
    node = await peers.start_node(1)
    client = await peers.start_go(node, dht="client", gossip="off")
    await client.wait_for_ids("routing_table", {get_id(node)})
    server = await peers.start_go(node, dht="server", gossip="off")
    requester = await peers.start_go(node, key=MEMBER_KEY, gossip="off")

    found = await requester.wait_for_ids("find_node", {server.id}, peer=get_id(node))

    assert client.id in node.transport.get_peers()
    assert client.id not in found


async def test_a_node_dials_a_go_peer_after_its_announcement(peers: Peers) -> None:
    bootstrap = await peers.start_node(1, is_bootstrap=True)
    # The Go peer serves no DHT, so only its announcement can give this node its address.
    node = await peers.start_node(2, bootstrap=(bootstrap.address,), tuning=QUICK)
    peer = await peers.start_go(bootstrap)
    await peer.run("subscribe", topic=ANNOUNCEMENT_TOPIC)
    announcement = {"addresses": [peer.address.partition("/p2p/")[0]], "hears": []}

    async def announce() -> frozenset[str]:
        await peer.run("publish", topic=ANNOUNCEMENT_TOPIC, labels=[json.dumps(announcement)])
        return node.transport.get_peers()

    await poll(announce, lambda connected: peer.id in connected)
