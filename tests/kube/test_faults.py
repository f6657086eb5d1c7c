"""The operator converges despite API server errors, crashes and leader changes."""

from __future__ import annotations

import asyncio
import re
from collections import Counter
from collections.abc import AsyncIterator, Callable

import pytest

from support.kube.kube_api import Api, Object, eventually, get_condition
from support.kube.kube_cluster import Cluster, format_write
from support.kube.kube_kubelet import Kubelet, find_most_down
from support.kube.kube_networks import make_network, wait_condition, wait_ready
from support.kube.kube_operator import Operator
from support.kube.kube_proxy import Fault, ProxiedRequest, Proxy


@pytest.fixture
async def proxy(cluster: Cluster) -> AsyncIterator[Proxy]:
    async with Proxy(cluster).run() as proxy:
        yield proxy


@pytest.fixture
async def proxied_operator(cluster: Cluster, api: Api, proxy: Proxy) -> AsyncIterator[Operator]:
    """An operator, not yet started, that reaches the API server through the proxy."""
    operator = Operator(cluster, api.namespace, url=proxy.url, fork=True)
    yield operator
    await operator.stop()


class CrashingOperator:
    """Repeatedly starts the operator and kills it right after its first write."""

    def __init__(self, api: Api, proxy: Proxy, operator: Operator) -> None:
        self.api = api
        self.proxy = proxy
        self.operator = operator
        self.crashes = 0
        #: Every UID that each Secret has had, by Secret name.
        self.uids: dict[str, set[str]] = {}
        self._written = asyncio.Event()
        proxy.after_write = self._on_write

    def _on_write(self, _request: ProxiedRequest) -> None:
        # Drop all further requests, so that the operator cannot write again before it is killed.
        self.proxy.is_cut = True
        self._written.set()

    async def _run_once(self) -> None:
        """Run the operator until its first write."""
        self.proxy.reconnect()
        self._written.clear()
        await self.operator.start(GPO_LEASE_DURATION="1s")
        await eventually("the operator has written", self._written.wait)
        self.proxy.cut()
        await self.operator.kill()
        self.crashes += 1
        for secret in await self.api.list("secrets"):
            metadata = secret["metadata"]
            self.uids.setdefault(metadata["name"], set()).add(metadata["uid"])

    async def run_until(self, is_done: Callable[[Object], bool]) -> None:
        """Restart the operator after each write until `is_done` accepts the network's status."""
        for _ in range(100):
            await self._run_once()
            if is_done(await self.api.get("pricenetworks", "eth")):
                return
        raise AssertionError("the operator has not finished after 100 writes")

    async def run_normally(self) -> None:
        """Start the operator and let it run normally."""
        self.proxy.after_write = lambda _request: None
        self.proxy.reconnect()
        await self.operator.start()


def is_ready(network: Object) -> bool:
    """Return whether the network is Ready for its current generation."""
    ready = get_condition(network, "Ready")
    is_new = ready.get("observedGeneration") == network["metadata"]["generation"]
    return bool(is_new and ready["status"] == "True")


@pytest.mark.long
async def test_creation_completes_despite_crash_after_every_write(
    cluster: Cluster, api: Api, kubelet: Kubelet, proxy: Proxy, proxied_operator: Operator
) -> None:
    crashing = CrashingOperator(api, proxy, proxied_operator)
    await api.create("pricenetworks", make_network(interval="24h"))
    await crashing.run_until(is_ready)
    assert crashing.crashes > 30
    await crashing.run_normally()
    await wait_ready(cluster, api)
    # No key or password was generated twice.
    assert all(len(found) == 1 for found in crashing.uids.values())
    ours = [name for name in await api.snapshot() if "node-" in name]
    kinds = Counter(name.split("/")[0] for name in ours)
    assert kinds == {"secrets": 4, "persistentvolumeclaims": 4, "deployments": 4}
    assert len(await api.list("jobs")) == 1


