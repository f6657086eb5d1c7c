"""A derived price equals the rate of trading through its component pairs."""

from __future__ import annotations

from decimal import Decimal
from itertools import pairwise

from hypothesis import given
from hypothesis import strategies as st

from gossip_price.markets.conversions import find_factors, multiply, order_derived
from gossip_price.markets.coverage import list_requested_pairs

CURRENCIES = st.sampled_from("ABCDE")
WORTHS = st.fixed_dictionaries(
    {name: st.decimals("1e-6", "1e6", places=6).filter(bool) for name in "ABCDE"}
)


def price(pair: str, worths: dict[str, Decimal]) -> Decimal:
    base, quote = pair.split("-")
    return worths[base] / worths[quote]


@given(st.lists(CURRENCIES, min_size=2, max_size=5, unique=True), st.data(), WORTHS)
def test_every_conversion_path_gives_the_same_price(
    path: list[str], data: st.DataObject, worths: dict[str, Decimal]
) -> None:
    parts = [
        f"{one}-{next_}" if data.draw(st.booleans()) else f"{next_}-{one}"
        for one, next_ in pairwise(path)
    ]
    pair = f"{path[0]}-{path[-1]}"
    made = multiply(find_factors(pair, parts), {part: price(part, worths) for part in parts})
    assert abs(made / price(pair, worths) - 1) < Decimal("1e-20")


PAIRS = st.tuples(CURRENCIES, CURRENCIES).filter(lambda one: one[0] != one[1]).map("-".join)


@given(st.dictionaries(PAIRS, st.lists(PAIRS, min_size=1, max_size=2), max_size=5), PAIRS)
def test_derived_pairs_are_ordered_by_dependency_and_never_requested(
    derived: dict[str, list[str]], wanted: str
) -> None:
    try:
        ordered = order_derived(derived)
    except ValueError:
        return
    assert sorted(ordered) == sorted(derived)
    for place, pair in enumerate(ordered):
        assert not set(derived[pair]) & set(ordered[place:])
    requested = list_requested_pairs([wanted], (), derived)
    assert not set(requested) & set(derived)
    assert wanted in derived or requested == (wanted,)
