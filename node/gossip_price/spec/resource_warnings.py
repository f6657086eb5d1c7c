"""Warnings for resource quantities that the CRD refuses, but that do no harm on a host.

They are not errors of the parser. A host never uses these fields, and the operator must keep
running a network that an earlier CRD admitted.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from gossip_price.parsing.problems import Problem, show
from gossip_price.parsing.quantities import parse_quantity
from gossip_price.spec.parts import NetworkSpec
from gossip_price.spec.pod_values import BYTES_ALLOWED, BYTES_MIN
from gossip_price.spec.pods import PodPart

_BYTE_RESOURCES: Final = ("memory", "ephemeral-storage")


def find_resource_warnings(spec: NetworkSpec) -> Iterator[Problem]:
    """Yield a warning for each request or limit of memory or storage that lacks its unit."""
    for section, part in _list_pod_parts(spec).items():
        if part is not None:
            path = f"spec.{section}.resources"
            yield from _find_too_small(f"{path}.requests", part.resources.get("requests", {}))
            yield from _find_too_small(f"{path}.limits", part.resources.get("limits", {}))


def _list_pod_parts(spec: NetworkSpec) -> dict[str, PodPart | None]:
    parts: dict[str, PodPart | None] = {
        "nodes": spec.nodes,
        "bootstrap": spec.bootstrap,
        "postgres.managed": spec.postgres.managed,
        "migration": spec.migration,
        "backup": spec.backup,
        "readReplicas": spec.read_replicas,
    }
    for index, pusher in enumerate(spec.pushers):
        parts[f"pushers[{index}]"] = pusher
    return parts


def _find_too_small(path: str, quantities: Mapping[str, int | str]) -> Iterator[Problem]:
    for name in _BYTE_RESOURCES:
        quantity = quantities.get(name, 0)
        if 0 < parse_quantity(str(quantity)) < BYTES_MIN:
            message = f"a cluster refuses {show(quantity)}; use {BYTES_ALLOWED}"
            yield Problem(f"{path}.{name}", None, message, is_sentence=True)
