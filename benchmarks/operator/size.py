"""Measure the operator's latency, writes, memory and CPU by number of PriceNetworks.

    make bench-operator                                  50 networks, and then 200
    make bench-operator ARGS='--sizes 1000 --seconds 180'

Requires Linux and KUBEBUILDER_ASSETS, like tests/kube. The API server, etcd, the garbage collector
and the operator are real processes, and the operator uses its default intervals. Pods are simulated
by fleet.py. Writes are counted in the API server's audit log. Counts and ratios are comparable
between runs; times and CPU are noisy because all processes share a host.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import math
import re
import signal
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import psutil

ROOT: Final = Path(__file__).parents[2]
sys.path[:0] = [str(ROOT / "tests")]

from fleet import Fleet, Network, watch
from gossip_price_operator.cluster.kube import NETWORK
from support.kube.kube_api import Api, Object, get_condition
from support.kube.kube_cluster import WRITES, Cluster, find_assets, run_cluster
from support.kube.kube_networks import make_network
from support.kube.kube_operator import Operator

NETWORKS_IN_A_NAMESPACE: Final = 10
#: Concurrent create requests, which is slightly faster than `kubectl apply -f directory/`.
CONCURRENT_CREATES: Final = 4
#: Time without writes that counts as steady state. It covers two initial requeue delays.
QUIET_S: Final = 12.0
#: Timeout for a change to appear in a network's status.
CHANGE_DEADLINE_S: Final = 60.0
_MEMORY_SETTING: Final = re.compile(r"\b(MALLOC_\w+)=(\S+)")
_HIGH_WATER: Final = re.compile(r"^VmHWM:\s+(\d+) kB$", re.MULTILINE)

Figures = dict[str, str]


class Audit:
    """Reads the API server's audit log incrementally and counts the operator's requests."""

    def __init__(self, cluster: Cluster) -> None:
        self._path = cluster.directory / "audit.log"
        self._offset = 0
        self._idle = b""

    def read(self) -> Counter[tuple[str, str, str, str]]:
        """Count the operator's requests since the last call.

        Keys are (verb, resource, subresource, "namespace/name"). The name is "" for all reads
        except gets of a PriceNetwork.
        """
        counts: Counter[tuple[str, str, str, str]] = Counter()
        with self._path.open("rb") as log:
            log.seek(self._offset)
            while chunk := log.read(2**22):
                self._offset += len(chunk)
                lines = (self._idle + chunk).split(b"\n")
                self._idle = lines.pop()
                for line in lines:
                    if b'"username":"operator"' in line:
                        counts[_read_entry(json.loads(line))] += 1
        return counts


def _read_entry(entry: Object) -> tuple[str, str, str, str]:
    target = entry.get("objectRef") or {}
    resource = str(target.get("resource"))
    verb = str(entry["verb"])
    is_named = verb in WRITES or (verb == "get" and resource == "pricenetworks")
    name = f"{target.get('namespace')}/{target.get('name')}" if is_named else ""
    return verb, resource, str(target.get("subresource") or ""), name


def read_memory_settings() -> dict[str, str]:
    """Return the MALLOC_* environment variables that the operator's image sets."""
    found = dict(_MEMORY_SETTING.findall((ROOT / "Dockerfile.operator").read_text()))
    assert found, "Dockerfile.operator sets no MALLOC_* variable"
    return found


def count_writes(requests: Counter[tuple[str, str, str, str]]) -> Counter[str]:
    """Count writes by category: status, events, lease and other objects."""
    counts: Counter[str] = Counter()
    for (verb, resource, _, _), count in requests.items():
        if verb in WRITES:
            kind = {"pricenetworks": "status", "events": "events", "leases": "lease"}
            counts[kind.get(resource, "objects")] += count
    return counts


def count_reconciliations(requests: Counter[tuple[str, str, str, str]]) -> int:
    """Count reconciliations, each of which starts with one get of its PriceNetwork."""
    return sum(
        n for (verb, of, _, _), n in requests.items() if (verb, of) == ("get", "pricenetworks")
    )


