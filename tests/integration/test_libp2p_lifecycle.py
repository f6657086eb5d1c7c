"""Startup, shutdown, discovery and reconnection as peers stop, restart and move."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import sys
import time
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

import psutil
import pytest

from gossip_price.adapters.libp2p import LibP2pTransport, TransportFailedError
from gossip_price.adapters.libp2p.connector import Connector
from support.p2p.p2p_network import (
    QUICK,
    RunningNode,
    admit_all,
    make_config,
    make_transport,
    peer_id,
    publish_until_received,
    run_node,
    run_star,
    start_node,
    until,
)
from support.p2p.p2p_relay import run_relay

TESTS = Path(__file__).resolve().parents[1]


@asynccontextmanager
async def run_process(number: int, bootstrap: str) -> AsyncIterator[asyncio.subprocess.Process]:
    """Run a built-in test node in a subprocess, and yield the process once it is listening."""
    paths = [str(TESTS), str(TESTS.parent / "node")]
    process = await asyncio.create_subprocess_exec(
        sys.executable,
        str(TESTS / "support/p2p/p2p_process.py"),
        str(number),
        bootstrap,
        env={**os.environ, "PYTHONPATH": os.pathsep.join(paths)},
        stdout=subprocess.PIPE,
    )
    try:
        assert process.stdout is not None
        async with asyncio.timeout(30):
            assert await process.stdout.readline()
        yield process
    finally:
        if process.returncode is None:
            process.kill()
        await process.wait()


@pytest.mark.slow
async def test_disconnects_peer_that_stops_answering_pings() -> None:
    tuning = replace(QUICK, ping_interval_s=0.3)
    async with run_node(1, tuning=tuning) as hub, run_process(2, hub.address) as process:
        await until(lambda: peer_id(2) in hub.transport.get_peers())
        process.send_signal(signal.SIGSTOP)
        await until(lambda: peer_id(2) not in hub.transport.get_peers())
        assert hub.count("dead_connections") >= 1


async def test_connection_reports_direction_start_time_and_ping_time() -> None:
    tuning = replace(QUICK, ping_interval_s=0.05)
    before_ms = time.time_ns() // 1_000_000
    async with run_star(2, tuning=tuning) as (hub, leaf):
        for node, other, is_inbound in ((hub, 2, True), (leaf, 1, False)):
            transport = node.transport
            await until(partial(has_pinged, transport))
            (connection,) = transport.get_connections()
            assert connection.peer == peer_id(other)
            assert connection.is_inbound is is_inbound
            assert before_ms <= connection.since_ms <= time.time_ns() // 1_000_000
            assert connection.ping_ms is not None
            assert 0 < connection.ping_ms < 5_000
        await leaf.transport.aclose()
        await until(lambda: hub.transport.get_connections() == ())


def has_pinged(transport: LibP2pTransport) -> bool:
    return any(connection.ping_ms is not None for connection in transport.get_connections())


@pytest.mark.slow
async def test_responsive_peer_stays_connected() -> None:
    tuning = replace(QUICK, ping_interval_s=0.5)
    async with run_star(2, tuning=tuning) as (hub, leaf):
        await publish_until_received(leaf, [hub], b"one")
        for number in range(10):
            await publish_until_received(leaf, [hub], b"more %d " % number)
        assert hub.count("dead_connections") == leaf.count("dead_connections") == 0


@pytest.mark.slow
async def test_killed_peer_is_removed_and_can_reconnect() -> None:
    async with run_node(1) as hub:
        for _ in range(2):
            async with run_process(2, hub.address) as process:
                await until(lambda: peer_id(2) in hub.transport.get_peers())
                process.kill()
                await until(lambda: peer_id(2) not in hub.transport.get_peers())


@pytest.mark.slow
@pytest.mark.transports("builtin", "py-libp2p", "mixed")
async def test_duplicate_instances_receive_all_messages_and_find_each_other() -> None:
    async with run_star(2) as (hub, first), run_node(2, bootstrap=(hub.address,)) as duplicate:
        for sender, others in (
            (hub, [first, duplicate]),
            (first, [hub, duplicate]),
            (duplicate, [hub, first]),
        ):
            await publish_until_received(sender, others, b"of %d" % sender.port)
        for one, other in ((first, duplicate), (duplicate, first)):
            assert await one.transport.find_duplicates() == [other.address.split("/p2p/")[0]]


def is_connected_to(node: RunningNode, peers: set[str]) -> bool:
    """Return whether the node is connected to exactly these peers."""
    return node.transport.get_peers() == peers


def count_open_sockets_to(port: int) -> int:
    """Count this process's client sockets to a port, including those closed by the remote side."""
    return sum(each.raddr[1:] == (port,) for each in psutil.Process().net_connections("tcp4"))


async def test_remote_close_leaves_no_socket_open() -> None:
    async with run_star(2) as (hub, leaf):
        port = hub.port
        await until(lambda: peer_id(1) in leaf.transport.get_peers())
        assert count_open_sockets_to(port) >= 1
        await hub.transport.aclose()
        await until(lambda: count_open_sockets_to(port) == 0)