@pytest.mark.long
async def test_rollout_completes_despite_crash_after_every_write(
    cluster: Cluster, api: Api, kubelet: Kubelet, proxy: Proxy, proxied_operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h"))
    await proxied_operator.start()
    await wait_ready(cluster, api)
    await proxied_operator.kill()
    kubelet.started.clear()
    kubelet.active_history.clear()
    crashing = CrashingOperator(api, proxy, proxied_operator)
    await api.change("pricenetworks", "eth", {"spec": {"nodes": {"image": "gossip-price/node:2"}}})
    await crashing.run_until(is_ready)
    assert crashing.crashes > 5  # a Job, four Deployments and status updates
    nodes = [name for name in kubelet.started if "-node-" in name]
    assert sorted(nodes) == [f"eth-node-{number}" for number in range(4)]
    assert find_most_down(kubelet) <= 1  # the quorum is 3 of 4


@pytest.mark.long
async def test_scaling_keeps_quorum_and_keys_despite_crash_after_every_write(
    cluster: Cluster, api: Api, kubelet: Kubelet, proxy: Proxy, proxied_operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="8s"))
    await proxied_operator.start()
    await wait_ready(cluster, api)
    await proxied_operator.kill()
    kubelet.active_history.clear()
    crashing = CrashingOperator(api, proxy, proxied_operator)

    def has_members(count: int) -> Callable[[Object], bool]:
        return lambda network: is_ready(network) and network["status"]["epoch"]["members"] == count

    for count in (5, 4):
        crashes = crashing.crashes
        await cluster.kubectl("scale", "-n", api.namespace, "pn/eth", f"--replicas={count}")
        await crashing.run_until(has_members(count))
        assert crashing.crashes > crashes + 3
    assert await api.list_names("deployments") == {f"eth-node-{number}" for number in range(4)}
    assert all(len(found) == 1 for found in crashing.uids.values())
    assert "eth-node-4" in crashing.uids
    assert [seen for seen in kubelet.active_history if seen[0] < seen[1]] == []
    assert Counter(kubelet.started).most_common(1)[0][1] == 1


@pytest.mark.parametrize("status", [409, 410, 429, 500, 503, 0])
@pytest.mark.long
async def test_api_server_errors_are_retried(
    cluster: Cluster,
    api: Api,
    kubelet: Kubelet,
    proxy: Proxy,
    proxied_operator: Operator,
    status: int,
) -> None:
    counted = 0

    def rule(proxied_request: ProxiedRequest) -> Fault | None:
        nonlocal counted
        counted += 1
        # Every third request fails, sometimes after it was executed.
        if counted % 3 or counted > 400 or (status == 409 and not proxied_request.is_write):
            return None
        return Fault(status, is_after=counted % 2 == 0, retry_after="1" if status == 429 else "")

    proxy.rule = rule
    await proxied_operator.start()
    await api.create("pricenetworks", make_network(interval="24h"))
    proxied = asyncio.get_running_loop().call_later(15, lambda: setattr(proxy, "rule", pass_all))
    await wait_ready(cluster, api)
    proxied.cancel()
    assert not proxied_operator.has_exited, proxied_operator.log.read_text()
    assert len(await api.list("deployments")) == 4


def pass_all(_request: ProxiedRequest) -> Fault | None:
    return None


async def test_operator_stays_live_and_recovers_after_api_server_outage(
    cluster: Cluster, api: Api, kubelet: Kubelet, proxy: Proxy, proxied_operator: Operator
) -> None:
    await proxied_operator.start(GPO_LEASE_DURATION="10s")
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    proxy.cut()
    await api.change("pricenetworks", "eth", {"spec": {"nodes": {"image": "gossip-price/node:2"}}})
    await asyncio.sleep(15)  # longer than the Lease, so the operator gives up leadership
    assert await proxied_operator.get_status_code("/livez") == 200
    assert not proxied_operator.has_exited
    proxy.reconnect()
    await wait_ready(cluster, api)


