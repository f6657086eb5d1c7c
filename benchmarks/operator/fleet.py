"""Simulate the pods of many PriceNetworks on an API server that has no kubelets.

Each node Deployment gets one pod object and becomes ready immediately. StatefulSets become ready
and Jobs complete. Each simulated node serves the real `StatusBoard` response on its own loopback
address, with made-up prices and a minimal HTTP server.
"""

from __future__ import annotations

import asyncio
import itertools
import json
import os
import time
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import suppress
from typing import Any, Final

import httpx

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.network.document import Document, DocumentError, NetworkFile
from gossip_price.network.epochs import EpochChain
from gossip_price.readmodel.status import Self, StatusBoard
from gossip_price_operator.model.names import FIELD_MANAGER, INSTANCE, MANAGED_BY, NODE_LABEL
from gossip_price_operator.model.values import HTTP_PORT
from gossip_price_operator.resources.keys import read_identity
from support.kube.kube_api import Api, Object

_WORKERS: Final = 8
_NUMBERS = itertools.count()

Network = tuple[str, str]
"""A network's namespace and name."""


async def watch(client: httpx.AsyncClient, path: str, selector: str = "") -> AsyncIterator[Object]:
    """Yield every existing object and then every addition or update, until cancelled."""
    params = {"watch": "true", "labelSelector": selector}
    while True:
        with suppress(httpx.TransportError):
            async with client.stream("GET", path, params=params, timeout=None) as response:
                assert response.status_code == 200, await response.aread()
                async for line in response.aiter_lines():
                    event = json.loads(line)
                    if event["type"] in ("ADDED", "MODIFIED"):
                        yield event["object"]


def get_owner(found: Object) -> Network:
    """Return the namespace and name of the network that an object belongs to."""
    metadata = found["metadata"]
    return metadata["namespace"], metadata["labels"][INSTANCE]


class SimulatedNode:
    """A simulated node that serves its status on its own loopback address."""

    def __init__(self, fleet: Fleet, network: Network, secret: Object) -> None:
        number = next(_NUMBERS)
        self.address = f"127.{64 + os.getpid() % 190}.{number // 250}.{1 + number % 250}"
        identity = read_identity(secret)
        self.peer_id = identity.peer_id
        self.is_running = False
        self._server: asyncio.Server | None = None
        self.board = StatusBoard(
            Self(False, identity.peer_id, identity.address, "bench"),
            get_chain=lambda: fleet.chains[network],
            get_peers=lambda: fleet.list_peers(network, self),
            find_problems=dict,
            wall_s=lambda: int(time.time()),
        )
        self.board.observe(Diagnostic(DiagnosticKind.STORE_UP, id=bytes(32)))

    async def start(self) -> None:
        """Start serving status requests."""
        loop = asyncio.get_running_loop()
        self._server = await loop.create_server(
            lambda: _StatusProtocol(self.board.describe), self.address, HTTP_PORT
        )
        self.is_running = True

    async def stop(self) -> None:
        """Stop serving, so that connections are refused."""
        self.is_running = False
        if self._server is not None:
            self._server.close()
            await self._server.wait_closed()

    def settle(self, document: Document, round_: int, signers: int) -> None:
        """Record a round as proven and settled, with a price for each pair."""
        prices = (2_000 * 10**18,) * len(document.pairs)
        fields: dict[str, Any] = {"epoch": document.hash, "round": round_, "prices": prices}
        for kind in (DiagnosticKind.PROVEN, DiagnosticKind.SETTLED):
            self.board.observe(Diagnostic(kind, count=signers, id=bytes(32), **fields))


class _StatusProtocol(asyncio.Protocol):
    """Responds to any request with the node's status and closes the connection."""

    def __init__(self, get_status: Callable[[], Mapping[str, Any]]) -> None:
        self._get_status = get_status

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport

    def data_received(self, _data: bytes) -> None:
        body = json.dumps(self._get_status()).encode()
        head = f"HTTP/1.1 200 OK\r\nContent-Length: {len(body)}\r\nConnection: close\r\n\r\n"
        self._transport.write(head.encode() + body)
        self._transport.close()


