"""This version can read the responses of the last release's nodes, as its snapshot lists them."""

from __future__ import annotations

import importlib

import msgspec
from msgspec import inspect

from compat.source_tree import ROOT
from compat.surface import read_snapshot
from gossip_price.formats.evidence import Evidence
from gossip_price.readmodel.overview import Network, Rounds


def list_readers():
    """Yield each route with each type into which a command or the operator decodes its body."""
    yield "/api/v1/network", Network
    yield "/api/v1/rounds", Rounds
    yield "/evidence/v1/round", Evidence
    for top in (ROOT / "node", ROOT / "operator"):
        for file in sorted(top.rglob("*.py")):
            if "= make_status_decoder(" in file.read_text():
                parts = file.relative_to(top).with_suffix("").parts
                values = vars(importlib.import_module(".".join(parts))).values()
                decoders = [one for one in values if isinstance(one, msgspec.json.Decoder)]
                statuses = [one.type for one in decoders if one.type.__name__ == "Status"]
                assert statuses, f"{file} must keep its status decoder in a constant"
                yield from (("/api/v1/status", status) for status in statuses)


def list_missing(decoded, path, facts):
    """Yield the fields that `decoded` requires, although the release may omit them."""
    if path not in facts:
        return
    match decoded:
        case inspect.StructType(fields=fields):
            for field in fields:
                inner = f"{path}.{field.encode_name}"
                if field.required and f"{inner} is always present" not in facts:
                    yield inner
                yield from list_missing(field.type, inner, facts)
        case inspect.UnionType(types=types):
            for one in types:
                yield from list_missing(one, path, facts)
        case inspect.Metadata(type=one):
            yield from list_missing(one, path, facts)
        case inspect.CollectionType(item_type=item):
            yield from list_missing(item, path + "[]", facts)
        case inspect.DictType(value_type=value):
            yield from list_missing(value, path + "{}", facts)


def test_a_response_field_that_the_release_lacks_has_a_default():
    released = read_snapshot()
    missing = []
    for route, decoded in list_readers():
        body = f"http GET {route} body"
        assert body in released
        missing += list_missing(inspect.type_info(decoded), body, released)
    assert not missing, "give these fields a default, because the last release may omit them"
