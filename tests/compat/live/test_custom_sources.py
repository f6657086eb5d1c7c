"""Observe the same generated APIs with 0.6.0 and with this version. HTTP is imitated."""

import json
from collections import Counter

from compat.source_tree import CURRENT, ROOT, extract_release
from support.sources.generated_apis import Api, name_market

SEEDS = 300


def run_cases(tree):
    path = f"{tree.environment()['PYTHONPATH']}:{ROOT / 'tests'}"
    output = tree.python("-m", "support.sources.generated_apis", str(SEEDS), PYTHONPATH=path)
    return json.loads(output)


def list_rivals(api, pair):
    """Return the pairs of other markets that the path cannot tell from `pair`."""
    base, _, quote = name_market(pair).partition("-")
    rivals = []
    for other in api.pairs:
        other_base, _, other_quote = name_market(other).partition("-")
        if other_base != base:
            is_rival = not api.names_asset
        else:
            is_rival = other_quote != quote and api.currency is not None
        if is_rival:
            rivals.append(other)
    return rivals


def explain_loss(api, pair, old, new):
    """Return why a quote that 0.6.0 had right may be gone, or None."""
    if name_market(pair).startswith(f"{old['doubled']}-"):
        return "namesake"
    rivals = list_rivals(api, pair)
    if rivals and (pair not in api.naming or set(rivals) & set(api.naming)):
        return "same path"
    if old["dropped"] and "|* selects the same entry" in new["errors"].get(pair, ""):
        return "same entry"
    return None


def test_same_manifests_are_accepted_and_only_doubtful_quotes_are_gone(tmp_path):
    before = run_cases(extract_release("2b18016", tmp_path))
    after = run_cases(CURRENT)
    counts = Counter()
    for seed, (old_rounds, new_rounds) in enumerate(zip(before, after, strict=True)):
        assert (old_rounds is None) == (new_rounds is None), seed
        api = Api(seed)
        for old, new in zip(old_rounds or (), new_rounds or (), strict=True):
            case = (seed, old, new)
            for pair, market in new["read"].items():
                assert market in (api.find_own_market(pair), old["read"].get(pair)), case
            for pair, market in old["read"].items():
                if new["read"].get(pair) == market:
                    counts["kept"] += 1
                elif market != name_market(pair):
                    counts["wrong"] += 1
                else:
                    assert explain_loss(api, pair, old, new), (pair, case)
    assert counts["kept"] > SEEDS
    assert counts["wrong"] > SEEDS / 10