class Fleet:
    """Simulates the cluster's controllers, kubelets and price nodes in all namespaces."""

    def __init__(self, client: httpx.AsyncClient) -> None:
        self._client = client
        self._apis: dict[str, Api] = {}
        self._work: asyncio.Queue[tuple[str, Object]] = asyncio.Queue()
        #: Deployments whose pod the benchmark has stopped.
        self._down: set[Network] = set()
        self._nodes: dict[Network, SimulatedNode] = {}
        self._settled: dict[Network, int] = {}
        self.chains: dict[Network, EpochChain] = {}
        self.nodes: dict[Network, list[SimulatedNode]] = {}

    async def run(self) -> None:
        """Run the simulation until it is cancelled or one of its tasks fails."""
        async with asyncio.TaskGroup() as tasks:
            for plural in ("deployments", "statefulsets", "jobs"):
                tasks.create_task(self._watch_workloads(plural))
            tasks.create_task(self._watch_files())
            tasks.create_task(self._agree())
            for _ in range(_WORKERS):
                tasks.create_task(self._do_work())

    async def aclose(self) -> None:
        """Close every node's server."""
        for node in self._nodes.values():
            await node.stop()

    def list_peers(self, network: Network, node: SimulatedNode) -> set[str]:
        """Return the peer IDs of the network's other running nodes."""
        peers = self.nodes[network]
        return {peer.peer_id for peer in peers if peer.is_running and peer is not node}

    async def take_down(self, namespace: str, deployment: str) -> None:
        """Stop a node's server and mark its Deployment as unready."""
        self._down.add((namespace, deployment))
        await self._nodes[namespace, deployment].stop()
        await self._count_ready(namespace, deployment, 0)

    async def bring_up(self, namespace: str, deployment: str) -> None:
        """Restart a stopped node and mark its Deployment as ready."""
        await self._nodes[namespace, deployment].start()
        self._down.discard((namespace, deployment))
        await self._count_ready(namespace, deployment, 1)

    async def _count_ready(self, namespace: str, deployment: str, count: int) -> None:
        status = {"readyReplicas": count, "availableReplicas": count}
        api = self._get_api(namespace)
        await api.change("deployments", deployment, {"status": status}, "status")

    def _get_api(self, namespace: str) -> Api:
        return self._apis.setdefault(namespace, Api(self._client, namespace))

    async def _watch_workloads(self, plural: str) -> None:
        group = "batch" if plural == "jobs" else "apps"
        ours = f"{MANAGED_BY}={FIELD_MANAGER}"
        async for found in watch(self._client, f"/apis/{group}/v1/{plural}", ours):
            await self._work.put((plural, found))

    async def _watch_files(self) -> None:
        ours = f"{MANAGED_BY}={FIELD_MANAGER}"
        async for found in watch(self._client, "/api/v1/configmaps", ours):
            text = (found.get("data") or {}).get("network.json")
            if text and found["metadata"]["name"].endswith("-network"):
                with suppress(DocumentError):
                    self.chains[get_owner(found)] = EpochChain(NetworkFile.parse(text).epochs)

    async def _do_work(self) -> None:
        while True:
            plural, found = await self._work.get()
            if plural == "deployments":
                await self._run_node(found)
            elif plural == "statefulsets":
                await self._mark_ready(plural, found)
            else:
                await self._complete(found)

    async def _run_node(self, deployment: Object) -> None:
        metadata = deployment["metadata"]
        key = metadata["namespace"], metadata["name"]
        if NODE_LABEL not in metadata["labels"] or key in self._down:
            return
        if key not in self._nodes:
            await self._start(key, deployment)
        await self._mark_ready("deployments", deployment)

    async def _start(self, key: Network, deployment: Object) -> None:
        api = self._get_api(key[0])
        network = get_owner(deployment)
        template = deployment["spec"]["template"]
        volumes = {volume["name"]: volume for volume in template["spec"]["volumes"]}
        secret = await api.get("secrets", volumes["keys"]["secret"]["secretName"])
        if key in self._nodes:
            return  # another worker has already started this node
        node = self._nodes[key] = SimulatedNode(self, network, secret)
        self.nodes.setdefault(network, []).append(node)
        await node.start()
        containers = [{"name": "node", "image": template["spec"]["containers"][0]["image"]}]
        metadata = {"name": f"{key[1]}-pod", "labels": template["metadata"]["labels"]}
        await api.create("pods", {"metadata": metadata, "spec": {"containers": containers}})
        status = {
            "phase": "Running",
            "podIP": node.address,
            "podIPs": [{"ip": node.address}],
        }
        await api.change("pods", metadata["name"], {"status": status}, "status")

    async def _mark_ready(self, plural: str, workload: Object) -> None:
        replicas = workload["spec"]["replicas"]
        status = {
            "observedGeneration": workload["metadata"]["generation"],
            "replicas": replicas,
            "updatedReplicas": replicas,
            "readyReplicas": replicas,
            "availableReplicas": replicas,
        }
        held = workload.get("status") or {}
        if any(held.get(name, 0) != value for name, value in status.items()):
            metadata = workload["metadata"]
            api = self._get_api(metadata["namespace"])
            await api.change(plural, metadata["name"], {"status": status}, "status")

    async def _complete(self, job: Object) -> None:
        if (job.get("status") or {}).get("conditions"):
            return
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        common = {"status": "True", "lastProbeTime": now, "lastTransitionTime": now}
        status = {
            "startTime": now,
            "completionTime": now,
            "succeeded": 1,
            "uncountedTerminatedPods": {},
            "conditions": [
                {"type": "SuccessCriteriaMet", **common},
                {"type": "Complete", **common},
            ],
        }
        metadata = job["metadata"]
        api = self._get_api(metadata["namespace"])
        await api.change("jobs", metadata["name"], {"status": status}, "status")

    async def _agree(self) -> None:
        """Settle each round in every network that has a quorum of running nodes."""
        while True:
            now = int(time.time())
            for network, chain in list(self.chains.items()):
                document = chain.get_active(now)
                running = [node for node in self.nodes.get(network, ()) if node.is_running]
                if document is None or len(running) < document.minimum_signers:
                    continue
                round_ = max(document.get_round(now) - document.interval, document.start)
                # Wait for all members before the first price, so that they report the same.
                is_first = network not in self._settled
                if self._settled.get(network) == round_ or (
                    is_first and len(running) < len(document.members)
                ):
                    continue
                self._settled[network] = round_
                for node in self.nodes[network]:
                    node.settle(document, round_, len(running))
            await asyncio.sleep(0.5)
