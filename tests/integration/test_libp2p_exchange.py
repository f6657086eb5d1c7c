"""The sync request/response protocol between two hosts, and its resource limits."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from typing import Any

import pytest
import trio
from libp2p.network.stream.exceptions import StreamEOF, StreamReset
from multiaddr import Multiaddr

from gossip_price.adapters.libp2p import LibP2pTransport
from gossip_price.adapters.libp2p.exchange import make_sync_protocol_id
from gossip_price.core.limits import SYNC_REQUEST_BYTES_MAX, SYNC_RESPONSE_BYTES_MAX
from gossip_price.ports import RequestError, Respond
from support.p2p.p2p_hostile import build, close_host, run_in_trio, visit
from support.p2p.p2p_network import NETWORK, RunningNode, peer_id, run_node, until

NON_MEMBER = 99
DEADLINE_S = 10.0
PROTOCOL = make_sync_protocol_id(NETWORK)


async def echo(_peer: str, data: bytes) -> bytes:
    return data


@asynccontextmanager
async def run_pair(respond: Respond | None) -> AsyncIterator[tuple[RunningNode, LibP2pTransport]]:
    """Run a responder node and a requester that is connected to it."""
    async with (
        run_node(1, respond=respond) as responder,
        run_node(2, bootstrap=(responder.address,)) as requester,
    ):
        await until(lambda: peer_id(1) in requester.transport.get_peers())
        yield responder, requester.transport


async def get_failure_reason(
    requester: LibP2pTransport, data: bytes = b"?", deadline_s: float = 10.0
) -> str:
    with pytest.raises(RequestError) as caught:
        await requester.request(peer_id(1), data, deadline_s)
    return caught.value.reason


async def test_responder_gets_requester_peer_id_and_its_response_is_returned() -> None:
    async def respond(peer: str, data: bytes) -> bytes:
        return peer.encode() + data

    async with run_pair(respond) as (_, requester):
        for number in range(20):
            request = b" %d" % number
            response = await requester.request(peer_id(1), request, DEADLINE_S)
            assert response == peer_id(2).encode() + request


@pytest.mark.transports("builtin", "py-libp2p", "mixed")
async def test_maximum_size_request_and_response_arrive_intact() -> None:
    async def respond(_peer: str, data: bytes) -> bytes:
        return bytes([len(data) % 251]) * SYNC_RESPONSE_BYTES_MAX

    async with run_pair(respond) as (_, requester):
        response = await requester.request(peer_id(1), bytes(SYNC_REQUEST_BYTES_MAX), DEADLINE_S)
        assert response == bytes([SYNC_REQUEST_BYTES_MAX % 251]) * SYNC_RESPONSE_BYTES_MAX


async def test_oversized_response_fails_without_disconnecting() -> None:
    async def respond(_peer: str, _data: bytes) -> bytes:
        return bytes(SYNC_RESPONSE_BYTES_MAX + 1)

    async with run_pair(respond) as (_, requester):
        assert await get_failure_reason(requester) == "too_large"
        assert peer_id(1) in requester.get_peers()


async def test_bans_peer_that_sends_oversized_request() -> None:
    async with run_pair(echo) as (responder, requester):
        assert await get_failure_reason(requester, bytes(SYNC_REQUEST_BYTES_MAX + 1)) == "broken"
        await until(lambda: responder.count("bans") == 1)
        await until(lambda: peer_id(2) not in responder.transport.get_peers())


@pytest.mark.slow
async def test_timed_out_request_does_not_block_the_next_one() -> None:
    gate = asyncio.Event()

    async def respond(_peer: str, data: bytes) -> bytes:
        if data == b"slow":
            await gate.wait()
        return data

    async with run_pair(respond) as (_, requester):
        assert await get_failure_reason(requester, b"slow", deadline_s=0.3) == "timeout"
        assert await requester.request(peer_id(1), b"quick", DEADLINE_S) == b"quick"
        gate.set()


async def test_second_concurrent_request_to_a_peer_fails_as_busy() -> None:
    gate = asyncio.Event()
    received = asyncio.Event()

    async def respond(_peer: str, data: bytes) -> bytes:
        received.set()
        await gate.wait()
        return data

    async with run_pair(respond) as (_, requester):
        first = asyncio.create_task(requester.request(peer_id(1), b"first", DEADLINE_S))
        await received.wait()
        assert await get_failure_reason(requester, b"second") == "busy"
        gate.set()
        assert await first == b"first"


async def refuse(_peer: str, _data: bytes) -> bytes:
    return b""


async def fail(_peer: str, _data: bytes) -> bytes:
    raise RuntimeError("simulated bug")


@pytest.mark.parametrize(
    ("respond", "reason"), [(refuse, "refused"), (fail, "broken"), (None, "refused")]
)
async def test_declined_or_failed_request_reports_its_reason(
    respond: Respond | None, reason: str
) -> None:
    async with run_pair(respond) as (_, requester):
        for _ in range(2):
            assert await get_failure_reason(requester) == reason
        assert peer_id(1) in requester.get_peers()


async def test_request_to_unconnected_peer_fails() -> None:
    async with run_node(2) as requester:
        assert await get_failure_reason(requester.transport) == "unconnected"
        await requester.transport.aclose()
        assert await get_failure_reason(requester.transport) == "unconnected"


async def test_request_fails_when_responder_disconnects() -> None:
    received = asyncio.Event()

    async def respond(_peer: str, _data: bytes) -> bytes:
        received.set()
        await asyncio.Event().wait()
        raise AssertionError("never")

    async with run_pair(respond) as (responder, requester):
        request = asyncio.create_task(get_failure_reason(requester))
        await received.wait()
        await responder.transport.aclose()
        assert await request == "broken"


# --- misbehaving peers ----------------------------------------------------------------------


Behaviour = Callable[[Any], Awaitable[None]]


@asynccontextmanager
async def run_hostile(behave: Behaviour) -> AsyncIterator[LibP2pTransport]:
    """Run a py-libp2p host as node 1 with this handler, and yield a transport connected to it."""
    ready: asyncio.Future[str] = asyncio.get_running_loop().create_future()
    loop = asyncio.get_running_loop()
    stop = trio.Event()
    tokens: list[trio.lowlevel.TrioToken] = []

    async def run_host() -> None:
        tokens.append(trio.lowlevel.current_trio_token())
        host = build(1)
        host.set_stream_handler(PROTOCOL, behave)
        async with host.run(listen_addrs=[Multiaddr("/ip4/127.0.0.1/tcp/0")]):
            loop.call_soon_threadsafe(ready.set_result, str(host.get_addrs()[0]))
            await stop.wait()
            await close_host(host)

    thread = asyncio.create_task(run_in_trio(run_host))
    try:
        async with asyncio.timeout(10):
            address = await ready
        async with run_node(2, bootstrap=(address,)) as requester:
            await until(lambda: peer_id(1) in requester.transport.get_peers())
            yield requester.transport
    finally:
        tokens[0].run_sync_soon(stop.set)
        await thread


async def reset_immediately(stream: Any) -> None:
    await stream.reset()


async def close_mid_response(stream: Any) -> None:
    await stream.read(5)
    await stream.write((1_000).to_bytes(4, "big") + b"only this")
    await stream.close()


async def close_mid_length(stream: Any) -> None:
    await stream.read(5)
    await stream.write(b"\0\0")
    await stream.close()


async def send_forever(stream: Any) -> None:
    with suppress(Exception):
        while True:
            await stream.write(b"\xff" * 65_536)


async def drip(stream: Any) -> None:
    with suppress(Exception):
        await stream.write((1_000).to_bytes(4, "big"))
        while True:
            await stream.write(b".")
            await trio.sleep(0.05)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("behave", "reason"),
    [
        (reset_immediately, "broken"),
        (close_mid_response, "broken"),
        (close_mid_length, "broken"),
        (send_forever, "too_large"),
        (drip, "timeout"),
    ],
)
async def test_bad_response_fails_only_that_request(behave: Behaviour, reason: str) -> None:
    deadline_s = 1.0 if reason == "timeout" else 20.0
    async with run_hostile(behave) as requester:
        for _ in range(2):
            assert await get_failure_reason(requester, deadline_s=deadline_s) == reason


def open_streams(count: int, data: bytes, got: list[str], wait_s: float = 60) -> Any:
    """Return an action that writes `data` on `count` concurrent streams and records the
    outcomes that arrive within `wait_s`.
    """

    async def action(host: Any, peer: Any) -> None:
        async def one() -> None:
            stream = await host.new_stream(peer, [PROTOCOL])
            try:
                await stream.write(data)
                response = await stream.read(64)
            except (StreamReset, StreamEOF):
                got.append("ended")
            else:
                got.append("answered" if response else "ended")

        with trio.move_on_after(wait_s):
            async with trio.open_nursery() as nursery:
                for _ in range(count):
                    nursery.start_soon(one)

    return action


REQUEST = (1).to_bytes(4, "big") + b"?"


@pytest.mark.slow
async def test_open_network_refuses_requests_from_non_members() -> None:
    got: list[str] = []
    async with run_node(1, respond=echo, open_access=True) as responder:
        await visit(responder.address, [NON_MEMBER], open_streams(1, REQUEST, got))
        assert got == ["ended"]
        assert responder.count("refused_questions") == 1
        await visit(responder.address, [2], open_streams(1, REQUEST, got))
        assert got == ["ended", "answered"]


@pytest.mark.slow
async def test_serves_one_request_per_peer_at_a_time() -> None:
    served: list[int] = []
    waiting = 0

    async def respond(_peer: str, data: bytes) -> bytes:
        nonlocal waiting
        waiting += 1
        served.append(waiting)
        await asyncio.sleep(0.2)
        waiting -= 1
        return data

    got: list[str] = []
    async with run_node(1, respond=respond) as responder:
        await visit(responder.address, [2], open_streams(32, REQUEST, got))
        assert "answered" in got
        assert set(served) == {1}
        assert responder.count("refused_questions") >= 16
        # A request from another peer is still served afterwards.
        got.clear()
        await visit(responder.address, [3], open_streams(1, REQUEST, got))
        assert got == ["answered"]


@pytest.mark.slow
@pytest.mark.parametrize("data", [b"", b"\0", b"\0\0\0\x09half", b"\0\0\0\x01?and more"])
async def test_malformed_request_releases_its_slot(data: bytes) -> None:
    got: list[str] = []
    async with run_node(1, respond=echo) as responder:
        await visit(responder.address, [2], open_streams(1, data, got, wait_s=2))
        await visit(responder.address, [2], open_streams(1, REQUEST, got))
        assert got[-1] == "answered"
