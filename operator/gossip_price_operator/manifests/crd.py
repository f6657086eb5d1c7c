"""Generates the PriceNetwork CRD from the pydantic models that parse its spec.

Field types, bounds, defaults and descriptions come from `gossip_price.spec.parts`, and
CEL rules from `crd_rules`. `python -m gossip_price_operator.manifests.crd` prints the CRD.

Fields that conflict with `documentRef` have no schema default, because the API server would add it
to every resource. Their descriptions state the default instead.
"""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Iterator, Mapping
from enum import Enum
from typing import Any, Final, get_args

import yaml
from pydantic import BaseModel
from pydantic.fields import FieldInfo
from pydantic_core import PydanticUndefined

from gossip_price.markets.source_mapping import SourceSpec, format_source
from gossip_price.markets.sources import Source
from gossip_price.parsing.durations import format_duration, parse_duration
from gossip_price.spec.parts import NetworkSpec
from gossip_price_operator.manifests.crd_rules import DOCUMENT_FIELDS, NAME_RULE, POD_PARTS, RULES
from gossip_price_operator.manifests.crd_unions import (
    Schema,
    make_pair_entry,
    make_quantities,
    make_source_entry,
)
from gossip_price_operator.manifests.status_schema import PRINTER_COLUMNS, make_status_schema
from gossip_price_operator.model import names

_INT_OR_STRING: Final = "x-kubernetes-int-or-string"
_ANY_FIELDS: Final = "x-kubernetes-preserve-unknown-fields"
_LIST_MAPS: Final[Mapping[str, str]] = {"keys.existing": "node", "pushers": "name"}
#: Lists whose entries are names or mappings. CEL rules reach them only through `dyn(self)`.
_ENTRY_SCHEMAS: Final = {
    "pairs": make_pair_entry,
    "price.components": make_pair_entry,
    "price.sources": make_source_entry,
}
#: Mappings that take exactly one of their fields.
_ONE_FIELD: Final = (
    "price.sources[].headers{}",
    "price.sources[].query{}",
    "price.sources[].urlKey",
)
#: The rule is on the field, so that a network admitted under an invalid name can still be edited.
_METADATA: Final = {
    "type": "object",
    "properties": {
        "name": {
            "type": "string",
            "description": "Name of the network.",
            "x-kubernetes-validations": [NAME_RULE],
        }
    },
}
#: Deleting the CRD would delete every network, so Helm, Argo CD and Flux must keep it.
_KEEP: Final = {
    "helm.sh/resource-policy": "keep",
    "argocd.argoproj.io/sync-options": "Prune=false,Delete=false",
    "kustomize.toolkit.fluxcd.io/prune": "disabled",
}


def make_crd() -> Schema:
    """Return the CustomResourceDefinition."""
    spec = make_spec_schema()
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {
            "name": f"{names.PLURAL}.{names.GROUP}",
            "annotations": _KEEP,
        },
        "spec": {
            "group": names.GROUP,
            "names": {
                "kind": names.KIND,
                "listKind": f"{names.KIND}List",
                "plural": names.PLURAL,
                "singular": names.KIND.lower(),
                "shortNames": ["pn"],
                "categories": ["all"],
            },
            "scope": "Namespaced",
            "versions": [
                {
                    "name": names.VERSION,
                    "served": True,
                    "storage": True,
                    "additionalPrinterColumns": PRINTER_COLUMNS,
                    "subresources": {
                        "status": {},
                        "scale": {
                            "specReplicasPath": ".spec.nodes.count",
                            "statusReplicasPath": ".status.nodes",
                            "labelSelectorPath": ".status.selector",
                        },
                    },
                    "schema": {
                        "openAPIV3Schema": {
                            "type": "object",
                            "description": "PriceNetwork is an oracle network whose nodes observe"
                            " prices, agree on them, and sign and store the result.",
                            "required": ["spec"],
                            "properties": {
                                "apiVersion": {
                                    "type": "string",
                                    "description": "The API group and version of this resource.",
                                },
                                "kind": {"type": "string", "description": names.KIND},
                                "metadata": _METADATA,
                                "spec": spec,
                                "status": make_status_schema(),
                            },
                        }
                    },
                }
            ],
        },
    }


