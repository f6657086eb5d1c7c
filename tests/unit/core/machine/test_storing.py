"""Storing reports: writer order, failover, receipts, database outages and rejected rows."""

from __future__ import annotations

from itertools import pairwise

from gossip_price.core.events import DiagnosticKind, ReadDigests, StoreDown, StoreUp
from gossip_price.core.limits import POISON_RETRY_MS, RECEIPT_CHECK_INTERVAL_MS
from gossip_price.core.wire import decode
from gossip_price.proofs.proof import make_rows
from support.protocol.crafted import carries_receipts, get_leaders, get_writers, make_receipt, pack
from support.protocol.networks import START, make_network
from support.protocol.world import PRICE, STORE, World


def get_stored(world: World) -> set[bytes]:
    """Return the ids of the reports that have rows in the database."""
    return {world.network.compute_id(row.report) for row in world.get_rows()}


def test_each_report_costs_one_statement_while_the_first_writer_is_up() -> None:
    world = World(make_network(7), latency_ms=100)
    world.run_rounds(8)
    assert len(world.get_rows()) == 8
    assert world.table.statements == 8


def test_first_ranked_writer_writes_and_publishes_a_receipt() -> None:
    network = make_network(4)
    world = World(network)
    world.run_rounds(4)
    expected = [get_writers(network, network.round(index), range(4))[0] for index in range(4)]
    assert world.server.writers == expected
    writer = world.nodes[expected[0]]
    (receipt, *_) = [
        decode(data).receipts[0] for data in writer.published if carries_receipts(data)
    ]
    assert receipt.store == STORE
    row = world.get_rows()[0]
    assert receipt.ids == (network.compute_id(row.report),)


def test_report_is_stored_in_one_statement_with_a_row_per_pair() -> None:
    network = make_network(4, pairs=("BTC-USD", "ETH-USD", "SOL-USD"))
    world = World(network)
    world.run_rounds(2)
    rows = world.get_rows()
    assert sorted(row.pair for row in rows) == sorted(2 * network.document.pairs)
    assert world.table.statements == 2
    assert len({row.report for row in rows}) == 2
    for row in rows:
        assert row.observed == tuple((address, PRICE) for address in network.document.addresses)


def test_next_writer_takes_over_one_step_after_the_first_fails() -> None:
    network = make_network(4)
    first, second, *_ = get_writers(network, network.round(0), range(4))
    world = World(network)
    world.run_until(START + 30)
    world.kill(first)
    world.run_until(START + 40)
    row = next(row for row in world.get_rows() if row.report.round == START)
    assert world.server.writers[0] == second
    assert 3_000 <= world.table.written_ms[row.id] - row.last_signed_ms - 30_500 <= 3_100
    assert world.table.statements == 1


def test_silent_member_is_no_longer_ranked_as_a_writer() -> None:
    network = make_network(4)
    world = World(network)
    world.run_until(START + 40)
    world.kill(3)
    world.run_until(START + 300)
    assert world.get_writers_known_to(0) == {1, 2}
    late = [row for row in world.get_rows() if row.report.round >= START + 235]
    assert late
    for row in late:
        assert world.table.written_ms[row.id] - row.last_signed_ms < 31_000


def test_member_without_the_same_database_is_not_a_writer() -> None:
    world = World(make_network(4))
    world.run_until(START + 40)
    assert world.get_writers_known_to(0) == {1, 2, 3}
    world.give(2, StoreDown("gone"))
    world.notify_store_up(3, b"T" * 32)
    world.run_until(START + 50)
    assert world.get_writers_known_to(0) == {1}


def test_backlog_from_an_initial_outage_is_stored_without_a_thundering_herd() -> None:
    network = make_network(7)
    world = World(network, store_up=False)
    world.run_until(START + 300)
    assert world.get_rows() == []
    before = {node.index: len(node.journal.proven) for node in world.nodes}
    world.server.start()
    world.run_until(START + 304)
    waiting = [index for index in range(20) if network.round(index) + 31 <= START + 299]
    assert len(waiting) == 18
    stored = {row.report.round for row in world.get_rows()}
    assert stored >= {network.round(index) for index in waiting}
    # One statement for the backlog, and one for each row that settled meanwhile.
    assert world.table.statements <= 2
    assert all(before.values())


