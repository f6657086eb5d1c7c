"""Golden manifests that make changes to the operator's output visible in review.

test_upgrade checks whether a change restarts pods that an earlier version created.
"""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from gossip_price_operator.model import names
from gossip_price_operator.resources.metadata import compute_hash
from support.kube.rendered import CASES, format_manifests, render_all

DIRECTORY = Path(__file__).parent / "operator"


@pytest.mark.slow
@pytest.mark.parametrize("name", CASES)
def test_rendered_manifests_match_golden_files(name: str) -> None:
    golden = list(yaml.safe_load_all((DIRECTORY / f"{name}.yaml").read_text()))
    assert list(yaml.safe_load_all(format_manifests(render_all(CASES[name])))) == golden


@pytest.mark.slow
@pytest.mark.parametrize("name", CASES)
def test_template_hash_annotations_match_templates(name: str) -> None:
    hashed = 0
    for manifest in yaml.safe_load_all((DIRECTORY / f"{name}.yaml").read_text()):
        annotations = manifest["metadata"].get("annotations", {})
        if names.TEMPLATE_HASH in annotations:
            hashed += 1
            assert annotations[names.TEMPLATE_HASH] == compute_hash(manifest["spec"]["template"])
    assert hashed >= CASES[name].spec.nodes.count + 1