class NetworkCache:
    """The latest state of every PriceNetwork, kept current by a watch."""

    def __init__(self) -> None:
        self.networks: dict[Network, Object] = {}
        self._waiting: dict[Network, tuple[Callable[[Object], bool], asyncio.Future[float]]] = {}

    async def follow(self, cluster: Cluster) -> None:
        """Watch until cancelled."""
        path = f"/apis/{NETWORK.api_version}/{NETWORK.plural}"
        async with cluster.make_client() as client:
            async for found in watch(client, path):
                metadata = found["metadata"]
                key = metadata["namespace"], metadata["name"]
                self.networks[key] = found
                is_met, met = self._waiting.get(key, (None, None))
                if is_met is not None and met is not None and not met.done() and is_met(found):
                    met.set_result(time.monotonic())

    async def wait(self, network: Network, is_met: Callable[[Object], bool]) -> float:
        """Return the monotonic time at which the network satisfies `is_met`.

        Raises TimeoutError.
        """
        met: asyncio.Future[float] = asyncio.get_running_loop().create_future()
        self._waiting[network] = is_met, met
        try:
            async with asyncio.timeout(CHANGE_DEADLINE_S):
                return await met
        finally:
            del self._waiting[network]

    def count(self, is_met: Callable[[Object], bool]) -> int:
        """Return how many networks satisfy `is_met`."""
        return sum(map(is_met, self.networks.values()))


def is_steady(network: Object) -> bool:
    """Return whether the network's latest generation is Ready and not Reconciling."""
    conditions = [get_condition(network, name) for name in ("Ready", "Reconciling")]
    generation = network["metadata"]["generation"]
    is_new = all(found.get("observedGeneration") == generation for found in conditions)
    return is_new and [found["status"] for found in conditions] == ["True", "False"]


@dataclass
class Process:
    """Measures the CPU and memory use of the operator process."""

    operator: Operator
    _at: tuple[float, float] = field(default=(0.0, 0.0), init=False)

    def begin(self) -> None:
        """Start a new CPU measurement."""
        self._at = time.monotonic(), self._count_cpu_s()

    def get_cpu_percent(self) -> float:
        """Return the CPU use since `begin`, as a percentage of one core."""
        began_s, cpu_s = self._at
        return 100 * (self._count_cpu_s() - cpu_s) / (time.monotonic() - began_s)

    def get_rss_mib(self) -> float:
        """Return the current resident set size."""
        return psutil.Process(self.operator.pid).memory_info().rss / 2**20

    def get_peak_mib(self) -> float:
        """Return the peak resident set size."""
        status = Path(f"/proc/{self.operator.pid}/status").read_text()
        match = _HIGH_WATER.search(status)
        assert match is not None, "this kernel does not report VmHWM in /proc/<pid>/status"
        return int(match[1]) / 2**10

    def _count_cpu_s(self) -> float:
        spent = psutil.Process(self.operator.pid).cpu_times()
        return spent.user + spent.system


