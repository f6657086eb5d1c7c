from __future__ import annotations

import copy
import re
from pathlib import Path

import pytest
import yaml

from gossip_price.markets.presets import PRESETS
from gossip_price.network.document import Document, DocumentError, compute_skew
from gossip_price.network.pairs import make_sample_pairs
from gossip_price.spec.access import Access
from gossip_price.spec.parse import (
    SpecError,
    make_document,
    parse_network,
)
from gossip_price.spec.parts import DeletionPolicy
from support.protocol.spec_cases import (
    EMPTY_SECTIONS,
    NETWORK_ID,
    drop_nulls,
    make_members,
    make_raw,
    parse_yaml,
)

EXAMPLES = Path(__file__).parents[3] / "examples"
KEY = {"name": "proxy", "key": "url"}
#: A source that quotes in USDT instead of USD.
TETHER = {"name": "mine", "url": "https://a.example/", "path": ["p"], "quotes": {"USD": "USDT"}}


def find_problems(**fields: object) -> list[str]:
    with pytest.raises(SpecError) as caught:
        parse_network(make_raw(fields))
    return [str(problem) for problem in caught.value.problems]


def test_empty_spec_uses_all_defaults() -> None:
    spec = parse_network(make_raw({})).spec
    assert spec.pairs == ("ETH-USD",)
    assert (spec.price.interval, spec.price.min_sources, spec.price.max_deviation) == (600, 1, 100)
    assert spec.price.sources == (PRESETS["coinbase"],)
    assert spec.consensus.settle == 30
    assert spec.consensus.minimum_signers is None
    assert (spec.nodes.count, spec.bootstrap.replicas) == (4, 1)
    assert spec.postgres.managed is not None
    assert spec.access.mode is Access.PRIVATE
    assert spec.deletion_policy is DeletionPolicy.RETAIN
    assert spec.paused is False


@pytest.mark.parametrize("file", sorted(EXAMPLES.glob("*.yaml")), ids=lambda file: file.name)
def test_every_example_is_valid_and_round_trips(file: Path) -> None:
    network = parse_yaml(file.read_text())
    again = parse_network(yaml.safe_load(file.read_text()))
    assert again == network
    make_document(
        network.spec, make_members(network.spec.nodes.count), network_id=NETWORK_ID, start=0
    )


def test_full_example_sets_every_section() -> None:
    spec = yaml.safe_load((EXAMPLES / "everything.yaml").read_text())["spec"]
    assert set(spec) | {"documentRef", "networkId"} == {
        field.alias for field in type(parse_network(make_raw({})).spec).model_fields.values()
    }


