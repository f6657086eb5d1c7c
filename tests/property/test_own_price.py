"""A custom source gives a pair its own price or none, whatever the API lists.

API_SEEDS=N runs more seeds.
"""

from __future__ import annotations

import os
from collections import Counter

from support.sources.generated_apis import Api, name_market, observe

SEEDS = int(os.environ.get("API_SEEDS", "150"))


def check_round(api, seen):
    """Assert the guarantee for one round, and yield the kinds of result that it had."""
    read = seen["read"]
    for pair, market in read.items():
        base, _, quote = name_market(pair).partition("-")
        assert {name_market(one) for one in read if read[one] == market} == {f"{base}-{quote}"}
        assert base != seen["doubled"], "a price was picked among several matches"
        assert market == api.find_own_market(pair)
        if market == f"{base}-{quote}":
            yield "right"
        else:
            # Only the user knows the API's currency, but it never serves several.
            assert len({one.partition("-")[2] for one in read}) == 1
            yield "other currency"
    for pair, error in seen["errors"].items():
        assert error
        if "entries with different prices" in error:
            assert name_market(pair).startswith(f"{seen['doubled']}-")
            yield "namesake"
        elif "same place" in error or "names no currency" in error:
            assert any(error in one and pair in one for one in seen["warnings"])
            yield "collision"


def test_no_pair_gets_the_price_of_another_market():
    kinds = Counter()
    for seed in range(SEEDS):
        api = Api(seed)
        for seen in observe(api) or ():
            try:
                kinds.update(check_round(api, seen))
            except AssertionError as error:
                error.add_note(f"seed {seed}: {api.make_manifest()['spec']}\n{seen}")
                raise
    assert len(kinds) == 4
    assert min(kinds.values()) > 10
