"""Honest members never penalize each other, since that could partition the network."""

from __future__ import annotations

import pytest

from gossip_price import crypto
from gossip_price.core.events import DiagnosticKind
from gossip_price.network.epochs import EpochChain
from support.protocol.networks import START, make_network
from support.protocol.world import STORE, World


class Rng:
    """A deterministic pseudorandom number generator."""

    def __init__(self, seed: int) -> None:
        self._seed = seed
        self._draws = 0

    def below(self, below: int) -> int:
        self._draws += 1
        digest = crypto.keccak256(b"%d %d" % (self._seed, self._draws))
        return int.from_bytes(digest[:8], "big") % below


def find_penalties(world: World) -> list[tuple[int, str, str]]:
    return [
        (node.index, author, reason) for node in world.nodes for author, reason in node.penalized
    ]


@pytest.mark.slow
@pytest.mark.parametrize("seed", [0, 1, 2, 3, 5, 6])
def test_no_penalty_with_delays_reordering_and_clock_skew(
    seed: int,
) -> None:
    rng = Rng(seed)
    network = make_network(5, seed=str(seed))
    skew_ms = network.document.skew * 1000
    errors = [rng.below(skew_ms + 1) - skew_ms // 2 for _ in range(5)]
    world = World(network, clock_errors_ms=errors)
    world.latency = lambda sender, receiver: 1 + rng.below(2_000)
    world.run_rounds(6)
    assert find_penalties(world) == []
    assert len({row.report.round for row in world.get_rows()}) >= 4
    for node in world.nodes:
        assert not node.get_diagnostics(DiagnosticKind.EQUIVOCATION)
        assert not node.get_diagnostics(DiagnosticKind.REJECTED)


@pytest.mark.slow
@pytest.mark.parametrize("seed", [0, 3, 4, 5])
def test_no_penalty_with_restarts_message_loss_and_database_outages(seed: int) -> None:
    rng = Rng(100 + seed)
    network = make_network(5, seed=str(seed))
    world = World(network, clock_errors_ms=[rng.below(5_000) - 2_500 for _ in range(5)])
    world.latency = lambda sender, receiver: 1 + rng.below(1_500)
    world.drops = lambda sender, receiver, data: rng.below(10) == 0
    for moment in range(12):
        world.run_until(START + moment * 10 + rng.below(10_000) / 1000)
        victim = rng.below(5)
        match rng.below(4):
            case 0:
                world.kill(victim)
                world.restart(victim)
            case 1:
                world.kill(victim)
                world.restart(victim, lost_volume=True)
            case 2:
                (world.server.stop if world.table.up else world.server.start)()
            case 3:
                world.nodes[victim].journal.full = not world.nodes[victim].journal.full
    for node in world.nodes:
        node.journal.full = False
    world.server.start()
    world.run_until(START + 240)
    assert find_penalties(world) == []
    rounds = [row.report.round for row in world.get_rows()]
    assert len(rounds) == len(set(rounds))
    assert len(rounds) >= 8


def test_no_penalty_between_members_on_different_epochs() -> None:
    before = make_network(4)
    after = before.follow(start_index=3)
    # Both epochs have the same keys.
    assert set(after.signing_secrets) == set(before.signing_secrets)
    both = EpochChain([before.document, after.document])
    world = World(before, chain=both)
    outdated = (2, 3)
    for index in outdated:
        world.chain = EpochChain([before.document])
        world.nodes[index].stepper = world.make_stepper(world.nodes[index])
    world.run_until(START + 120)
    assert find_penalties(world) == []
    reasons = {
        reason for node in world.nodes for reason in node.get_reasons(DiagnosticKind.IGNORED)
    }
    assert reasons == {"unknown_epoch", "epoch_not_in_force", "epoch_over"}
    # With two members on each epoch, neither side has a quorum after the change.
    assert max(row.report.round for row in world.get_rows()) < after.document.start


def test_no_penalty_between_members_with_different_databases() -> None:
    network = make_network(4)
    world = World(network, store_up=False)
    world.table.up = True
    for node in world.nodes:
        world.notify_store_up(node.index, STORE if node.index < 2 else b"T" * 32)
    world.run_rounds(3)
    assert find_penalties(world) == []
    assert not any(node.get_diagnostics(DiagnosticKind.IGNORED) for node in world.nodes)


def test_long_version_string_does_not_make_a_heartbeat_malformed() -> None:
    network = make_network(4)
    world = World(network, version="1.0+" + "x" * 300)
    world.run_rounds(2)
    assert find_penalties(world) == []
