"""The fee benchmark runs earlier pushers, and fails if it cannot."""

from __future__ import annotations

import pytest

from compat.source_tree import CURRENT, ROOT


def compare_with(commit):
    return CURRENT.python(ROOT / "benchmarks/fees.py", "--seeds=1", f"--baseline={commit}")


def test_oldest_baseline_runs_although_it_misses_the_targets() -> None:
    assert compare_with("1fec713").count("late blocks") == 2


def test_baseline_that_crashes_fails_the_benchmark() -> None:
    with pytest.raises(AssertionError, match="cannot run c496f34"):
        compare_with("c496f34")
