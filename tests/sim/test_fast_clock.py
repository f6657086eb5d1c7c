"""A clock that is ahead does not make a member overlook the rounds that it missed (SYNC-5, SYNC-6).

The outages, clock errors and corrections are generated.
"""

import random

import pytest

from gossip_price.core.events import DiagnosticKind, Tick
from support.protocol.networks import START, make_network
from support.protocol.world import PRICE, World

MEMBER = 3
#: Enough for an inquiry and for the settlement of what it fetches.
CATCH_UP_S = 80


def list_proven(world: World, index: int) -> set[int]:
    return {one.round for one in world.nodes[index].get_diagnostics(DiagnosticKind.PROVEN)}


def list_missing(world: World) -> set[int]:
    """Return the rounds that member 0 has settled and that `MEMBER` lacks."""
    settled = {one.round for one in world.nodes[0].get_diagnostics(DiagnosticKind.SETTLED)}
    return settled - list_proven(world, MEMBER)


def run_and_check(world: World, seconds: int) -> None:
    """Run the network. No missing round may be recorded, or unnamed while the clock is right."""
    node = world.nodes[MEMBER]
    step_ms = max(1000, seconds * 1000 // 40)
    end_ms = world.true_ms + seconds * 1000
    while world.true_ms < end_ms:
        world.run_until_ms(min(end_ms, world.true_ms + step_ms))
        record = node.journal.complete
        gaps = node.stepper.machine.describe_completeness(world.now(node)).gaps
        for round_ in list_missing(world):
            if record is not None:
                assert not any(start <= round_ < end for start, end in record.periods), round_
            if not node.clock.error_ms:
                assert any(start <= round_ < end for start, end, _ in gaps), round_


def be_away(world: World, seconds: int, error_s: int, *, lost_volume: bool) -> None:
    """Stop `MEMBER`, and start it again later with a clock that is `error_s` ahead."""
    node = world.nodes[MEMBER]
    world.kill(MEMBER)
    world.run_until_ms(world.true_ms + seconds * 1000)
    if lost_volume:
        node.diagnostics.clear()
    node.clock.error_ms = error_s * 1000
    world.restart(MEMBER, lost_volume=lost_volume)


def be_deaf(world: World, seconds: int) -> None:
    """Let `MEMBER` miss some rounds without a restart."""
    world.drops = lambda _sender, receiver, _data: receiver == MEMBER
    run_and_check(world, seconds)
    world.drops = lambda _sender, _receiver, _data: False


@pytest.mark.parametrize("seed", range(24))
def test_member_with_a_fast_clock_fetches_or_names_every_round(seed: int) -> None:
    rng = random.Random(seed)  # noqa: S311  # seeded
    interval = (15, 60, 600)[seed % 3]
    start = START + rng.choice([3600, 86_400]) - rng.randint(1, 12) * interval
    unpriced = {number for number in range(200) if rng.random() < 0.15}

    def quote(_member: int, unix_s: int) -> int | None:
        return None if (unix_s - start) // interval in unpriced else PRICE

    network = make_network(4, interval=interval, start=start)
    world = World(network, price=quote, start_s=start - 20)
    world.run_until(start + rng.randint(1, 3) * interval)
    error_s = rng.choice([50, 400, 1000, 3600, 8 * 3600, 3 * 86_400, 365 * 86_400])
    be_away(world, rng.randint(2 * interval, 8 * interval), error_s, lost_volume=seed % 2 == 0)
    run_and_check(world, rng.choice([1, 2, 5, 70, 2 * interval]))
    if rng.random() < 0.4:
        be_deaf(world, 3 * interval)
        run_and_check(world, 2 * interval + 70)

    if rng.random() < 0.3:
        be_away(world, 1, 0, lost_volume=False)
    else:
        world.nodes[MEMBER].clock.error_ms = 0
        world.give(MEMBER, Tick())
    corrected_s = world.true_ms // 1000
    run_and_check(world, CATCH_UP_S)
    assert not list_missing(world)
    node = world.nodes[MEMBER]
    gaps = node.stepper.machine.describe_completeness(world.now(node)).gaps
    assert all(gap.start > corrected_s for gap in gaps)


@pytest.mark.parametrize("lost_volume", [False, True], ids=["old journal", "new journal"])
def test_member_fetches_the_rounds_while_its_clock_stays_fast(lost_volume: bool) -> None:
    world = World(make_network(4, interval=60))
    world.run_until(START + 70)
    be_away(world, 200, 8 * 3600, lost_volume=lost_volume)
    run_and_check(world, 60 + CATCH_UP_S)
    assert not list_missing(world)


@pytest.mark.parametrize("alive", [(0, 1, 2, 3), (1, 2, 3)], ids=["all", "one down"])
def test_right_clock_asks_only_once_about_the_newest_round(alive: tuple[int, ...]) -> None:
    def quote(_member: int, unix_s: int) -> int | None:
        return None if START + 60 <= unix_s < START + 120 else PRICE

    world = World(make_network(4, interval=60, skew=1), price=quote, alive=alive)
    world.run_until(START + 300)
    assert {len(world.nodes[index].sent_requests) for index in alive} == {2}
    record = world.nodes[MEMBER].journal.complete
    assert record is not None
    assert [period[0] for period in record.periods] == [START]
