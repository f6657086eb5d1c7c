"""`gossip-price export` from a real database and from a node's API, and the pandas example."""

import asyncio
import csv
import json
import socket
import sys
from decimal import Decimal
from pathlib import Path
from types import SimpleNamespace

import pyarrow.parquet as pq
import pytest
import uvicorn
from PIL import Image

from compat.format1.recorded import EPOCH_2, STORED_ROWS, restore_database
from gossip_price.adapters.network_file import read_network, write_network
from gossip_price.adapters.postgres.compaction import compact_batch
from gossip_price.adapters.postgres.migrate import migrate
from gossip_price.cli import export as command
from gossip_price.cli import run
from gossip_price.cli.export import node as node_reader
from gossip_price.cli.output_file import open_output
from gossip_price.cli.verify import stored as stored_rows
from gossip_price.network.document import INTEGER_MAX, NetworkFile
from gossip_price.network.epochs import EpochChain
from gossip_price.network.keys import format_address
from gossip_price.proofs.packed import pack_report
from support.api.api_node import ApiNode
from support.export import exported
from support.export.exported import EPOCHS, FIRST, HANDOVER, REPORTS, ROWS, SECOND, TRUST, export
from support.localnet.live_network import make_environment
from support.postgres.stored_history import store_rows
from support.protocol.networks import make_network

EXAMPLE = Path(__file__).parents[2] / "examples/dataframe.py"
PROVEN = (0, len(ROWS), set())


@pytest.fixture
async def source(postgres_url, sql):
    """The options that select a database with `ROWS`."""
    await store_rows(postgres_url, list(EPOCHS), ROWS)
    handover = [{"signer": format_address(a), "signature": "0x" + b.hex()} for a, b in HANDOVER]
    await sql.execute("UPDATE epochs SET handover = $1 WHERE epoch = 1", json.dumps(handover))
    return "--database", postgres_url


async def pack(sql, *, moved, copied=()):
    """Put the reports at these positions in the packed tier, and remove the `moved` rows."""
    for position in (*moved, *copied):
        network, signed = REPORTS[position]
        one = pack_report(network.record(signed))
        await sql.execute(
            "INSERT INTO packed_reports (round, epoch, root, signatures, width, prices,"
            " lastsigned_time, created_time) VALUES ($1, $2, $3, $4, $5, $6, now(), now())",
            *(one.round, one.epoch, one.root, one.signatures, one.width, one.prices),
        )
        if position in moved:
            await sql.execute("DELETE FROM prices WHERE round = $1", one.round)


async def verify(capsys, *arguments):
    return await asyncio.to_thread(exported.verify, capsys, *arguments)


def read_csv(text):
    return list(csv.DictReader(text.splitlines()))


@pytest.mark.slow
@pytest.mark.parametrize("suffix", ["csv", "jsonl", "parquet"])
async def test_export_is_provable_and_unchanged_by_compaction(
    suffix, source, sql, tmp_path, capsys
):
    before, after = tmp_path / f"before.{suffix}", tmp_path / f"after.{suffix}"
    assert await export(before, *source) == 0
    await pack(sql, moved=(0, 1, 4), copied=(2,))
    assert await export(after, *source) == 0
    assert before.read_bytes() == after.read_bytes()
    assert await verify(capsys, after, *TRUST) == PROVEN
    assert sorted(tmp_path.iterdir()) == [after, before]


async def test_filters_select_exact_prices_of_both_tiers(source, sql, tmp_path):
    await pack(sql, moved=(0, 1))
    times = ("--since", "2027-01-16T01:00:15+01:00", "--until", "2027-01-16 00:00:45")
    path = tmp_path / "prices.parquet"
    assert await export(path, *source, *times, "--pair", "pepe-usd", "--no-proofs") == 0
    rows = pq.read_table(path).to_pylist()
    assert [row.pop("time").timestamp() for row in rows] == [FIRST.round(1), FIRST.round(2)]
    assert rows == [{"pair": "PEPE-USD", "price": Decimal("1234.567890123456789012")}] * 2