def test_everything_is_stored_once_after_a_database_outage() -> None:
    network = make_network(4)
    world = World(network)
    world.run_until(START + 100)
    world.server.stop()
    world.run_until(START + 200)
    world.server.start()
    statements = world.table.statements
    world.run_until(START + 260)
    rounds = [row.report.round for row in world.get_rows()]
    assert rounds == [network.round(index) for index in range(len(rounds))]
    assert len(rounds) >= 15
    # One statement covers the outage's backlog, and later rounds need one each.
    assert world.table.statements - statements <= 7


def test_outage_is_reported_once_at_its_start_and_once_at_its_end() -> None:
    world = World(make_network(4))
    world.run_until(START + 60)
    world.table.up = False  # the next writer detects this before the StoreDown events below
    world.run_until(START + 90)
    for node in world.nodes:
        world.give(node.index, StoreDown("stopped"))
    world.run_until(START + 95)
    for node in world.nodes:
        world.give(node.index, StoreDown("stopped"))
    world.run_until(START + 100)
    world.server.start()
    world.run_until(START + 110)
    for node in world.nodes:
        assert node.get_reasons(DiagnosticKind.STORE_DOWN) == ["stopped"]
        assert len(node.get_diagnostics(DiagnosticKind.STORE_UP)) == 2


def test_late_reconnecting_member_honours_receipts_from_its_outage() -> None:
    network = make_network(4)
    world = World(network, store_up=False)
    world.run_until(START + 120)
    world.table.up = True
    for index, after_s in enumerate((0, 5, 9, 13)):
        world.give(index, StoreUp(STORE), after_ms=after_s * 1000)
    world.run_until(START + 160)
    backlog = {
        network.compute_id(row.report) for row in world.get_rows() if row.report.round < START + 80
    }
    reported = [
        node.index
        for node in world.nodes
        for diagnostic in node.get_diagnostics(DiagnosticKind.STORED)
        if diagnostic.id in backlog and diagnostic.member
    ]
    assert len(backlog) == 6
    assert set(reported) == {0}
    assert world.table.statements <= 5


def test_false_receipts_delay_storing_once_and_never_count_as_stored() -> None:
    network = make_network(4)
    byzantine = 3
    world = World(network, alive=[0, 1, 2], start_s=START - 10)
    receipted: set[bytes] = set()
    for second in range(START, START + 300):
        for node in world.nodes[:3]:
            # Send a receipt as soon as a report settles, and repeat it every ten seconds.
            settled = {diagnostic.id for diagnostic in node.get_diagnostics(DiagnosticKind.SETTLED)}
            if settled - receipted or (second % 10 == 0 and settled):
                receipted |= settled
                world.send(byzantine, pack(make_receipt(network, byzantine, sorted(settled))))
            reported = {diagnostic.id for diagnostic in node.get_diagnostics(DiagnosticKind.STORED)}
            assert reported <= get_stored(world)
        world.run_until(second + 0.1)
    late_ms = [
        world.table.written_ms[row.id] - row.last_signed_ms - 30_000 for row in world.get_rows()
    ]
    assert len(late_ms) >= 17
    assert RECEIPT_CHECK_INTERVAL_MS / 2 < max(late_ms) < RECEIPT_CHECK_INTERVAL_MS + 10_000
    assert max(late_ms[-10:]) < 10_000, "the writer's receipts are ignored by then"
    (false_receipt, *_) = [
        diagnostic
        for node in world.nodes
        for diagnostic in node.get_diagnostics(DiagnosticKind.AUDITED)
        if diagnostic.member
    ]
    assert false_receipt.member == network.document.addresses[byzantine]
    assert all(node.penalized == [] for node in world.nodes)


def test_other_writers_rows_count_as_stored_after_a_receipt_check() -> None:
    world = World(make_network(4), latency_ms=100)
    world.run_until(START + 600)
    rows = [row for row in world.get_rows() if row.report.round < START + 480]
    for node in world.nodes:
        reported = {
            diagnostic.round: diagnostic
            for diagnostic in node.get_diagnostics(DiagnosticKind.STORED)
        }
        assert reported.keys() >= {row.report.round for row in rows}
        written = [diagnostic for diagnostic in reported.values() if diagnostic.member]
        assert 0 < len(written) < len(rows)
        checks = [
            ms for ms, one in node.audits if isinstance(one, ReadDigests) and one.query.rounds
        ]
        assert 0 < len(checks) <= 11
        assert all(later - ms >= RECEIPT_CHECK_INTERVAL_MS for ms, later in pairwise(checks))
    assert world.table.statements == len(world.get_rows())


