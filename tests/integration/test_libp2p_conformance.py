"""Ping, identify, DHT and sync streams, used as the libp2p specifications allow."""

from __future__ import annotations

import asyncio
import struct
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, aclosing, asynccontextmanager
from dataclasses import replace
from hashlib import sha256
from typing import Any

import base58
import pytest
from multiaddr import Multiaddr

from gossip_price import __version__
from gossip_price.adapters.libp2p.builtin.channel import Channel
from gossip_price.adapters.libp2p.builtin.host import PING, Host
from gossip_price.adapters.libp2p.builtin.negotiation import propose
from gossip_price.adapters.libp2p.builtin.noise import PROTOCOL as NOISE
from gossip_price.adapters.libp2p.builtin.noise import Noise
from gossip_price.adapters.libp2p.builtin.yamux import Stream
from gossip_price.adapters.libp2p.delimited import encode_delimited, read_delimited
from gossip_price.adapters.libp2p.exchange import make_sync_protocol_id
from gossip_price.adapters.libp2p.identify import IDENTIFY, IDENTIFY_PUSH
from gossip_price.adapters.libp2p.identity import Identity
from gossip_price.adapters.libp2p.limits import make_dht_protocol_id
from gossip_price.adapters.libp2p.schemas import DhtMessage, Identify
from gossip_price.network.multiaddrs import Address
from support.p2p.p2p_network import (
    NETWORK,
    QUICK,
    RunningNode,
    peer_id,
    run_node,
    secret,
    until,
)
from support.p2p.p2p_peer import Handler, dial, make_host, make_round_trip, run_peer

DHT = make_dht_protocol_id(NETWORK)
SYNC = make_sync_protocol_id(NETWORK)
#: The node dials nobody, so the addresses that these tests make up are never used.
PASSIVE = replace(QUICK, connections_wanted=0)
RSA_ID = base58.b58decode("QmYyQSo1c1Ym7orWxLYvCrM2EmxFTANf8wXmmE7DWjhx5N")


def encode_address(text: str) -> bytes:
    return bytes(Multiaddr(text).to_bytes())


def encode_id(number: int) -> bytes:
    return Identity(secret(number)).id


def make_lines(*texts: str) -> bytes:
    return b"".join(bytes([len(text) + 1]) + text.encode() + b"\n" for text in texts)


async def send_and_half_close(host: Host, peer: str, protocol: str, data: bytes) -> Stream:
    """Send the proposal, `data` and FIN without waiting, as go-libp2p does."""
    stream = host.sessions[peer][-1].open()
    lines = make_lines("/multistream/1.0.0", protocol)
    stream.write(lines + data)
    stream.finish()
    assert await stream.read(len(lines)) == lines
    return stream


async def read_to_fin(stream: Stream, kind: Any) -> list[Any]:
    """Return the remaining messages. Raises ConnectionError if the stream is reset."""
    messages = []
    while await stream.has_more():
        messages.append(await read_delimited(stream, kind, 1 << 20))
    return messages


async def ask_dht(host: Host, peer: str, *requests: Any) -> list[Any]:
    data = b"".join(map(encode_delimited, requests))
    return await read_to_fin(await send_and_half_close(host, peer, DHT, data), DhtMessage)


async def find_node(host: Host, peer: str, key: bytes) -> dict[bytes, list[bytes]]:
    (response,) = await ask_dht(host, peer, DhtMessage(type=DhtMessage.FIND_NODE, key=key))
    return {each.id: list(each.addrs) for each in response.closerPeers}


async def until_listed(host: Host, peer: str, key: bytes, number: int, address: bytes) -> None:
    """Wait until FIND_NODE for `key` lists test node `number` with the address."""
    async with asyncio.timeout(15):
        # The response has no event to wait for.
        while address not in (await find_node(host, peer, key)).get(encode_id(number), ()):  # noqa: ASYNC110
            await asyncio.sleep(0.05)


def make_address(number: int) -> bytes:
    return encode_address(f"/ip4/127.0.0.1/tcp/{number}")


def identify_as(*parts: Any) -> Handler:
    async def respond(stream: Stream) -> None:
        stream.write(b"".join(map(encode_delimited, parts)))

    return respond


@asynccontextmanager
async def run_identified(
    number: int, node: RunningNode, protocols: list[str]
) -> AsyncIterator[tuple[Host, str]]:
    """Run a peer that lists `protocols`, and wait until the node has identified it."""
    handler = identify_as(Identify(listen_addrs=[make_address(number)], protocols=protocols))
    async with run_peer(number, node, {IDENTIFY: handler}) as (host, peer):
        await until_listed(host, peer, encode_id(number), number, make_address(number))
        yield host, peer


