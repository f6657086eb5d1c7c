"""Admission checks for values of several JSON types: pairs, sources and CPU quantities.

A structural schema has no string-or-object or string-or-number type, so these values are untyped.
OpenAPI keywords still apply, each to its own JSON type. CEL reaches a list of them only through
`dyn()`, and can only count and compare its entries. The operator reports the remaining errors.
"""

from __future__ import annotations

from itertools import combinations
from typing import Any, Final

from gossip_price.markets.presets import PRESETS
from gossip_price.parsing.quantities import QUANTITY_PATTERN

Schema = dict[str, Any]

#: CEL's cost limit rules out comparing all entries of a longer list.
_COMPARED_MAX: Final = 64
#: Each of these doubles the schema that detects a pair's unknown fields. The operator detects those
#: of a pair that has any other field.
_COUNTED: Final = ("minPrice", "maxPrice", "decimals")


def make_pair_entry(mapping: Schema) -> Schema:
    """Return the schema of a pair or component, given the schema of its mapping form."""
    # Unknown fields of an untyped value are preserved, so they are detected by counting.
    counted = [name for name in _COUNTED if name in mapping["properties"]]
    field_sets: list[Schema] = [
        {"required": ["name", *fields], "maxProperties": count + 1}
        for count in range(len(counted) + 1)
        for fields in combinations(counted, count)
    ]
    field_sets += (
        {"required": [name]} for name in mapping["properties"] if name not in ("name", *_COUNTED)
    )
    return _allow_name(mapping, mapping["properties"]["name"]["pattern"]) | {"anyOf": field_sets}


def make_source_entry(mapping: Schema) -> Schema:
    """Return the schema of a source, given the schema of its mapping form."""
    custom = {"required": ["url", "path"]}
    on_chain = {"required": ["url", "chain"]}
    partial = {"anyOf": [{"required": ["url"]}, {"required": ["path"]}]}
    preset = {"properties": {"name": {"enum": sorted(PRESETS)}}}
    # Separate checks, because the API server explains only one alternative of each.
    checks = [
        {"anyOf": [preset, {"required": ["url"]}]},
        {"anyOf": [custom, on_chain, {"not": partial}]},
    ]
    return _allow_name(mapping, f"^({'|'.join(sorted(PRESETS))})$") | {"allOf": checks}


def make_quantities(typed: Schema) -> Schema:
    """Return the schema of requests or limits, in which `cpu` may be a fraction such as 0.5."""
    quantity = typed["additionalProperties"]
    cpu = {
        "x-kubernetes-preserve-unknown-fields": True,
        "pattern": f"^{QUANTITY_PATTERN.pattern}$",
        "minimum": 0,
    }
    return {
        "type": "object",
        "maxProperties": typed["maxProperties"],
        "properties": {"cpu": cpu, "memory": {**quantity}, "ephemeral-storage": {**quantity}},
        # Extended resources and huge pages have arbitrary names.
        "x-kubernetes-preserve-unknown-fields": True,
    }


def make_unique_rule(field: str) -> Schema:
    """Return a CEL rule, for the parent of the list `field`, that rejects identical entries.

    `x-kubernetes-list-type: set` would make server-side apply reject every mapping.
    """
    entries = f"dyn(self).{field}"
    indexes = list(range(_COMPARED_MAX))
    return {
        # Unlike `==`, `in` has a bounded cost estimate for values of unknown size.
        "rule": f"!has({entries}) || {indexes}.all(i, i >= size({entries}) ||"
        f" {indexes}.all(j, j >= i || !({entries}[i] in [{entries}[j]])))",
        "message": f"{field}: Duplicate value; list each entry only once",
    }


def _allow_name(mapping: Schema, pattern: str) -> Schema:
    return {key: value for key, value in mapping.items() if key != "type"} | {
        "x-kubernetes-preserve-unknown-fields": True,
        "pattern": pattern,
        # Numbers, booleans and lists satisfy both keywords vacuously, so this rejects them.
        "not": {"maxLength": 0, "maxProperties": 0},
    }
