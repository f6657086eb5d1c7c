"""Failures of the trio tasks in which py-libp2p runs."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from gossip_price.adapters.libp2p import TransportFailedError
from gossip_price.adapters.libp2p.builtin.host import PING
from gossip_price.adapters.libp2p.library.router import Router
from support.p2p.p2p_network import make_config, run_node, start_node, until
from support.p2p.p2p_peer import make_round_trip, run_peer

pytestmark = pytest.mark.transports("py-libp2p", reason="the built-in stack has no trio tasks")


async def crash(*_args: Any) -> None:
    raise ZeroDivisionError("simulated bug")


async def test_crash_of_the_heartbeat_fails_the_transport(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Router, "heartbeat", crash)
    async with run_node(1) as node:
        with pytest.raises(TransportFailedError) as caught:
            await asyncio.wait_for(node.transport.wait_failed(), 15)
    assert "simulated bug" in repr(caught.value.__cause__)


async def test_crash_of_a_stream_handler_resets_only_that_stream() -> None:
    async with run_node(1) as node, run_peer(2, node) as (host, peer):
        node.transport._host.library.set_stream_handler("/crash", crash)
        other = await host.open(peer, [PING])
        with pytest.raises(ConnectionError, match="reset"):
            await (await host.open(peer, ["/crash"])).read(1)
        await until(lambda: node.count("bugs") == 1)
        other.write(bytes(32))
        assert await other.read(32) == bytes(32)


async def test_failure_to_listen_leaves_other_transports_of_the_process_running() -> None:
    async with run_node(1) as node:
        with pytest.raises(OSError, match="cannot listen"):
            await start_node(make_config(2, listen=(f"/ip4/127.0.0.1/tcp/{node.port}",)))
        async with run_peer(2, node) as (host, peer):
            await make_round_trip(host, peer)
            assert node.transport.get_peers() == {host.identity.peer}