def test_status_and_server_metadata_are_ignored() -> None:
    raw = make_raw({})
    raw["metadata"] |= {"uid": "x", "generation": 3, "managedFields": [{}], "namespace": "prices"}
    raw["status"] = {"conditions": []}
    assert parse_network(raw).metadata.namespace == "prices"


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"pears": []}, r"spec.pears: unknown field; .*did you mean pairs\?"),
        ({"price": {"intervall": "10m"}}, "spec.price.intervall: .*did you mean interval\\?"),
        ({"nodes": {"storage": {"sise": 1}}}, "spec.nodes.storage.sise: .*did you mean size\\?"),
        ({"nodes": {"storage": {"size": "0"}}}, "size: got '0', expected a Kubernetes quantity"),
        (
            {"nodes": {"resources": {"requests": {"memory": "384MB"}}}},
            "resources.requests.memory: got '384MB', expected a Kubernetes quantity",
        ),
        ({"bootstrap": {"resources": {"limit": {}}}}, "resources.limit: .*did you mean limits\\?"),
        (
            {"nodes": {"podTemplate": {"spec": {"toleration": []}}}},
            r"podTemplate.spec.toleration: .*; did you mean tolerations\?",
        ),
        ({"nodes": {"podTemplate": {"spec": {"containers": {}}}}}, "containers: got {}, .*list"),
        ({"nodes": {"podTemplate": {"metadata": {"name": "a"}}}}, "name: unknown field"),
        (
            {"postgres": {"managed": {"tolerations": [{"key": "a", "operator": "Equals"}]}}},
            r"managed.tolerations\[0\].operator: got 'Equals', expected 'Exists' or 'Equal'",
        ),
        (
            {"nodes": {"affinity": {"antiAffinity": {}}}},
            r"affinity.antiAffinity: .*did you mean podAntiAffinity\?",
        ),
        (
            {"access": {"extraEgress": [{"to": [{"ipBlock": {"cidr": "192.0.2.1"}}]}]}},
            r"extraEgress\[0\].to\[0\].ipBlock.cidr: got '192.0.2.1', expected a CIDR range",
        ),
        ({"access": {"extraEgress": [{"ports": [{"port": "5432"}]}]}}, "got '5432', .*number"),
        ({"pairs": []}, "spec.pairs: .*at least 1"),
        ({"pairs": "ETH-USD"}, "spec.pairs: got 'ETH-USD', expected a list"),
        ({"pairs": [{"name": "X"}]}, r"pairs\[0\].name: got 'X', .*in upper-case"),
        ({"pairs": ["eth-usd"]}, r"spec.pairs\[0\]: got 'eth-usd', expected .*in upper-case"),
        ({"pairs": ["ETH-USD"] * 2}, "spec.pairs: got 'ETH-USD' more than once"),
        (
            {"pairs": make_sample_pairs(10_001), "nodes": {"count": 5}},
            "spec.pairs: got 10001 pairs, expected at most 10000 for 5 nodes",
        ),
        ({"pairs": make_sample_pairs(50_001)}, "spec.pairs: got .*, expected .*at most 50000"),
        ({"price": {"interval": "10x"}}, "spec.price.interval: got '10x', .*10m or 1h30m"),
        ({"price": {"interval": 0}}, "spec.price.interval: got 0.*greater than or equal to 1"),
        ({"price": {"interval": "25h"}}, "spec.price.interval: .*less than or equal to 86400"),
        ({"price": {"maxDeviation": "0%"}}, "maxDeviation: got '0%', expected a percentage"),
        ({"price": {"maxDeviation": "0.001%"}}, "maxDeviation: got '0.001%'"),
        ({"price": {"maxDeviation": "1e9%"}}, "maxDeviation: got '1e9%'"),
        ({"price": {"maxDeviation": True}}, "maxDeviation: got True"),
        ({"price": {"sources": [{"name": "coinbas"}]}}, r"sources.*did you mean coinbase\\?"),
        ({"price": {"sources": ["coinbas"]}}, r"sources\[0\]: .*did you mean coinbase"),
        ({"price": {"sources": ["kraken", {"name": "kraken"}]}}, "'kraken' more than once"),
        ({"price": {"interval": "1:30"}}, "1:30 is ambiguous: write 1m30s or 1h30m"),
        ({"consensus": {"settle": "00:01:30"}}, "write 00:01:30 as 1m30s"),
        ({"price": {"maxDeviation": "050"}}, "050 is ambiguous"),
        (
            {"price": {"sources": [{"name": "x"}]}},
            r"sources\[0\]: .*not a preset; set url and path",
        ),
        (
            {"price": {"sources": [{"name": "coinbase"}] * 2}},
            "sources: got 'coinbase' more than once",
        ),
        ({"price": {"minSources": 2}}, "minSources: got 2, expected at most.*sources .1."),
        (
            {"price": {"derived": {"A1-B1": ["B1-A1"], "B1-A1": "A1-B1"}}},
            "spec.price.derived: dependency cycle: A1-B1 → B1-A1 → A1-B1",
        ),
        (
            {"price": {"derived": {"ETH-BTC": "ETH-USD"}}},
            "price.derived: ETH-BTC: cannot be derived from ETH-USD",
        ),
        ({"price": {"sources": [TETHER]}}, "spec.price.sources: mine quotes prices in USDT"),
        ({"price": {"weights": "Votes"}}, "spec.price.weights: got 'Votes'"),
        (
            {"price": {"proxy": "http://me:hunter2@h:1"}},
            "spec.price.proxy: expected either url, or both",
        ),
        ({"price": {"proxy": {"url": "http://me:hunter2@h:1"}}}, "url: .*password in a Secret"),
        (
            {"price": {"proxy": {"secret": KEY}}},
            "spec.price.proxy: port is required when secret is set",
        ),
        (
            {"price": {"proxy": {"url": "http://h:1", "port": 1}}},
            "proxy: expected either url, or both",
        ),
        ({"price": {"ca": {"kind": "Pod", "name": "a"}}}, "ca.kind: got 'Pod', .*'ConfigMap' or"),
        ({"consensus": {"minimumSigners": "3"}}, "minimumSigners: got '3'.*valid integer"),
        ({"consensus": {"minimumSigners": 5}}, r"minimumSigners: got 5.*nodes.count \(4\)"),
        (
            {"consensus": {"minimumSigners": 2}},
            r"at least 3: .* exceed 4 nodes \+ 1 faulty.*\(2·2 = 4 ≤ 5\)",
        ),
        ({"nodes": {"count": 2}}, "spec.nodes.count: got 2, expected at least 3"),
        ({"nodes": {"count": 0}}, "spec.nodes.count: got 0"),
        ({"nodes": {"count": 257}}, "spec.nodes.count: got 257.*256"),
        (
            {"postgres": {"managed": {}, "external": {"secretName": "s"}}},
            "spec.postgres: expected exactly one of managed, external, cloudNativePG;"
            " found managed and",
        ),
        ({"postgres": {"managed": None}}, "exactly one of"),
        ({"pairs": None}, "spec.pairs: got no value, expected a list"),
        ({"price": {"sources": None}}, "spec.price.sources: got no value"),
        ({"price": {"interval": None}}, "spec.price.interval: got no value"),
        ({"price": {"interval:1m": None}}, "spec.price.interval:1m: unknown field"),
        ({"consensus": 3}, "spec.consensus: got 3, expected a mapping of `name: value` lines"),
        ({"postgres": {"external": {}}}, "spec.postgres.external.secretName: .*required"),
        ({"postgres": {"mysql": {}}}, "spec.postgres.mysql: .*unknown field"),
        ({"access": {"mode": "Public"}}, "spec.access.mode: got 'Public', .*'Private' or 'Open'"),
        (
            {"access": {"peers": {"bootstrap": ["/ip4/192.0.2.1/tcp/8000"]}}},
            r"bootstrap\[0\]: got '/ip4/192.0.2.1/tcp/8000', .*followed by /p2p/",
        ),
        ({"access": {"peers": {"listeners": ["Qm"]}}}, r"listeners\[0\]: got 'Qm'.*16Uiu2"),
        (
            {"keys": {"existing": [{"node": 0, "secretName": name} for name in ("a", "b")]}},
            "spec.keys.existing: got 0 more than once, expected unique entries",
        ),
        ({"deletionPolicy": "Keep"}, "spec.deletionPolicy: got 'Keep', .*'Retain' or 'Delete'"),
        ({"paused": "yes"}, "spec.paused: got 'yes', expected a valid boolean"),
        (
            {"documentRef": {"name": "shared"}, "pairs": [{"name": "ETH-USD", "sources": ["x"]}]},
            "spec.pairs: ETH-USD names the source 'x', which is not configured",
        ),
        (
            {"bootstrap": {"replicas": 0}},
            "bootstrap.replicas must be at least 1 unless documentRef",
        ),
        (
            {"documentRef": {"name": "shared"}, "price": {"interval": "1m"}},
            "spec.price.interval: must not be set with documentRef",
        ),
    ],
)  # fmt: skip
def test_invalid_field_is_reported_with_its_value_and_the_expected_one(
    fields: dict[str, object], message: str
) -> None:
    (problem,) = find_problems(**fields)
    assert re.search(message, problem)


