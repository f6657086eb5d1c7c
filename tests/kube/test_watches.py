"""Each watch recovers on its own, and the probes and metrics show the watches that are down."""

from __future__ import annotations

import json
import re
from collections.abc import AsyncIterator
from typing import Final

import pytest
import yaml

from gossip_price_operator.process.watch_health import WATCHED_KINDS
from support.kube.kube_api import Api, eventually
from support.kube.kube_cluster import REVOCABLE_USER, Cluster, find_crd
from support.kube.kube_networks import make_network
from support.kube.kube_operator import Operator
from support.kube.kube_proxy import Fault, ProxiedRequest, Proxy
from support.kube.kube_rbac import bind

CRDS: Final = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
SHORT_DELAYS: Final = """
from gossip_price_operator.process import watch_health, watch_session
watch_health.BACKOFF_FIRST_S = watch_health.BACKOFF_MAX_S = 0.1
watch_session.STREAM_S, watch_session.SILENCE_MAX_S = 1, 2
from gossip_price_operator.process import handlers
handlers.RELIST_DELAY_S = 0.1
"""


@pytest.fixture
async def proxy(cluster: Cluster) -> AsyncIterator[Proxy]:
    async with Proxy(cluster).run() as proxy:
        yield proxy


@pytest.fixture
async def operator(cluster: Cluster, api: Api) -> AsyncIterator[Operator]:
    """An operator, not yet started, that never resyncs and so depends on its watches."""
    operator = Operator(cluster, api.namespace, user=REVOCABLE_USER, setup=SHORT_DELAYS)
    operator.environ |= {"GPO_RESYNC": "24h", "GPO_RESYNC_MOVING": "24h"}
    operator.environ["GPO_LEASE_DURATION"] = "60s"  # a new leader would reconcile everything
    yield operator
    await operator.stop()


async def wait_down(operator: Operator, namespace: str = "", *kinds: str) -> None:
    """Wait until exactly these watches are down, and only the readiness probe reports them."""
    await operator.wait_alive()

    async def is_shown() -> bool:
        assert await operator.get_status_code("/livez") == 200
        down = {
            found.groups()
            for name, value in (await operator.read_metrics()).items()
            if not value and (found := re.search(r'watch_up{kind="(.*)",.*="(.*)"', name))
        }
        is_expected = down == {(kind, namespace) for kind in kinds}
        return is_expected and await operator.get_status_code("/readyz") == (503 if kinds else 200)

    await eventually(f"the watches that are down are {namespace} {kinds}", is_shown)


async def create_paused(api: Api, name: str) -> None:
    await api.create("pricenetworks", make_network(name, paused=True))


async def wait_status(api: Api, name: str) -> None:
    async def has_status() -> bool:
        return "status" in await api.get("pricenetworks", name)

    await eventually(f"{api.namespace}/{name} has a status", has_status)


@pytest.mark.long
async def test_namespace_is_watched_again_and_does_not_affect_another(
    api: Api, operator: Operator
) -> None:
    other = Api(api.client, f"{api.namespace}-other")
    namespace = {"metadata": {"name": other.namespace}}
    kinds = [kind.kind for kind in WATCHED_KINDS]
    (await api.client.post("/api/v1/namespaces", json=namespace)).raise_for_status()
    await operator.start(GPO_NAMESPACES=f"{api.namespace},{other.namespace}")
    await wait_down(operator)

    await other.delete("rolebindings", f"{REVOCABLE_USER}-networks")
    await wait_down(operator, other.namespace, *kinds)
    await create_paused(other, "missed")
    await create_paused(api, "first")
    await wait_status(api, "first")
    await bind(api.client, REVOCABLE_USER, "networks", other.namespace)
    await wait_status(other, "missed")
    await wait_down(operator)

    (await api.client.delete(f"/api/v1/namespaces/{other.namespace}")).raise_for_status()
    await wait_down(operator, other.namespace, *kinds)
    await create_paused(api, "second")
    await wait_status(api, "second")

    async def is_recreated() -> bool:
        return (await api.client.post("/api/v1/namespaces", json=namespace)).is_success

    await eventually("the namespace is recreated", is_recreated)
    await bind(api.client, REVOCABLE_USER, "networks", other.namespace)
    await wait_down(operator)
    await create_paused(other, "new")
    await wait_status(other, "new")


