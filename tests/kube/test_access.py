"""Database readers, routes and disabled policies on a real API server."""

from __future__ import annotations

import re
from typing import Any

from support.kube.access_cases import BAD_HOSTS, BAD_READERS, HTTP_ROUTE, INGRESS, READERS
from support.kube.kube_api import Api, eventually, get_condition
from support.kube.kube_kubelet import Kubelet
from support.kube.kube_networks import make_network, wait_condition
from support.kube.kube_operator import Operator


async def test_wide_readers_and_malformed_hosts_are_refused(api: Api) -> None:
    cases: list[tuple[dict[str, Any], str]] = [
        *(({"access": {"databaseReaders": [one]}}, text) for one, text in BAD_READERS),
        *(({"ingress": {"host": host}}, "a DNS name") for host in BAD_HOSTS),
        ({"httpRoute": {**HTTP_ROUTE, "parentRefs": []}}, "parentRefs"),
        ({"readReplicas": {"count": 0}}, "readReplicas.count"),
        ({"api": {"trustedProxies": ["proxy.example"]}}, "trustedProxies"),
        (
            {
                "readReplicas": {"count": 1, "databaseSecretName": "own"},
                "postgres": {"external": {"secretName": "db"}},
            },
            "only for a managed database",
        ),
    ]
    for spec, text in cases:
        response = await api.client.post(api.path("pricenetworks"), json=make_network(**spec))
        assert response.status_code == 422, spec
        assert re.search(text, response.json()["message"])


async def test_route_and_policies_follow_the_spec(
    api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    access = {"databaseReaders": READERS}
    network = make_network(access=access, ingress=INGRESS, httpRoute=HTTP_ROUTE)
    await api.create("pricenetworks", network)
    await wait_condition(api, "RouteReady", "False", "GatewayApiMissing")
    await wait_condition(api, "Ready", "True")
    readers = await api.get("networkpolicies", "eth-allow-readers")
    assert readers["spec"]["ingress"][0]["from"] == READERS
    ingress = await api.get("ingresses", "eth-nodes")
    assert ingress["spec"]["ingressClassName"] == "nginx"
    assert ingress["spec"]["tls"] == [{"hosts": ["prices.example.com"], "secretName": "prices.tls"}]
    assert ingress["metadata"]["annotations"]["cert-manager.io/cluster-issuer"] == "acme"

    address = {"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}}}
    await api.change("ingresses", "eth-nodes", address, "status")
    plain = {"httpRoute": None, "ingress": {"tlsSecretName": None, "annotations": None}}
    await api.change("pricenetworks", "eth", {"spec": plain})
    await wait_condition(api, "RouteReady", "True", "Published")
    assert (await api.get("pricenetworks", "eth"))["status"]["url"] == "http://prices.example.com/"
    ingress = await api.get("ingresses", "eth-nodes")
    assert "tls" not in ingress["spec"]
    assert "cert-manager.io/cluster-issuer" not in ingress["metadata"]["annotations"]

    removed = {"ingress": None, "access": {"networkPolicies": False}}
    await api.change("pricenetworks", "eth", {"spec": removed})

    async def is_removed() -> bool:
        resource = await api.get("pricenetworks", "eth")
        return "url" not in resource["status"] and not get_condition(resource, "RouteReady")

    await eventually("the status has no route", is_removed)
    assert not await api.list_names("ingresses")
    assert not await api.list_names("networkpolicies")