@pytest.mark.parametrize("watch", ["fails", "is silent", "is slow"])
@pytest.mark.long
async def test_resync_compensates_for_broken_watch(
    cluster: Cluster,
    api: Api,
    kubelet: Kubelet,
    proxy: Proxy,
    proxied_operator: Operator,
    watch: str,
) -> None:
    if watch == "fails":
        proxy.rule = lambda proxied_request: Fault(500) if proxied_request.is_watch else None
    else:
        proxy.watch_delay_s = 3.0 if watch == "is slow" else 3600.0
    await api.create("pricenetworks", make_network(interval="24h"))
    await proxied_operator.start()
    await wait_ready(cluster, api)
    await api.delete("services", "eth-nodes")

    async def is_back() -> bool:
        return await api.find("services", "eth-nodes") is not None

    await eventually("the Service is back without a watch", is_back)


async def test_standby_operator_stays_passive_until_leader_dies(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    second = Operator(cluster, api.namespace, user="second")
    await second.start()
    await second.wait_alive()
    try:
        await api.delete("services", "eth-nodes")

        async def is_back() -> bool:
            return await api.find("services", "eth-nodes") is not None

        await eventually("the Service is back", is_back)
        assert cluster.read_audit("second", api.namespace) == []

        async def is_standby_ready() -> bool:
            return await second.get_status_code("/readyz") == 200

        await eventually("the standby is ready", is_standby_ready)
        assert await second.get_status_code("/livez") == 200
        await operator.kill()
        await api.delete("services", "eth-nodes")
        await eventually("the standby has recreated the Service", is_back)
        written = [format_write(entry) for entry in cluster.read_audit("second", api.namespace)]
        assert "patch services eth-nodes" in written
    finally:
        await second.stop()


async def test_clean_shutdown_releases_lease(
    cluster: Cluster, api: Api, operator: Operator
) -> None:
    async def get_holder() -> str:
        lease: Object | None = await api.find("leases", "gossip-price-operator")
        return "" if lease is None else str(lease["spec"]["holderIdentity"])

    await eventually("the lease is held", get_holder)
    await operator.stop()
    assert await get_holder() == ""


async def test_rejected_write_is_reported_and_not_retried_in_a_loop(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    # An unbound claim cannot be expanded, whatever its storage class.
    grown = {"spec": {"nodes": {"storage": {"size": "2Gi"}}}}
    await api.change("pricenetworks", "eth", grown)
    condition = await wait_condition(api, "Stalled", "True", "Refused")
    assert "PersistentVolumeClaim eth-node-0" in condition["message"]
    assert "remedy" in condition["message"]
    count = len(cluster.read_audit("operator", api.namespace))
    await asyncio.sleep(6)  # three reconciliations
    tried = [format_write(entry) for entry in cluster.read_audit("operator", api.namespace)[count:]]
    assert [write for write in tried if "leases" not in write] == []
    # Other objects are still reconciled.
    await api.delete("services", "eth-nodes")

    async def is_back() -> bool:
        return await api.find("services", "eth-nodes") is not None

    await eventually("the Service is back", is_back)


@pytest.mark.parametrize(("part", "container"), [("nodes", "node"), ("migration", "migrate")])
async def test_typo_deep_in_pod_template_is_reported_with_its_path(
    api: Api, operator: Operator, part: str, container: str
) -> None:
    """The CRD schema does not validate fields at this depth."""
    network = make_network(interval="24h")
    template = {"spec": {"containers": [{"name": container, "enf": []}]}}
    network["spec"].setdefault(part, {})["podTemplate"] = template
    await api.create("pricenetworks", network)
    condition = await wait_condition(api, "Stalled", "True", "Refused")
    assert re.search(r"containers\[.*\]\.enf\b", condition["message"])
    assert "remedy" in condition["message"]