def make_spec_schema() -> Schema:
    """Return the structural schema of a PriceNetwork's spec."""
    schema = _make_structural(NetworkSpec.model_json_schema(by_alias=True), {})
    schema["description"] = "The desired state of the network."
    _describe(schema, NetworkSpec)
    for path, within in list(_walk(schema)):
        if path in (f"{part}.resources" for part in POD_PARTS):
            for name in ("requests", "limits"):
                within["properties"][name] = make_quantities(within["properties"][name])
    for path, within in list(_walk(schema)):
        if "default" in within:
            # The API server validates a default before applying its nested defaults.
            within["default"] = _fill(within["default"], within)
        if rules := RULES.get(path):
            within["x-kubernetes-validations"] = rules
        if key := _LIST_MAPS.get(path):
            within["x-kubernetes-list-type"] = "map"
            within["x-kubernetes-list-map-keys"] = [key]
        if make_entry := _ENTRY_SCHEMAS.get(path):
            within["items"] = make_entry(within["items"])
        if path in _ONE_FIELD:
            within.update(minProperties=1, maxProperties=1)
    return schema


def _make_structural(raw: Any, definitions: Mapping[str, Any]) -> Schema:
    """Convert a JSON schema to a Kubernetes structural schema, inlining references and unions."""
    if "$ref" in raw:
        rest = {key: value for key, value in raw.items() if key != "$ref"}
        target = definitions[raw["$ref"].rpartition("/")[2]]
        return _make_structural({**target, **rest}, definitions)
    if raw.get("title") == SourceSpec.__name__ and "properties" not in raw:
        # `Source` is not a pydantic model, so use the schema of its file form, `SourceSpec`.
        return _make_structural(SourceSpec.model_json_schema(by_alias=True), {})
    definitions = {**definitions, **raw.get("$defs", {})}
    choices = [choice for choice in raw.get("anyOf", []) if choice.get("type") != "null"]
    if len(choices) == 1:
        rest = {key: value for key, value in raw.items() if key != "anyOf"}
        return _make_structural({**choices[0], **rest}, definitions)
    if choices and {choice.get("type") for choice in choices} == {"integer", "string"}:
        kept = {key: raw[key] for key in _BOUNDS if key in raw}
        return {_INT_OR_STRING: True, "anyOf": choices, **kept}
    if "type" not in raw:
        return {_ANY_FIELDS: True, **raw}
    # For a collection with a before-validator, pydantic emits its bounds as minLength/maxLength.
    spelled = {f"{end}Length": f"{end}{_SIZE_SUFFIXES[raw['type']]}" for end in ("min", "max")}
    schema: Schema = {"type": raw["type"]}
    schema |= {spelled.get(key, key): raw[key] for key in _BOUNDS if key in raw}
    if "properties" in raw:
        schema["properties"] = {
            name: _make_structural(value, definitions) for name, value in raw["properties"].items()
        }
        if required := raw.get("required"):
            schema["required"] = required
    elif raw["type"] == "object":
        # A structural schema cannot constrain key names, so keep only the schema of the values.
        patterns = raw.get("patternProperties", {None: raw.get("additionalProperties")})
        (values,) = patterns.values()
        if isinstance(values, Mapping):
            schema["additionalProperties"] = _make_structural(values, definitions)
        else:
            schema[_ANY_FIELDS] = True
    if "items" in raw:
        schema["items"] = _make_structural(raw["items"], definitions)
    return schema


#: The suffix of the min/max size keywords for each JSON type.
_SIZE_SUFFIXES: Final = defaultdict(lambda: "Length", array="Items", object="Properties")
_BOUNDS: Final = (
    "description", "enum", "pattern", "minimum", "maximum", "minLength", "maxLength",
    "minItems", "maxItems", "maxProperties",
)  # fmt: skip