@pytest.mark.long
async def test_failing_kind_affects_no_other_and_missed_deletion_is_reconciled(
    cluster: Cluster, api: Api, proxy: Proxy, operator: Operator
) -> None:
    async def inject(fault: Fault, *, lists: bool = False) -> None:
        """Fail the watch requests or all requests for networks, and wait for a retry."""
        failed = []

        def rule(request: ProxiedRequest) -> Fault | None:
            if not (request.path.endswith("/pricenetworks") and (lists or request.is_watch)):
                return None
            failed.append(request)
            return fault

        async def is_retried() -> bool:
            return len(failed) > 1

        proxy.rule = rule
        await eventually(f"the watch is retried after {fault}", is_retried)

    async def is_known() -> bool:
        return any("network_ready" in name for name in await operator.read_metrics())

    async def is_forgotten() -> bool:
        return not await is_known()

    await create_paused(api, "eth")
    await operator.start(KUBECONFIG=str(cluster.write_kubeconfig(REVOCABLE_USER, proxy.url)))
    await wait_down(operator)
    await eventually("the network is reconciled", is_known)
    error = json.dumps({"type": "ERROR", "object": {"code": 500}}).encode() + b"\n"
    for fault in (Fault(200), Fault(200, stream=error), Fault(401), Fault(404), Fault(500)):
        await inject(fault)
    for status in (0, 403, 410, 429, 503):
        await inject(Fault(status), lists=True)
    await wait_down(operator, api.namespace, "PriceNetwork")

    await api.delete("pricenetworks", "eth")
    proxy.rule = lambda _request: None
    await eventually("the deletion is reconciled", is_forgotten)
    await wait_down(operator)
    await operator.stop()
    assert operator.exit_code == 0
    assert "Traceback" not in operator.log.read_text()


async def test_crd_may_be_missing_at_startup_and_be_reinstalled(
    api: Api, operator: Operator
) -> None:
    crd = yaml.safe_load(find_crd().read_text())

    async def remove() -> None:
        (await api.client.delete(f"{CRDS}/{crd['metadata']['name']}")).raise_for_status()

    async def is_installed() -> bool:
        is_created = (await api.client.post(CRDS, json=crd)).status_code in (201, 409)
        return is_created and (await api.client.get(api.path("pricenetworks"))).is_success

    await remove()
    try:
        await operator.start(GPO_NAMESPACES="")
        await wait_down(operator, "*", "PriceNetwork")
        await eventually("the CRD is installed", is_installed)
        await wait_down(operator)
        await remove()
        await wait_down(operator, "*", "PriceNetwork")
    finally:
        await eventually("the CRD is installed", is_installed)
    await create_paused(api, "eth")
    await wait_status(api, "eth")
    await wait_down(operator)


async def test_crash_inside_kopf_fails_liveness_and_does_not_block_shutdown(
    operator: Operator,
) -> None:
    # Opening a stream now raises TypeError in kopf's watchers.
    operator.setup += "watch_health.Watch.record_open = None\nwatch_health.DEAD_AFTER_S = 2"
    await operator.start()

    async def is_dead() -> bool:
        has_crashed = "TypeError" in operator.log.read_text()
        return has_crashed and await operator.get_status_code("/livez") == 503

    await eventually("the liveness probe fails", is_dead)
    assert await operator.get_status_code("/readyz") == 503
    await operator.stop()
    assert operator.exit_code == 0


async def test_blocked_thread_does_not_block_shutdown(operator: Operator) -> None:
    operator.setup = """
import threading
from gossip_price_operator.process import app
app.SHUTDOWN_TIMEOUT_S = 0.5
threading.Thread(target=threading.Event().wait).start()
"""
    await operator.start()
    await operator.wait_alive()
    await operator.stop()
    assert operator.exit_code == 1