@pytest.mark.slow
async def test_reconnects_after_bootstrap_node_restarts() -> None:
    async with AsyncExitStack() as stack:
        hub = await start_node(make_config(1))
        address = hub.address
        port = hub.port
        leaf = await stack.enter_async_context(run_node(2, bootstrap=(address,)))
        await until(lambda: peer_id(1) in leaf.transport.get_peers())
        await hub.transport.aclose()
        await until(lambda: peer_id(1) not in leaf.transport.get_peers())
        await until(lambda: leaf.count("dial_failures") >= 2)
        back = await stack.enter_async_context(run_node(1, listen=(f"/ip4/127.0.0.1/tcp/{port}",)))
        await until(lambda: peer_id(1) in leaf.transport.get_peers())
        await publish_until_received(leaf, [back], b"again")
        assert leaf.count("redials") >= 1


@pytest.mark.slow
@pytest.mark.transports("builtin", "py-libp2p", "mixed")
async def test_new_node_discovers_all_peers_through_bootstrap_node() -> None:
    async with AsyncExitStack() as stack:
        boot = await stack.enter_async_context(run_node(1, is_bootstrap=True))
        others = [
            await stack.enter_async_context(run_node(number, bootstrap=(boot.address,)))
            for number in range(2, 6)
        ]
        all_peers = {peer_id(number) for number in range(1, 6)}
        for node, number in zip(others, range(2, 6), strict=True):
            await until(partial(is_connected_to, node, all_peers - {peer_id(number)}))
        newcomer = await stack.enter_async_context(run_node(6, bootstrap=(boot.address,)))
        await until(lambda: newcomer.transport.get_peers() == all_peers)
        await publish_until_received(newcomer, others, b"I am new")


@pytest.mark.transports("builtin", "py-libp2p", "mixed")
async def test_dht_discovers_peers_without_announcements() -> None:
    # Announcements are delayed by minutes and node 2 dials no peers, so only node 3's DHT lookup
    # can connect the two.
    silent = replace(QUICK, announce_soon_s=600.0)
    passive = replace(silent, connections_wanted=0)
    async with (
        run_node(1, is_bootstrap=True, tuning=silent) as boot,
        run_node(2, bootstrap=(boot.address,), tuning=passive) as settled,
    ):
        await until(lambda: peer_id(1) in settled.transport.get_peers())
        async with run_node(3, bootstrap=(boot.address,), tuning=silent) as newcomer:
            await until(lambda: peer_id(2) in newcomer.transport.get_peers())
            assert newcomer.count("announcements") == 0


async def test_persisted_peer_store_is_enough_to_reconnect_without_bootstrap() -> None:
    async with run_node(1) as old:
        async with run_node(2, bootstrap=(old.address,)) as node:
            await until(lambda: any(peer_id(2) in peerstore for peerstore in old.snapshots))
            (address,) = old.snapshots[-1][peer_id(2)]
            assert address == node.address.split("/p2p/")[0]
        listen = (f"/ip4/127.0.0.1/tcp/{old.port}",)
    peerstore = {peer_id(1): listen}
    async with run_node(1, listen=listen), run_node(3, known_peers=peerstore) as returned:
        await until(lambda: peer_id(1) in returned.transport.get_peers())


@pytest.mark.slow
async def test_node_behind_load_balancer_is_found_after_address_change() -> None:
    passive = replace(QUICK, connections_wanted=0)  # Node 2 must be dialed and never dials node 3.
    pod = ("/ip4/127.0.0.1/tcp/1",)  # unreachable, like a pod IP in another cluster
    async with (
        run_node(1, is_bootstrap=True) as boot,
        run_node(2, bootstrap=(boot.address,), announce=pod, tuning=passive) as hidden,
        run_node(3, bootstrap=(boot.address,)) as far,
    ):
        await until(lambda: len(boot.transport.get_peers()) == 2)
        for _ in range(2):
            async with run_relay(hidden.port) as balancer:
                address = f"/ip4/127.0.0.1/tcp/{balancer.port}"
                hidden.transport.announce(
                    [f"{address}/p2p/{peer_id(2)}", f"/ip4/127.0.0.1/tcp/2/p2p/{peer_id(3)}"]
                )
                await until(lambda: peer_id(2) in far.transport.get_peers())
                await until(partial(has_first, far, 2, address))
            await until(lambda: peer_id(2) not in far.transport.get_peers())


def has_first(node: RunningNode, number: int, address: str) -> bool:
    """Return whether `address` is the node's first choice for dialing test node `number`."""
    return bool(node.snapshots) and node.snapshots[-1].get(peer_id(number), ("",))[0] == address