def test_all_members_journal_a_stored_report_as_stored() -> None:
    """Otherwise the journal could never prune the report."""
    network = make_network(4)
    world = World(network)
    world.run_until(START + 100)
    first = network.compute_id(world.get_rows()[0].report)
    for node in world.nodes:
        assert first in node.journal.stored


def test_ignores_a_receipt_for_another_database() -> None:
    network = make_network(4)
    world = World(network, alive=[0, 1, 2])
    world.run_until(START + 10)
    proven = [record.id for record in world.nodes[0].journal.proven.values()]
    world.send(3, pack(make_receipt(network, 3, proven, store=b"x" * 32)))
    world.run_until(START + 11)
    assert not any(node.get_diagnostics(DiagnosticKind.RECEIPT) for node in world.nodes)
    world.run_until(START + 40)
    (row,) = world.get_rows()
    assert 30_000 <= world.table.written_ms[row.id] - row.last_signed_ms <= 31_000


def test_false_receipts_during_an_outage_delay_storing_by_about_a_minute() -> None:
    network = make_network(4)
    world = World(network, alive=[0, 1, 2], store_up=False)
    world.run_until(START + 40)
    proven = [record.id for record in world.nodes[0].journal.proven.values()]
    world.send(3, pack(make_receipt(network, 3, proven, store=b"x" * 32)))
    world.run_until(START + 60)
    world.server.start()
    world.run_until(START + 60 + RECEIPT_CHECK_INTERVAL_MS // 1000 + 10)
    assert world.get_rows()[0].report.round == START


def test_new_database_gets_the_rows_stored_in_the_old_one() -> None:
    network = make_network(4)
    world = World(network)
    world.run_until(START + 60)
    assert world.get_rows()
    old = set(world.table.rows)
    world.table.back_up_nothing()
    world.table.restore()
    for node in world.nodes:
        world.give(node.index, StoreDown("failover"))
        world.give(node.index, StoreUp(b"T" * 32), after_ms=1_000)
    world.run_until(START + 80)
    # A database with a new id gets a full audit.
    assert old <= set(world.table.rows)


def test_poison_row_is_isolated_by_bisection_and_blocks_no_other_row() -> None:
    network = make_network(4)
    world = World(network, store_up=False)
    world.run_until(START + 150)
    settled = world.nodes[0].get_diagnostics(DiagnosticKind.SETTLED)
    poison = settled[3].id
    record = world.nodes[0].journal.proven[poison]
    (row,) = make_rows(record, network.document, bytes(20))
    world.table.poison.add(row.id)
    world.server.start()
    world.run_until(START + 165)
    assert {diagnostic.id for diagnostic in settled} - {poison} <= get_stored(world)
    alarms = [
        diagnostic
        for node in world.nodes
        for diagnostic in node.get_diagnostics(DiagnosticKind.POISON)
    ]
    assert {diagnostic.id for diagnostic in alarms} == {poison}
    assert {diagnostic.reason for diagnostic in alarms} == {"poison"}
    world.table.poison.clear()
    world.run_until(START + 165 + POISON_RETRY_MS // 1000 + 20)
    assert poison in get_stored(world)
    rounds = [row.report.round for row in world.get_rows()]
    assert len(rounds) == len(set(rounds))


def test_report_without_a_quorum_is_never_stored() -> None:
    network = make_network(4)
    first, second, *_ = get_leaders(network, 0)
    world = World(network, alive=[first])
    world.run_until(START + 2)
    world.send(second, pack(network.signed(members=(first, second))))
    world.run_until(START + 120)
    assert world.get_rows() == []


def test_closing_node_stores_only_settled_reports() -> None:
    network = make_network(4)
    world = World(network, store_up=False)
    world.run_until(START + 80)
    settled = {
        diagnostic.id for diagnostic in world.nodes[2].get_diagnostics(DiagnosticKind.SETTLED)
    }
    assert len(settled) == 4
    world.table.up = True
    world.give(2, StoreUp(STORE))
    world.close(2)
    world.run_until(START + 81)
    assert get_stored(world) == settled
    assert world.nodes[2].stepper.machine.is_drained()
    signed = len(world.nodes[2].get_diagnostics(DiagnosticKind.SIGNED))
    world.run_until(START + 200)
    assert get_stored(world) == settled
    assert len(world.nodes[2].get_diagnostics(DiagnosticKind.SIGNED)) == signed


def test_running_node_is_not_drained() -> None:
    world = World(make_network(4))
    world.run_until(START + 14)
    assert not world.nodes[0].stepper.machine.is_drained()
