"""The last release's documented manifests give the same prices with this version."""

from __future__ import annotations

import json
import os

import pytest

from compat.source_tree import CURRENT, LAST_RELEASE, ROOT, extract_release


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    return extract_release(LAST_RELEASE, tmp_path_factory.mktemp("release"))


def run_module(tree, module, *arguments):
    """Run a module of this checkout's tests with the packages of `tree`, and decode its output."""
    path = os.pathsep.join([tree.environment()["PYTHONPATH"], str(ROOT / "tests")])
    return json.loads(tree.python("-m", module, *arguments, PYTHONPATH=path))


def test_documented_manifests_keep_their_prices_with_any_source_down(release):
    before, after = (
        run_module(tree, "support.sources.documented_manifests", release.path)
        for tree in (release, CURRENT)
    )
    assert after == before
    assert len(before) >= 13
    assert all(all(outages[""].values()) for outages in before.values())
