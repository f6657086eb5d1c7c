"""Interoperability with a stock py-libp2p host that runs its own GossipSub and Kademlia."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from functools import partial
from operator import contains
from typing import Any

import pytest
import trio
from libp2p.crypto.ed25519 import create_new_key_pair
from libp2p.crypto.keys import KeyPair
from libp2p.kad_dht import kad_dht, peer_routing
from libp2p.kad_dht.kad_dht import DHTMode, KadDHT
from libp2p.peer.peerinfo import info_from_p2p_addr
from libp2p.pubsub.gossipsub import GossipSub
from libp2p.pubsub.pubsub import Pubsub
from libp2p.tools.anyio_service import background_trio_service
from multiaddr import Multiaddr

from gossip_price.adapters.libp2p.announcement import make_message_topic
from gossip_price.adapters.libp2p.limits import make_dht_protocol_id
from support.p2p.p2p_hostile import build, build_with, close_host, run_in_trio
from support.p2p.p2p_network import NETWORK, RunningNode, peer_id, run_node, run_star, until

TOPIC = make_message_topic(NETWORK)
LARGE = bytes(300_000)


@dataclass
class Stock:
    """A py-libp2p host that runs on a trio loop in its own thread."""

    address: str = ""
    peer: str = ""
    #: The (author's peer id, data) pairs that its GossipSub delivered.
    received: list[tuple[str, bytes]] = field(default_factory=list)
    #: The peer ids that its DHT query returned.
    found: list[str] = field(default_factory=list)
    #: Its router's mesh peers by topic. It publishes only to these.
    mesh: dict[str, set[Any]] = field(default_factory=dict)
    run: Callable[..., None] = lambda *_: None
    """Schedules a call on the trio thread."""

    def publish(self, data: bytes) -> None:
        self.run(self.outbox.send_nowait, data)

    def __post_init__(self) -> None:
        self.outbox, self.to_publish = trio.open_memory_channel[bytes](100)


@asynccontextmanager
async def run_stock(dialed: str | None = None, pair: KeyPair | None = None) -> AsyncIterator[Stock]:
    """Run a stock host as test node 3, or with the key `pair`, and dial `dialed` if given."""
    stock = Stock()
    loop = asyncio.get_running_loop()
    stop = trio.Event()
    ready: asyncio.Future[None] = loop.create_future()

    async def run_host() -> None:
        stock.run = trio.lowlevel.current_trio_token().run_sync_soon
        host = build(3) if pair is None else build_with(pair)
        stock.peer = str(host.get_id())
        router = GossipSub(["/meshsub/1.1.0"], 3, 2, 4, heartbeat_interval=1)
        pubsub = Pubsub(host, router)
        stock.mesh = router.mesh
        async with (
            host.run(listen_addrs=[Multiaddr("/ip4/127.0.0.1/tcp/0")]),
            background_trio_service(pubsub),
            background_trio_service(router),
            trio.open_nursery() as nursery,
        ):
            await pubsub.wait_until_ready()
            subscription = await pubsub.subscribe(TOPIC)
            nursery.start_soon(listen, subscription)
            nursery.start_soon(publish_queued, pubsub)
            stock.address = str(host.get_addrs()[0])
            if dialed is not None:
                await host.connect(info_from_p2p_addr(Multiaddr(dialed)))
                nursery.start_soon(query_dht, host, dialed)
            loop.call_soon_threadsafe(ready.set_result, None)
            await stop.wait()
            await close_host(host)
            nursery.cancel_scope.cancel()

    async def listen(subscription: Any) -> None:
        async for message in subscription:
            stock.received.append((str(kad_dht.ID(message.from_id)), message.data))

    async def publish_queued(pubsub: Any) -> None:
        async for data in stock.to_publish:
            await pubsub.publish(TOPIC, data)

    async def query_dht(host: Any, dialed: str) -> None:
        peer = info_from_p2p_addr(Multiaddr(dialed)).peer_id
        routing = KadDHT(host, DHTMode.CLIENT).peer_routing
        stock.found += map(str, await routing._query_peer_for_closest(peer, b"anybody"))

    thread = asyncio.create_task(run_in_trio(run_host))
    try:
        await asyncio.wait([ready, thread], return_when=asyncio.FIRST_COMPLETED)
        yield stock
    finally:
        stock.run(stop.set)
        await thread


async def check_gossip(node: RunningNode, stock: Stock) -> None:
    """Check that small and large messages arrive in both directions with the right author."""
    # A message that the stock host publishes between our subscription and our GRAFT is lost.
    await until(lambda: bool(stock.mesh[TOPIC]))
    for padding in (b"", LARGE):
        there = padding + b"from there"
        here = padding + b"from here"
        stock.publish(there)
        await node.transport.publish(here)
        await until(partial(contains, node.received, (stock.peer, there)))
        await until(partial(contains, stock.received, (peer_id(1), here)))
    assert node.count("malformed") == node.count("bans") == 0


@pytest.mark.slow
async def test_exchanges_gossip_with_inbound_stock_host() -> None:
    async with run_node(1) as node, run_stock(node.address) as stock:
        await check_gossip(node, stock)


@pytest.mark.slow
async def test_open_network_accepts_listener_with_ed25519_key() -> None:
    async with (
        run_node(1, open_access=True) as node,
        run_stock(node.address, create_new_key_pair()) as stock,
    ):
        await check_gossip(node, stock)


async def test_exchanges_gossip_with_outbound_stock_host() -> None:
    async with run_stock() as stock, run_node(1, bootstrap=(stock.address,)) as node:
        await check_gossip(node, stock)


@pytest.mark.slow
async def test_forwards_gossip_between_stock_host_and_other_nodes() -> None:
    async with run_star(2) as (hub, leaf), run_stock(hub.address) as stock:
        await check_gossip(hub, stock)
        await leaf.transport.publish(b"from the leaf")
        await until(lambda: (peer_id(2), b"from the leaf") in stock.received)
        stock.publish(b"to the leaf")
        await until(lambda: (peer_id(3), b"to the leaf") in leaf.received)


@pytest.mark.slow
async def test_stock_host_discovers_peers_through_our_dht(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(peer_routing, "PROTOCOL_ID", make_dht_protocol_id(NETWORK))
    async with run_star(2) as (hub, leaf):
        await until(partial(is_known, hub, leaf))
        async with run_stock(hub.address) as stock:
            # The result may also include the stock host.
            await until(lambda: peer_id(2) in stock.found)


def is_known(hub: RunningNode, leaf: RunningNode) -> bool:
    return any(peer_id(2) in peerstore for peerstore in hub.snapshots)


async def test_stock_host_can_list_its_addresses_while_it_closes() -> None:
    counts = set()

    async def count_addresses(host: Any) -> None:
        while True:
            counts.add(len(host.get_addrs()))
            await trio.lowlevel.checkpoint()

    async def run_host() -> None:
        host = build(3)
        async with (
            host.run(listen_addrs=[Multiaddr("/ip4/127.0.0.1/tcp/0")]),
            trio.open_nursery() as nursery,
        ):
            nursery.start_soon(count_addresses, host)
            await close_host(host)
            nursery.cancel_scope.cancel()

    await run_in_trio(run_host)
    assert 0 in counts


async def test_failed_stock_host_leaves_no_socket_open() -> None:
    opened = []

    async def fail() -> None:
        opened.append(trio.socket.socket())
        raise RuntimeError("the host failed")

    with pytest.raises(RuntimeError, match="the host failed"):
        await run_in_trio(fail)
    assert opened[0].fileno() == -1
