"""The published CRD, the spec parser and the configuration reference agree."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from gossip_price.spec.parse import parse_network
from gossip_price_operator.manifests.crd import format_crd, make_crd, make_spec_schema
from support.protocol.spec_cases import parse_yaml

ROOT = Path(__file__).parents[4]
FILE = ROOT / "crds" / "pricenetworks.gossip-price.io.yaml"
VERSION = make_crd()["spec"]["versions"][0]
SCHEMA = VERSION["schema"]["openAPIV3Schema"]


#: Fields that embed Kubernetes types, whose subfields `kubectl explain pod.spec` documents.
KUBERNETES_TYPES = re.compile(
    r"\.(resources|nodeSelector|affinity|tolerations|topologySpreadConstraints|podTemplate"
    r"|extraEgress)(\[\])?\."
)


def walk(schema: dict[str, Any], path: str = "") -> Iterator[tuple[str, dict[str, Any]]]:
    yield path, schema
    for name, within in schema.get("properties", {}).items():
        yield from walk(within, f"{path}.{name}" if path else name)
    if "items" in schema:
        yield from walk(schema["items"], f"{path}[]")


def test_published_crd_is_up_to_date() -> None:
    assert FILE.read_text() == format_crd(), "remedy: make manifests"


def test_crd_fits_into_last_applied_annotation() -> None:
    # kubectl writes compact JSON, with six bytes for each of <, > and &.
    text = json.dumps(make_crd(), separators=(",", ":"))
    size = len(text) + 5 * sum(map(text.count, "<>&"))
    assert size < 240 * 1024  # of the 256 KiB for all annotations


def test_every_field_is_described_and_typed() -> None:
    for path, schema in walk(SCHEMA):
        if path != "metadata" and path and not KUBERNETES_TYPES.search(path):
            assert schema.get("description"), path
        unions = ("spec.pairs[]", "spec.price.components[]", "spec.price.sources[]", ".cpu")
        if not path.endswith(unions):
            assert "type" in schema or schema.get("x-kubernetes-int-or-string"), path
        if schema.get("type") == "object":
            assert path == "metadata" or {
                "properties",
                "additionalProperties",
                "x-kubernetes-preserve-unknown-fields",
            } & set(schema), path


def test_every_list_and_string_has_a_size_limit() -> None:
    for path, schema in walk(make_spec_schema()):
        if KUBERNETES_TYPES.search(path):
            continue
        if schema.get("type") == "array":
            assert "maxItems" in schema, path
        if schema.get("type") == "string" and "enum" not in schema:
            assert "maxLength" in schema, path


def test_configuration_page_lists_every_schema_field() -> None:
    page = (ROOT / "docs/reference/configuration.md").read_text()
    table = page.partition("<!-- begin spec -->")[2].partition("<!-- end spec -->")[0]
    single, _, shared = table.partition("### Shared fields")
    listed = set(re.findall(r"^\| `([^`]+)` \|", single, re.MULTILINE))
    for name, parents in re.findall(r"^\| `(\w+)` \| (.*?) \|", shared, re.MULTILINE):
        listed |= {f"{parent}.{name}" for parent in parents.split("`")[1::2]}
    fields = {
        path.removesuffix("[]")
        for path, _ in walk(make_spec_schema())
        if path and not KUBERNETES_TYPES.search(path)
    }
    assert fields <= listed


@pytest.mark.slow
@pytest.mark.parametrize("file", sorted((ROOT / "examples").glob("*.yaml")), ids=lambda f: f.name)
def test_server_defaults_do_not_change_parsed_examples(file: Path) -> None:
    given = yaml.safe_load(file.read_text())
    filled = {**given, "spec": fill(given["spec"], make_spec_schema())}
    assert filled != given
    assert parse_network(filled) == parse_yaml(file.read_text())


def fill(value: Any, schema: dict[str, Any]) -> Any:
    """Apply schema defaults as the API server does."""
    if isinstance(value, list):
        return [fill(item, schema.get("items", {})) for item in value]
    if not isinstance(value, dict):
        return value
    filled = dict(value)
    for name, within in schema.get("properties", {}).items():
        if name not in filled and "default" in within:
            filled[name] = within["default"]
        if name in filled:
            filled[name] = fill(filled[name], within)
    return filled


def test_server_defaults_do_not_conflict_with_document_ref() -> None:
    spec = fill({"documentRef": {"name": "shared"}}, make_spec_schema())
    raw = {"apiVersion": "gossip-price.io/v1alpha1", "kind": "PriceNetwork"}
    network = parse_network({**raw, "metadata": {"name": "shared"}, "spec": spec})
    assert network.spec.document_ref is not None


def test_crd_has_expected_subresources_and_printer_columns() -> None:
    scale = VERSION["subresources"]["scale"]
    assert scale["specReplicasPath"] == ".spec.nodes.count"
    assert VERSION["subresources"]["status"] == {}
    columns = {
        column["name"]: column.get("priority", 0) for column in VERSION["additionalPrinterColumns"]
    }
    assert columns == {
        "Ready": 0, "Reason": 0, "Nodes": 0, "Pair": 0, "Price": 0, "Price age": 0, "Age": 0,
        "Status": 1,
    }  # fmt: skip
