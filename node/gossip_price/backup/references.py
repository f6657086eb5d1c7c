"""Find the objects that a PriceNetwork needs, as `kind/name` keys.

The spec is searched as plain data by Kubernetes' naming conventions. This also covers the pod
templates, and works for a spec that the operator rejects.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from gossip_price.spec import object_names as names
from gossip_price.spec.parts import BootstrapPart, NodesPart

SECRET: Final = "Secret"  # noqa: S105  # a Kubernetes kind
CONFIG_MAP: Final = "ConfigMap"
CLUSTER: Final = "Cluster.postgresql.cnpg.io"

#: The kinds of the objects that text fields name, by the end of the field's path in lower case.
_NAMED: Final = {
    "secretname": SECRET,
    ".serviceaccountname": "ServiceAccount",
    ".claimname": "PersistentVolumeClaim",
    ".storageclassname": "StorageClass",
    ".priorityclassname": "PriorityClass",
    ".runtimeclassname": "RuntimeClass",
    ".resourceclaimname": "ResourceClaim",
    ".resourceclaimtemplatename": "ResourceClaimTemplate",
    ".ingress.classname": "IngressClass",
    ".cloudnativepg.clustername": CLUSTER,
}
_SECRET_SUFFIXES: Final = ("secret", "secrets", "secretref", "secretkeyref")
_CONFIG_MAP_SUFFIXES: Final = ("configmap", "configmapref", "configmapkeyref", "documentref")
#: Mappings whose keys are the user's own text.
_FREE_TEXT: Final = frozenset({"annotations", "labels", "matchLabels", "nodeSelector"})
#: The network runs without the objects of these fields. A certificate may be issued later.
_OPTIONAL: Final = frozenset({"ingress"})


class Reference(NamedTuple):
    """An object that the spec names at `path`."""

    key: str
    path: str
    is_optional: bool = False

    @property
    def kind(self) -> str:
        """The object's kind, as kubectl accepts it."""
        return self.key.partition("/")[0]


def list_references(network: Mapping[str, Any]) -> list[Reference]:
    """Return the generated key Secrets and the spec's Secrets and ConfigMaps, for a backup."""
    name = network["metadata"]["name"]
    spec = network["spec"]
    given = {entry.get("node") for entry in (spec.get("keys") or {}).get("existing") or ()}
    replicas = (spec.get("bootstrap") or {}).get("replicas", BootstrapPart().replicas)
    return [
        *(
            Reference(f"{SECRET}/{names.node(name, number)}", f"the keys of node {number}")
            for number in range(count_nodes(spec))
            if number not in given
        ),
        *(
            Reference(f"{SECRET}/{names.bootstrap_identity(name, ordinal)}", "a bootstrap's key")
            for ordinal in range(replicas)
        ),
        *(
            # A restore can use the target's own registry credentials.
            one._replace(is_optional=True) if one.path.endswith(".imagePullSecrets") else one
            for one in list_dependencies(network)
            if one.kind in (SECRET, CONFIG_MAP)
        ),
    ]


def count_nodes(spec: Mapping[str, Any]) -> int:
    """Return the number of nodes in a spec."""
    return int((spec.get("nodes") or {}).get("count", NodesPart().count))


def list_dependencies(network: Mapping[str, Any]) -> list[Reference]:
    """Return the objects of all kinds that the spec names."""
    return list(_search(network["spec"], "spec"))


def list_records(name: str) -> list[str]:
    """Return the keys of the epoch record and its copy."""
    return [f"{CONFIG_MAP}/{make(name)}" for make in (names.epochs_record, names.network_file)]


def _search(value: object, path: str, *, is_optional: bool = False) -> Iterator[Reference]:
    field = path.rpartition(".")[2]
    is_optional |= field in _OPTIONAL
    if isinstance(value, list):
        for item in value:
            yield from _search(item, path, is_optional=is_optional)
    elif isinstance(value, str) and value:
        for suffix, kind in _NAMED.items():
            if path.lower().endswith(suffix):
                yield Reference(f"{kind}/{value}", path, is_optional)
    elif isinstance(value, Mapping) and field not in _FREE_TEXT:
        is_optional |= value.get("optional") is True
        if (named := _find_kind(field.lower(), value)) and isinstance(value.get("name"), str):
            yield Reference(f"{named}/{value['name']}", path, is_optional)
        for key, item in value.items():
            yield from _search(item, f"{path}.{key}", is_optional=is_optional)


def _find_kind(field: str, value: Mapping[str, Any]) -> str | None:
    if value.get("kind") in (SECRET, CONFIG_MAP):
        return str(value["kind"])
    if field.endswith(_SECRET_SUFFIXES):
        return SECRET
    return CONFIG_MAP if field == "ca" or field.endswith(_CONFIG_MAP_SUFFIXES) else None
