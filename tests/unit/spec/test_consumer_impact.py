"""Routine changes say what they do to consumers, and keep the signers."""

import pytest
from msgspec.structs import replace

from gossip_price.cli.network.changes import Change, find_target
from gossip_price.network.bands import add_edges
from gossip_price.network.pairs import make_sample_pairs
from gossip_price.network.planner import plan_steps
from gossip_price.spec.consumer_impact import describe_impact
from support.protocol.networks import make_network

PLAIN = ("BTC-USD", "ETH-USD")
BANDED = add_edges(PLAIN, ["ETH-USD"])
TOPICS = {"Aave", "404", "age limits", "GP_PYTH_GRID", "never settle", "Pyth's pusher", "0.1%"}


def make_epoch(pairs):
    return replace(make_network(4).document, pairs=tuple(sorted(pairs)), interval=10, start=0)


@pytest.mark.parametrize(
    ("before", "after", "interval_s", "expected"),
    [
        (BANDED, (*BANDED, "SOL-USD"), 10, set()),
        (PLAIN, ["BTC-USD"], 10, {"Aave"}),
        (BANDED, ["BTC-USD"], 10, {"Aave", "404"}),
        (BANDED, PLAIN, 10, {"404"}),
        (PLAIN, BANDED, 10, {"0.1%"}),
        (PLAIN, PLAIN, 7, set()),
        (PLAIN, PLAIN, 60, {"age limits"}),
        (BANDED, BANDED, 5, {"GP_PYTH_GRID"}),
        (BANDED, BANDED, 7, {"GP_PYTH_GRID", "never settle"}),
        (BANDED, BANDED, 15, {"GP_PYTH_GRID", "never settle", "age limits"}),
        (BANDED, BANDED, 16, {"GP_PYTH_GRID", "never settle", "age limits", "Pyth's pusher"}),
    ],
)
def test_mentions_only_what_applies(before, after, interval_s, expected):
    warnings, notes = describe_impact(make_epoch(before), after, interval_s)
    text = "".join(warnings + notes)
    assert {topic for topic in TOPICS if topic in text} == expected
    assert bool(text) is bool(expected)


def test_many_pairs_are_summarised():
    pairs = make_sample_pairs(201)
    warnings, _ = describe_impact(make_epoch(add_edges(pairs, pairs[1:])), pairs[:1], 10)
    assert ["200 pairs" in one and len(one) < 400 for one in warnings] == [True, True]


@pytest.mark.parametrize("count", [3, 4, 7])
def test_new_pairs_and_interval_keep_the_signer_set_in_every_step(count):
    document = replace(make_network(count).document, interval=420, start=0)
    change = Change(add_pairs=["SOL-USD"], values={"interval": 600})
    for threshold in range(count // 2 + 1, count + 1):
        for faulty in range(min(2 * threshold - count, (threshold + 1) // 2)):
            before = replace(document, minimum_signers=threshold, faulty=faulty)
            steps = plan_steps(before, find_target([before], change).document, is_resumable=True)
            sets = [(step.minimum_signers, step.addresses) for step in steps]
            assert sets == [(threshold, before.addresses)] * 2
