"""examples/listener.go joins with only the network id and a bootstrap address."""

from __future__ import annotations

import asyncio
import base64
import json
import re
import subprocess
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import msgspec

from interop.go_peer import PROGRAMS, poll
from interop.peers import Peers, get_id, make_labels, publish
from support.localnet.live_network import LiveNetwork, find_free_ports
from support.p2p.p2p_network import NETWORK, until


class Listener:
    """The example program, with its key and output in a directory."""

    def __init__(self, directory: Path) -> None:
        self._command = [PROGRAMS / "listener", "-key", directory / "listener.key"]
        self._output = directory / "messages.jsonl"
        self.id = subprocess.check_output([*self._command, "-id"], text=True).strip()

    @contextmanager
    def run(self, network_id: str, bootstrap: str) -> Iterator[None]:
        command = [*self._command, "-network", network_id, "-bootstrap", bootstrap]
        with self._output.open("w") as file, subprocess.Popen(command, stdout=file) as process:
            try:
                yield
            finally:
                process.kill()

    async def read(self) -> list[dict[str, Any]]:
        """Return the messages that it has printed so far."""
        return [
            each | {"seqno": int(each["seqno"]), "data": base64.b64decode(each["data"])}
            for each in map(json.loads, self._output.read_text().split("\n")[:-1])
        ]

    async def wait_for_authors(self, authors: set[str], *, after_ns: int = 0) -> None:
        async def list_authors() -> set[str]:
            return {each["author"] for each in await self.read() if each["seqno"] > after_ns}

        await poll(list_authors, authors.issubset)


async def test_an_unlisted_listener_joins_an_open_network(peers: Peers, tmp_path: Path) -> None:
    bootstrap = await peers.start_node(1, is_bootstrap=True)
    members = [await peers.start_node(n, bootstrap=(bootstrap.address,)) for n in (2, 3)]
    ids = set(map(get_id, members))
    observer = await peers.start_go(bootstrap, gossip="off")
    await observer.wait_for_ids("find_node", ids, peer=get_id(bootstrap))
    listener = Listener(tmp_path)

    # The members dial nobody, so only the listener's DHT lookup can connect them.
    with listener.run(f"0x{NETWORK.hex()}", bootstrap.address):
        await until(lambda: all(listener.id in each.transport.get_peers() for each in members))
        labels = make_labels(10)
        for member in members:
            await publish(member, labels)
        messages = await poll(listener.read, lambda messages: len(messages) >= 20)

    received = {(each["author"], each["data"].decode()) for each in messages}
    assert received == {(author, label) for author in ids for label in labels}


def count_published(network: LiveNetwork, index: int) -> int:
    metrics = network.get(index, "/metrics").decode()
    (count,) = re.findall(r"^gossip_price_messages_published_total (.+)", metrics, re.M)
    return int(float(count))


async def test_a_listed_listener_receives_every_message_of_a_private_network(
    transport: str, tmp_path: Path
) -> None:
    listener = Listener(tmp_path)
    manifest = {
        "apiVersion": "gossip-price.io/v1alpha1",
        "kind": "PriceNetwork",
        "metadata": {"name": "interop"},
        "spec": {"access": {"mode": "Private", "peers": {"listeners": [listener.id]}}},
    }
    (tmp_path / "network.yaml").write_text(json.dumps(manifest))
    port = find_free_ports(5)
    with LiveNetwork(
        *("--file", str(tmp_path / "network.yaml"), "--data", str(tmp_path / "data")),
        *("--interval", "1s", "--settle", "1s", "--port", str(port), "--transport", transport),
        port=port,
    ) as network:
        network.wait_for_stored(1)
        started = {each["node"]: each for each in network.events if each["event"] == "listening"}
        ids = {n: started[f"node-{n}"]["addresses"][0].rpartition("/")[2] for n in range(1, 5)}
        epoch = json.loads((tmp_path / "data" / "network.json").read_text())["epochs"][-1]

        with listener.run(epoch["networkId"], started["bootstrap"]["addresses"][0]):
            await listener.wait_for_authors(set(ids.values()))
            start_ns = time.time_ns()
            before = {n: count_published(network, n) for n in ids}
            await asyncio.to_thread(network.wait_for_stored, 4, after=network.mark())
            published = {ids[n]: count_published(network, n) - before[n] for n in ids}
            end_ns = time.time_ns()
            await listener.wait_for_authors(set(ids.values()), after_ns=end_ns)
            messages = await listener.read()

    # Sequence numbers are timestamps, and this period encloses both readings of the counters.
    messages = [each for each in messages if start_ns <= each["seqno"] <= end_ns]
    assert min(published.values()) > 0
    assert Counter(each["author"] for each in messages) >= Counter(published)
    for message in messages:
        version, observations, *_ = [*msgspec.msgpack.decode(message["data"]), []]
        assert version == 1
        for _epoch, _round, index, *_ in observations:
            assert epoch["members"][index]["peerId"] == message["author"]
