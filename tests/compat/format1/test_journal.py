"""The release's journals are migrated, and their pending reports reach the database."""

import asyncio
import sqlite3
from contextlib import closing

import msgspec
import pytest

from compat.format1.recorded import NETWORK, PENDING_REPORTS, STORED_ROWS, verify
from gossip_price.adapters.journal import schema as journal_schema
from gossip_price.adapters.journal.format1_backlog import store_format1_backlog
from gossip_price.adapters.journal.store import SqliteJournal
from gossip_price.adapters.keyfiles import read_key
from gossip_price.adapters.network_file import read_network
from gossip_price.adapters.postgres.migrate import migrate
from gossip_price.adapters.signer import LocalSigner
from gossip_price.core.events import UNKNOWN_VOTE, Backdate
from gossip_price.legacy.journal import Format1Pruner, read_pending, resume
from gossip_price.network.epochs import EpochChain
from gossip_price.ports import JournalError

FORMAT1 = read_network(NETWORK).format1


def open_journal(data, owner="node-1"):
    address = LocalSigner(read_key(data / owner / "signing.key")).address
    chain = EpochChain([FORMAT1[-1].successor])
    path = data / "node-1/journal.sqlite"
    return closing(SqliteJournal(path, address=address, chain=chain, now_ms=0))


def query(data, *statements):
    with closing(sqlite3.connect(data / "node-1/journal.sqlite")) as connection:
        return [connection.execute(statement).fetchall() for statement in statements]


def test_votes_reports_and_peers_are_kept(data):
    *before, peers = query(
        data, "SELECT * FROM votes", "SELECT * FROM proven", "SELECT * FROM peers"
    )
    assert all([*before, peers])
    for _ in range(2):
        with open_journal(data) as journal:
            assert journal.load_peers() == {
                peer: tuple(msgspec.msgpack.decode(addresses)) for peer, addresses in peers
            }
    assert query(data, "SELECT * FROM format1_votes", "SELECT * FROM format1_proven") == before


def test_pruning_keeps_only_the_pending_reports(data):
    [pending] = query(data, "SELECT * FROM proven WHERE stored < 2")
    with open_journal(data) as journal, journal.transaction() as connection:
        pruner = Format1Pruner()
        while pruner.prune(connection, 3):
            pass
    assert pending
    assert query(data, "SELECT * FROM format1_votes", "SELECT * FROM format1_proven") == [
        [],
        pending,
    ]


def test_rounds_with_a_format_1_vote_are_before_the_signing_cutoff(data):
    [[(voted,)]] = query(data, "SELECT max(round) FROM votes")
    with open_journal(data) as journal:
        assert journal.load().journal_created_ms == voted * 1000 + 1


def test_the_journaled_epoch_still_guards_against_an_outdated_network_file(data):
    with open_journal(data) as journal:
        state = journal.load()
    assert resume(state, FORMAT1).epoch is None
    assert resume(state, FORMAT1[:1]).epoch.hash == FORMAT1[1].hash


def test_migrations_apply_in_order_and_atomically(data, monkeypatch):
    schema = ("PRAGMA user_version", "SELECT sql FROM sqlite_schema")
    before = query(data, *schema)
    version = max(journal_schema.MIGRATIONS) + 1
    monkeypatch.setitem(journal_schema.MIGRATIONS, version, ("DROP TABLE missing",))
    with pytest.raises(JournalError, match="no such table"):
        open_journal(data)
    assert query(data, *schema) == before
    monkeypatch.setitem(journal_schema.MIGRATIONS, version, ("ALTER TABLE handovers ADD added",))
    with open_journal(data):
        pass
    assert query(data, "PRAGMA user_version", "SELECT added FROM handovers") == [[(version,)], []]


def test_another_members_journal_is_not_migrated(data):
    with pytest.raises(JournalError, match="belongs to address"):
        open_journal(data, owner="node-2")
    assert query(data, "PRAGMA user_version") == [[(1,)]]


async def test_pending_reports_are_stored_once_the_database_is_migrated(
    data, database, empty_url, capsys, caplog
):
    await database.execute("DELETE FROM epochs WHERE epoch = 2")
    with open_journal(data) as journal:
        async with asyncio.timeout(60), asyncio.TaskGroup() as tasks:
            tasks.create_task(store_format1_backlog(journal, FORMAT1, lambda: empty_url, bytes(20)))
            while "format1_reports_pending" not in caplog.messages:  # noqa: ASYNC110 - polls the log
                await asyncio.sleep(0.01)
            await migrate(empty_url)
        with journal.transaction() as connection:
            assert read_pending(connection, FORMAT1, b"") == {}
    result = await verify(capsys, "--database", empty_url, "--trust", FORMAT1[1].hash.hex())
    assert result == (0, STORED_ROWS + PENDING_REPORTS, set())


def test_rounds_with_a_format_1_vote_stay_refused_if_the_cutoff_is_lowered(data):
    """The cutoff is in the future, and so gets lowered, if the release voted with a fast clock."""
    [voted] = query(data, "SELECT DISTINCT round FROM votes ORDER BY round")
    with open_journal(data) as journal:
        journal.write([Backdate(0, 0)])
    with open_journal(data) as journal:
        assert {journal.read_vote(round_) for (round_,) in voted} == {UNKNOWN_VOTE}
        assert journal.load().pruned_before == voted[-1][0] + 1
        assert journal.read_vote(voted[-1][0] + 1) is None


def test_pending_report_with_a_flipped_bit_is_not_offered_for_storage(data):
    with open_journal(data) as journal, journal.transaction() as connection:
        id_, intact = read_pending(connection, FORMAT1, b"").popitem()
        select = "SELECT entry FROM format1_proven WHERE id = ?"
        (entry,) = connection.execute(select, (id_,)).fetchone()
        for place in range(len(entry)):
            flipped = bytearray(entry)
            flipped[place] ^= 1 << place % 8
            connection.execute("UPDATE format1_proven SET entry = ? WHERE id = ?", (flipped, id_))
            batch = read_pending(connection, FORMAT1, b"")
            found = batch.pop(id_)
            assert found is None or found.report == intact.report
            assert found is None or set(found.signatures) <= set(intact.signatures)
            assert all(batch.values())
