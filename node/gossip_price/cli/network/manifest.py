"""`gossip-price network next -f`: the change that a PriceNetwork manifest asks for."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from gossip_price.cli.network.changes import Change, Target, find_target
from gossip_price.config.manifest import parse_shared, read_resource
from gossip_price.network.document import Document, DocumentError
from gossip_price.spec.parts import NetworkSpec


def find_manifest_target(epochs: Sequence[Document], change: Change, path: Path) -> Target:
    """Return the target of the manifest at `path`, overridden by `change`.

    A manifest does not name the members, so it decides neither them nor the threshold. Raises
    SpecError and DocumentError.
    """
    spec = _read_manifest(path, epochs[-1])
    target = find_target(epochs, _add_manifest(change, spec))
    wanted = spec.consensus.minimum_signers
    threshold = target.document.minimum_signers
    if wanted in (None, threshold):
        return target
    warning = (
        f"{path}: spec.consensus.minimumSigners is {wanted}, but the threshold will be {threshold};"
        " to change it, pass --minimum-signers"
    )
    return replace(target, warnings=(*target.warnings, warning))


def _read_manifest(path: Path, newest: Document) -> NetworkSpec:
    spec = parse_shared(read_resource(path), path)
    if spec.document_ref is not None:
        raise DocumentError(
            f"{path}: a manifest with documentRef does not define the epochs; use options such as"
            " --add-pair instead of -f"
        )
    if spec.network_id not in (None, newest.network_id):
        raise DocumentError(
            f"{path}: spec.networkId is {spec.network_id}, but the network file has"
            f" {newest.network_id}; use the two files of one network"
        )
    return spec


def _add_manifest(change: Change, spec: NetworkSpec) -> Change:
    """Return `change` with the values that the manifest sets and no option overrides.

    An omitted field is not reset to its default, which could slow a network down to 10 minutes.
    """
    parts = {"interval": spec.price, "max_deviation": spec.price, "settle": spec.consensus}
    values = {
        name: getattr(part, name) for name, part in parts.items() if name in part.model_fields_set
    }
    if "pair_entries" in spec.model_fields_set:
        change = replace(change, pairs=spec.listed_pairs, bands=spec.banded_pairs)
    return replace(change, values={**values, **change.values})