@pytest.mark.parametrize("spec", EMPTY_SECTIONS, ids=str)
def test_empty_section_uses_its_defaults(spec: dict[str, object]) -> None:
    assert parse_network(make_raw(spec)).spec == parse_network(make_raw(drop_nulls(spec))).spec


def make_limits(cpu: object) -> dict[str, object]:
    return {"resources": {"limits": {"cpu": cpu}}}


@pytest.mark.parametrize("given", [2, 0, "500m", "1.5Gi", "1e3", ".5k", "1E"])
def test_valid_kubernetes_quantity_is_passed_through(given: object) -> None:
    nodes = parse_network(make_raw({"nodes": make_limits(given)})).spec.nodes
    assert nodes.resources == {"limits": {"cpu": given}}


@pytest.mark.parametrize("given", ["384MB", "1 Gi", "-1", -1, "", -0.5, True, "1e", "\u0661"])
def test_rejects_invalid_quantity(given: object) -> None:
    (problem,) = find_problems(nodes=make_limits(given))
    assert "expected a Kubernetes quantity" in problem


def test_field_and_cross_field_problems_are_reported_together() -> None:
    problems = find_problems(
        pairs=["eth"],
        price={"interval": "often"},
        consensus={"minimumSigners": 9},
        postgres={"managed": {}, "external": {"secretName": "s"}},
        colour="blue",
    )
    starts = [problem.split(":")[0] for problem in problems]
    assert sorted(starts) == [
        "spec.colour",
        "spec.consensus.minimumSigners",
        "spec.pairs[0]",
        "spec.postgres",
        "spec.price.interval",
    ]


