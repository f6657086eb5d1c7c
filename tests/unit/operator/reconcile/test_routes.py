"""Reconciliation of `spec.ingress` and `spec.httpRoute`, and their isolation from the network."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest

import gossip_price.api
from gossip_price.spec.parse import SpecError
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.applying import Memory
from gossip_price_operator.cluster.kube import Kind, RefusedError
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Manifest
from gossip_price_operator.resources.ingress import FILES, PREFIXES
from gossip_price_operator.status.route import ObservedRoute, check_routes
from support.kube.access_cases import BAD_HOSTS, HTTP_ROUTE, INGRESS
from support.kube.fake_api_server import FakeCluster
from support.kube.operator_cases import make_inputs

NAME = "eth-nodes"


async def start(monkeypatch: pytest.MonkeyPatch | None = None, **spec: Any) -> FakeCluster:
    """Start a network. With `monkeypatch`, its cluster serves the Gateway API."""
    cluster = FakeCluster(spec)

    async def serves(kind: Kind) -> bool:
        return kind == k.HTTP_ROUTE

    if monkeypatch is not None:
        monkeypatch.setattr(cluster.server, "serves", serves)
    await cluster.start()
    return cluster


def read_state(cluster: FakeCluster) -> tuple[str, str, str | None]:
    """Return RouteReady's status and reason and the URL, asserting that the network is ready."""
    assert cluster.conditions["Ready"]["status"] == "True"
    route = cluster.conditions["RouteReady"]
    status = cluster.server.objects[k.NETWORK, "eth"]["status"]
    return route["status"], route["reason"], status.get("url")


def test_routes_publish_every_path_except_metrics_and_probes() -> None:
    source = "".join(file.read_text() for file in Path(gossip_price.api.__path__[0]).rglob("*.py"))
    paths = set(re.findall(r'Route\(\s*"([^"]+)"', source))
    prefixes = tuple(f"{prefix}/" for prefix in (*PREFIXES, "/evidence"))
    hidden = {path for path in paths - set(FILES) if not f"{path}/".startswith(prefixes)}
    assert hidden == {"/metrics", "/livez", "/readyz"}


@pytest.mark.parametrize(("field", "kind"), [("ingress", k.INGRESS), ("httpRoute", k.HTTP_ROUTE)])
async def test_evidence_is_published_only_on_request_and_without_replicas(
    field: str, kind: Kind, monkeypatch: pytest.MonkeyPatch
) -> None:
    routes = {"ingress": INGRESS, "httpRoute": HTTP_ROUTE}
    cluster = await start(monkeypatch, **routes)
    for wanted in (True, False):
        cluster.server.change(k.NETWORK, "eth", spec={field: {"publishEvidence": wanted}})
        await cluster.reconcile()
        for one in (k.INGRESS, k.HTTP_ROUTE):
            is_published = "'/evidence'" in str(cluster.server.objects[one, NAME]["spec"])
            assert is_published == (wanted and one == kind)
    with pytest.raises(SpecError, match="publishEvidence cannot be combined with readReplicas"):
        make_inputs(
            {field: {**routes[field], "publishEvidence": True}, "readReplicas": {"count": 1}}
        )


@pytest.mark.parametrize("host", BAD_HOSTS)
def test_host_must_be_a_dns_name(host: str) -> None:
    with pytest.raises(SpecError, match="a DNS name in lower case"):
        make_inputs({"ingress": {"host": host}})


