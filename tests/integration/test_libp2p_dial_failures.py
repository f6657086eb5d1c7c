"""A failed dial is logged with its address and the same cause on both transports."""

from __future__ import annotations

import asyncio
import logging
import socket
from collections.abc import Iterator
from dataclasses import replace

import pytest

from gossip_price.adapters.libp2p import connector
from gossip_price.network.multiaddrs import Address
from support.p2p.p2p_network import MEMBERS, QUICK, peer_id, run_node, until

EAGER = replace(QUICK, tick_s=0.01, backoff_max_s=0.02, bootstrap_backoff_max_s=0.02)
NOT_ADMITTED = "not admitted by the peer"


@pytest.fixture(autouse=True)
def default_log_level(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO, "gossip_price")


@pytest.fixture
def bound() -> Iterator[socket.socket]:
    """A socket that reserves a port and refuses connections."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield reserved


def get_address(bound: socket.socket) -> str:
    return f"/ip4/127.0.0.1/tcp/{bound.getsockname()[1]}"


def list_failures(caplog: pytest.LogCaptureFixture) -> list[dict[str, str]]:
    """Return the logged failures to dial node 1."""
    lines = [vars(record) for record in caplog.records if record.msg == "dial_failed"]
    return [line for line in lines if line["peer"] == peer_id(1)]


async def fail_repeatedly(
    caplog: pytest.LogCaptureFixture, address: str, timeout_s: float = EAGER.dial_timeout_s
) -> dict[str, str]:
    """Dial node 1 at `address` three times, and return the only line that this logs."""
    tuning = replace(EAGER, dial_timeout_s=timeout_s)
    async with run_node(2, bootstrap=(f"{address}/p2p/{peer_id(1)}",), tuning=tuning) as node:
        await until(lambda: node.count("dial_failures") >= 3)
    (line,) = list_failures(caplog)
    assert line["address"] == address
    return line


async def test_closed_port(caplog: pytest.LogCaptureFixture, bound: socket.socket) -> None:
    line = await fail_repeatedly(caplog, f"/dns4/localhost/tcp/{bound.getsockname()[1]}")
    assert line["cause"] == "connection refused"
    assert line["ip"] == "127.0.0.1"


async def test_silent_server(caplog: pytest.LogCaptureFixture, bound: socket.socket) -> None:
    bound.listen()
    line = await fail_repeatedly(caplog, get_address(bound), timeout_s=0.05)
    assert line["cause"] == "timed out"


async def test_unknown_name(
    caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def resolve(_address: Address) -> list[Address]:
        raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")

    monkeypatch.setattr(connector, "resolve", resolve)
    line = await fail_repeatedly(caplog, "/dns4/acme.example/tcp/8000")
    assert line["cause"] == "DNS lookup failed"
    assert "Name or service not known" in line["detail"]


async def test_other_protocol(caplog: pytest.LogCaptureFixture, bound: socket.socket) -> None:
    def respond(_reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(b"HTTP/1.1 400 Bad Request\r\n\r\n")
        writer.close()

    async with await asyncio.start_server(respond, sock=bound):
        line = await fail_repeatedly(caplog, get_address(bound))
    assert line["cause"] == "handshake failed"


async def test_wrong_peer_id(caplog: pytest.LogCaptureFixture) -> None:
    async with run_node(3) as other:
        line = await fail_repeatedly(caplog, f"/ip4/127.0.0.1/tcp/{other.port}")
    assert line["cause"] == "wrong peer ID"
    assert peer_id(3) in line["detail"]


@pytest.mark.transports("builtin", "py-libp2p", "mixed")
async def test_refusal_is_logged_again_after_a_connection(caplog: pytest.LogCaptureFixture) -> None:
    async with (
        run_node(1, allowed=frozenset()) as hub,
        run_node(2, bootstrap=(hub.address,), tuning=EAGER) as node,
    ):
        await until(lambda: node.count("dial_failures") >= 3)
        assert [line["cause"] for line in list_failures(caplog)] == [NOT_ADMITTED]
        hub.transport.admit(MEMBERS)
        await until(lambda: bool(node.transport.get_peers()))
        hub.transport.admit(frozenset())
        await until(lambda: len(list_failures(caplog)) == 2)
        assert list_failures(caplog)[1]["cause"] == NOT_ADMITTED


async def test_member_at_a_learned_address(
    caplog: pytest.LogCaptureFixture, bound: socket.socket
) -> None:
    async with run_node(2, known_peers={peer_id(1): (get_address(bound),)}) as node:
        await until(lambda: node.count("dial_failures") >= 1)
    assert [line["address"] for line in list_failures(caplog)] == [get_address(bound)]


async def test_nothing_is_logged_if_another_address_works(
    caplog: pytest.LogCaptureFixture, bound: socket.socket
) -> None:
    closed = f"{get_address(bound)}/p2p/{peer_id(1)}"
    async with run_node(1) as hub, run_node(2, bootstrap=(closed, hub.address)) as node:
        await until(lambda: bool(node.transport.get_peers()))
    assert list_failures(caplog) == []