@pytest.mark.parametrize(
    ("raw", "message"),
    [
        ("- a", "the file contains a list; expected `name: value` lines"),
        ("", "^the file is empty; expected `name: value` lines"),
        ("a: [", "^line 1: invalid YAML: "),
        ("a: 1\nb: 2\na: 3", "^line 3: invalid YAML: duplicate key a; remove one of them$"),
        ("a: 1\n---\nb: 2", "no PriceNetwork"),
        ("17", "the file contains a single value"),
        ("kind: Secret\napiVersion: v1\nmetadata: {}\nspec: {}", "kind: got 'Secret'"),
    ],
)
def test_rejects_file_that_is_not_a_price_network(raw: str, message: str) -> None:
    with pytest.raises(SpecError, match=message):
        parse_yaml(raw)


@pytest.mark.parametrize("name", ["Test", "-a", "a-", "a" * 64, "", "a_b", 5])
def test_rejects_invalid_kubernetes_name(name: object) -> None:
    raw = make_raw({})
    raw["metadata"]["name"] = name
    with pytest.raises(SpecError, match=r"metadata\.name"):
        parse_network(raw)


def test_rejects_source_url_with_password_without_revealing_it() -> None:
    source = {"name": "mine", "url": "https://me:hunter2@host.example/", "path": ["price"]}
    (problem,) = find_problems(price={"sources": [source]})
    assert "hunter2" not in problem
    assert "password" in problem


def test_parsing_does_not_modify_its_input() -> None:
    raw = make_raw(pairs=["ETH-USD"], price={"sources": [{"name": "coinbase"}]})
    before = copy.deepcopy(raw)
    parse_network(raw)
    assert raw == before


@pytest.mark.parametrize(
    ("given", "units"),
    [("1%", 100), ("0.5%", 50), ("0.01%", 1), ("100%", 10_000), (25, 25)],
)
def test_deviation_accepts_percentage_or_basis_points(given: object, units: int) -> None:
    assert parse_network(make_raw(price={"maxDeviation": given})).spec.price.max_deviation == units


@pytest.mark.parametrize(("interval", "skew"), [(1, 5), (15, 5), (120, 6), (600, 30), (86_400, 30)])
def test_skew_bound_scales_with_the_interval(interval: int, skew: int) -> None:
    assert compute_skew(interval) == skew


@pytest.mark.parametrize(("count", "signers"), [(3, 3), (4, 3), (5, 4), (7, 5), (10, 7), (100, 67)])
def test_omitted_threshold_is_the_smallest_safe_one(count: int, signers: int) -> None:
    spec = parse_network(make_raw(nodes={"count": count})).spec
    document = make_document(spec, make_members(count), network_id=NETWORK_ID, start=0)
    assert document.minimum_signers == signers


def test_first_document_matches_the_spec() -> None:
    raw = make_raw(
        pairs=["ETH-USD", "BTC-USD"],
        price={"interval": "15s", "maxDeviation": "2%"},
        consensus={"settle": 10, "minimumSigners": 5},
        nodes={"count": 5},
    )
    members = make_members(5)
    document = make_document(
        parse_network(raw).spec, reversed(members), network_id=NETWORK_ID, start=1_700_000_007
    )
    assert document == Document.parse(document.canonical)
    assert document.network_id == "0x" + NETWORK_ID.hex()
    assert (document.epoch, document.start, document.interval) == (1, 1_700_000_000 - 5, 15)
    assert (document.minimum_signers, document.faulty) == (5, 1)
    assert (document.skew, document.settle, document.settle_cap) == (5, 10, 30)
    assert (document.fallback_delay, document.max_deviation) == (3, 200)
    assert document.pairs == ("BTC-USD", "ETH-USD")
    assert sorted(document.members, key=lambda member: member.peer_id) == sorted(
        members, key=lambda member: member.peer_id
    )


def test_rejects_threshold_that_is_unsafe_for_the_actual_roster() -> None:
    spec = parse_network(make_raw(consensus={"minimumSigners": 3})).spec
    with pytest.raises(DocumentError, match="minimumSigners: got 3"):
        make_document(spec, make_members(7), network_id=NETWORK_ID, start=0)