@pytest.mark.parametrize(
    ("parent", "accepted", "resolved", "generation", "state"),
    [
        ("public", "True", "True", 1, ("True", "Published")),
        ("public", "False", "True", 1, ("False", "NotAccepted")),
        ("public", "True", "False", 1, ("False", "NotAccepted")),
        ("public", "True", "True", 0, ("Unknown", "Pending")),
        ("other", "True", "True", 1, ("Unknown", "Pending")),
    ],
)
async def test_condition_follows_the_gateway(
    parent: str,
    accepted: str,
    resolved: str,
    generation: int,
    state: tuple[str, str],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cluster = await start(monkeypatch, httpRoute=HTTP_ROUTE)
    reference = {"name": parent, "namespace": "gateways", "sectionName": "https", "kind": "Gateway"}
    conditions = [
        {"type": name, "status": status, "reason": "Why", "observedGeneration": generation}
        for name, status in (("Accepted", accepted), ("ResolvedRefs", resolved))
    ]
    status = {"parents": [{"parentRef": reference, "conditions": conditions}]}
    cluster.server.change(k.HTTP_ROUTE, NAME, status=status)
    await cluster.reconcile()
    assert read_state(cluster) == (*state, "https://oracle.example.com/")
    assert not [line for line in cluster.server.writes if NAME in line]


async def test_missing_gateway_api_is_reported_and_the_ingress_works() -> None:
    cluster = await start(httpRoute=HTTP_ROUTE, ingress={"host": "a.example"})
    assert read_state(cluster) == ("False", "GatewayApiMissing", "http://a.example/")


@pytest.mark.parametrize("spec", [{}, {"ingress": INGRESS}], ids=["unused", "used"])
async def test_missing_permissions_affect_only_the_route(
    spec: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = FakeCluster(spec)
    denied = []
    get = cluster.server.get

    async def deny(kind: Kind, namespace: str, name: str) -> Manifest | None:
        if kind not in (k.INGRESS, k.HTTP_ROUTE):
            return await get(kind, namespace, name)
        denied.append(kind)
        raise RefusedError("get", 403, "403 forbidden")

    monkeypatch.setattr(cluster.server, "get", deny)
    await cluster.start()
    if spec:
        assert read_state(cluster) == ("False", "Refused", None)
        assert "upgrade the operator's chart" in cluster.conditions["RouteReady"]["message"]
    else:
        assert "RouteReady" not in cluster.conditions
        assert denied == [k.INGRESS, k.HTTP_ROUTE], "each kind is requested once"


async def test_foreign_ingress_is_neither_changed_nor_deleted() -> None:
    cluster = await start()
    cluster.server.change(k.INGRESS, NAME, spec={"rules": []})
    cluster.server.change(k.NETWORK, "eth", spec={"ingress": INGRESS})
    await cluster.reconcile()
    assert read_state(cluster) == ("False", "NameTaken", None)
    cluster.server.change(k.NETWORK, "eth", spec={"ingress": None})
    await cluster.reconcile()
    assert cluster.server.objects[k.INGRESS, NAME]["spec"] == {"rules": []}


async def test_removal_survives_a_pause_a_restart_and_a_refusal() -> None:
    cluster = await start(ingress=INGRESS)
    cluster.server.change(k.NETWORK, "eth", spec={"ingress": None, "paused": True})
    await cluster.reconcile()
    assert cluster.server.find(k.INGRESS) == {NAME}
    cluster.server.change(k.NETWORK, "eth", spec={"paused": False})
    cluster.server.refuse = lambda *write: (
        RefusedError("delete", 403, "denied") if write[1] == "Ingress" else None
    )
    assert (await cluster.reconcile()).is_stalled, "the API must not stay public unnoticed"
    cluster.server.refuse, cluster.memory = lambda *_: None, Memory()
    await cluster.reconcile()
    assert not cluster.server.find(k.INGRESS)
    assert "eth-allow-route" not in cluster.server.find(k.NETWORK_POLICY)


@pytest.mark.parametrize(
    ("backend", "ready", "failing", "cause", "reason", "remedy"),
    [
        (names.REPLICA, 0, "ResolvedRefs", "BackendNotFound", "AwaitingReplicas", "ReplicasReady"),
        (names.REPLICA, 0, "Accepted", "BackendNotFound", "AwaitingReplicas", "ReplicasReady"),
        (names.REPLICA, 1, "ResolvedRefs", "BackendNotFound", "NotAccepted", "Service exists"),
        (names.NODE, 0, "ResolvedRefs", "EndpointsNotFound", "NotAccepted", "the Ready condition"),
        (names.REPLICA, 0, "Accepted", "NotAllowedByListeners", "NotAccepted", "allowedRoutes"),
    ],
)
def test_absent_backend_is_not_blamed_on_the_listeners(
    backend: str, ready: int, failing: str, cause: str, reason: str, remedy: str
) -> None:
    parent = {"name": "public"}
    conditions = [{"type": failing, "status": "False", "reason": cause}]
    live = {
        "kind": "HTTPRoute",
        "metadata": {"name": NAME, "namespace": "prices"},
        "spec": {"parentRefs": [parent]},
        "status": {"parents": [{"parentRef": parent, "conditions": conditions}]},
    }
    spec = make_inputs({"httpRoute": HTTP_ROUTE, "readReplicas": {"count": 2}}).spec
    (found,) = check_routes(spec, [ObservedRoute("https://a.example/", live, backend)], ready)
    assert found.reason == reason
    assert remedy in found.message
