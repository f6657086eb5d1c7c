"""A Prometheus server on the host scrapes the pods that the PodMonitors select.

It evaluates the alert rules that the operator and chart install, and the Grafana dashboard's
queries.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from itertools import product
from pathlib import Path

import pytest
import yaml

from e2e import monitoring
from e2e.api import Object
from e2e.chain import Chain
from e2e.network import Network
from e2e.port_forward import PortForward
from e2e.release import NAMESPACE as RELEASE_NAMESPACE
from e2e.waiting import eventually
from gossip_price_operator.manifests.rule_files import ALERTS
from support.localnet.live_network import find_free_ports
from support.monitoring.grafana import list_empty, read_tiles
from support.monitoring.promql_names import FOREIGN, find_names
from support.monitoring.real_prometheus import Labels, Prometheus, run_prometheus


@pytest.fixture
def monitored(main_network: Network, chain: Chain) -> Iterator[Network]:
    """The main network and its pusher, with PodMonitors and alert rules during the test."""
    main_network.wait("condition=PushersReady")
    main_network.patch_spec(monitoring={"podMonitor": True, "rules": True})
    eventually(
        "the operator creates two PodMonitors and the rules",
        lambda: [*map(len, list_objects(main_network).values())] == [2, 1],
    )
    yield main_network
    main_network.patch_spec(monitoring=None)
    eventually(
        "the operator deletes the objects", lambda: not any(list_objects(main_network).values())
    )


def list_objects(network: Network) -> dict[str, list[Object]]:
    list_all = network.cluster.api.list
    return {
        plural: list_all(plural, network.namespace) for plural in ("podmonitors", "prometheusrules")
    }


def test_prometheus_evaluates_every_rule_and_dashboard_query(
    monitored: Network, tmp_path: Path
) -> None:
    rules = write_rules(monitored, tmp_path)
    targets = find_targets(monitored)
    jobs = {labels["job"] for labels in targets.values()}
    job = f"{monitored.namespace}/{monitored.name}-nodes"
    assert job in jobs
    assert len(jobs) == 3, jobs
    ours = [pod for part in ("node", "bootstrap", "pusher") for pod in monitored.list_pods(part)]
    assert {pod["metadata"]["name"] for pod in ours} < {each["pod"] for each in targets.values()}
    with run_prometheus(targets, find_free_ports(1), rules) as prometheus:
        check_targets(prometheus, len(targets))
        check_rules(prometheus)
        check_dashboard(prometheus, job)
        firing = [rule["name"] for rule in prometheus.list_rules() if rule["state"] == "firing"]
        assert firing == [], "no alert should fire on a healthy network"


def write_rules(network: Network, directory: Path) -> list[Path]:
    """Write the network's and the operator's PrometheusRules to rule files."""
    files = []
    for namespace in (network.namespace, RELEASE_NAMESPACE):
        (found,) = network.cluster.api.list("prometheusrules", namespace)
        files.append(directory / f"{namespace}.yaml")
        files[-1].write_text(yaml.safe_dump(found["spec"]))
    return files


def find_targets(network: Network) -> dict[str, Labels]:
    """Forward a port to each pod that a PodMonitor selects, and return labels by local address."""
    cluster = network.cluster
    targets: dict[str, Labels] = {}
    for namespace in (network.namespace, RELEASE_NAMESPACE):
        monitors = cluster.api.list("podmonitors", namespace)
        for monitor, pod in product(monitors, cluster.api.list("pods", namespace)):
            if monitoring.selects(monitor, pod) and "deletionTimestamp" not in pod["metadata"]:
                port = monitoring.find_port(monitor, pod)
                forward = PortForward(cluster, namespace, f"pod/{pod['metadata']['name']}", port)
                targets[f"127.0.0.1:{forward.open()}"] = monitoring.make_labels(monitor, pod)
    return targets


def check_targets(prometheus: Prometheus, count: int) -> None:
    """Wait until the nodes, the bootstrap node, the pusher and the operator have been scraped."""

    def find_down() -> list[Object]:
        targets = prometheus.list_targets()
        if len(targets) < count:
            return [{"targets": len(targets)}]
        return [target for target in targets if target["health"] != "up"]

    wait_until_none("targets that are down", find_down)


def check_rules(prometheus: Prometheus) -> None:
    """Assert that every rule evaluates without error and that its selectors match series."""
    wait_until_none(
        "unevaluated rules",
        lambda: [rule for rule in prometheus.list_rules() if rule["health"] == "unknown"],
    )
    rules = prometheus.list_rules()
    assert {rule["name"] for rule in rules} == {alert.name for alert in ALERTS}
    assert {rule["name"]: rule["lastError"] for rule in rules if rule["health"] != "ok"} == {}
    selectors = {
        # Whether an offset finds samples depends on how long Prometheus has run.
        replace_faults(each.partition(" offset ")[0])
        for rule in rules
        for each in find_names(rule["query"]).selectors
        # These need a signer, a backup or an outlier, which the network does not have.
        if not each.startswith(tuple(FOREIGN))
        and not re.search('="signer"|_backup_|_outlier_', each)
    }
    wait_until_none(
        "rule selectors without series",
        lambda: [selector for selector in selectors if not prometheus.query(selector)],
    )


def replace_faults(selector: str) -> str:
    """A healthy node has no series of faults, so check only that their selector matches targets."""
    return re.sub(r',fault=~"[^"]*"', "", selector.replace("gossip_price_degraded{", "up{"))


def check_dashboard(prometheus: Prometheus, job: str) -> None:
    """Wait until every dashboard query returns data, except those that only show problems."""
    wait_until_none("queries without data", lambda: list_empty(prometheus, job))
    wait_until_none(
        "red tiles",
        lambda: [tile for tile, color in read_tiles(prometheus, job).items() if color == "red"],
    )


def wait_until_none(description: str, find: Callable[[], Sequence[object]]) -> None:
    """Wait until `find` returns no items. On timeout, fail with the remaining items."""
    left: list[object] = []

    def is_over() -> bool:
        left[:] = find()
        return not left

    try:
        eventually(f"there are no {description}", is_over)
    except AssertionError as error:
        raise AssertionError(f"{error}: {left}") from None
