"""A scriptable peer: this project's `Host` without gossip, discovery or gating.

It runs on the test's event loop, so a node reads in one iteration whatever the peer wrote in one.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager
from typing import Any

from libp2p.pubsub.pb import rpc_pb2

from gossip_price.adapters.libp2p.addresses import parse_bootstrap
from gossip_price.adapters.libp2p.builtin.host import Host
from gossip_price.adapters.libp2p.builtin.yamux import Session, Stream
from gossip_price.adapters.libp2p.counters import Counters
from gossip_price.adapters.libp2p.identity import Identity
from gossip_price.adapters.rate_limiter import LeakyBucket
from support.p2p.p2p_network import QUICK, RunningNode, secret

MESHSUB = "/meshsub/1.1.0"

Handler = Callable[[Stream], Awaitable[None]]


def make_host(number: int, handlers: Mapping[str, Handler] | None = None) -> Host:
    """Create a host with the identity of test node `number`. The caller must close it."""

    def raise_cpu_limit(session: Session) -> None:
        session.set_cpu_limiter(LeakyBucket(1, 60))

    host = Host(
        Identity(secret(number)),
        tuning=QUICK,
        counters=Counters(),
        may_connect=lambda _peer: True,
        on_connection=raise_cpu_limit,
    )
    for protocol, handler in (handlers or {}).items():
        host.serve(protocol, handler)
    return host


async def dial(host: Host, node: RunningNode) -> str:
    """Connect to a node and return its peer id."""
    peer, address = parse_bootstrap(node.address)
    await host.dial(peer, address)
    return peer


@asynccontextmanager
async def run_peer(
    number: int, node: RunningNode, handlers: Mapping[str, Handler] | None = None
) -> AsyncIterator[tuple[Host, str]]:
    """Connect to a node as test node `number`, and yield the host and the node's peer id."""
    host = make_host(number, handlers)
    try:
        yield host, await dial(host, node)
    finally:
        await host.aclose()


def listen(frames: list[Any]) -> Handler:
    """Return a stream handler that appends the node's pubsub frames to `frames`."""

    async def handle(stream: Stream) -> None:
        while True:
            length = shift = 0
            while True:
                byte = (await stream.read(1))[0]
                length |= (byte & 127) << shift
                shift += 7
                if byte < 128:
                    break
            frames.append(rpc_pb2.RPC.FromString(await stream.read(length)))

    return handle


async def make_round_trip(host: Host, peer: str) -> None:
    """Exchange several pings, so that the node has processed everything sent before."""
    stream = await host.open(peer, ["/ipfs/ping/1.0.0"])
    for _ in range(8):
        stream.write(bytes(32))
        await stream.read(32)
    stream.reset()