# --- half-closed streams ------------------------------------------------------------------------


async def test_half_closed_ping_stream_is_answered_and_closed() -> None:
    payloads = bytes(range(96))
    async with run_node(1) as node, run_peer(2, node) as (host, peer):
        stream = await send_and_half_close(host, peer, PING, payloads)
        assert await stream.read(len(payloads)) == payloads
        assert not await stream.has_more()


async def test_half_closed_dht_stream_answers_every_request_and_is_closed() -> None:
    requests = [DhtMessage(type=DhtMessage.FIND_NODE, key=b"key")] * 100
    async with run_node(1) as node, run_peer(2, node) as (host, peer):
        responses = await ask_dht(host, peer, *requests)
        assert [each.type for each in responses] == [DhtMessage.FIND_NODE] * 100


async def test_half_closed_sync_stream_gets_a_response_of_several_windows() -> None:
    response = bytes(900_000)

    async def respond(_peer: str, _request: bytes) -> bytes:
        return response

    async with run_node(1, respond=respond) as node, run_peer(2, node) as (host, peer):
        stream = await send_and_half_close(host, peer, SYNC, b"\0\0\0\1?")
        assert await stream.read(4 + len(response)) == len(response).to_bytes(4) + response
        assert not await stream.has_more()


async def test_node_closes_its_own_requests_without_a_reset() -> None:
    closed: set[str] = set()

    def serve(protocol: str, response: bytes) -> Handler:
        async def respond(stream: Stream) -> None:
            stream.write(response)
            while await stream.has_more():
                await stream.read(1)
            closed.add(protocol)

        return respond

    handlers = {
        SYNC: serve(SYNC, b"\0\0\0\1!"),
        DHT: serve(DHT, encode_delimited(DhtMessage(type=DhtMessage.FIND_NODE))),
    }
    async with run_node(1) as node, run_peer(2, node, handlers):
        await until(lambda: peer_id(2) in node.transport.get_peers())
        assert await node.transport.request(peer_id(2), b"?", 15) == b"!"
        await until(lambda: closed == {SYNC, DHT})


async def test_abandoned_streams_are_reset(transport: str, monkeypatch: pytest.MonkeyPatch) -> None:
    timeouts = {
        "builtin": ("builtin.dht.IDLE_S", "builtin.yamux.HALF_CLOSE_TIMEOUT_S"),
        "py-libp2p": ("library.dht.IDLE_S", "library.stream.HALF_CLOSE_TIMEOUT_S"),
    }
    for name in timeouts[transport]:
        monkeypatch.setattr(f"gossip_price.adapters.libp2p.{name}", 0.01)
    async with run_node(1) as node, run_peer(2, node) as (host, peer):
        idle, answered = (host.get_session(peer).open() for _ in range(2))
        idle.write(make_lines("/multistream/1.0.0", DHT))
        answered.write(make_lines("/multistream/1.0.0", IDENTIFY))
        await until(lambda: idle.reason is not None and answered.reason is not None)
        assert not idle.session.is_closed


# --- connection upgrade -------------------------------------------------------------------------


async def test_data_sent_right_after_the_handshake_is_not_lost() -> None:
    """A lazy dialer sends the last handshake message and its first frames together."""
    pings = [struct.pack("!BBHII", 0, 2, 1, 0, value) for value in range(1000, 3000)]
    last_pong = struct.pack("!BBHII", 0, 2, 2, 0, 2999)
    async with run_node(1) as node:
        loop = asyncio.get_running_loop()
        _, channel = await loop.create_connection(Channel, "127.0.0.1", node.port)
        try:
            await propose(channel, [*(f"/unknown/{number}" for number in range(12)), NOISE])
            await Noise(Identity(secret(2))).secure(channel, is_initiator=True)
            channel.write(make_lines("/multistream/1.0.0", "/yamux/1.0.0") + b"".join(pings))
            received = bytearray()
            channel.attach(received.extend, lambda _reason: None)
            await until(lambda: last_pong in received or channel.reason is not None)
            assert channel.reason is None
        finally:
            channel.abort("done")


async def test_handshake_with_the_public_key_of_another_peer_fails_without_a_ban() -> None:
    impostor = Identity(secret(3))
    host = make_host(3)
    impostor.public_key = Identity(secret(2)).public_key
    host._noise = Noise(impostor)
    async with run_node(1) as node, aclosing(host):
        with pytest.raises(ConnectionError):
            await dial(host, node)
        assert node.count("bans") == node.count("bugs") == 0


