"""Detecting and logging observations that are too far apart to give a price."""

from __future__ import annotations

import logging
from typing import Any

import msgspec
import pytest

from gossip_price.network.pairs import make_sample_pairs
from support.api.disagreement import DISAGREEMENT, ETH
from support.api.observed_world import ObservedWorld
from support.protocol.networks import PRICE, START, make_network


def spread_out(member: int, _unix_s: int = 0) -> int:
    return (3024 + 24 * member) * 10**18


def describe(world: ObservedWorld) -> Any:
    assert world.board is not None
    return msgspec.to_builtins(world.board.get_disagreement())


def list_logged(caplog: pytest.LogCaptureFixture) -> list[dict[str, Any]]:
    return [vars(one) for one in caplog.records if one.message.startswith("disagreement")]


def test_lost_round_is_explained_long_before_it_expires(caplog: pytest.LogCaptureFixture) -> None:
    world = ObservedWorld(make_network(4, interval=600), price=spread_out)
    world.run_until(START + 24)
    assert describe(world) is None
    events = len(world.list_events("network"))
    world.run_until(START + 90)
    (logged,) = list_logged(caplog)
    assert describe(world) == DISAGREEMENT
    assert len(world.list_events("network")) == events + 1
    fields = ("levelname", "pair", "round", "spread", "max_deviation", "agreeing", "needed")
    assert [logged[name] for name in fields] == ["WARNING", "ETH-USD", START, "2.35%", "1%", 2, 3]
    assert "gossip-price sources" in logged["remedy"]


def test_log_is_rate_limited_and_recovery_clears_it(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO)

    def price(member: int, unix_s: int) -> int:
        # One good round in between must not be logged as the end.
        is_agreed = unix_s >= START + 105 or unix_s == START + 15
        return PRICE if is_agreed else spread_out(member)

    world = ObservedWorld(make_network(4), price=price)
    world.run_until(START + 104)
    assert describe(world)["round"] == START + 90
    world.run_until(START + 106)
    assert describe(world) is None
    world.run_until(START + 155)
    assert [
        (one["msg"], one["round"] - START, one.get("repeated")) for one in list_logged(caplog)
    ] == [
        ("disagreement", 0, None),
        ("disagreement", 60, 2),
        ("disagreement_ended", 135, 2),
    ]
    assert [one.get("names") for one in list_logged(caplog)] == [None, "ETH-USD", "ETH-USD"]


def test_only_pairs_with_enough_distant_observations_are_listed() -> None:
    world = ObservedWorld(make_network(4, pairs=("BTC-USD", "ETH-USD", "OP-USD", "SOL-USD")))
    by_pair = world.market.price_by_pair
    by_pair |= {(member, "ETH-USD"): spread_out(member) for member in range(4)}
    by_pair |= {(0, "OP-USD"): None, (1, "OP-USD"): None, (2, "OP-USD"): 2 * PRICE}  # too few
    by_pair[3, "SOL-USD"] = 2 * PRICE  # one outlier does not stop the price
    world.run_until(START + 1)
    assert describe(world) == DISAGREEMENT


def test_too_few_members_are_not_a_disagreement(caplog: pytest.LogCaptureFixture) -> None:
    world = ObservedWorld(make_network(4), price=spread_out, alive=[0, 3])
    world.run_until(START + 60)
    assert (describe(world), list_logged(caplog)) == (None, [])


def test_many_pairs_give_one_log_line_and_the_ten_widest(caplog: pytest.LogCaptureFixture) -> None:
    world = ObservedWorld(make_network(4, pairs=make_sample_pairs(2000)), price=spread_out)
    world.market.price_by_pair[3, "SOL-USD"] = 6084 * 10**18
    world.run_until(START + 14)
    found = describe(world)
    assert (found["count"], len(found["pairs"])) == (2000, 10)
    assert found["pairs"][0] == ETH | {"pair": "SOL-USD", "high": "6084", "spread": 1.0}
    assert [(one["pair"], one["pairs"]) for one in list_logged(caplog)] == [("SOL-USD", 2000)]


def test_single_round_is_logged_although_the_next_is_proven_first(
    caplog: pytest.LogCaptureFixture,
) -> None:
    world = ObservedWorld(
        make_network(4, interval=5),
        price=lambda member, s: spread_out(member) if s < START + 5 else PRICE,
    )
    world.run_until(START + 60)  # the state machine reports the loss at 40 s
    assert [one["round"] for one in list_logged(caplog)] == [START]
    assert describe(world) is None


def test_disagreement_expires_without_newer_rounds() -> None:
    world = ObservedWorld(make_network(4), price=spread_out)
    world.run_until(START + 14)
    assert describe(world) == DISAGREEMENT
    world.kill(0)
    world.run_until(START + 56)
    assert describe(world) is None
