"""The pusher reports a removed pair's frozen feed until the user retires it."""

from __future__ import annotations

import json

import pytest

from gossip_price.pusher.loop import PushLoop
from gossip_price.pusher.metrics import PushMetrics
from gossip_price.pusher.poll import Pusher
from support.evm.push_world import PushWorld
from support.protocol.networks import PAIR

GONE = "BTC-USD"
BOTH = GONE, PAIR


def poll(world: PushWorld, pusher: Pusher) -> set[str]:
    """Return the warnings of a pusher that has no problem."""
    assert not world.run(pusher, 4, 1)
    return set(pusher.status.warnings) - {"contract_outdated"}


def change(world: PushWorld, pusher: Pusher, pairs: tuple[str, ...], dollars: int) -> set[str]:
    world.now = world.hand_over(1, pairs=pairs).document.start
    world.prove(dollars)
    return poll(world, pusher)


def read_ages(pusher: Pusher) -> dict[str, float]:
    ages = next(PushMetrics(PushLoop(pusher, 5, str)).collect())
    return {one.labels["pair"]: one.value for one in ages.samples}


@pytest.fixture
def frozen(make_world) -> PushWorld:
    """A world that removed GONE three epochs ago."""
    world = make_world(BOTH)
    pusher = world.start()
    for pairs in (BOTH, (PAIR,), (PAIR,), (PAIR,)):
        change(world, pusher, pairs, 3000)
    return world


@pytest.mark.parametrize(("version", "pairs"), [(1, ()), (2, BOTH), (3, ())])
def test_pair_is_reported_until_it_returns(make_world, version, pairs, caplog) -> None:
    world = make_world(BOTH, version)
    pusher = world.start(pairs=pairs)
    assert not change(world, pusher, BOTH, 3000)
    assert change(world, pusher, (PAIR,), 4000) == {"pair_removed"}
    assert (world.dollars(GONE), world.dollars()) == (3000, 4000)
    (logged,) = (one for one in caplog.records if one.message == "pair_removed")
    assert GONE in logged.detail
    assert not change(world, pusher, BOTH, 5000)
    assert world.dollars(GONE) == 5000


@pytest.mark.parametrize(
    "options", [{}, {"pairs": [GONE]}, {"pairs": [PAIR]}, {"handovers_only": True}], ids=str
)
def test_restarted_pusher_reports_until_retired(frozen: PushWorld, options) -> None:
    pusher = frozen.start(**options)
    pusher.plan()
    assert set(pusher.status.warnings) == poll(frozen, pusher) == {"pair_removed"}
    assert read_ages(pusher)[GONE] == frozen.now - frozen.read(GONE).round
    pusher = frozen.start(retired=[GONE], **options)
    assert not poll(frozen, pusher)
    assert GONE not in pusher.on_chain


def test_retired_pair_is_pushed_while_the_network_has_it(make_world) -> None:
    world = make_world(BOTH)
    pusher = world.start(pairs=[GONE], retired=[GONE])
    assert change(world, pusher, BOTH, 3000) == {"retired_pair_active"}
    assert (world.dollars(GONE), list(read_ages(pusher))) == (3000, [GONE])
    world.are_nodes_up = False
    assert world.run(pusher) == {"nodes_unavailable"}
    world.are_nodes_up = True
    assert not change(world, pusher, (PAIR,), 4000)
    assert world.dollars() == 0, "an empty selection does not become all pairs"


@pytest.mark.parametrize(
    ("options", "warnings"),
    [
        ({"nodes": ["recent"]}, {"epochs_missing"}),
        ({"nodes": ["recent"], "pairs": BOTH}, {"epochs_missing", "pair_removed"}),
        ({"nodes": ["recent", "node"]}, {"pair_removed"}),
        ({"nodes": ["byzantine", "node"]}, {"pair_removed"}),
    ],
)
def test_old_epochs_need_one_honest_node(frozen: PushWorld, options, warnings) -> None:
    frozen.tamper = lambda text: text.replace(GONE, "ADA-USD")
    assert poll(frozen, frozen.start(**options)) - {"node_failing"} == warnings


def test_late_epochs_are_used_and_never_forgotten(frozen: PushWorld) -> None:
    def shorten(text: str) -> str:
        epochs = json.loads(text).get("epochs")
        return json.dumps({"epochs": epochs[-2:]}) if epochs else text

    pusher = frozen.start(nodes=["byzantine"])
    frozen.tamper = shorten
    assert not poll(frozen, pusher), "this is also how a network from format 1 looks"
    for tamper in (str, shorten):
        frozen.tamper = tamper
        assert poll(frozen, pusher) == {"pair_removed"}
    frozen.chain.fail("*", "502 Bad Gateway")
    assert frozen.run(pusher, seconds=30) == {"rpc_unavailable"}
    assert "pair_removed" in pusher.status.warnings
