"""Byzantine observations cannot move the aggregated price away from the honest observations.

The tests cover every valid network of up to 12 members, every allowed number of Byzantine members,
and every number of honest observations that a proposer can include. The prices are random.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import permutations
from statistics import median_high, median_low
from typing import Final, NamedTuple

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from gossip_price.core.observations import compute_price, compute_prices, compute_report
from gossip_price.proofs.types import PRICE_MAX, unpack_prices
from support.project.property_settings import examples
from support.protocol.networks import make_network

MEMBERS_MAX: Final = 12
EXAMPLES = examples(100)


class Choice(NamedTuple):
    """The numbers of honest and Byzantine observations that a proposer includes."""

    minimum_signers: int
    faulty: int
    honest: int
    byzantine: int


def list_choices(byzantine_bound: str) -> Iterator[Choice]:
    """Yield every choice in every valid network.

    `byzantine_bound` is "faulty" for up to `faulty` Byzantine members, or "quorum" for up to one
    less than a quorum.
    """
    for members in range(1, MEMBERS_MAX + 1):
        for faulty in range(members):
            for signers in range(1, members + 1):
                if 2 * signers <= members + faulty or signers <= 2 * faulty:
                    continue
                most = faulty if byzantine_bound == "faulty" else signers - 1
                for byzantine in range(most + 1):
                    for honest in range(max(0, signers - byzantine), members - byzantine + 1):
                        yield Choice(signers, faulty, honest, byzantine)


AT_MOST_FAULTY: Final = sorted({one._replace(faulty=0) for one in list_choices("faulty")})
UNDER_A_QUORUM: Final = sorted({one._replace(faulty=0) for one in list_choices("quorum")})


@st.composite
def draw_prices(draw: st.DrawFn) -> tuple[list[int], list[int], int]:
    """Draw honest prices, Byzantine prices (mostly near the honest ones) and `maxDeviation`."""
    market = draw(st.integers(1, 30) | st.integers(1, PRICE_MAX // 2))
    max_deviation = draw(st.sampled_from((1, 100, 500, 10_000)))
    reach = market * max_deviation // 10_000 + 1
    near = st.integers(max(1, market - reach), market + reach)
    edges = st.sampled_from((1, max(1, market - reach), market + reach, PRICE_MAX))
    honest = draw(st.lists(near, min_size=MEMBERS_MAX, max_size=MEMBERS_MAX))
    false_prices = draw(st.lists(near | edges, min_size=MEMBERS_MAX, max_size=MEMBERS_MAX))
    return honest, false_prices, max_deviation


@EXAMPLES
@given(draw_prices())
@example(([100] * 12, [101] * 12, 100))
def test_price_is_within_the_honest_range_with_at_most_f_byzantine(
    drawn: tuple[list[int], list[int], int],
) -> None:
    honest, false_prices, max_deviation = drawn
    for choice in AT_MOST_FAULTY:
        seen = honest[: choice.honest]
        claimed = false_prices[: choice.byzantine]
        price = compute_price([*seen, *claimed], choice.minimum_signers, max_deviation)
        assert not price or min(seen) <= price <= max(seen), choice


@EXAMPLES
@given(draw_prices())
def test_price_is_near_an_honest_observation_without_a_byzantine_quorum(
    drawn: tuple[list[int], list[int], int],
) -> None:
    honest, false_prices, max_deviation = drawn
    for choice in UNDER_A_QUORUM:
        seen = honest[: choice.honest]
        claimed = false_prices[: choice.byzantine]
        price = compute_price([*seen, *claimed], choice.minimum_signers, max_deviation)
        distance = min(abs(one - price) for one in seen)
        assert distance <= 1 or distance * 10_000 <= price * max_deviation or not price, choice


def test_one_more_than_f_byzantine_moves_the_price_within_max_deviation() -> None:
    assert compute_price([1_000, 1_000, 1_000, 1_010], 3, 100) == 1_000
    assert compute_price([1_000, 1_000, 1_010, 1_010], 3, 100) == 1_005


def test_two_of_four_raise_the_price_without_limit_at_100_percent() -> None:
    assert compute_price([100, 100, 100_000, 100_000], 3, 10_000) == 50_050
    assert compute_price([100, 100, 100_000, 100_000], 3, 2_000) == 0
    assert compute_price([100, PRICE_MAX, PRICE_MAX], 3, 10_000) == PRICE_MAX


@pytest.mark.parametrize("max_deviation", [100, 500, 1_000, 2_000, 5_000, 9_999])
def test_two_of_four_reach_the_bounds_and_no_further(max_deviation: int) -> None:
    honest = 100_000_000
    lowest = -(-honest * 10_000 // (10_000 + max_deviation))
    highest = honest * 10_000 // (10_000 - max_deviation)
    claims = (lowest - 1, lowest, highest, highest + 1)
    prices = [compute_price([honest, one, one], 3, max_deviation) for one in claims]
    assert prices == [0, lowest, highest, 0]


@EXAMPLES
@given(st.lists(st.integers(1, 40), min_size=1, max_size=MEMBERS_MAX), st.integers(1, 12))
def test_price_is_the_median_or_absent(seen: list[int], minimum_signers: int) -> None:
    middle = (median_low(seen) + median_high(seen)) // 2
    near = [one for one in seen if abs(one - middle) <= max(1, middle / 10)]
    expected = middle if len(near) >= minimum_signers else 0
    assert compute_price(seen, minimum_signers, 1_000) == expected


@pytest.mark.parametrize(
    ("seen", "price"),
    [
        ([1, 1, 2], 1),
        ([1, 2, 2, 3], 2),
        ([1, 3, 3], 3),
        ([1, 1, 3], 1),
        ([1, 2, 4], 2),
        ([1, 3, 5], 0),
        ([PRICE_MAX] * 3, PRICE_MAX),
    ],
)
def test_tiny_prices_may_deviate_by_one_unit(seen: list[int], price: int) -> None:
    assert compute_price(seen, 2, 100) == price


def test_report_is_independent_of_observation_order() -> None:
    network = make_network(4, pairs=("BTC-USD", "ETH-USD"))
    seen = ((100, 0), (101, 7), (103, 7), (99, 8))
    observations = [network.observation(i, prices=prices) for i, prices in enumerate(seen)]
    outcomes = {compute_report(network.document, network.round(0), one)
                for one in permutations(observations)}  # fmt: skip
    (outcome,) = outcomes
    assert outcome is not None
    assert unpack_prices(outcome.prices) == (100, 7)
    assert outcome.report == network.report(prices=(100, 7))


def test_underobserved_pair_has_no_price_and_a_report_needs_one_price() -> None:
    network = make_network(4, pairs=("BTC-USD", "ETH-USD"))
    one_blind = [network.observation(i, prices=(100, 7 if i > 1 else 0)) for i in range(4)]
    assert compute_prices(network.document, one_blind) == (100, 0)
    assert compute_prices(network.document, one_blind[:2]) == (0, 0)
    assert compute_report(network.document, network.round(0), one_blind[:2]) is None
