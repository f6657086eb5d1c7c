"""Code that handles all pairs at once gives the results of a plain loop over single pairs."""

from __future__ import annotations

from typing import NamedTuple

from hypothesis import given
from hypothesis import strategies as st

from gossip_price.core.observations import compute_prices, list_deviating
from gossip_price.proofs.types import (
    OBSERVATION_TYPE,
    PRICE_MAX,
    Observation,
    pack_prices,
    unpack_prices,
)
from gossip_price.readmodel.live.deviations import Deviation, Deviations
from gossip_price.readmodel.live.rounds import RoundSeen
from gossip_price.readmodel.newest_prices import NewestPrices
from support.project.property_settings import examples
from support.protocol.networks import make_network

PAIRS = ("BTC-USD", "ETH-USD", "SOL-USD")
DOCUMENT = make_network(4, pairs=PAIRS).document
LIMIT_BP = DOCUMENT.max_deviation
#: No price, prices for which one unit matters, prices around the deviation limit, and the largest.
PRICE = (
    st.integers(0, 3)
    | st.integers(10_000 - 2 * LIMIT_BP, 10_000 + 2 * LIMIT_BP)
    | st.sampled_from([10_000 - LIMIT_BP, 10_000, 10_000 + LIMIT_BP, PRICE_MAX])
)
PRICES = st.tuples(*[PRICE] * len(PAIRS))
EXAMPLES = examples(100)


def is_near(price: int, median: int) -> bool:
    return abs(price - median) <= max(1, median * LIMIT_BP // 10_000)


def observe(prices: tuple[int, ...]) -> Observation:
    return Observation(DOCUMENT.hash, 60, 0, pack_prices(prices), bytes(65))


@EXAMPLES
@given(st.lists(st.integers(0, PRICE_MAX), min_size=1), st.binary(max_size=11))
def test_packed_prices_decode_and_hash_like_integers(prices: list[int], rest: bytes) -> None:
    packed = b"".join(price.to_bytes(12, "big") for price in prices)
    assert unpack_prices(packed + rest) == tuple(prices)
    assert pack_prices(unpack_prices(packed + rest)) == pack_prices(prices) == packed
    expected = OBSERVATION_TYPE.compute_digest(DOCUMENT.separator, DOCUMENT.hash, 60, prices)
    assert observe(tuple(prices)).compute_digest(DOCUMENT.separator) == expected


@EXAMPLES
@given(st.lists(PRICES, max_size=4))
def test_each_price_is_the_median_that_a_quorum_is_near(observed: list[tuple[int, ...]]) -> None:
    expected = []
    for place in range(len(PAIRS)):
        ordered = sorted(one[place] for one in observed if one[place])
        count = len(ordered)
        median = (ordered[(count - 1) // 2] + ordered[count // 2]) // 2 if ordered else 0
        near = [price for price in ordered if is_near(price, median)]
        expected.append(median if len(near) >= DOCUMENT.minimum_signers else 0)
    assert compute_prices(DOCUMENT, map(observe, observed)) == tuple(expected)


@EXAMPLES
@given(st.lists(st.tuples(PRICES, PRICES, st.booleans()), min_size=1, max_size=4))
def test_deviation_is_the_furthest_price_whenever_it_is_read(
    rounds: list[tuple[tuple[int, ...], tuple[int, ...], bool]],
) -> None:
    deviations = Deviations()
    member = DOCUMENT.addresses[0]
    rounds_off = 0
    for start, (own, agreed, is_read) in enumerate(rounds, 1):
        both = [place for place in range(len(PAIRS)) if own[place] and agreed[place]]
        far = [place for place in both if not is_near(own[place], agreed[place])]
        assert list_deviating(own, agreed, LIMIT_BP) == far
        rounds_off = rounds_off + 1 if far else 0
        seen = RoundSeen(DOCUMENT, start, {member: pack_prices(own)})
        deviations.compare(seen, pack_prices(agreed))
        expected = {}
        if both:
            *_, at = max((at in far, abs(own[at] - agreed[at]) / agreed[at], at) for at in both)
            expected[member] = Deviation(PAIRS[at], own[at] / agreed[at] - 1, rounds_off)
        if is_read or start == len(rounds):
            assert deviations.by_member == expected


class Arrival(NamedTuple):
    round: int
    number: int


@EXAMPLES
@given(st.lists(st.tuples(st.integers(1, 4), st.permutations(PAIRS), PRICES)), st.booleans())
def test_newest_price_is_that_of_the_latest_round_in_any_order(
    reports: list[tuple[int, list[str], tuple[int, ...]]], prefers_higher: bool
) -> None:
    newest: NewestPrices[Arrival] = NewestPrices(lambda: 4, prefers_higher=prefers_higher)
    offered: dict[str, list[tuple[int, Arrival]]] = {pair: [] for pair in PAIRS}
    for number, (round_, pairs, prices) in enumerate(reports):
        newest.add_report(pairs, prices, Arrival(round_, number))
        for pair, price in zip(pairs, prices, strict=True):
            offered[pair] += [(price, Arrival(round_, number))] * bool(price)
    for pair, given_prices in offered.items():
        best = max(
            given_prices, key=lambda one: (one[1].round, one[0] * prefers_higher), default=None
        )
        assert newest.get(pair) == best
    assert newest.round == max((one[0] for one in reports if any(one[2])), default=None)