async def test_third_connection_of_a_peer_replaces_the_oldest() -> None:
    async with run_node(1) as node, AsyncExitStack() as stack:
        sessions = []
        for _ in range(3):
            host, peer = await stack.enter_async_context(run_peer(2, node))
            await make_round_trip(host, peer)
            sessions.append(host.get_session(peer))
        await until(lambda: sessions[0].is_closed)
        assert [each.is_closed for each in sessions] == [True, False, False]


# --- identify -----------------------------------------------------------------------------------


async def test_identify_has_the_standard_fields() -> None:
    async with run_node(1) as node, run_peer(2, node) as (host, peer):
        stream = await send_and_half_close(host, peer, IDENTIFY, b"")
        (message,) = await read_to_fin(stream, Identify)
        _, port = stream.session._channel._transport.get_extra_info("sockname")
    assert message.protocol_version == "/gossip-price/1.0.0"
    assert message.agent_version.split()[0] == f"gossip-price/{__version__}"
    assert message.public_key == Identity(secret(1)).public_key
    assert message.listen_addrs == [make_address(node.port)]
    assert message.observed_addr == make_address(port)
    assert {PING, IDENTIFY, IDENTIFY_PUSH, DHT, "/meshsub/1.1.0"} <= set(message.protocols)


async def test_identify_message_in_several_parts_is_merged() -> None:
    handler = identify_as(
        Identify(protocols=[PING]), Identify(protocols=[DHT], listen_addrs=[make_address(2)])
    )
    async with (
        run_node(1, tuning=PASSIVE) as node,
        run_peer(2, node, {IDENTIFY: handler}),
        run_peer(3, node) as (host, peer),
    ):
        await until_listed(host, peer, b"key", 2, make_address(2))


async def test_changed_addresses_are_pushed() -> None:
    pushed: list[Any] = []

    async def receive(stream: Stream) -> None:
        pushed.extend(await read_to_fin(stream, Identify))

    async with run_node(1) as node, run_peer(2, node, {IDENTIFY_PUSH: receive}):
        await until(lambda: peer_id(2) in node.transport.get_peers())
        node.transport.announce([f"/ip4/127.0.0.1/tcp/7/p2p/{peer_id(1)}"])
        await until(lambda: bool(pushed))
        assert pushed[0].listen_addrs == [make_address(node.port), make_address(7)]


async def test_push_turns_a_dht_client_into_a_server_and_updates_its_address() -> None:
    async with (
        run_node(1, tuning=PASSIVE) as node,
        run_identified(2, node, [PING]) as (changing, _),
        run_peer(3, node) as (host, peer),
    ):
        for part, address in (
            (Identify(protocols=[PING, DHT]), make_address(2)),  # Omitted fields keep their value.
            (Identify(listen_addrs=[make_address(7)]), make_address(7)),
        ):
            await send_and_half_close(changing, peer, IDENTIFY_PUSH, encode_delimited(part))
            await until_listed(host, peer, b"key", 2, address)


# --- DHT ----------------------------------------------------------------------------------------


async def test_dht_lists_servers_and_peers_that_name_no_protocols_but_not_clients() -> None:
    async with (
        run_node(1, tuning=PASSIVE) as node,
        run_identified(2, node, [PING, DHT]),
        run_identified(3, node, []),
        run_identified(4, node, [PING]),
        run_identified(5, node, [PING, DHT]) as (host, peer),
    ):
        servers = [encode_id(2), encode_id(3)]
        assert sorted(await find_node(host, peer, b"key")) == sorted(servers)
        for number in (1, 4, 5):  # The node itself, a client and the requester can be looked up.
            first, *others = await find_node(host, peer, encode_id(number))
            assert (first, sorted(others)) == (encode_id(number), sorted(servers))


async def test_dht_lists_the_twenty_closest_peers_in_order() -> None:
    def measure_distance(id_: bytes) -> int:
        return int.from_bytes(sha256(id_).digest()) ^ int.from_bytes(sha256(key).digest())

    numbers = range(2, 24)
    known = {peer_id(number): (f"/ip4/127.0.0.1/tcp/{number}",) for number in numbers}
    async with (
        run_node(1, tuning=PASSIVE, open_access=True, known_peers=known) as node,
        AsyncExitStack() as stack,
    ):
        for number in numbers:
            await stack.enter_async_context(run_peer(number, node, {IDENTIFY: identify_as()}))
        host, peer = await stack.enter_async_context(run_peer(24, node))
        # The node lists itself only if it is looked up, and then counts towards the twenty.
        for key, listed in ((encode_id(99), numbers), (encode_id(1), (1, *numbers))):
            closest = sorted(map(encode_id, listed), key=measure_distance)
            assert list(await find_node(host, peer, key)) == closest[:20]