async def test_database_without_the_packed_tier_is_exported(source, sql, capsys):
    await sql.execute("ALTER TABLE packed_reports RENAME TO absent")
    assert await export("-", *source) == 0
    assert {row["id"] for row in read_csv(capsys.readouterr().out)} == {
        "0x" + row.id.hex() for row in ROWS
    }


async def test_format1_tables_are_exported_before_and_after_migration(empty_url, tmp_path, capsys):
    await restore_database(empty_url)
    for path in (tmp_path / "before.csv", tmp_path / "after.parquet"):
        assert await export(path, "--database", empty_url) == 0
        assert await verify(capsys, path, "--trust", EPOCH_2) == (0, STORED_ROWS, set())
        await migrate(empty_url)


@pytest.mark.parametrize(
    ("statement", "lost"),
    [
        ("UPDATE prices SET pair = E'=1+1\\x1b[2J' WHERE id = (SELECT min(id) FROM prices)", 1),
        ("UPDATE packed_reports SET prices = set_byte(prices, 5, 7)", 3),
    ],
)
async def test_invalid_row_stops_the_export_or_is_omitted(
    statement, lost, source, sql, tmp_path, capsys
):
    await pack(sql, moved=(4,))
    await sql.execute(statement)
    path = tmp_path / "prices.csv"
    assert await export(path, *source) == 1
    assert not list(tmp_path.iterdir())
    assert await export(path, *source, "--skip-invalid") == 0
    errors = capsys.readouterr().err
    assert f"omitted up to {lost} that failed verification" in errors
    assert "\x1b" not in errors
    assert "=" not in path.read_text()
    assert await verify(capsys, path, *TRUST) == (0, len(ROWS) - lost, set())
    assert (await verify(capsys, *source))[0] == 1


async def test_forged_epoch_is_not_exported(source, tmp_path, sql, capsys):
    forged = make_network(4, seed="forger", network_id=FIRST.document.network_id)
    await store_rows(source[1], [forged.document], forged.many_rows(1))
    path = tmp_path / "prices.csv"
    assert await export(path, *source) == 2
    assert await export(path, *source, *TRUST, "--skip-invalid") == 0
    assert await verify(capsys, path, *TRUST) == PROVEN


async def test_verify_checks_a_packed_report_once(source, sql, capsys, monkeypatch):
    async with sql.transaction():
        await compact_batch(sql, 0, INTEGER_MAX, lambda: asyncio.sleep(0))
    calls = []
    unpack = stored_rows.unpack_report
    monkeypatch.setattr(stored_rows, "unpack_report", lambda *a: calls.append(a) or unpack(*a))
    assert await verify(capsys, *source, *TRUST) == PROVEN
    assert len(calls) == len(REPORTS)


async def test_existing_file_is_replaced_only_by_a_complete_forced_export(
    source, tmp_path, monkeypatch
):
    path = tmp_path / "prices.csv"
    path.write_text("mine")
    assert await export(path, *source) == 2

    def interrupt(rows, epochs):
        yield next(rows)
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(command, "attach_epochs", interrupt)
        assert await export(path, *source, "--force") == 130
    assert [one.read_text() for one in tmp_path.iterdir()] == ["mine"]
    assert await export(path, *source, "--force") == 0
    assert len(read_csv(path.read_text())) == len(ROWS)


def test_file_that_appears_during_the_export_is_kept(tmp_path):
    path = tmp_path / "prices.csv"
    with pytest.raises(FileExistsError), open_output(str(path), force=False):
        path.write_text("mine")
    assert [one.read_text() for one in tmp_path.iterdir()] == ["mine"]


async def test_mistakes_name_the_fix(source, tmp_path, capsys):
    for arguments, message in (
        ([tmp_path / "prices.xlsx"], "end the name with .csv, .jsonl or .parquet"),
        ([tmp_path / "absent/prices.csv"], "No such file or directory; check the path"),
        (["-", "--format", "parquet"], "name a file"),
        (["-", "--pair", "ETH-UDS"], "has ETH-UDS; check the spelling"),
        (["-", "--since", "2027-01-02", "--until", "2027-01-01"], "earlier than --until"),
    ):
        assert await export(*arguments, *source) == 2
        assert message in capsys.readouterr().err