def _describe(schema: Schema, model: type[BaseModel], path: str = "") -> None:
    """Copy the descriptions and defaults of the fields of `model` into its schema, recursively."""
    for field in model.model_fields.values():
        own = f"{path}{field.alias}"
        target = schema["properties"][str(field.alias)]
        default = _write_default(field)
        description = field.description or ""
        is_document_field = any(
            own == given or own.startswith(f"{given}.") for given in DOCUMENT_FIELDS
        )
        if default is not None and is_document_field:
            shown = default if isinstance(default, str | int) else _show(default)
            description += f" Default: {shown}." if shown else ""
        elif default is not None:
            target["default"] = default
        target["description"] = description
        inner = _find_model(field.annotation)
        if inner is not None:
            _describe_part(target, inner, own)
        elif target.get("type") == "array" and "description" not in target["items"]:
            target["items"]["description"] = f"An entry of `{field.alias}`."


def _describe_part(target: Schema, inner: type[BaseModel], own: str) -> None:
    if target.get("type") == "array":
        items = target["items"]
        items["description"] = _first_line(inner)
        _describe(items, inner, f"{own}[].")
        return
    if "additionalProperties" in target:
        _describe(target["additionalProperties"], inner, f"{own}{{}}.")
        return
    _describe(target, inner, f"{own}.")


def _write_default(field: FieldInfo) -> Any:
    """Return a field's default as it is written in a manifest, or None if it is missing or
    empty.
    """
    default = field.get_default(call_default_factory=False)
    if default is PydanticUndefined or default is None or default in ((), {}):
        return None
    if any(getattr(meta, "func", None) is parse_duration for meta in field.metadata):
        return format_duration(default)
    return _write(default)


def _write(value: Any) -> Any:
    match value:
        case Enum():
            return value.value
        case Source():
            return format_source(value)
        case tuple():
            return [_write(item) for item in value]
        case BaseModel():
            # Only explicitly set fields. `_fill` adds the nested defaults later.
            return {
                str(type(value).model_fields[name].alias): _write(getattr(value, name))
                for name in sorted(value.model_fields_set)
            }
        case _:
            return value


def _show(value: Any) -> str:
    if isinstance(value, list):
        return ", ".join(_show(item) for item in value)
    if isinstance(value, Mapping):
        return ", ".join(str(item) for item in value.values())
    return str(value)


def _find_model(annotation: Any) -> type[BaseModel] | None:
    if annotation is Source:
        return SourceSpec
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        return annotation
    found = (_find_model(part) for part in get_args(annotation))
    return next((model for model in found if model is not None), None)


def _first_line(model: type[BaseModel]) -> str:
    return (model.__doc__ or "").strip().partition("\n")[0]


def _walk(schema: Schema, path: str = "") -> Iterator[tuple[str, Schema]]:
    yield path, schema
    for name, within in schema.get("properties", {}).items():
        yield from _walk(within, f"{path}.{name}" if path else name)
    if "items" in schema:
        yield from _walk(schema["items"], f"{path}[]")
    if "additionalProperties" in schema:
        yield from _walk(schema["additionalProperties"], f"{path}{{}}")


def _fill(value: Any, schema: Schema) -> Any:
    """Return a default value with its nested defaults filled in."""
    if isinstance(value, list):
        return [_fill(item, schema["items"]) for item in value]
    if not isinstance(value, Mapping):
        return value
    filled = dict(value)
    for name, within in schema.get("properties", {}).items():
        if name in filled or "default" in within:
            filled[name] = _fill(filled.get(name, within.get("default")), within)
    return filled


class _Dumper(yaml.SafeDumper):
    """A YAML dumper that repeats shared values instead of emitting anchors and aliases."""

    def ignore_aliases(self, _data: Any) -> bool:
        return True


def format_crd() -> str:
    """Return the CRD as the YAML file that is published in crds/ and in the chart."""
    head = "# Generated by `make manifests` from the PriceNetwork spec models.\n"
    text: str = yaml.dump(
        make_crd(), Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=100
    )
    return head + text


if __name__ == "__main__":
    sys.stdout.write(format_crd())
