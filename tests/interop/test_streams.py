"""Half-closed streams, Yamux flags and sync requests with go-libp2p."""

from __future__ import annotations

import asyncio

import pytest

from gossip_price.core.limits import SYNC_RESPONSE_BYTES_MAX
from interop.go_peer import PREFIX
from interop.peers import MEMBER_KEY, Peers, get_id
from support.p2p.p2p_network import until

PING = bytes(range(32))
#: A length prefix, then a DHT message with the type FIND_NODE and a peer id as its key.
FIND_NODE = bytes.fromhex("26 0804 1222 1220") + bytes(32)


async def respond_with_zeros(_peer: str, request: bytes) -> bytes:
    return bytes(int.from_bytes(request))


def frame(data: bytes) -> bytes:
    return len(data).to_bytes(4) + data


async def test_a_half_closed_ping_stream_is_answered_and_closed(peers: Peers) -> None:
    node = await peers.start_node(1)
    peer = await peers.start_go(node, key=MEMBER_KEY)
    for _ in range(5):
        assert await peer.exchange(get_id(node), "/ipfs/ping/1.0.0", PING, half_close=True) == PING


async def test_a_half_closed_dht_stream_is_answered_and_closed(peers: Peers) -> None:
    node = await peers.start_node(1)
    peer = await peers.start_go(node, key=MEMBER_KEY)
    for _ in range(5):
        response = await peer.exchange(
            get_id(node), f"{PREFIX}/kad/1.0.0", FIND_NODE, half_close=True
        )
        assert response[:3] == bytes([len(response) - 1]) + FIND_NODE[1:3]


async def test_fin_is_sent_once_although_a_window_update_follows_it(peers: Peers) -> None:
    node = await peers.start_node(1, respond=respond_with_zeros)
    peer = await peers.start_go(node, key=MEMBER_KEY)
    # The response fits into the window, and reading it makes Go send a window update.
    request = frame((200 * 1024).to_bytes(4))

    for _ in range(5):
        await peer.exchange(get_id(node), f"{PREFIX}/sync/1.0.0", request, half_close=False)

    await peer.run("ping", peer=get_id(node))
    await asyncio.sleep(0.1)
    counts = (await peer.read_record()).counts
    assert counts["fins"] >= 5
    assert counts["repeated_fins"] == 0


@pytest.mark.parametrize("size", [10, SYNC_RESPONSE_BYTES_MAX])
async def test_sync_requests_work_in_both_directions(peers: Peers, size: int) -> None:
    node = await peers.start_node(1, respond=respond_with_zeros)
    peer = await peers.start_go(node, key=MEMBER_KEY)
    await until(lambda: peer.id in node.transport.get_peers())
    request = size.to_bytes(4)

    assert await node.transport.request(peer.id, request, 20) == bytes(size)
    for half_close in (False, True):
        response = await peer.exchange(
            get_id(node), f"{PREFIX}/sync/1.0.0", frame(request), half_close=half_close
        )
        assert response == frame(bytes(size))


async def test_an_open_network_serves_no_sync_requests_to_an_unlisted_peer(peers: Peers) -> None:
    node = await peers.start_node(1, respond=respond_with_zeros)
    peer = await peers.start_go(node)
    request = frame((10).to_bytes(4))

    response = await peer.exchange(get_id(node), f"{PREFIX}/sync/1.0.0", request, half_close=False)

    assert response == b""