class Bench:
    """Runs all benchmark phases for one number of networks on one cluster."""

    def __init__(self, cluster: Cluster, size: int, options: argparse.Namespace) -> None:
        self.cluster = cluster
        self.size = size
        self.options = options
        self.audit = Audit(cluster)
        self.seen = NetworkCache()
        self.operator = Operator(cluster, "default")
        self.process = Process(self.operator)
        self.figures: Figures = {}

    async def run(self) -> Figures:
        """Run the phases and return the results by name."""
        async with self.cluster.make_client("kubelet") as client:
            fleet = Fleet(client)
            simulating = asyncio.create_task(fleet.run())
            following = asyncio.create_task(self.seen.follow(self.cluster))
            measuring = asyncio.create_task(self._measure(fleet))
            try:
                await asyncio.wait(
                    (simulating, following, measuring), return_when=asyncio.FIRST_COMPLETED
                )
                for part in (simulating, following):
                    if part.done():
                        part.result()
                await measuring
            finally:
                for task in (measuring, simulating, following):
                    task.cancel()
                await asyncio.gather(measuring, simulating, following, return_exceptions=True)
                await self.operator.stop()
                await fleet.aclose()
        return self.figures

    async def _measure(self, fleet: Fleet) -> None:
        await self._start()
        self._report(await self._make_all())
        self._report(await self._idle())
        for name, change in (
            ("node down", self._take_down),
            ("node up", self._bring_up),
            ("spec change", self._change_spec),
        ):
            self._report(await self._change(name, fleet, change))
        self._report(await self._restart())

    def _report(self, figures: Figures) -> None:
        """Record a phase's results and print them immediately, since large runs are slow."""
        self.figures |= figures
        for name, value in figures.items():
            print(f"\r{name}: {value}", file=sys.stderr, flush=True)

    async def _start(self) -> None:
        # Match a real deployment: default intervals and all namespaces.
        own = ("GPO_RESYNC", "GPO_RESYNC_MOVING", "GPO_LEASE_DURATION")
        for name in own:
            self.operator.environ.pop(name, None)
        given = read_memory_settings()
        given |= dict(item.split("=", 1) for item in self.options.environ)
        await self.operator.start(GPO_NAMESPACES="", **given)
        await self.operator.wait_alive()

    async def _make_all(self) -> Figures:
        """Create all networks and wait until each reaches steady state."""
        self.audit.read()
        self.process.begin()
        began_s = time.monotonic()
        slots = asyncio.Semaphore(CONCURRENT_CREATES)

        async def make(api: Api, number: int) -> None:
            async with slots:
                body = make_network(f"net-{number}", interval=self.options.interval)
                await api.create("pricenetworks", body)

        async with self.cluster.make_client() as client, asyncio.TaskGroup() as tasks:
            for first in range(0, self.size, NETWORKS_IN_A_NAMESPACE):
                namespace = f"bench-{first // NETWORKS_IN_A_NAMESPACE}"
                body = {"metadata": {"name": namespace}}
                response = await client.post("/api/v1/namespaces", json=body)
                assert response.status_code == 201, response.text
                for number in range(first, min(self.size, first + NETWORKS_IN_A_NAMESPACE)):
                    tasks.create_task(make(Api(client, namespace), number))
        while (done := self.seen.count(is_steady)) < self.size:
            self._print_progress(f"{done} of {self.size} networks are in steady state")
            await asyncio.sleep(1)
        took_s = time.monotonic() - began_s
        cpu = self.process.get_cpu_percent()
        requests = self.audit.read()
        await self._wait_quiet(requests)
        writes = count_writes(requests)
        made = {
            name
            for (verb, resource, _, name) in requests
            if verb in WRITES and resource not in ("events", "leases", "pricenetworks")
            for name in (f"{resource}/{name}",)
        }
        return {
            "time to create all": f"{took_s:.0f} s, {self.size / took_s:.1f} networks per second",
            "objects per network": f"{len(made) / self.size:.1f}",
            "writes per object": f"{writes['objects'] / len(made):.2f}",
            "status writes, events per new network": (
                f"{writes['status'] / self.size:.1f}, {writes['events'] / self.size:.1f}"
            ),
            "CPU during creation": f"{cpu:.0f} % of a core",
            "peak RSS during creation": f"{self.process.get_peak_mib():.0f} MiB",
        }

    async def _idle(self) -> Figures:
        """Measure writes, requests, CPU and memory while nothing changes."""
        self.audit.read()
        self.process.begin()
        await asyncio.sleep(self.options.seconds)
        requests = self.audit.read()
        writes = count_writes(requests)
        lease = writes.pop("lease", 0)
        reconciliations = count_reconciliations(requests)
        name = f"idle for {self.options.seconds:.0f} s: writes"
        return {
            name: f"{writes.total()} (plus {lease} Lease renewals)",
            "idle: reconciliations, requests per reconciliation": (
                f"{reconciliations}, {(requests.total() - lease * 2) / max(1, reconciliations):.1f}"
            ),
            "idle: CPU": f"{self.process.get_cpu_percent():.1f} % of a core",
            "idle: RSS": f"{self.process.get_rss_mib():.0f} MiB",
        }

    async def _change(
        self, name: str, fleet: Fleet, change: Callable[[Fleet, Api, Network], Any]
    ) -> Figures:
        """Change networks at a steady rate and time how long each status update takes."""
        keys = sorted(self.seen.networks)
        step = max(1, len(keys) // self.options.changes)
        chosen = keys[::step][: self.options.changes]
        self.audit.read()
        async with self.cluster.make_client() as client:

            async def time_one(key: Network) -> float:
                began_s = time.monotonic()
                met = asyncio.create_task(change(fleet, Api(client, key[0]), key))
                return float(await met) - began_s

            running = []
            for key in chosen:
                running.append(asyncio.create_task(time_one(key)))
                await asyncio.sleep(1 / self.options.rate)
            waits_s = sorted(await asyncio.gather(*running))
        requests = self.audit.read()
        await self._wait_quiet(requests)
        writes = count_writes(requests)
        return {
            f"{name}: p50 / p99 / max": " / ".join(
                f"{1000 * get_quantile(waits_s, part):.0f}" for part in (0.5, 0.99, 1)
            )
            + " ms",
            f"{name}: status writes, other writes per change": (
                f"{writes['status'] / len(chosen):.2f},"
                f" {(writes['objects'] + writes['events']) / len(chosen):.2f}"
            ),
        }

    async def _take_down(self, fleet: Fleet, _api: Api, key: Network) -> float:
        target = asyncio.create_task(
            self.seen.wait(key, lambda found: found["status"]["readyNodes"] == 3)
        )
        await fleet.take_down(key[0], f"{key[1]}-node-1")
        return await target

    async def _bring_up(self, fleet: Fleet, _api: Api, key: Network) -> float:
        target = asyncio.create_task(
            self.seen.wait(key, lambda found: found["status"]["readyNodes"] == 4)
        )
        await fleet.bring_up(key[0], f"{key[1]}-node-1")
        return await target

    async def _change_spec(self, _fleet: Fleet, api: Api, key: Network) -> float:
        target = asyncio.create_task(
            self.seen.wait(
                key,
                lambda found: (
                    found["status"]["observedGeneration"] == found["metadata"]["generation"] == 2
                ),
            )
        )
        rule = {"ports": [{"port": 8443, "protocol": "TCP"}]}
        await api.change("pricenetworks", key[1], {"spec": {"access": {"extraEgress": [rule]}}})
        return await target

    async def _restart(self) -> Figures:
        """Restart the operator and measure how long it takes to reconcile every network."""
        await self.operator.stop()
        self.audit.read()
        began_s = time.monotonic()
        await self._start()
        self.process.begin()
        reconciled: set[str] = set()
        writes: Counter[str] = Counter()
        while len(reconciled) < self.size:
            await asyncio.sleep(0.5)
            requests = self.audit.read()
            writes += count_writes(requests)
            reconciled |= {
                name for (verb, of, _, name) in requests if (verb, of) == _RECONCILE_REQUEST
            }
            self._print_progress(
                f"{len(reconciled)} of {self.size} networks reconciled after the restart"
            )
        took_s = time.monotonic() - began_s
        writes.pop("lease", None)
        return {
            "restart: time to reconcile all": f"{took_s:.0f} s",
            "restart: writes": f"{writes.total()}",
            "restart: peak RSS": f"{self.process.get_peak_mib():.0f} MiB",
        }

    async def _wait_quiet(self, requests: Counter[tuple[str, str, str, str]]) -> None:
        """Wait until only the Lease was written for QUIET_S, adding new requests to `requests`."""
        quiet_since_s = time.monotonic()
        while time.monotonic() - quiet_since_s < QUIET_S:
            await asyncio.sleep(0.5)
            fresh = self.audit.read()
            requests += fresh
            writes = count_writes(fresh)
            if writes.total() > writes["lease"]:
                quiet_since_s = time.monotonic()

    def _print_progress(self, text: str) -> None:
        print(f"\r{text}  ", end="", file=sys.stderr, flush=True)


_RECONCILE_REQUEST: Final = ("get", "pricenetworks")


def get_quantile(ordered: list[float], part: float) -> float:
    """Return the nearest-rank quantile `part` (0 to 1) of a sorted list."""
    return ordered[max(0, math.ceil(part * len(ordered)) - 1)]


def format_table(columns: Iterable[tuple[int, Figures]]) -> str:
    """Format the results as a Markdown table with one column per number of networks."""
    listed = list(columns)
    names = dict.fromkeys(name for _, figures in listed for name in figures)
    lines = [
        "| " + " | ".join(["networks", *(str(size) for size, _ in listed)]) + " |",
        "|---" * (len(listed) + 1) + "|",
    ]
    lines += [
        "| " + " | ".join([name, *(figures.get(name, "") for _, figures in listed)]) + " |"
        for name in names
    ]
    return "\n".join(lines)


def main() -> None:
    """Benchmark each size on a fresh cluster and print the results."""
    parser = argparse.ArgumentParser(description="Measure the operator with many networks.")
    parser.add_argument(
        "--sizes", default="50,200", help="comma-separated network counts (default: %(default)s)"
    )
    parser.add_argument(
        "--changes", type=int, default=100, help="changes of each kind (default: %(default)s)"
    )
    parser.add_argument(
        "--rate", type=float, default=2.0, help="changes per second (default: %(default)s)"
    )
    parser.add_argument(
        "--seconds", type=float, default=75.0, help="idle phase in seconds (default: %(default)s)"
    )
    parser.add_argument(
        "--interval", default="24h", help="price interval of each network (default: %(default)s)"
    )
    parser.add_argument(
        "--environ",
        action="append",
        default=[],
        help="set NAME=VALUE in the operator's environment (repeatable)",
    )
    options = parser.parse_args()
    for number in (signal.SIGINT, signal.SIGTERM):  # stop child processes on either signal
        signal.signal(number, signal.default_int_handler)
    try:
        find_assets()
    except AssertionError as error:
        sys.exit(f"bench-operator: {error}")
    columns = []
    for size in map(int, options.sizes.split(",")):
        with (
            tempfile.TemporaryDirectory(prefix="gp-bench-") as directory,
            run_cluster(Path(directory)) as cluster,
        ):
            columns.append((size, asyncio.run(Bench(cluster, size, options).run())))
        print(f"\n{format_table(columns)}\n", flush=True)


if __name__ == "__main__":
    with suppress(KeyboardInterrupt):
        main()
