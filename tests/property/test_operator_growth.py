"""What the planner reports and appends while a network's new nodes start."""

from __future__ import annotations

import random
from dataclasses import replace
from typing import NamedTuple

import msgspec
import pytest

from gossip_price.network.document import Document, compute_faulty_default
from gossip_price_operator.model.values import Observed, Plan, Workload
from gossip_price_operator.plan.desired import Desired
from gossip_price_operator.plan.planner import make_plan
from support.kube.operator_cases import (
    START,
    make_desired,
    make_health,
    make_inputs,
    observe_running,
)

SEEDS = range(60)
NOW = START + 100


class Growth(NamedTuple):
    """An edit that adds nodes. `observed` has all of them ready, but the `late` ones may not be."""

    desired: Desired
    observed: Observed
    first: Document
    late: list[int]


def choose_threshold(rng: random.Random, count: int, faulty: int) -> int:
    return rng.randint(max((count + faulty) // 2 + 1, 2 * faulty + 1), count)


def make_growth(seed: int) -> Growth:
    rng = random.Random(seed)  # noqa: S311  seeded, for repeatable runs
    before = rng.choice([1, 1, 2, 2, 3, 4, 5, 7])
    after = before + rng.randint(1, 4)
    consensus: dict[str, object] = {"settle": rng.choice(["30s", "20s"])}
    if after < 3 or rng.random() < 0.4:
        consensus["minimumSigners"] = choose_threshold(rng, after, compute_faulty_default(after))
    desired = make_desired(make_inputs({"nodes": {"count": after}, "consensus": consensus}))
    observed = observe_running(desired)

    # An intermediate or a supplied epoch can have another f than the default.
    faulty = rng.randint(0, (before - 1) // 2)
    staying = {desired.inputs.nodes[number].member for number in range(before)}
    (grown,) = observed.file.epochs
    first = msgspec.structs.replace(
        grown,
        members=tuple(member for member in grown.members if member in staying),
        minimum_signers=choose_threshold(rng, before, faulty),
        faulty=faulty,
        settle=30,
        settle_cap=90,
    )
    file = msgspec.structs.replace(observed.file, epochs=(first,))
    late = rng.sample(range(before, after), rng.randint(1, after - before))
    return Growth(desired, replace(observed, file=file), first, late)


def delay(growth: Growth, observed: Observed) -> Observed:
    starting = {number: Workload(growth.desired.templates[number]) for number in growth.late}
    health = {number: one for number, one in observed.health.items() if number not in starting}
    return replace(observed, nodes={**observed.nodes, **starting}, health=health)


def list_stalls(plan: Plan) -> list[str]:
    return [wait.reason for wait in plan.waits if wait.is_stalled]


@pytest.mark.parametrize("seed", SEEDS)
def test_possible_growth_waits_for_its_nodes_at_every_step(seed: int) -> None:
    growth = make_growth(seed)
    desired, observed = growth.desired, growth.observed
    for _ in range(12):
        newest = observed.file.epochs[-1]
        now = newest.start + 100
        health = make_health(now, proven_epoch=newest.epoch)
        observed = replace(observed, health=dict.fromkeys(desired.numbers, health))
        if any(desired.inputs.nodes[number].member not in newest.members for number in growth.late):
            waiting = make_plan(desired, delay(growth, observed), now)
            assert not list_stalls(waiting)
            assert waiting.waits[0].reason == "NewNodesNotReady"
            assert waiting.file.epochs[-1].members == newest.members
        observed = replace(observed, file=make_plan(desired, observed, now).file)
        if observed.file.epochs[-1] == newest:
            break
    count = desired.spec.nodes.count
    assert len(newest.members) == count
    assert newest.minimum_signers == desired.spec.consensus.compute_threshold(count)


@pytest.mark.parametrize("seed", SEEDS)
def test_interim_epoch_has_no_lower_threshold_than_the_spec_allows(seed: int) -> None:
    growth = make_growth(seed)
    asked = growth.desired.spec.consensus.minimum_signers
    plan = make_plan(growth.desired, delay(growth, growth.observed), NOW)
    for interim in plan.file.epochs[1:]:
        assert interim.minimum_signers >= min(asked or 3, growth.first.minimum_signers)
        assert len(interim.members) >= 3 or asked is not None


@pytest.mark.parametrize("seed", SEEDS[::4])
def test_impossible_growth_is_reported_once_its_nodes_are_ready(seed: int) -> None:
    desired, observed, first, late = make_growth(seed)
    nodes = desired.inputs.nodes
    twin = replace(nodes[late[0]], peer_id=nodes[0].peer_id)
    desired = replace(desired, inputs=replace(desired.inputs, nodes={**nodes, late[0]: twin}))
    plan = make_plan(desired, observed, NOW)
    assert (list_stalls(plan), plan.file.epochs) == (["EpochImpossible"], (first,))
