"""The operator uses every RBAC permission that it is granted.

The rest of tests/kube shows that the permissions are sufficient: operators run with exactly these,
and conftest fails the session if any request is denied.
"""

from __future__ import annotations

import base64
import json

import pytest

from support.kube.access_cases import HTTP_ROUTE, INGRESS
from support.kube.kube_api import Api, eventually
from support.kube.kube_cluster import UNPRIVILEGED_USER, Cluster
from support.kube.kube_extensions import optional_kinds
from support.kube.kube_kubelet import Kubelet
from support.kube.kube_networks import make_network, wait_condition, wait_ready
from support.kube.kube_operator import Operator
from support.kube.kube_proxy import Proxy
from support.kube.kube_rbac import find_denied, find_unused


@pytest.mark.usefixtures("no_other_networks")
async def test_every_permission_is_used(cluster: Cluster, api: Api, kubelet: Kubelet) -> None:
    # Watching all namespaces needs the most permissions.
    operator = Operator(cluster, api.namespace)
    async with optional_kinds(api.client):
        await operator.start(GPO_NAMESPACES="")
        try:
            monitoring = {"podMonitor": True, "rules": True}
            mistyped = {"managed": {"image": "postgres:71"}}
            kubelet.broken_images = {"postgres:71"}
            network = make_network(count=5, monitoring=monitoring, postgres=mistyped)
            network["spec"] |= {"ingress": INGRESS, "httpRoute": HTTP_ROUTE}
            network["spec"]["readReplicas"] = {"count": 1}
            network["spec"]["backup"] = {"schedule": "@daily"}
            await api.create("pricenetworks", network)

            async def is_stuck() -> bool:
                reported = await wait_condition(api, "PostgresReady", "False", "NotReady")
                return "ImagePullBackOff" in reported["message"]

            await eventually("the database's pod is stuck", is_stuck)
            corrected = {"postgres": {"managed": {"image": "postgres:17"}}}
            await api.change("pricenetworks", "eth", {"spec": corrected})
            await wait_ready(cluster, api)
            absent = {"postgres": {"cloudNativePG": {"clusterName": "absent"}}}
            await api.create("pricenetworks", make_network("other", **absent))
            url = base64.b64encode(b"postgresql://u:p@db.example:5432/prices").decode()
            await api.create("secrets", {"metadata": {"name": "db"}, "data": {"url": url}})
            # Make the operator delete the managed database, the optional objects and a node.
            change = {
                "postgres": {"managed": None, "external": {"secretName": "db"}},
                "monitoring": {"podMonitor": False, "rules": False},
                "nodes": {"count": 4},
                "backup": None,
                "readReplicas": None,
                "ingress": None,
                "httpRoute": None,
            }
            await api.change("pricenetworks", "eth", {"spec": change})
            await wait_condition(api, "Ready", "True")

            async def is_all_used() -> bool:
                used = cluster.read_requests("operator")
                return find_unused(used) == set()

            try:
                await eventually("every permission was used", is_all_used)
            except AssertionError:
                unused = find_unused(cluster.read_requests("operator"))
                raise AssertionError(f"unused permissions: {sorted(unused)}") from None
        finally:
            await operator.stop()


async def test_denied_request_is_found_in_audit_log(cluster: Cluster, api: Api) -> None:
    async with cluster.make_client(UNPRIVILEGED_USER) as client:
        response = await client.get(api.path("secrets"))
    assert response.status_code == 403
    assert find_denied(cluster.read_requests(UNPRIVILEGED_USER)) == {"list /secrets"}


async def test_watches_receive_only_metadata(cluster: Cluster, api: Api, kubelet: Kubelet) -> None:
    async with Proxy(cluster).run() as proxy:
        operator = Operator(cluster, api.namespace, url=proxy.url)
        await operator.start()
        try:
            await api.create("pricenetworks", make_network("quiet"))
            await wait_ready(cluster, api, "quiet")
        finally:
            await operator.stop()
    reported = [
        json.loads(line)["object"] for line in b"".join(proxy.streamed).splitlines() if line
    ]
    own = [found for found in reported if "labels" in found["metadata"]]
    assert own
    assert {found["kind"] for found in own} == {"PartialObjectMetadata"}
    assert all(found.keys() == {"kind", "apiVersion", "metadata"} for found in own)
