"""Aggregation keeps a price in the honest range, and keeps one at all, whatever sources respond."""

from __future__ import annotations

import statistics
from decimal import Decimal

from hypothesis import example, given
from hypothesis import strategies as st

from gossip_price.markets.price_policy import UNBOUNDED, PriceBounds
from gossip_price.pricing.aggregation import aggregate
from gossip_price.pricing.quotes import Quote, SourceError
from gossip_price.pricing.reasons import Reason

LIMIT = Decimal("0.05")
CALM = st.decimals("2990", "3010", places=2)
CRASH = st.decimals("1000", "4000", places=2)
ANY = CRASH | st.decimals("1e-9", "7e10", places=9)
VOLUMES = st.none() | st.decimals("1e-9", "1e9", places=9)
DOWN = SourceError(Reason.TIMEOUT, "no response")
BOUNDS = st.builds(
    PriceBounds,
    min_price=st.none() | st.decimals("1", "2500", places=0),
    max_price=st.none() | st.decimals("2500", "5000", places=0),
    outlier_limit=st.none() | st.integers(1, 10_000),
    drop_outliers=st.booleans(),
    min_volume=st.none(),
    min_sources=st.none(),
    max_spread=st.none(),
)


def decide(results: list, min_sources: int = 1, **options):
    by_name = {
        str(place): Quote(one) if isinstance(one, Decimal) else one
        for place, one in enumerate(results)
    }
    return aggregate("ETH-USD", by_name, min_sources, **options)


@given(
    st.lists(st.builds(Quote, ANY, st.none(), VOLUMES) | st.just(DOWN), max_size=7),
    st.integers(1, 4),
    st.booleans(),
    BOUNDS,
)
def test_result_is_within_the_counted_quotes_and_the_bounds_or_has_a_reason(
    results: list, min_sources: int, is_weighted: bool, bounds: PriceBounds
) -> None:
    decided = decide(results, min_sources, is_weighted=is_weighted, bounds=bounds)
    if decided.price is None:
        assert (decided.seen.price, decided.seen.sources) == (0, ())
        assert decided.seen.reason
    else:
        counted = [results[int(name)].price for name in decided.seen.sources]
        assert len(counted) >= min_sources
        assert min(counted) <= decided.price <= max(counted)
        assert not bounds.find_violation(decided.price)


@given(st.lists(CRASH, min_size=1, max_size=5), st.lists(ANY, max_size=4), BOUNDS)
@example([Decimal("0.01")] * 4, [Decimal("0.107")], PriceBounds(Decimal("0.1"))).via(
    "a halted market above minPrice"
)
def test_honest_majority_keeps_the_price_in_the_honest_range(
    honest: list[Decimal], faulty: list[Decimal], bounds: PriceBounds
) -> None:
    results = [*honest, *faulty[: len(honest) - 1], DOWN]
    price = decide(results, bounds=bounds._replace(drop_outliers=False)).price
    assert price is None or min(honest) <= price <= max(honest)


@given(
    st.lists(CRASH, min_size=2, max_size=5),
    st.lists(st.builds(Quote, ANY, st.none(), VOLUMES), max_size=4),
    st.booleans(),
    st.booleans(),
)
def test_weights_and_dropped_outliers_leave_the_honest_range_by_at_most_the_outlier_limit(
    honest: list[Decimal], faulty: list[Quote], is_weighted: bool, is_strict: bool
) -> None:
    results = [*honest, *faulty[: len(honest) - 1]]
    bounds = PriceBounds(drop_outliers=is_strict)
    price = decide(results, is_weighted=is_weighted, bounds=bounds).price
    assert price is None or min(honest) * (1 - LIMIT) <= price <= max(honest) * (1 + LIMIT)


@given(st.lists(ANY, min_size=3, max_size=8), st.integers(1, 8), st.booleans())
@example([Decimal(one) for one in ("0.13", "0.15", "0.17")], 2, False)
@example([Decimal(one) for one in (1, 1, 2, 9)], 4, True)
@example([Decimal(one) for one in (1, 1, "2.01", 9)], 1, False)
def test_three_live_sources_give_a_price_unless_the_middle_quotes_are_apart(
    live: list[Decimal], min_sources: int, is_weighted: bool
) -> None:
    decided = decide([*live, DOWN], min_sources, is_weighted=is_weighted)
    is_close = statistics.median_high(live) <= 2 * statistics.median_low(live)
    assert (decided.price is not None) == (is_close and len(live) >= min_sources)
    if decided.price is not None:
        assert len(decided.seen.sources) == len(live)
        assert is_weighted or decided.price == statistics.median(live)
    assert decided.seen.spread_bp == round(
        (max(live) - min(live)) * 10_000 / statistics.median(live)
    )


def decide_as_released(prices: list[Decimal], min_sources: int) -> Decimal | None:
    middle = statistics.median(prices)
    kept = [price for price in prices if abs(price - middle) <= middle * LIMIT]
    return statistics.median(kept) if len(kept) >= min_sources else None


@given(
    st.tuples(st.lists(CALM, min_size=1, max_size=7), st.just(UNBOUNDED))
    | st.tuples(st.lists(CALM | ANY, min_size=1, max_size=2), st.just(UNBOUNDED))
    | st.tuples(
        st.lists(CALM | ANY, min_size=1, max_size=7), st.just(PriceBounds(drop_outliers=True))
    ),
    st.integers(1, 4),
)
def test_calm_markets_two_sources_and_the_strict_rule_give_the_price_of_released_nodes(
    case: tuple[list[Decimal], PriceBounds], min_sources: int
) -> None:
    prices, bounds = case
    assert decide(prices, min_sources, bounds=bounds).price == decide_as_released(
        prices, min_sources
    )
