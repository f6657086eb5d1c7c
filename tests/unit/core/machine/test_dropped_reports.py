"""A node replaces a report that its journal has dropped as damaged (SYNC-7)."""

import pytest

from gossip_price.core import events as ev
from gossip_price.network.document import DAY_S
from support.protocol.networks import START, make_network
from support.protocol.prior_history import NEXT_DAY, make_history, start_with_history
from support.protocol.world import World

NETWORK = make_network(4, interval=600)
HISTORY = make_history(NETWORK, range(5))
LOST = NETWORK.record(HISTORY[2])
ROUND = NETWORK.round(2)


def drop(world, record, *, is_stored=True):
    journal = world.nodes[0].journal
    journal.sync()
    del journal.proven[record.id]
    journal.stored.discard(record.id)
    world.give(0, ev.ReportDropped(record.signed.report.round, record.id, is_stored))
    world.run_until_ms(world.true_ms + 1)


def is_in_doubt(world, round_):
    node = world.nodes[0]
    gaps = node.stepper.machine.describe_completeness(world.now(node)).list_all()
    return any(gap.start <= round_ < gap.end for gap in gaps)


@pytest.fixture
def world():
    world = start_with_history(NETWORK, dict.fromkeys(range(4), HISTORY.values()))
    world.run_until(NEXT_DAY + 200)
    assert not is_in_doubt(world, ROUND)
    return world


def test_round_is_in_doubt_until_a_peer_has_supplied_it(world):
    drop(world, LOST)
    assert is_in_doubt(world, ROUND)
    world.run_until(NEXT_DAY + 260)
    assert world.nodes[0].journal.proven[LOST.id].signed.prices == LOST.signed.prices
    assert not is_in_doubt(world, ROUND)


@pytest.mark.parametrize("is_stored", [True, False])
def test_unstored_round_stays_in_doubt_if_no_peer_responds(world, is_stored):
    for index in (1, 2, 3):
        world.kill(index)
    drop(world, LOST, is_stored=is_stored)
    world.run_until(NEXT_DAY + 260)
    assert is_in_doubt(world, ROUND)
    world.close(0)
    world.run_until(NEXT_DAY + 265)
    world.kill(0)
    periods = world.nodes[0].journal.complete.periods
    assert any(start <= ROUND < stop for start, stop in periods) == is_stored
    assert any(start <= START < stop <= START + 2 * DAY_S for start, stop in periods)


def test_report_in_memory_is_journaled_again():
    world = World(make_network(1))
    world.run_rounds(1, spare_s=60)
    journal = world.nodes[0].journal
    record = next(iter(journal.proven.values()))
    votes = dict(journal.votes)
    drop(world, record)
    journal.sync()
    assert journal.proven[record.id].signed.report == record.signed.report
    assert record.id in journal.stored
    assert votes.items() <= journal.votes.items()