@pytest.fixture
async def node(tmp_path_factory):
    """A node with `ROWS` in its database, served at `node.url`."""
    # The node's journal begins with its network, so this one has to read the database.
    later = make_network(4, start=FIRST.round(100_000))
    node = ApiNode(later, tmp_path_factory.mktemp("node"), chain=EpochChain(list(EPOCHS)))
    node.handovers[FIRST.document.hash] = HANDOVER
    node.table.add(*ROWS)
    server = uvicorn.Server(uvicorn.Config(node.make_app(), log_config=None, ws="none"))
    with socket.create_server(("127.0.0.1", 0)) as listener:
        node.url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        serving = asyncio.create_task(server.serve([listener]))
        yield node
        server.should_exit = True
        await serving
    node.journal.close()


async def test_export_includes_rounds_ahead_of_the_nodes_clock(node, tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(node.recent, "get_end", lambda: (FIRST.round(1), b""))
    path = tmp_path / "prices.jsonl"
    assert await export(path, "--url", node.url) == 0
    assert await verify(capsys, path, *TRUST) == PROVEN


async def test_node_is_exported_page_by_page(node, tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(node_reader, "_PAGE_PRICES", 4)
    monkeypatch.setattr(node_reader, "_PAGE_PRICES_MIN", 1)
    path = tmp_path / "prices.jsonl"
    assert await export(path, "--url", node.url) == 0
    assert await verify(capsys, path, *TRUST) == PROVEN
    options = ("--pair", "ETH-USD,BTC-USD", "--since", "2027-01-16T00:00:30Z")
    assert await export("-", "--url", node.url, *options) == 0
    assert [(int(row["round"]), row["pair"]) for row in read_csv(capsys.readouterr().out)] == [
        (FIRST.round(index), pair) for index in (5, 4, 3, 2) for pair in ("BTC-USD", "ETH-USD")
    ]


async def test_rows_that_the_node_omits_or_cannot_read_fail_the_export(
    node, tmp_path, capsys, monkeypatch
):
    node.table.add(ROWS[4], price="1")
    assert await export(tmp_path / "prices.csv", "--url", node.url) == 1
    node.table.is_up = False
    node.wall_ms += 1_000  # the node reuses a page within a second
    monkeypatch.setattr(node_reader, "ATTEMPTS", 1)
    assert await export(tmp_path / "prices.csv", "--url", node.url) == 2
    assert "status 503" in capsys.readouterr().err
    assert not list(tmp_path.iterdir())


@pytest.fixture
def clock(monkeypatch):
    """The export's clock, at which the first ten rounds must have settled."""
    clock = SimpleNamespace(time=lambda: FIRST.round(9) + SECOND.document.settling_window)
    monkeypatch.setattr(command, "time", clock)
    return clock


def read_summary(capsys):
    """Return the lines that follow the number of prices."""
    _, _, summary = capsys.readouterr().err.partition("gossip-price export: wrote ")
    return [line.strip() for line in summary.splitlines()[1:]]


@pytest.mark.parametrize("suffix", ["csv", "jsonl", "parquet"])
async def test_summary_names_the_lost_periods_from_a_database_and_a_node(
    suffix, source, sql, node, clock, tmp_path, capsys
):
    lost = [FIRST.round(index) for index in (0, 2, 3)]  # on both sides of the epoch change
    await sql.execute("DELETE FROM prices WHERE round = ANY($1)", lost)
    node.table.rows.clear()
    node.table.add(*(row for row in ROWS if row.report.round not in lost))
    for options in (source, ("--url", node.url)):
        assert await export(tmp_path / f"prices.{suffix}", "--force", *options) == 0
        assert read_summary(capsys) == [
            "range: 2027-01-16T00:00:00Z until 2027-01-16T00:02:30Z",
            "scheduled rounds without a row: 7 of 10",
            "longest periods without a row:",
            "2027-01-16T00:01:30Z until 2027-01-16T00:02:30Z (1m, 4 rounds)",
            "2027-01-16T00:00:30Z until 2027-01-16T00:01:00Z (30s, 2 rounds)",
            "2027-01-16T00:00:00Z until 2027-01-16T00:00:15Z (15s, 1 round)",
        ]
        limits = (f"--since={FIRST.round(4)}", f"--until={FIRST.round(6)}")
        assert await export("-", *options, *limits, "--no-proofs") == 0
        assert read_summary(capsys) == [
            "range: 2027-01-16T00:01:00Z until 2027-01-16T00:01:30Z",
            "scheduled rounds without a row: 0 of 2",
        ]


async def test_compacted_round_without_the_selected_pair_has_no_row(source, sql, clock, capsys):
    await store_rows(source[1], list(EPOCHS), SECOND.rows(SECOND.signed(3, prices=(1, 0, 1))))
    async with sql.transaction():
        await compact_batch(sql, 0, INTEGER_MAX, lambda: asyncio.sleep(0))
    for pairs, missing in (("ETH-USD", 4), ("ETH-USD,BTC-USD", 3)):
        assert await export("-", *source, "--pairs", pairs) == 0
        assert f"scheduled rounds without a row: {missing} of 10" in read_summary(capsys)


async def test_omitted_round_is_counted_and_a_failed_export_has_no_summary(
    source, sql, clock, capsys
):
    await sql.execute("UPDATE prices SET price = 1 WHERE round = $1", FIRST.round(2))
    assert await export("-", *source) == 1
    assert "without a row" not in capsys.readouterr().err
    assert await export("-", *source, "--skip-invalid") == 0
    assert "scheduled rounds without a row: 5 of 10" in read_summary(capsys)


async def test_rounds_that_settle_during_the_export_are_not_missing(
    source, clock, capsys, monkeypatch
):
    open_source = command._open_source

    def open_slowly(*arguments):
        clock.time = lambda: FIRST.round(1_000)
        return open_source(*arguments)

    monkeypatch.setattr(command, "_open_source", open_slowly)
    assert await export("-", *source) == 0
    assert "scheduled rounds without a row: 4 of 10" in read_summary(capsys)


async def test_format1_rounds_are_counted_by_their_own_epochs(empty_url, capsys):
    await restore_database(empty_url)
    for _ in ("before the migration", "after it"):
        assert await export("-", "--database", empty_url, "--until=1798197520") == 0
        # Seven rounds of 5 s, of which the last three are stored, and three of 10 s.
        assert read_summary(capsys) == [
            "range: 2026-12-25T11:17:35Z until 2026-12-25T11:18:40Z",
            "scheduled rounds without a row: 6 of 10",
            "longest periods without a row:",
            "2026-12-25T11:17:35Z until 2026-12-25T11:17:55Z (20s, 4 rounds)",
            "2026-12-25T11:18:20Z until 2026-12-25T11:18:40Z (20s, 2 rounds)",
        ]
        await migrate(empty_url)


@pytest.mark.slow
async def test_example_prints_candles_and_draws_a_plot(node, tmp_path):
    image = tmp_path / "prices.png"
    example = await asyncio.create_subprocess_exec(
        *(sys.executable, EXAMPLE, node.url, "ETH-USD", image, *TRUST),
        stdout=asyncio.subprocess.PIPE,
        env=make_environment(),
    )
    output, _ = await example.communicate()
    assert example.returncode == 0
    assert output.count(b"2950.6046") == 8  # two candles
    with Image.open(image) as plot:
        assert len(plot.getcolors(1 << 16)) > 2


async def test_network_file_is_updated_from_a_node(node, tmp_path):
    write_network(path := tmp_path / "network.json", NetworkFile((FIRST.document,)))
    assert await asyncio.to_thread(run, ["network", "update", str(path), "--url", node.url]) == 0
    assert read_network(path).epochs == tuple(EPOCHS)
