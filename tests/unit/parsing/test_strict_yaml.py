"""YAML files: selecting the resource, ambiguous values and limits."""

import json
from pathlib import Path

import pytest
import yaml

from gossip_price.parsing.problems import ProblemsError
from gossip_price.parsing.strict_yaml import VALUES_MAX, load_mapping, load_resource
from gossip_price.parsing.yaml_scalars import BOOLEAN_FIELDS

RESOURCE = {"kind": "PriceNetwork", "metadata": {"name": "a"}, "spec": {"note": "\U0001f680"}}
ONE = yaml.safe_dump(RESOURCE)
OTHER = "kind: ConfigMap\ndata: {at: 1:30, zip: 050, zip: !Ref x, on: no}\n"


def load(text):
    return load_resource(text, "PriceNetwork")


@pytest.mark.parametrize(
    "text",
    [
        f"---\n# empty\n---\n{ONE}---\n",
        f"%YAML 1.2\n---\n{ONE}...\n",
        f"{OTHER}---\n{ONE}---\n{OTHER}",
        yaml.safe_dump({"kind": "List", "items": [{"kind": "Namespace"}, RESOURCE]}),
        json.dumps({"kind": "PriceNetworkList", "items": [RESOURCE]}, indent="\t"),
        json.dumps([RESOURCE]),
    ],
)
def test_the_resource_is_found(text):
    assert load(text) == RESOURCE


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (f"{ONE}---\n{ONE.replace(': a', ': b')}", r"2 .*'a' \(line 1\), 'b' \(line 7\)"),
        ("kind: List\nitems: [&a {kind: PriceNetwork}, {<<: *a}]", "found 2 PriceNetwork"),
        (f"{OTHER}---\n{OTHER}", "no PriceNetwork, only 'ConfigMap'"),
        ("kind: List\nitems: []", "no PriceNetwork;"),
        ("a:\n\tb: 1", "line 2: .*indented with a tab"),
        ("a: 1\nb: \x1b", "line 2: .*control character"),
        ("a:\xa01\nb: 2", "line 1 has a non-breaking space"),
        ("```yaml\na: 1\n```", "line 1 is a Markdown fence"),
        ("a: !!bool maybe", "does not fit"),
        ("a: &a [*a]", "alias must follow"),
        ("spec:\n  interval: 1:30", "line 2: spec.interval: 1:30 is ambiguous.*1m30s or 1h30m"),
        ("spec: {interval: 1:00:05.5}", "1h0m5s"),
        ("spec: {maxDeviation: 050}", "050 is ambiguous.*octal.*write 50 or 40"),
        ("status: &a {count: 010}\nspec: {<<: *a}", "spec.count: 010"),
        ("spec: {symbols: {ON: x}}", 'boolean true.*"ON"'),
        ("spec: {path: [no]}", r"spec.path\[\]: no is ambiguous"),
        ("spec: {podTemplate: {runAsUser: 01000}}", "1000 or 512"),
        ("spec: {podTemplate: {env: [{value: off}]}}", "put it in quotes"),
        ("password: 0123456", r"^line 1: password: \D*$"),
    ],
)
def test_errors_give_location_cause_and_fix(text, message):
    with pytest.raises(ProblemsError, match=message):
        load(text)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("podTemplate: {defaultMode: 0440, mode: 0o440}", {"defaultMode": 288, "mode": 288}),
        ("podTemplate: {readOnly: yes}", {"readOnly": True}),
        ("paused: off", False),
        ("a: ['050', '1:30', 0, 04, 0.5, 1_000]", ["050", "1:30", 0, 4, 0.5, 1000]),
        ("a: [2026-13-01, =, 0.123456789012345678]", ["2026-13-01", "=", "0.123456789012345678"]),
        ("address: 0x" + "0a" * 20, "0x" + "0a" * 20),
        ("a: [&b {c: 1, d: 1}, {<<: *b, d: 2}]", [{"c": 1, "d": 1}, {"c": 1, "d": 2}]),
    ],
)
def test_clear_values_are_read_as_intended(text, expected):
    assert list(load(f"spec:\n  {text}")["spec"].values()) == [expected]


def test_every_boolean_field_of_the_crd_takes_yes_and_no():
    def find(schema, name):
        if schema.get("type") == "boolean":
            yield name
        for field, inner in schema.get("items", schema).get("properties", {}).items():
            if field not in ("podTemplate", "status"):
                yield from find(inner, field)

    path = Path(__file__).parents[3] / "crds" / "pricenetworks.gossip-price.io.yaml"
    version = load_mapping(path.read_text())["spec"]["versions"][0]
    assert set(find(version["schema"]["openAPIV3Schema"], "")) == BOOLEAN_FIELDS


def chain(level, count, first="{a: 1}"):
    lines = (f"l{n + 1}: &l{n + 1} " + level.replace("*", f"*l{n}") for n in range(count))
    return "\n".join([f"l0: &l0 {first}", *lines])


OVERSIZED = {
    "values": ("a: [" + "1," * VALUES_MAX + "]", "100,000 keys and values"),
    "aliases": (chain("[*, *, *]", 30), "100,000 keys and values"),
    "merges": (chain("{<<: [*, *, *]}", 30), "100,000 keys and values"),
    "long text": (chain("[*, *]", 10, "x" * 10_000), "8,000,000 characters"),
    "nesting": ("[" * 100_000, "64 levels"),
    "nested mappings": ("a: 1\nb: " + "[{" * 900, "64 levels"),
    "nested blocks": ("- " * 2_000, "64 levels"),
    "nested aliases": (chain("[*]", 70), "64 levels"),
}


@pytest.mark.parametrize("name", OVERSIZED)
def test_rejects_file_that_exceeds_a_limit(name):
    text, limit = OVERSIZED[name]
    with pytest.raises(ProblemsError, match=f"limit of {limit}"):
        load(text)


def test_a_configuration_file_has_one_document():
    assert load_mapping("---\nGP_A: on\n---\n") == {"GP_A": True}
    with pytest.raises(ProblemsError, match=r"line 3: .*single document"):
        load_mapping("a: 1\n---\nb: 2")
