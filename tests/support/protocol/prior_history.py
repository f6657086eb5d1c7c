"""Helpers that start nodes with journals that already contain proven reports."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping

from gossip_price.network.document import DAY_S
from gossip_price.proofs.types import SignedReport
from support.protocol.networks import PRICE, START, SampleNetwork
from support.protocol.world import World

#: A start time at which all rounds of the first day are closed.
NEXT_DAY: int = START + DAY_S + 3_600


def make_history(
    network: SampleNetwork, rounds: Iterable[int], members: tuple[int, ...] = (0, 1, 2)
) -> dict[int, SignedReport]:
    """Return a report signed by `members` for each round index in `rounds`."""
    return {number: network.signed(number, PRICE + number, members) for number in rounds}


def preload_journal(
    world: World, index: int, reports: Iterable[SignedReport], *, stored: bool = True
) -> None:
    """Add proven reports to the journal of a node that is not running."""
    journal = world.nodes[index].journal
    for signed in reports:
        document = world.chain.find(signed.report.epoch)
        assert document is not None
        # A restarted node restores only reports that have a quorum.
        assert len(signed.signatures) >= document.minimum_signers
        record = world.network.record(signed)
        journal.proven[record.id] = record
        if stored:
            journal.stored.add(record.id)


def start_with_history(
    network: SampleNetwork,
    pasts: Mapping[int, Collection[SignedReport]],
    *,
    world: World | None = None,
) -> World:
    """Start each node in `pasts` with the given reports in its journal, and return the world."""
    world = world or World(network, start_s=NEXT_DAY, alive=[], journal_age_s=10 * DAY_S)
    for index, reports in pasts.items():
        preload_journal(world, index, reports)
        world.begin(index)
    return world


def get_proven_signers(world: World, index: int) -> dict[bytes, frozenset[int]]:
    """Return the signers of each proven report in a node's journal, by report id."""
    return {
        id_: frozenset(signature.member for signature in record.signed.signatures)
        for id_, record in world.nodes[index].journal.proven.items()
    }
