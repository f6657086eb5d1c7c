"""A node's history is complete or names its gaps, and catching up always ends (SYNC-5).

The networks are generated, with listeners, new disks and unpriced rounds.
"""

import random

import pytest

from gossip_price.core.events import DiagnosticKind
from support.protocol.networks import START, make_network
from support.protocol.world import PRICE, World

#: Enough for a restart, a round that becomes overdue, its inquiry and its settlement.
CATCH_UP_S = 80


class ListedWorld(World):
    """A network in which only listed listeners are served."""

    def __init__(self, network, **options):
        self.unlisted = set()
        super().__init__(network, **options)
        self.filter_response = lambda _, requester, data: (
            b"" if requester in self.unlisted else data
        )

    def restart(self, index, *, lost_volume=False):
        if lost_volume:
            self.nodes[index].diagnostics.clear()
        super().restart(index, lost_volume=lost_volume)

    def list_settled(self, index):
        return {one.round for one in self.nodes[index].get_diagnostics(DiagnosticKind.SETTLED)}

    def list_gaps(self, index):
        node = self.nodes[index]
        return node.stepper.machine.describe_completeness(self.now(node)).gaps

    def list_checked(self):
        return [node.index for node in self.nodes if node.alive]


def run_and_check(world, seconds, rng):
    """Run the network, and check now and then that every missing round is in a gap."""
    document = world.network.document
    end_s = world.true_ms // 1000 + seconds
    while (now_s := world.true_ms // 1000) < end_s:
        world.run_until(min(end_s, now_s + rng.randint(1, max(3, seconds // 30))))
        due_s = world.true_ms // 1000 - document.settle - document.fallback_delay - 1
        # Member 0 never fails, so no round is lost with a disk.
        wanted = {round_ for round_ in world.list_settled(0) if round_ < due_s}
        for index in world.list_checked():
            gaps = world.list_gaps(index)
            for round_ in wanted - world.list_settled(index):
                assert any(start <= round_ < end for start, end, _ in gaps), (index, round_)


def make_world(rng):
    members = rng.choice([1, 3, 4, 4, 7])
    interval = rng.choice([15, 30, 60, 600])
    start = START + 86_400 - rng.randint(1, 12) * interval  # the run may span two days
    network = make_network(
        members,
        interval=interval,
        settle=rng.choice([1, 30]),
        start=start,
        minimum_signers={1: 1, 3: 3, 4: 3, 7: 5}[members],
    )
    unpriced = {number for number in range(200) if rng.random() < rng.choice([0.05, 0.4])}

    def quote(_member, unix_s):
        return None if (unix_s - start) // interval in unpriced else PRICE

    return ListedWorld(network, price=quote, start_s=start - 20)


@pytest.mark.parametrize("seed", range(10))
def test_history_is_complete_or_names_its_gaps(seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    world = make_world(rng)
    document = world.network.document
    run_and_check(world, rng.randint(2, 5) * document.interval + 40, rng)
    listener = world.add_listener(bytes([seed % 250 + 1]) * 32).index
    if rng.random() < 0.5:
        world.unlisted.add(listener)
    for _ in range(2):
        run_and_check(world, rng.randint(1, 60), rng)
        index = rng.randrange(1, len(world.nodes))
        world.kill(index)
        run_and_check(world, rng.randint(1, 3 * document.interval), rng)
        world.restart(index, lost_volume=rng.random() < 0.5)
    faults_end_s = world.true_ms // 1000

    run_and_check(world, CATCH_UP_S, rng)
    for index in world.list_checked():
        fetching = {start for start, _, is_fetching in world.list_gaps(index) if is_fetching}
        assert all(start > faults_end_s for start in fetching), index
    for index in set(world.list_checked()) - world.unlisted:
        assert all(start > faults_end_s for start, _, _ in world.list_gaps(index)), index