async def test_dns_name_that_violates_idna_breaks_neither_the_dht_nor_identify() -> None:
    address = b"\x36\x10eu--west.example\x06\x00\x07"
    handler = identify_as(Identify(listen_addrs=[address], protocols=[DHT]))
    async with (
        run_node(1, tuning=PASSIVE) as node,
        run_peer(2, node, {IDENTIFY: handler}),
        run_peer(3, node) as (host, peer),
    ):
        node.transport.announce([f"/dns4/eu--east.example/tcp/7/p2p/{peer_id(1)}"])
        await until_listed(host, peer, b"key", 2, address)
        stream = await send_and_half_close(host, peer, IDENTIFY, b"")
        (message,) = await read_to_fin(stream, Identify)
        assert make_address(node.port) in message.listen_addrs


async def test_dht_client_that_the_node_dialed_is_not_listed() -> None:
    message = Identify(listen_addrs=[make_address(2)], protocols=[PING])
    client = make_host(2, {IDENTIFY: identify_as(message)})
    try:
        (address,) = await client.listen([Address("ip4", "127.0.0.1", 0)])
        known = {peer_id(2): (str(address),)}
        async with run_node(1, known_peers=known) as node, run_peer(3, node) as (host, peer):
            await until_listed(host, peer, encode_id(2), 2, make_address(2))
            assert encode_id(2) not in await find_node(host, peer, b"key")
    finally:
        await client.aclose()


async def test_unusable_entries_do_not_discard_a_dht_response() -> None:
    quic = encode_address("/ip4/127.0.0.1/udp/1/quic-v1")
    response = DhtMessage(type=DhtMessage.FIND_NODE)

    async def respond(stream: Stream) -> None:
        await read_delimited(stream, DhtMessage, 1024)
        stream.write(encode_delimited(response))

    async with run_node(3) as wanted:
        for id_ in (b"", b"\0\xff", *[RSA_ID] * 18):
            response.closerPeers.add(id=id_, addrs=[quic] * 300 + [make_address(wanted.port)])
        addresses = [b"\xff", *[quic] * 30, make_address(wanted.port)]
        response.closerPeers.add(id=encode_id(3), addrs=addresses)
        async with run_node(1) as node, run_peer(2, node, {DHT: respond}):
            await until(lambda: peer_id(3) in node.transport.get_peers())


async def test_value_and_provider_lookups_get_closer_peers_and_nothing_is_stored() -> None:
    provider = DhtMessage.Peer(id=encode_id(3), addrs=[make_address(3)])
    lookups = (DhtMessage.GET_PROVIDERS, DhtMessage.GET_VALUE)
    async with (
        run_node(1, tuning=PASSIVE) as node,
        run_identified(2, node, [DHT]),
        run_peer(3, node) as (host, peer),
    ):
        responses = await ask_dht(
            host,
            peer,
            DhtMessage(type=DhtMessage.ADD_PROVIDER, key=b"key", providerPeers=[provider]),
            *(DhtMessage(type=kind, key=b"key") for kind in lookups),
        )
        server = DhtMessage.Peer(
            id=encode_id(2), addrs=[make_address(2)], connection=DhtMessage.CONNECTED
        )
        assert responses == [
            DhtMessage(type=kind, key=b"key", closerPeers=[server]) for kind in lookups
        ]
        with pytest.raises(ConnectionError, match="reset"):
            await ask_dht(host, peer, DhtMessage(type=DhtMessage.PUT_VALUE, key=b"key"))
        assert node.count("bans") == 0


async def test_buffered_dht_requests_do_not_hold_up_other_peers() -> None:
    request = encode_delimited(DhtMessage(type=DhtMessage.FIND_NODE, key=b"k"))
    count = 5000
    async with (
        run_node(1, tuning=PASSIVE) as node,
        run_peer(2, node) as (flooder, _),
        run_peer(3, node) as (host, peer),
    ):
        stream = await flooder.open(peer, [DHT])
        stream.write(request * count)
        assert await stream.has_more()
        assert await (await send_and_half_close(host, peer, PING, bytes(32))).read(32) == bytes(32)
        assert stream.session.unread < count  # Each response has several bytes.
