"""Snapshots of the pod templates that each operator version rendered, for upgrade tests.

`upgrade/<version>/<case>.yaml` holds the inputs (spec, operator settings and cluster capabilities)
and each workload's hashes. It also holds one full template per component, for readable diffs.
Snapshots of released versions never change.

    PYTHONPATH=node:operator:tests python tests/golden/upgrade.py    # snapshot this version
"""

from __future__ import annotations

import importlib.metadata
import json
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

import msgspec
import yaml

from gossip_price_operator.model import names
from gossip_price_operator.model.values import Manifest
from gossip_price_operator.resources.metadata import compute_hash, get_template_hash
from support.kube.rendered import GIVEN, Given, render_all

DIRECTORY: Final = Path(__file__).parent / "upgrade"
#: Workload spec fields that Kubernetes does not allow an update to change.
_IMMUTABLE: Final = ("selector", "serviceName", "volumeClaimTemplates", "podManagementPolicy")


def describe_version() -> str:
    """Return the operator version that this process reports."""
    return importlib.metadata.version("gossip-price")


def describe_workloads(given: Given) -> dict[str, dict[str, Any]]:
    """Return each workload's pod template, its hash and the hash of the immutable fields.

    A Job is recorded only by name, because a different name means a new migration.
    """
    described: dict[str, dict[str, Any]] = {}
    for manifest in render_all(given.make_inputs()):
        if "template" not in manifest.get("spec", {}):
            continue
        summary: dict[str, Any] = {}
        if manifest["kind"] != "Job":
            summary = _describe(manifest)
        described[f"{manifest['kind']}/{manifest['metadata']['name']}"] = summary
    return described


def _describe(manifest: Manifest) -> dict[str, Any]:
    spec = manifest["spec"]
    return {
        "templateHash": get_template_hash(manifest),
        "immutableHash": compute_hash({key: spec[key] for key in _IMMUTABLE if key in spec}),
        "template": spec["template"],
    }


def list_snapshots() -> list[tuple[str, str]]:
    """Return the (version, case) of every snapshot."""
    return sorted((file.parent.name, file.stem) for file in DIRECTORY.glob("*/*.yaml"))


def read_snapshot(version: str, case: str) -> tuple[Given, Mapping[str, dict[str, Any]]]:
    """Return a snapshot's inputs and the workloads that were rendered from them."""
    snapshot = yaml.safe_load((DIRECTORY / version / f"{case}.yaml").read_text())
    return msgspec.convert(snapshot["given"], Given), snapshot["workloads"]


def format_snapshot(given: Given) -> str:
    """Return the contents of a snapshot file. Nodes other than the first have only hashes."""
    workloads = describe_workloads(given)
    for name, summary in workloads.items():
        labels = summary.get("template", {}).get("metadata", {}).get("labels", {})
        if labels.get(names.NODE_LABEL, "0") != "0":
            workloads[name] = {key: summary[key] for key in ("templateHash", "immutableHash")}
    snapshot = {"given": msgspec.to_builtins(given), "workloads": workloads}
    return yaml.safe_dump(snapshot, sort_keys=False, width=100, allow_unicode=True)


def render_snapshots() -> dict[str, Any]:
    """Render the inputs of every snapshot with the current code."""
    return {
        "version": describe_version(),
        "workloads": {
            f"{version}/{case}": describe_workloads(read_snapshot(version, case)[0])
            for version, case in list_snapshots()
        },
    }


def _freeze() -> str:
    directory = DIRECTORY / describe_version()
    if directory.exists():
        return f"{directory.name} has a snapshot; if it is unreleased, remove {directory} first"
    directory.mkdir(parents=True)
    for name, given in GIVEN.items():
        (directory / f"{name}.yaml").write_text(format_snapshot(given))
    return f"wrote {directory}"


if __name__ == "__main__":
    sys.stdout.write(f"{json.dumps(render_snapshots()) if '--render' in sys.argv else _freeze()}\n")
