"""Which prices this version gives, compared with the last release on the same settings and quotes.

TABLE_SEEDS=N runs more seeds.
"""

from __future__ import annotations

import json
import os

import pytest

from compat.source_tree import CURRENT, LAST_RELEASE, ROOT, extract_release
from support.sources.generated_tables import Case
from support.sources.table_model import expect

SEEDS = int(os.environ.get("TABLE_SEEDS", "80"))


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    return extract_release(LAST_RELEASE, tmp_path_factory.mktemp("release"))


def run_module(tree, module, *arguments):
    """Run a module of this checkout's tests with the packages of `tree`, and decode its output."""
    path = os.pathsep.join([tree.environment()["PYTHONPATH"], str(ROOT / "tests")])
    return json.loads(tree.python("-m", module, *arguments, PYTHONPATH=path))


def test_only_a_contract_with_spares_gets_a_price_that_the_last_release_refuses(release):
    compared = 0
    for seed, runs in enumerate(
        run_module(release, "support.sources.generated_tables", str(SEEDS))
    ):
        case = Case(seed)
        for number, (price, *_) in enumerate(case.observe()):
            if price and expect(case, number).kinds.isdisjoint({"spares", "rate: spares"}):
                assert all(rounds[number][0] for rounds in runs), (seed, number)
                compared += 1
    assert compared > SEEDS


def test_documented_manifests_keep_their_prices_with_any_source_down(release):
    before, after = (
        run_module(tree, "support.sources.documented_manifests", release.path)
        for tree in (release, CURRENT)
    )
    assert after == before
    assert len(before) >= 13
    assert all(all(outages[""].values()) for outages in before.values())
