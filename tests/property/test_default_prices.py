"""A manifest without limits gives a right price or none, in outages and despite common mistakes.

DEFAULT_SEEDS=N runs more seeds.
"""

from __future__ import annotations

import os
import re
from collections import Counter

import pytest

from support.sources.generated_manifests import CRASH, LIQUIDITY, MISTAKES, Case

SEEDS = int(os.environ.get("DEFAULT_SEEDS", "160"))
LIVE = ("right", "wrong")


def check_outages(case):
    """Assert when a pair with failing exchanges has a price, and yield the kind of each round."""
    sources = case.exchanges
    for seen in case.observe():
        right, wrong = (list(seen.states.values()).count(state) for state in LIVE)
        if right + wrong == 1 and len(sources) > 1:
            assert seen.verdict == "absent"
            assert "{name: ACME-USD, sources: [...]}" in seen.explanation
            yield "one quote of several sources"
        elif right == wrong:
            assert seen.verdict == "absent"
        elif right > wrong:
            assert seen.verdict == "right"
            yield "only source" if len(sources) == 1 else "several quotes"


def check_mistake(case):
    mistaken = case.observe()
    assert "wrong" not in {seen.verdict for seen in mistaken}
    assert MISTAKES[case.mistake] in mistaken[-1].explanation
    if case.mistake == "pool without a floor":
        floor = int(re.findall(r'minLiquidity: "(\d+)"', mistaken[CRASH].explanation)[0])
        assert floor == LIQUIDITY // 2, "a swap must not lower the suggestion"
    for seen in case.observe(is_corrected=True):
        assert seen.verdict != "wrong"
        states = list(seen.states.values())
        if states.count("right") >= 2:
            assert seen.verdict == "right"
    yield case.mistake


@pytest.mark.slow
def test_price_is_right_or_absent():
    kinds = Counter()
    for seed in range(SEEDS):
        case = Case(seed)
        try:
            kinds.update(check_mistake(case) if case.mistake else check_outages(case))
        except AssertionError as error:
            error.add_note(f"seed {seed}, {case.mistake}: {case.write()['spec']}, {case.states}")
            raise
    assert len(kinds) == len(MISTAKES) + 3, kinds
