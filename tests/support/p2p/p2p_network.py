"""Test nodes with short intervals that record what they receive, and polling helpers."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass, field, replace
from typing import Any

from gossip_price.adapters.libp2p import LibP2pConfig, LibP2pTransport, Tuning
from gossip_price.adapters.libp2p.builtin.transport import BuiltinTransport
from gossip_price.adapters.libp2p.transport import Learned
from gossip_price.network.keys import compute_peer_id
from gossip_price.ports import Respond
from support.protocol.networks import make_network

NETWORK = b"\x11" * 32
#: An epoch document of the test network, for building protocol messages.
DOCUMENT = make_network(network_id="0x" + NETWORK.hex()).document
QUICK = Tuning(
    tick_s=0.1,
    dial_timeout_s=3.0,
    backoff_max_s=1.0,
    bootstrap_backoff_max_s=0.5,
    ping_interval_s=5.0,
    announce_soon_s=0.2,
    announce_interval_s=5.0,
    lookup_interval_s=0.5,
    learned_interval_s=0.1,
    upgrade_timeout_s=5.0,
)


#: The transports of nodes with even and odd numbers. The `transport` fixture replaces them.
TRANSPORTS: list[type[LibP2pTransport]] = [BuiltinTransport, BuiltinTransport]


def select_transports(name: str) -> list[type[LibP2pTransport]]:
    """Return `TRANSPORTS` for `builtin`, `py-libp2p`, or `mixed` (py-libp2p on odd numbers)."""
    if name == "builtin":
        return [BuiltinTransport, BuiltinTransport]
    from gossip_price.adapters.libp2p.library import transport  # noqa: PLC0415  # slow to import

    library = transport.PyLibp2pTransport
    return [BuiltinTransport if name == "mixed" else library, library]


def make_transport(
    config: LibP2pConfig, admit: Callable[[str, bytes], bool], learned: Learned
) -> LibP2pTransport:
    """Create the transport that is selected for the configuration's test node."""
    return TRANSPORTS[config.identity_secret[-1] % 2](config, admit, learned)


def secret(number: int) -> bytes:
    """Return the identity key of test node `number`."""
    return number.to_bytes(32, "big")


def peer_id(number: int) -> str:
    """Return the peer id of test node `number`."""
    return compute_peer_id(secret(number))


MEMBERS = frozenset(peer_id(number) for number in range(1, 21))


def make_config(number: int, **changes: Any) -> LibP2pConfig:
    """Return the configuration of test node `number`, listening on a free loopback port."""
    config = LibP2pConfig(
        identity_secret=secret(number),
        listen=("/ip4/127.0.0.1/tcp/0",),
        network_id=NETWORK,
        allowed=MEMBERS,
        tuning=QUICK,
    )
    return replace(config, **changes)


@dataclass
class RunningNode:
    """A running transport, with the messages and peer store snapshots that it has delivered."""

    transport: LibP2pTransport
    received: list[tuple[str, bytes]] = field(default_factory=list)
    snapshots: list[dict[str, tuple[str, ...]]] = field(default_factory=list)

    @property
    def address(self) -> str:
        return self.transport.get_addresses()[0]

    @property
    def port(self) -> int:
        return int(self.address.split("/")[4])

    @property
    def payloads(self) -> set[bytes]:
        return {data for _, data in self.received}

    def count(self, name: str) -> int:
        return self.transport.get_counters()[name]


def admit_all(_author: str, _data: bytes) -> bool:
    return True


async def start_node(
    config: LibP2pConfig,
    admit: Callable[[str, bytes], bool] = admit_all,
    respond: Respond | None = None,
) -> RunningNode:
    """Start a node. The caller must close its transport."""
    snapshots: list[dict[str, tuple[str, ...]]] = []
    running = RunningNode(make_transport(config, admit, snapshots.append), snapshots=snapshots)
    await running.transport.start(
        lambda author, data: running.received.append((author, data)), respond
    )
    return running


@asynccontextmanager
async def run_node(
    number: int,
    admit: Callable[[str, bytes], bool] = admit_all,
    respond: Respond | None = None,
    **changes: Any,
) -> AsyncIterator[RunningNode]:
    """Run test node `number` for the duration of the context."""
    running = await start_node(make_config(number, **changes), admit, respond)
    try:
        yield running
    finally:
        await running.transport.aclose()


@asynccontextmanager
async def run_star(count: int, **changes: Any) -> AsyncIterator[list[RunningNode]]:
    """Run nodes 1 to `count`, each connected to node 1 as its bootstrap node."""
    async with AsyncExitStack() as stack:
        hub = await stack.enter_async_context(run_node(1, **changes))
        nodes = [hub]
        for number in range(2, count + 1):
            node = run_node(number, bootstrap=(hub.address,), **changes)
            nodes.append(await stack.enter_async_context(node))
        await until(lambda: len(hub.transport.get_peers()) == count - 1)
        await until(lambda: all(peer_id(1) in node.transport.get_peers() for node in nodes[1:]))
        yield nodes


async def until(condition: Callable[[], bool], seconds: float = 15.0) -> None:
    """Poll until the condition is true. Raises TimeoutError after `seconds`."""
    async with asyncio.timeout(seconds):
        while not condition():  # noqa: ASYNC110  # Arbitrary conditions have no event to wait for.
            await asyncio.sleep(0.02)


async def publish_until_received(
    sender: RunningNode, receivers: list[RunningNode], data: bytes
) -> None:
    """Publish `data` with a counter suffix until every receiver has received one copy."""
    async with asyncio.timeout(15):
        attempt = 0
        while not all(
            any(payload.startswith(data) for payload in receiver.payloads) for receiver in receivers
        ):
            await sender.transport.publish(data + str(attempt).encode())
            attempt += 1
            await asyncio.sleep(0.1)
