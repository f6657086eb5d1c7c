"""The wiring of real nodes: what they delete, serve and trust."""

from __future__ import annotations

import asyncio
import json
import re
import sqlite3
import time
from contextlib import closing

import pytest
from msgspec import structs

from gossip_price.adapters.clock import SystemClock
from gossip_price.adapters.journal.store import SqliteJournal
from gossip_price.adapters.keyfiles import write_key
from gossip_price.adapters.network_file import write_network
from gossip_price.adapters.sources.unchanged_file import UnchangedFile
from gossip_price.cli import run
from gossip_price.core.events import StoredRecord
from gossip_price.formats.rfc3339 import format_s
from gossip_price.network.document import DAY_S, NetworkFile
from gossip_price.network.epochs import EpochChain
from support.localnet.live_network import DEADLINE_S, find_free_ports
from support.localnet.replica import Replica
from support.postgres.stored_history import store_rows
from support.protocol.networks import PRICE, make_network
from support.sources.canned_server import CannedServer, make_response

pytestmark = pytest.mark.slow

START = (int(time.time()) // DAY_S - 40) * DAY_S
NETWORK = make_network(1, interval=1, settle=1, skew=1, start=START)
#: The real command, except that maintenance does not wait for minutes.
PROGRAM = """
from gossip_price.__main__ import main
from gossip_price.adapters.postgres import maintenance
maintenance.FIRST_S, maintenance.EVERY_S = 0, 1
main()
"""


def read_metric(response, name):
    found = re.search(rf"^gossip_price_{name} (.+)$", response.text, re.MULTILINE)
    return found and float(found[1])


@pytest.fixture
def nodes(tmp_path):
    """A replica, a member and the member's settings. No round has a price."""
    write_network(tmp_path / "network.json", NetworkFile((NETWORK.document,)))
    write_key(tmp_path / "signing.key", NETWORK.signing_secrets[0])
    write_key(tmp_path / "identity.key", NETWORK.identity_secrets[0])
    shared = {"GP_NETWORK_FILE": str(tmp_path / "network.json"), "GP_BOOTSTRAPADDR": ""}
    port = find_free_ports(2)
    replica, member = (Replica(shared, tmp_path / str(n), port + n) for n in range(2))
    settings = {
        "GP_SIGNINGKEY_FILE": str(tmp_path / "signing.key"),
        "GP_IDENTITYKEY_FILE": str(tmp_path / "identity.key"),
        "GP_SOURCES": f'[{{"name": "none", "url": "{member.url}/{{pair}}", "path": ["last"]}}]',
    }
    return replica, member, settings


async def test_only_members_maintain_the_database_and_all_nodes_serve_it(
    nodes, postgres_url, sql, tmp_path
):
    replica, member, settings = nodes
    # Ten daily prices that end a month ago, as if every clock had jumped ahead.
    old = [row for day in range(10) for row in NETWORK.many_rows(1, first=day * DAY_S)]
    await store_rows(postgres_url, [NETWORK.document], old)
    (tmp_path / "url").write_text(postgres_url)
    policy = {"GP_COMPACT_AFTER": "1d", "GP_RETENTION": "8d"}
    settings |= policy | {"GP_DATABASEURL": postgres_url, "GP_JOURNAL_MAX_SIZE": "64Mi"}
    # The replica has the writer's role and policy, so only its wiring keeps it from deleting.
    with replica.run(program=PROGRAM, GP_DATABASEURL_FILE=str(tmp_path / "url"), **policy):
        replica.wait_for("/livez")
        with member.run(program=PROGRAM, **settings):
            metrics = member.wait_for("/metrics")
            assert 32 * 2**20 < read_metric(metrics, "journal_capacity_bytes") <= 64 * 2**20
            async with asyncio.timeout(DEADLINE_S):
                while await sql.fetchval("SELECT count(*) FROM prices"):  # noqa: ASYNC110  # polls
                    await asyncio.sleep(0.1)
            kept = await sql.fetchval("SELECT array_agg(round ORDER BY round) FROM packed_reports")
            assert kept == [row.report.round for row in old[1:]]
            assert read_metric(member.wait_for("/metrics"), "database_size_bytes")
            assert read_metric(replica.wait_for("/metrics"), "database_size_bytes") is None

            missed = NETWORK.many_rows(1, first=int(time.time()) + 1 - START)
            await store_rows(postgres_url, [NETWORK.document], missed)
            for node in (replica, member):
                node.wait_for("/api/v1/prices", lambda got: missed[0].id.hex() in got.text)
                chart = node.wait_for("/api/v1/candles?pair=ETH-USD&resolution=1d").json()
                assert len(chart["candles"]) == len(old) + 1


def write_journal(path, network, records):
    """Create member 0's journal, as if it had existed since the network's first round."""
    journal = SqliteJournal(
        path,
        address=network.document.addresses[0],
        chain=EpochChain([network.document]),
        now_ms=network.document.start * 1000,
    )
    journal.write(records)
    journal.close()


def test_a_member_without_a_database_reports_no_backlog_after_a_restart(nodes):
    _, member, settings = nodes
    record = NETWORK.record(NETWORK.signed(int(time.time()) - 3_600 - START))
    write_journal(member.log.with_name("journal.sqlite"), NETWORK, [record])
    with member.run(**settings):
        member.wait_for("/api/v1/status", lambda got: got.json().get("settledRound"))
        metrics = member.wait_for("/metrics")
    assert read_metric(metrics, "unstored_oldest_age_seconds") == 0
    assert read_metric(metrics, "unstored_reports") == 0


async def test_member_continues_the_timers_that_it_saved_at_shutdown(nodes):
    _, member, settings = nodes

    def run_until(path, text):
        with member.run(**settings):
            member.wait_for(path, lambda got: got.is_success and text in got.text)

    async with CannedServer.start() as server:
        url = server.serve("/frozen", make_response('{"last": 42}'))
        settings["GP_SOURCES"] = json.dumps([{"name": "frozen", "url": url, "path": ["last"]}])
        await asyncio.to_thread(run_until, "/api/v1/prices/latest?pair=ETH-USD&state=proven", "42")
        file = UnchangedFile(member.log.with_name("journal.sqlite.unchanged"), SystemClock())
        file.record.shift(-2 * 3_600_000)
        await file.aclose()
        await asyncio.to_thread(run_until, "/api/v1/status", "no price has changed for 2")


@pytest.mark.parametrize("is_stored", [True, False])
async def test_damaged_report_is_dropped_and_the_others_are_served_and_stored(
    nodes, postgres_url, sql, is_stored
):
    _, member, settings = nodes
    first = int(time.time()) - 3_600 - START
    records = [NETWORK.record(NETWORK.signed(first + n, PRICE + n)) for n in range(3)]
    rows = [row for record in records for row in NETWORK.rows(record.signed)]
    stored = [StoredRecord(record.id) for record in records if is_stored]
    await store_rows(postgres_url, [NETWORK.document], rows[: len(stored)])
    path = member.log.with_name("journal.sqlite")
    write_journal(path, NETWORK, [*records, *stored])
    prices = records[1].signed.prices
    path.write_bytes(path.read_bytes().replace(prices, bytes([prices[0] ^ 1]) + prices[1:]))
    # The database has its own copy of a stored report.
    expected = {f"0x{row.id.hex()}" for row in (rows if is_stored else rows[::2])}

    def has_expected(got):
        return {price["id"] for price in got.json().get("prices", ())} == expected

    with member.run(**settings, GP_DATABASEURL=postgres_url):
        member.wait_for("/api/v1/prices", has_expected)
        async with asyncio.timeout(DEADLINE_S):
            while {id_ for (id_,) in await sql.fetch("SELECT id FROM prices")} != expected:  # noqa: ASYNC110  # polls
                await asyncio.sleep(0.1)
        member.wait_for("/api/v1/status", lambda got: "found a damaged report" in got.text)
    assert member.log.read_text().count("report_damaged") == 1


async def test_export_of_old_history_warns_only_of_rounds_that_the_member_missed(
    nodes, postgres_url, tmp_path, capsys
):
    _, member, settings = nodes
    network = make_network(4, interval=600, start=START, pairs=("ETH-USD", "THIN-USD"))
    write_network(tmp_path / "network.json", NetworkFile((network.document,)))
    for name, secrets in (
        ("signing", network.signing_secrets),
        ("identity", network.identity_secrets),
    ):
        (tmp_path / f"{name}.key").write_text(secrets[0].hex())
    # The thin pair has a price in the first round alone, and the member missed the fourth round.
    reports = [network.signed(n, prices=(PRICE, 0 if n else PRICE)) for n in range(3)]
    rows = [row for signed in reports for row in network.rows(signed)]
    await store_rows(postgres_url, [network.document], rows)
    journal = member.log.with_name("journal.sqlite")
    records = [network.record(signed) for signed in reports]
    write_journal(journal, network, [*records, *(StoredRecord(one.id) for one in records)])

    async def export(rounds):
        options = ("--url", member.url, "--pairs=THIN-USD", f"--until={START + 600 * rounds}")
        assert await asyncio.to_thread(run, ["export", "-", "--jobs=1", *options]) == 0
        output = capsys.readouterr()
        assert output.out.count(",THIN-USD,") == 1
        return re.findall(r"may lack the rounds from (\S+)", output.err)

    def has_recognised_its_database(response):
        """Until then, the member doubts its whole history. The gaps come from a cached snapshot."""
        status = response.json()
        return status["database"]["reachable"] and all(
            gap["start"] > START for gap in status["gaps"]
        )

    for _ in range(2):
        with member.run(**settings, GP_DATABASEURL=postgres_url):
            member.wait_for("/api/v1/status", has_recognised_its_database)
            assert await export(3) == []
            assert await export(4) == [format_s(START + 600 * 3)]
        # After a week of further rounds, the journal would have pruned these reports.
        with closing(sqlite3.connect(journal)) as connection, connection:
            connection.execute("DELETE FROM proven")


def test_a_member_without_a_database_guards_its_epochs_and_journal(nodes, tmp_path):
    replica, member, settings = nodes
    path = tmp_path / "network.json"
    first = NETWORK.document
    second = NETWORK.follow(start_index=50 * DAY_S).document
    impostor = structs.replace(first.members[0], peer_id=replica.peer_id)
    with member.run(**settings):
        member.wait_for("/livez")
        since_s = int(time.time()) + 1
        write_network(path, NetworkFile((first, structs.replace(second, members=(impostor,)))))
        member.wait_for("/livez", lambda _: "this node's peer ID is" in member.log.read_text())
        write_network(path, NetworkFile((first, second)))
        member.wait_for("/api/v1/epochs", lambda got: second.hash.hex() in got.text)
        # By then, a node with an unavailable database would refuse to list the lost round.
        time.sleep(max(0, since_s + first.settle + first.skew - time.time()))
        member.wait_for(f"/api/v1/prices?from={format_s(since_s)}")
    write_network(path, NetworkFile((first,)))
    for keys, error in ((settings, "cannot be rolled back"), ({}, "belongs to address")):
        with member.run(**keys) as process:
            assert process.wait(DEADLINE_S)
        assert error in member.log.read_text()
