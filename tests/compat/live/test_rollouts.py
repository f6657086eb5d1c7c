"""Run the same generated edits and faults under the last release's operator and under this one.

The reconcilers are real. The API server, the pods, the exchange and the consensus are imitated.
"""

import json

import pytest

from compat.source_tree import CURRENT, LAST_RELEASE, ROOT, extract_release

pytestmark = pytest.mark.long

SEEDS = 40


def run_stories(tree):
    """Run this checkout's stories with the imitated cluster of `tree`, which uses its pricing."""
    path = f"{tree.environment()['PYTHONPATH']}:{tree.path / 'tests'}"
    stories = ROOT / "tests/support/kube/stop_stories.py"
    output = tree.python("-P", stories, str(SEEDS), PYTHONPATH=path)
    return json.loads(output)


def test_no_sequence_costs_more_prices_or_delays_a_repair(tmp_path):
    before = run_stories(extract_release(LAST_RELEASE, tmp_path))
    after = run_stories(CURRENT)
    for kind in ("mistakes", "repairs"):
        for seed, (old, new) in enumerate(zip(before[kind], after[kind], strict=True)):
            case = (kind, seed, old, new)
            assert new["wrong"] == 0, case
            assert new["lost"] <= old["lost"] + old["wrong"], case
            assert new["repair_steps"] is not None, case
            assert new["repair_steps"] <= old["repair_steps"], case
    assert {one["broken"] for one in after["mistakes"]} == {1}
