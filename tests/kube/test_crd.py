"""The CRD's validation, error messages and printer columns on a real API server."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import pytest
import yaml

from gossip_price.network.pairs import make_sample_pairs
from gossip_price.spec.parse import parse_network
from gossip_price_operator.plan.planner import make_plan
from gossip_price_operator.status.summary import View, compute_status
from support.kube.kube_api import Api, eventually
from support.kube.kube_cluster import Cluster, find_crd
from support.kube.operator_cases import START, make_desired, make_inputs, observe_running
from support.protocol.spec_cases import EMPTY_SECTIONS, parse_yaml

EXAMPLES = {
    file.name: file.read_text() for file in (Path(__file__).parents[2] / "examples").glob("*.yaml")
}
EXAMPLES |= {
    f"c496f34-{file.name}": file.read_text()
    for file in (Path(__file__).parents[1] / "manifests" / "c496f34").glob("*.yaml")
}
KEY = {"name": "paid", "key": "token"}
OWN = {"name": "mine", "url": "https://a.example/", "path": ["p"]}
EVIDENCE = {"host": "a.example", "publishEvidence": True}
RESOURCES = "/apis/gossip-price.io/v1alpha1/namespaces/{}/pricenetworks"


def make(spec: dict[str, Any] | None = None, name: str = "eth") -> dict[str, Any]:
    return {
        "apiVersion": "gossip-price.io/v1alpha1",
        "kind": "PriceNetwork",
        "metadata": {"name": name},
        "spec": spec or {},
    }


async def create(api: Api, resource: dict[str, Any]) -> tuple[int, dict[str, Any]]:
    path = RESOURCES.format(api.namespace)
    response = await api.client.post(path, json=resource)
    return response.status_code, response.json()


async def replace_spec(
    api: Api, spec: dict[str, Any], name: str = "eth"
) -> tuple[int, dict[str, Any]]:
    path = f"{RESOURCES.format(api.namespace)}/{name}"
    response = await api.client.patch(
        path, json={"spec": spec}, headers={"content-type": "application/merge-patch+json"}
    )
    return response.status_code, response.json()


@pytest.mark.parametrize("name", sorted(EXAMPLES))
async def test_examples_are_accepted_and_read_back_unchanged(api: Api, name: str) -> None:
    raw = yaml.safe_load(EXAMPLES[name])
    raw["metadata"]["namespace"] = api.namespace
    status, shown = await create(api, raw)
    assert status == 201, shown
    assert parse_network(shown).spec == parse_yaml(EXAMPLES[name]).spec


@pytest.mark.parametrize(
    ("spec", "text"),
    [
        ({"consensus": {"minimumSigners": 5}}, "at most nodes.count"),
        ({"consensus": {"minimumSigners": 2}}, "twice its value must exceed"),
        ({"nodes": {"count": 2}}, "nodes.count must be at least 3"),
        ({"nodes": {"count": 257}}, "spec.nodes.count"),
        ({"pairs": ["ETH-USD", "ETH-USD"]}, "Duplicate value"),
        ({"pairs": ["eth"]}, "spec.pairs[0]"),
        ({"pairs": make_sample_pairs(12_501)}, "at most 50000 / nodes.count"),
        ({"pairs": [{"name": "ETH-USD"}] * 2}, "Duplicate value"),
        ({"pairs": [{"name": "eth"}]}, "spec.pairs[0].name"),
        ({"pairs": [{"minPrice": 1}]}, "spec.pairs[0].name: Required"),
        ({"pairs": [{"name": "ETH-USD", "minPrice": "low"}]}, "spec.pairs[0].minPrice"),
        ({"pairs": [{"name": "ETH-USD", "maxPrice": -1}]}, "spec.pairs[0].maxPrice"),
        ({"pairs": [{"name": "ETH-USD", "minprice": 1}]}, "spec.pairs[0]"),
        *(({"pairs": [value]}, "spec.pairs[0]") for value in (7, True, ["ETH-USD"])),
        ({"consensus": {"mode": "Rounds", "minimumSigners": 2}}, "twice its value must exceed"),
        ({"consensus": {"mode": "Fast"}}, "spec.consensus.mode"),
        ({"price": {"sources": ["coinbsae"]}}, "|coinbase|"),
        ({"price": {"sources": ["kraken", "kraken"]}}, "Duplicate value"),
        ({"pairs": []}, "spec.pairs"),
        ({"price": {"components": ["usdt"]}}, "spec.price.components[0]"),
        ({"price": {"components": [{"name": "A-B", "band": True}]}}, "spec.price.components[0]"),
        ({"price": {"interval": "10x"}}, "spec.price.interval"),
        *(
            ({"price": {"interval": interval}}, "from 1s to 24h")
            for interval in ("25h", "2d", "0d", "1d1s", "0", "86401")
        ),
        ({"price": {"interval": 0}}, "spec.price.interval"),
        ({"price": {"maxDeviation": "much"}}, "spec.price.maxDeviation"),
        ({"price": {"maxDeviation": "0%"}}, "from 0.01% to 100%"),
        ({"price": {"maxDeviation": "101 %"}}, "from 0.01% to 100%"),
        ({"price": {"sources": [{**OWN, "url": "htp://a"}]}}, "spec.price.sources[0].url"),
        ({"price": {"sources": [{**OWN, "path": []}]}}, "spec.price.sources[0].path"),
        ({"access": {"peers": {"bootstrap": ["foo"]}}}, "spec.access.peers.bootstrap[0]"),
        ({"nodes": {"expose": {"type": "NodePort", "host": "a b"}}}, "spec.nodes.expose.host"),
        ({"nodes": {"resources": {"limits": {"cpu": "half"}}}}, "resources.limits.cpu"),
        ({"nodes": {"resources": {"limits": {"memory": "384m"}}}}, "thousandths of a byte"),
        *(
            ({part: {"resources": {given: {name: value}}}}, "at least a megabyte")
            for part, given, name, value in (
                ("nodes", "limits", "memory", 512),
                ("bootstrap", "requests", "memory", "512"),
                ("migration", "limits", "memory", "0.5"),
                ("nodes", "requests", "memory", "512Ki"),
                ("nodes", "limits", "ephemeral-storage", 10),
                ("nodes", "limits", "memory", "-1Gi"),
                ("nodes", "limits", "memory", -1),
                ("migration", "limits", "memory", "384MB"),
            )
        ),
        *(
            (spec, "such as 512Mi or 10Gi")
            for size in ("10", "10m", "1e3")
            for spec in (
                {"nodes": {"storage": {"size": size}}},
                {"postgres": {"managed": {"storage": {"size": size}}}},
            )
        ),
        ({"inheritedMetadata": {"labels": {"my team": "a"}}}, "keys must be like"),
        ({"inheritedMetadata": {"labels": {"team": "a b"}}}, "spec.inheritedMetadata.labels.team"),
        ({"inheritedMetadata": {"annotations": {"gossip-price.io/a": ""}}}, "Kubernetes sets"),
        ({"postgres": {"managed": {"parameters": {"fsync": False}}}}, "prices could be lost"),
        ({"price": {"minSources": 2}}, "at most the number of sources"),
        ({"price": {"sources": [{"name": "mine"}]}}, 'Unsupported value: "mine"'),
        ({"price": {"sources": [{"name": "kraken", "url": "https://x"}]}}, "path: Required"),
        ({"price": {"derived": {"ETH-BTC": ["ETH-USD", "BTC-EUR"]}}}, "its base to its quote"),
        ({"price": {"derived": {"ETH-USD": ["ETH-USD"]}}}, "its base to its quote"),
        (
            {"price": {"derived": {"A1-B1": ["B1-A1"], "B1-A1": ["A1-B1"]}}},
            "derived: Invalid value: \"object\": derived pairs must not form a cycle",
        ),
        (
            {
                "price": {
                    "derived": {
                        "A1-D1": ["A1-B1", "B1-D1"],
                        "B1-D1": ["B1-C1", "C1-D1"],
                        "C1-D1": ["C1-A1", "A1-D1"],
                    }
                }
            },
            "derived: Invalid value: \"object\": derived pairs must not form a cycle",
        ),
        ({"price": {"proxy": {"url": "http://me:pw@proxy:3128"}}}, "spec.price.proxy.url"),
        ({"price": {"proxy": {"secret": KEY}}}, "either url, or both secret and port"),
        (
            {"price": {"proxy": {"url": "http://proxy:3128", "secret": KEY, "port": 1}}},
            "either url, or both secret and port",
        ),
        ({"price": {"ca": {"kind": "Pod", "name": "a"}}}, "spec.price.ca.kind"),
        (
            {"price": {"sources": [{**OWN, "headers": {"X-Key": {}}}]}},
            "X-Key in body should have at least 1 properties",
        ),
        (
            {"postgres": {"managed": {}, "external": {"secretName": "s"}}},
            "exactly one of managed, external, cloudNativePG",
        ),
        ({"postgres": {"managed": {"storage": {"size": "much"}}}}, "Kubernetes quantity"),
        ({"nodes": {"storage": {"size": "0"}}}, "a positive Kubernetes quantity"),
        ({"nodes": {"podTemplate": {"spec": {"containers": {}}}}}, "containers in body must be"),
        ({"bootstrap": {"tolerations": [{"operator": "Exist"}]}}, '"Exists", "Equal"'),
        (
            {"access": {"extraEgress": [{"to": [{"ipBlock": {"cidr": "192.0.2.1"}}]}]}},
            "spec.access.extraEgress[0].to[0].ipBlock.cidr",
        ),
        ({"bootstrap": {"replicas": 0}}, "must be at least 1 unless documentRef"),
        (
            {"documentRef": {"name": "d"}, "price": {"interval": "1m"}},
            "combined with documentRef",
        ),
        ({"documentRef": {"name": "d"}, "consensus": {}}, "combined with documentRef"),
        *(
            ({"history": {"retention": age}}, "spec.history.retention")
            for age in (365, "365", "1y", "30D", "", "off", "-30d")
        ),
        *(
            ({"history": {"retention": age}}, "must be from 8d to 36500d")
            for age in ("7d23h59m59s", "12m", "0d", "36501d")
        ),
        ({"history": {"compactAfter": "59m"}}, "must be from 1h to"),
        ({"history": {"compactAfter": "365d", "retention": "30d"}}, "values are swapped"),
        ({"history": {"compactAfter": "192h", "retention": "8d"}}, "values are swapped"),
        *(({"nodes": {"evidenceSize": size}}, "at least 64Ki") for size in (64, "63Ki", "64MB")),
        ({"ingress": EVIDENCE, "readReplicas": {"count": 1}}, "publishEvidence cannot"),
        ({"httpRoute": EVIDENCE | {"parentRefs": [{"name": "a"}]}, "readReplicas": {"count": 1}},
         "publishEvidence cannot"),
        ({"transport": "py-libp2p"}, 'supported values: "Builtin", "PyLibp2p", "Mixed"'),
        ({"access": {"mode": "Public"}}, "spec.access.mode"),
        ({"access": {"peers": {"listeners": ["Qm"]}}}, "spec.access.peers.listeners[0]"),
        ({"keys": {"existing": [{"node": 0, "secretName": "a"}] * 2}}, "Duplicate value"),
    ],
)  # fmt: skip
async def test_invalid_spec_is_rejected_with_field_and_reason(
    api: Api, spec: dict[str, Any], text: str
) -> None:
    status, response = await create(api, make(spec))
    assert (status, response["reason"]) == (422, "Invalid"), response
    assert text in response["message"]


@pytest.mark.parametrize(
    "spec",
    [
        {"consensus": {"minimumSigners": 3}},
        {"consensus": {"minimumSigners": 4}},
        {"nodes": {"count": 256}},
        {"transport": "Mixed", "documentRef": {"name": "shared"}},
        {"nodes": {"resources": {"limits": {"cpu": 0.5}, "requests": {"cpu": "100m"}}}},
        {"nodes": {"count": 7}, "consensus": {"mode": "EveryNode", "minimumSigners": 3}},
        {"pairs": make_sample_pairs(12_500)},
        {"price": {"components": ["USDC-USD", {"name": "USDT-USD", "sources": ["coinbase"]}]}},
        {"documentRef": {"name": "shared"}},
        {"documentRef": {"name": "shared"}, "pairs": [{"name": "ETH-USD", "minPrice": 10}]},
        {"documentRef": {"name": "shared"}, "bootstrap": {"replicas": 0}},
        {"price": {"interval": 15, "maxDeviation": 50}},
        {"price": {"interval": "1d"}, "consensus": {"settle": "30"}},
        {"postgres": {"external": {"secretName": "s"}}},
        {"postgres": {"external": {"secretName": "s"}}, "history": {"retention": "7d24h"}},
        *({"nodes": {"evidenceSize": size}, "ingress": EVIDENCE} for size in (0, "0", "64Ki")),
        {"history": {"compactAfter": "60m", "retention": "36500d"}},
        {"history": {"compactAfter": "1h0m0s"}, "documentRef": {"name": "shared"}},
        {"price": {"derived": {"ETH-BTC": ["ETH-USD", "BTC-USD"], "USD-ETH": ["ETH-USD"]}}},
        {"price": {"sources": [{"name": "binance"}, {"name": "kraken"}], "weights": "Volume"}},
        {"price": {"sources": [{"name": "binance"}]}, "pairs": ["ETH-USDT"]},
        {"price": {"proxy": {"url": "http://proxy:3128"}, "ca": {"name": "company"}}},
        {"price": {"proxy": {"secret": KEY, "port": 3128}}},
        {"price": {"sources": [{**OWN, "query": {"key": {"secret": KEY}}}]}},
        {"nodes": {"resources": {"limits": {"cpu": 2, "memory": "1.5Gi", "example.com/gpu": 1}}}},
        {"nodes": {"resources": {"limits": {"memory": 536870912}, "requests": {"memory": 0}}}},
        {"nodes": {"storage": {"size": "1073741824"}, "resources": {"requests": {"memory": "0"}}}},
        {"nodes": {"storage": {"size": "+5Gi"}}, "price": {"maxDeviation": "0.05%"}},
        {"price": {"maxDeviation": "2 %"}, "pairs": [{"name": "ETH-USD", "maxJump": "20 %"}]},
        {"nodes": {"expose": {"type": "NodePort", "host": "2001:db8::1"}}},
        {"access": {"extraEgress": [{"ports": [{"port": 443}, {"port": "https"}]}]}},
    ],
)
async def test_valid_spec_is_accepted_and_parsed(api: Api, spec: dict[str, Any]) -> None:
    status, shown = await create(api, make(spec))
    assert status == 201, shown
    parse_network(shown)


@pytest.mark.parametrize(
    ("spec", "path"),
    [
        (
            {"nodes": {"podTemplate": {"spec": {"toleration": []}}}},
            "nodes.podTemplate.spec.toleration",
        ),
        ({"nodes": {"podTemplate": {"nodeSelector": {}}}}, "nodes.podTemplate.nodeSelector"),
        (
            {"access": {"extraEgress": [{"to": [{"cidr": "::/0"}]}]}},
            "access.extraEgress[0].to[0].cidr",
        ),
    ],
)
async def test_kubectl_apply_rejects_unknown_field(
    cluster: Cluster, api: Api, spec: dict[str, Any], path: str
) -> None:
    with pytest.raises(AssertionError, match=re.escape(f'unknown field "spec.{path}"')):
        await cluster.kubectl("apply", "-n", api.namespace, "-f-", text=json.dumps(make(spec)))


@pytest.mark.parametrize("server_side", ["true", "false"])
async def test_names_and_mappings_survive_kubectl_apply_and_get(cluster, api, server_side):
    resource = make(
        {
            "pairs": ["BTC-USD", {"name": "ETH-USD", "minPrice": "0.01", "maxPrice": 9000}],
            "price": {"sources": ["coinbase", {"name": "kraken"}, OWN | {"path": ["{pair}"]}]},
            "nodes": {"podTemplate": {"spec": {"preemptionPolicy": "Never"}}},
        }
    )
    options = ("-n", api.namespace, f"--server-side={server_side}", "-f-")
    await cluster.kubectl("apply", *options, text=json.dumps(resource))
    for target, output in (("pn/eth", "-oyaml"), ("pn", "-oyaml"), ("pn", "-ojson")):
        saved = await cluster.kubectl(
            "get", target, "-n", api.namespace, output, "--show-managed-fields"
        )
        assert parse_yaml(saved).spec == parse_network(resource).spec


@pytest.mark.parametrize("spec", EMPTY_SECTIONS, ids=str)
async def test_empty_section_parses_the_same_from_file_and_cluster(cluster, api, spec):
    text = yaml.safe_dump(make(spec))
    await cluster.kubectl("apply", "-n", api.namespace, "-f-", text=text)
    assert parse_network(await api.get("pricenetworks", "eth")).spec == parse_yaml(text).spec


async def test_null_in_pod_template_survives_server_side_apply(cluster: Cluster, api: Api) -> None:
    """A null removes a generated field. Client-side apply would drop it."""
    security = {"securityContext": {"runAsUser": None}}
    text = json.dumps(make({"nodes": {"podTemplate": {"spec": security}}}))
    await cluster.kubectl("apply", "--server-side", "-n", api.namespace, "-f-", text=text)
    network = parse_network(await api.get("pricenetworks", "eth"))
    assert network.spec.nodes.pod_template == {"spec": security}


@pytest.mark.parametrize("name", ["a.b", "a" * 64, "1inch-usd", "0"])
async def test_name_that_is_not_a_dns_label_is_rejected(api: Api, name: str) -> None:
    status, response = await create(api, make(name=name))
    assert (status, "metadata.name" in response["message"]) == (422, True)


async def test_network_admitted_by_an_earlier_crd_can_still_be_edited(api: Api) -> None:
    current = yaml.safe_load(find_crd().read_text())
    path = f"/apis/apiextensions.k8s.io/v1/customresourcedefinitions/{current['metadata']['name']}"
    anything = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    spec = {"nodes": {"storage": {"size": "10"}, "resources": {"requests": {"memory": 512}}}}

    async def use(schema: dict[str, Any], status: int) -> None:
        edit = {"op": "replace", "path": "/spec/versions/0/schema", "value": schema}
        headers = {"content-type": "application/json-patch+json"}
        (await api.client.patch(path, json=[edit], headers=headers)).raise_for_status()

        async def is_used() -> bool:
            url = RESOURCES.format(api.namespace) + "?dryRun=All"
            return (await api.client.post(url, json=make(spec))).status_code == status

        await eventually("the API server uses the schema", is_used)

    try:
        await use({"openAPIV3Schema": anything}, 201)
        assert (await create(api, make(spec, "1inch-usd")))[0] == 201
    finally:
        await use(current["spec"]["versions"][0]["schema"], 422)
    status, shown = await replace_spec(api, {"nodes": {"count": 5}}, "1inch-usd")
    assert status == 200, shown
    parse_network(shown)
    await api.change("pricenetworks", "1inch-usd", {"status": {"nodes": 5}}, "status")


async def test_storage_class_and_size_can_be_corrected(api: Api) -> None:
    """Only the operator knows whether the volume exists, so the CRD must allow these changes."""
    for part in ("nodes", "postgres"):
        for storage in (
            {"storageClassName": "fsat", "size": "100Ti"},
            {"storageClassName": "fast"},
        ):
            size = {"size": "100Gi", **storage}
            place = {"storage": size} if part == "nodes" else {"managed": {"storage": size}}
            status, response = await (
                replace_spec(api, {part: place})
                if "size" not in storage
                else create(api, make({part: place}, name="eth"))
            )
            assert status in (200, 201), response
        await api.client.delete(f"{RESOURCES.format(api.namespace)}/eth")


async def test_kubectl_scale_sets_node_count_but_not_below_quorum(
    cluster: Cluster, api: Api
) -> None:
    assert (await create(api, make({"consensus": {"minimumSigners": 4}})))[0] == 201
    name = ("-n", api.namespace, "pn/eth")
    await cluster.kubectl("scale", *name, "--replicas=5")
    network = await api.get("pricenetworks", "eth")
    assert network["spec"]["nodes"]["count"] == 5
    with pytest.raises(AssertionError, match="minimumSigners"):
        await cluster.kubectl("scale", *name, "--replicas=3")


async def test_kubectl_explain_shows_field_descriptions(cluster: Cluster, api: Api) -> None:
    text = await cluster.kubectl("explain", "pn.spec.consensus.minimumSigners")
    assert "Number of distinct members that must sign" in text
    text = await cluster.kubectl("explain", "pn.status.conditions.message")
    assert "with the fix" in text


async def test_computed_status_is_accepted_and_shown_in_columns(cluster: Cluster, api: Api) -> None:
    assert (await create(api, make()))[0] == 201
    desired = make_desired(make_inputs())
    observed = observe_running(desired)
    plan = make_plan(desired, observed, START + 100)
    view = View("eth", 1, START, desired.spec, observed, plan)
    status = compute_status(view, START + 100)
    path = f"{RESOURCES.format(api.namespace)}/eth/status"
    response = await api.client.patch(
        path, json={"status": status}, headers={"content-type": "application/merge-patch+json"}
    )
    assert response.status_code == 200, response.text
    assert response.json()["status"] == status
    shown = await cluster.kubectl("get", "pn", "eth", "-n", api.namespace, "-o", "wide")
    head, row = shown.strip().splitlines()
    assert head.split("  ")[0] == "NAME"
    assert row.split()[:5] == ["eth", "True", "Ready", "4", "ETH-USD"]
    assert "STATUS" in head
