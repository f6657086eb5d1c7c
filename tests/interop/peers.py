"""Starts nodes and Go peers for one test, and connects them."""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Callable, Iterable
from contextlib import AsyncExitStack
from dataclasses import replace
from typing import Any, Final

from gossip_price.network.transports import TransportName
from gossip_price.ports import Respond
from gossip_price.runtime.app import load_transport
from interop.go_peer import DEADLINE_S, TOPIC, GoPeer, poll, run_go_peer
from support.p2p.p2p_network import QUICK, RunningNode, admit_all, make_config, secret, until

#: Nodes dial only their bootstrap addresses, so that the test decides the topology.
NO_DISCOVERY: Final = replace(QUICK, connections_wanted=0)
#: The identity key of a Go peer that the nodes treat as a member.
MEMBER_KEY: Final = secret(9).hex()
_PROBES: Final = (f"probe {number}" for number in itertools.count())


class Peers(AsyncExitStack):
    """The nodes, all of one transport, and the Go peers of a test. Exiting stops them."""

    def __init__(self, transport: str) -> None:
        super().__init__()
        self._transport = load_transport(TransportName(transport))

    async def start_node(
        self,
        number: int,
        admit: Callable[[str, bytes], bool] = admit_all,
        respond: Respond | None = None,
        **changes: Any,
    ) -> RunningNode:
        """Start test node `number`, by default in an open network and without discovery."""
        config = make_config(number, **({"open_access": True, "tuning": NO_DISCOVERY} | changes))
        node = RunningNode(self._transport(config, admit, lambda _addresses: None))
        await node.transport.start(lambda *message: node.received.append(message), respond)
        self.push_async_callback(node.transport.aclose)
        return node

    async def start_go(self, *others: RunningNode | GoPeer, **flags: object) -> GoPeer:
        """Start a Go peer that subscribes to the message topic and dials `others`."""
        peer = await self.enter_async_context(run_go_peer(**flags))
        if flags.get("gossip") != "off":
            await peer.run("subscribe", topic=TOPIC)
        for other in others:
            await peer.run("connect", address=other.address)
        return peer


def get_id(node: RunningNode) -> str:
    return node.address.rpartition("/")[2]


def make_labels(count: int, prefix: str = "message") -> set[str]:
    return {f"{prefix} {number}" for number in range(count)}


def get_labels(node: RunningNode, author: str) -> set[str]:
    """Return the labels of the messages that the node has received from an author."""
    return {data.rstrip(b"\0").decode() for each, data in node.received if each == author}


async def publish(node: RunningNode, labels: Iterable[str], *, size: int = 0) -> None:
    for label in labels:
        await node.transport.publish(label.encode().ljust(size, b"\0"))
        await asyncio.sleep(0.01)


async def wait_for_labels(node: RunningNode, author: str, labels: set[str]) -> None:
    try:
        await until(lambda: labels <= get_labels(node, author), DEADLINE_S)
    except TimeoutError:
        missing = len(labels - get_labels(node, author))
        counters = node.transport.get_counters()
        raise AssertionError(f"{missing} of {len(labels)} missing; {counters}") from None


async def wait_until_subscribed(peer: GoPeer, *nodes: RunningNode) -> None:
    """Wait until the Go peer and each node know of the other's subscription."""
    await peer.wait_for_ids("subscribers", set(map(get_id, nodes)), topic=TOPIC)
    for node in nodes:
        await publish(node, [label := next(_PROBES)])
        await peer.wait_for(lambda record: label in record.get_labels(get_id(node)))  # noqa: B023


async def wait_until_received(peer: GoPeer, node: RunningNode, *, sign: bool = False) -> None:
    """Publish from the Go peer until the node receives a message, which needs a mesh or IHAVE."""
    sent: set[str] = set()

    async def probe() -> set[str]:
        sent.add(label := next(_PROBES))
        await peer.publish([label], sign=sign)
        await asyncio.sleep(0.1)
        return sent & get_labels(node, peer.id)

    await poll(probe, bool)
