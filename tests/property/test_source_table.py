"""The settings and a round's usable quotes decide its price and band, whatever happened before.

TABLE_SEEDS=N runs more seeds.
"""

from __future__ import annotations

import os
from collections import Counter

import pytest

from support.sources.generated_tables import Case
from support.sources.price_observer import ONE
from support.sources.table_model import expect

SEEDS = int(os.environ.get("TABLE_SEEDS", "200"))


def check(case):
    """Compare each round with the model and with a restarted node, and yield its features."""
    rounds = case.observe()
    assert case.observe(restarts=True) == rounds
    for number, (price, low, high) in enumerate(rounds):
        expected = expect(case, number)
        wanted = expected.price and (expected.price if case.is_published else 1 / expected.price)
        assert price == pytest.approx(round((wanted or 0) * ONE), abs=1), number
        # Right quotes are within 0.2% of each other, and the raised floor is 0.5%.
        nearer_edge = min(price - low, high - price)
        if expected.is_degraded:
            assert nearer_edge >= price // 200, number
        elif price and high - low < price // 10:
            assert nearer_edge < price // 200, number
        yield from ((kind, bool(price)) for kind in expected.kinds)
        yield "degraded", expected.is_degraded


@pytest.mark.slow
def test_price_follows_the_documented_rules_with_and_without_restarts():
    seen = Counter()
    for seed in range(SEEDS):
        case = Case(seed)
        try:
            seen.update(check(case))
        except AssertionError as error:
            error.add_note(f"seed {seed}: {vars(case)}")
            raise
    priced = {kind for kind, has_price in seen if has_price}
    unpriced = {kind for kind, has_price in seen if not has_price}
    assert priced >= {"spares", "ambiguous", "degraded", "rate: too few", "rate: spares"}
    assert unpriced >= {"spares", "ambiguous", "too few", "must name", "rate: must name"}
