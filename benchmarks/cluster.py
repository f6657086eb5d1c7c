"""Measure a network with 10-minute rounds in a kind cluster: `make bench-cluster`.

Prints the time to the first stored price, then each pod's CPU and memory use over one round, as
reported by the kubelet. Needs the same tools as `make e2e` and takes up to half an hour.
"""

from __future__ import annotations

import json
import sys
import time
from pathlib import Path
from typing import Any, Final

sys.path[:0] = [str(Path(__file__).parents[1] / "tests")]

from e2e import artefacts, images, price_feed
from e2e.cluster import Cluster, open_cluster
from e2e.network import Network, make_network
from e2e.release import NAMESPACE, Release

INTERVAL_S: Final = 600
NAME: Final = "gossip-price-bench"


def read_pods(cluster: Cluster, namespaces: tuple[str, ...]) -> dict[str, Any]:
    """Return the kubelet's statistics for each running pod in `namespaces`, by pod name."""
    path = f"/api/v1/nodes/{NAME}-control-plane/proxy/stats/summary"
    pods = json.loads(cluster.kubectl("get", "--raw", path))["pods"]
    ours = (pod for pod in pods if pod["podRef"]["namespace"] in namespaces and "cpu" in pod)
    return {pod["podRef"]["name"]: pod for pod in ours}


def main() -> None:
    """Deploy the network and print its start-up times and resource use."""
    built = images.build()
    with open_cluster(artefacts.DIRECTORY / "bench", NAME) as cluster:
        cluster.load(built)
        cluster.apply(*price_feed.make_feed("feed", str(images.NODE)))
        Release(cluster).install()
        network = Network(cluster, "prices")
        network.make_namespace()
        applied = time.time()
        network.apply(make_network(price={"interval": INTERVAL_S}, consensus={"settle": 30}))
        network.wait()
        print(f"from kubectl apply to Ready: {time.time() - applied:.0f} s", flush=True)
        first = network.database.wait_for_price(deadline_s=2 * INTERVAL_S)
        begun_s = first.round - applied
        stored_s = time.time() - applied
        print(
            f"to the first round: {begun_s:.0f} s; to its stored price: {stored_s:.0f} s",
            flush=True,
        )
        before = read_pods(cluster, (NAMESPACE, network.namespace))
        time.sleep(INTERVAL_S)
        after = read_pods(cluster, (NAMESPACE, network.namespace))
    print("| pod | CPU, % of a core | working set, MiB |\n|---|---|---|")
    for name in sorted(before.keys() & after.keys()):
        start_ns, end_ns = (pods[name]["cpu"]["usageCoreNanoSeconds"] for pods in (before, after))
        percent = (end_ns - start_ns) / 1e9 / INTERVAL_S * 100
        print(f"| {name} | {percent:.2f} | {after[name]['memory']['workingSetBytes'] >> 20} |")


if __name__ == "__main__":
    main()