@pytest.mark.slow
async def test_moved_bootstrap_node_is_found_through_its_announcement() -> None:
    pod = ("/ip4/127.0.0.1/tcp/1",)  # Node 3 would otherwise reconnect to the real address at once.
    async with run_node(1, is_bootstrap=True, announce=pod) as boot, AsyncExitStack() as stack:
        near = await stack.enter_async_context(run_node(2, bootstrap=(boot.address,)))
        async with run_relay(boot.port) as balancer:
            before = f"/ip4/127.0.0.1/tcp/{balancer.port}/p2p/{peer_id(1)}"
            far = await stack.enter_async_context(run_node(3, bootstrap=(before,)))
            await until(lambda: far.transport.get_peers() == {peer_id(1), peer_id(2)})
        await until(lambda: far.transport.get_peers() == {peer_id(2)})
        async with run_relay(boot.port) as balancer:
            boot.transport.announce([f"/ip4/127.0.0.1/tcp/{balancer.port}/p2p/{peer_id(1)}"])
            await until(lambda: peer_id(1) in far.transport.get_peers())
        assert near.transport.get_peers() >= {peer_id(1), peer_id(3)}


async def test_resolves_bootstrap_dns_name() -> None:
    async with run_node(1) as boot:
        named = f"/dns4/localhost/tcp/{boot.port}/p2p/{peer_id(1)}"
        async with run_node(2, bootstrap=(named,)) as node:
            await until(lambda: peer_id(1) in node.transport.get_peers())


async def test_wildcard_listener_announces_dialable_address() -> None:
    async with run_node(1, listen=("/ip4/0.0.0.0/tcp/0",)) as hub:
        address = f"/ip4/127.0.0.1/tcp/{hub.port}/p2p/{peer_id(1)}"
        async with run_node(2, bootstrap=(address,)) as node:
            await until(lambda: any(peer_id(1) in peerstore for peerstore in node.snapshots))
            assert all("/0.0.0.0/" not in each for each in node.snapshots[-1][peer_id(1)])


async def test_port_in_use_error_names_the_address() -> None:
    async with run_node(1) as first:
        config = make_config(2, listen=(f"/ip4/127.0.0.1/tcp/{first.port}",))
        with pytest.raises(OSError, match=f"/ip4/127.0.0.1/tcp/{first.port}"):
            await start_node(config)


async def test_non_local_listen_address_error_names_the_address() -> None:
    with pytest.raises(OSError, match=r"/ip4/192\.0\.2\.1/tcp/4001"):
        await start_node(make_config(1, listen=("/ip4/192.0.2.1/tcp/4001",)))


async def test_wait_failed_raises_when_background_loop_crashes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def crash(_connector: Connector) -> None:
        raise ZeroDivisionError("simulated bug")

    monkeypatch.setattr(Connector, "run", crash)
    node = await start_node(make_config(1))
    with pytest.raises(TransportFailedError) as caught:
        async with asyncio.timeout(10):
            await node.transport.wait_failed()
    assert caught.value.__cause__ is not None
    with pytest.raises(ConnectionError):
        await node.transport.publish(b"too late")
    await node.transport.aclose()


async def test_close_flushes_messages_disconnects_and_ends_wait_failed() -> None:
    async with run_star(4) as (hub, leaver, *_):
        await publish_until_received(leaver, [hub], b"path")
        last = [b"last words %d" % number for number in range(50)]
        for data in last:
            await leaver.transport.publish(data)
        async with asyncio.timeout(2.5):
            await leaver.transport.aclose()
            await leaver.transport.wait_failed()
        await until(lambda: hub.payloads >= set(last))
        await until(lambda: peer_id(2) not in hub.transport.get_peers())
        await leaver.transport.aclose()
        with pytest.raises(ConnectionError):
            await leaver.transport.publish(b"too late")


@pytest.mark.slow
async def test_last_messages_of_a_peer_are_delivered_even_if_the_node_stalls() -> None:
    def admit(_author: str, data: bytes) -> bool:
        if data == b"last 100":
            time.sleep(2.1)  # like a long garbage collection or CPU throttling
        return True

    async with run_node(1, admit) as hub, run_node(2, bootstrap=(hub.address,)) as leaver:
        await publish_until_received(leaver, [hub], b"path")
        last = [b"last %d" % number for number in range(200)]
        for data in last:
            await leaver.transport.publish(data)
        await leaver.transport.aclose()
        await until(lambda: not hub.transport.get_peers())
        assert hub.payloads >= set(last)


async def test_closing_unstarted_transport_returns_immediately() -> None:
    transport = make_transport(make_config(1), admit_all, lambda _snapshot: None)
    assert transport.get_peers() == frozenset()
    await transport.aclose()


async def test_opened_and_closed_connections_are_announced() -> None:
    seen = []
    async with run_node(1) as node:
        node.transport.on_connection = lambda: seen.append(node.transport.get_peers())
        async with run_node(2, bootstrap=tuple(node.transport.get_addresses())):
            await until(lambda: seen[-1:] == [{peer_id(2)}])
        await until(lambda: seen[-1] == set())
