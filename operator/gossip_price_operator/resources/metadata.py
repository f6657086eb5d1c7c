"""Helpers for manifest metadata: labels, owner references and pod template hashes."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Mapping
from typing import Any, Final

from gossip_price.spec.parts import NetworkSpec
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Inputs, Manifest

#: Argo CD can take an ownerless object with the instance label for a leftover of the application
#: of that name. These annotations stop it and Flux from deleting the object, both when pruning and
#: with the application, and keep it from making the application OutOfSync.
RETAINED: Final = {
    "argocd.argoproj.io/compare-options": "IgnoreExtraneous",
    "argocd.argoproj.io/sync-options": "Prune=false,Delete=false",
    "kustomize.toolkit.fluxcd.io/prune": "disabled",
}


def make_metadata(
    inputs: Inputs,
    name: str,
    component: str,
    *,
    number: int | None = None,
    annotations: Mapping[str, str] | None = None,
    is_owned: bool = True,
    inherits: bool = True,
) -> Manifest:
    """Return object metadata.

    With `is_owned`, the object is deleted with its PriceNetwork. Otherwise it is protected from
    pruning. With `inherits`, it gets `spec.inheritedMetadata`.
    """
    metadata: Manifest = {
        "name": name,
        "namespace": inputs.namespace,
        "labels": names.make_labels(inputs.name, component, number),
    }
    if annotations or not is_owned:
        metadata["annotations"] = {**(annotations or {}), **({} if is_owned else RETAINED)}
    if is_owned:
        metadata["ownerReferences"] = [make_owner_reference(inputs)]
    return inherit(inputs.spec, metadata) if inherits else metadata


def inherit(spec: NetworkSpec, metadata: Manifest) -> Manifest:
    """Return `metadata` with the entries of `spec.inheritedMetadata` that it does not set."""
    given = {} if spec.inherited_metadata is None else spec.inherited_metadata.model_dump()
    merged = {part: entries | metadata.get(part, {}) for part, entries in given.items() if entries}
    return metadata | merged


def is_unclaimed(live: Mapping[str, Any], wanted: Mapping[str, Any]) -> bool:
    """Return whether a user's object lacks the metadata of `wanted`, and can be given it.

    An object with an owner, or with other values for these keys, belongs to a tool that would
    revert them.
    """
    metadata = live["metadata"]
    if metadata.get("ownerReferences") or names.INSTANCE in (metadata.get("labels") or {}):
        return False
    return all(
        (metadata.get(part) or {}).get(key, value) == value
        for part in ("labels", "annotations")
        for key, value in wanted["metadata"].get(part, {}).items()
    )


def make_owner_reference(inputs: Inputs) -> Manifest:
    """Return the owner reference that lets Kubernetes garbage-collect a deleted network's objects.

    `blockOwnerDeletion` is off because it would need RBAC permissions on the finalizers
    subresource.
    """
    return {
        "apiVersion": names.API_VERSION,
        "kind": names.KIND,
        "name": inputs.name,
        "uid": inputs.uid,
        "controller": True,
        "blockOwnerDeletion": False,
    }


def compute_hash(value: object, length: int = 16) -> str:
    """Return the first `length` hex digits of a JSON value's SHA-256 hash, ignoring key order."""
    text = json.dumps(value, sort_keys=True, separators=(",", ":"))
    return hashlib.sha256(text.encode()).hexdigest()[:length]


def add_template_hash(workload: Manifest) -> Manifest:
    """Return a copy of a Deployment or StatefulSet, annotated with its pod template's hash."""
    template = compute_hash(workload["spec"]["template"])
    metadata = dict(workload["metadata"])
    metadata["annotations"] = {**metadata.get("annotations", {}), names.TEMPLATE_HASH: template}
    return {**workload, "metadata": metadata}


def get_template_hash(workload: Mapping[str, Any]) -> str | None:
    """Return a workload's pod template hash annotation, or None if it has none."""
    annotations = workload.get("metadata", {}).get("annotations") or {}
    found = annotations.get(names.TEMPLATE_HASH)
    return found if isinstance(found, str) else None
