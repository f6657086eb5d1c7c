"""`verify` checks the rows of a report together, with the result that each row has on its own."""

import csv
import json
import os
import random

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from gossip_price.cli import run, workers
from gossip_price.cli.verify import files
from gossip_price.cli.verify.reports import match_report
from gossip_price.formats import export_rows, records
from gossip_price.formats.export_rows import COLUMNS
from gossip_price.proofs.merkle import PriceTree, compute_leaves
from gossip_price.proofs.notation import format_price
from gossip_price.proofs.types import PRICE_MAX, Report, compute_price_id
from support.export.exported import verify, write
from support.protocol.networks import make_network

PAIRS = tuple(f"C{number}-USD" for number in range(6))
NETWORK = make_network(4, pairs=PAIRS)
PRICES = (10**18, 2_950_604_600 * 10**12, 0, 1, PRICE_MAX, 1_234_567_890_123_456_789_012)
#: Two reports, each without a price for one pair.
ROWS = [row for index in range(2) for row in NETWORK.rows(NETWORK.signed(index, prices=PRICES))]
EPOCHS = {NETWORK.document: None}
TRUST = ("--trust", NETWORK.document.hash.hex())


@pytest.fixture
def table(tmp_path):
    """The exported `ROWS` as dictionaries of text."""
    with write(tmp_path / "original.csv", ROWS, EPOCHS).open() as file:
        return list(csv.DictReader(file))


def save(path, rows):
    if path.suffix == ".parquet":
        pq.write_table(pa.Table.from_pylist(rows), path)
    elif path.suffix == ".jsonl":
        path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    else:
        with path.open("w") as file:
            csv.writer(file).writerows([list(rows[0]), *(row.values() for row in rows)])
    return path


@pytest.fixture
def compare(capsys, monkeypatch):
    """Verify a file by report and row by row, require equal results, and return the exit code."""

    def check(path, rows_max, options):
        monkeypatch.setattr(records, "RECORD_ROWS_MAX", rows_max)
        code = run(["verify", str(path), "--json", "--jobs", "1", *options])
        return code, json.loads(capsys.readouterr().out) | {"seconds": 0}

    def both(path, options=TRUST):
        result = check(path, len(ROWS) + 1, options)
        assert result == check(path, 1, options)
        return result[0]

    return both


def list_changes(rng, cell, others):
    """Return other values for a cell. Some of them are only another notation."""
    at = rng.choice([at for at, letter in enumerate(cell + "0") if letter.isdigit()])
    digit = rng.choice("0123456789".replace(cell[at : at + 1] or "0", ""))
    return [
        cell[:at] + digit + cell[at + 1 :],
        rng.choice([one for one in others if one != cell] or ["x"]),
        cell.rpartition(" ")[0],
        rng.choice([cell + "0", cell.upper(), cell.replace(" ", "  "), f"{cell} {cell}"]),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("column", COLUMNS)
@pytest.mark.parametrize("suffix", ["csv", "jsonl"])
def test_changed_cell_has_the_same_result_as_alone(suffix, column, table, compare, tmp_path):
    rng, codes = random.Random(suffix + column), set()  # noqa: S311  # not a secret
    at = rng.choice((6, 7, 8))
    for cell in list_changes(rng, table[at][column], [row[column] for row in table]):
        # A change to all rows keeps them together even if the column is a shared one.
        for changed in ([at], range(5, 10)):
            rows = [row | {column: cell} if n in changed else row for n, row in enumerate(table)]
            codes.add(compare(save(tmp_path / f"changed.{suffix}", rows)))
    assert codes - {0}


@pytest.mark.parametrize("column", ["time", "price", "signatures"])
def test_parquet_rows_are_not_covered_by_their_neighbours(column, table, compare, tmp_path):
    table[7][column] = "1"
    assert compare(save(tmp_path / "changed.parquet", table)) != 0


@pytest.mark.parametrize("cell", [None, 1, ["C1-USD", "1"]])
@pytest.mark.parametrize("column", ["signed", "proof", "round"])
def test_json_cell_of_another_type_is_refused(column, cell, table, compare, tmp_path):
    table[7][column] = cell
    assert compare(save(tmp_path / "changed.jsonl", table)) != 0


def test_json_rows_with_other_columns_or_notations_are_not_joined(table, compare, tmp_path):
    path = tmp_path / "changed.jsonl"
    round_ = table[7]["round"]
    lines = save(path, table).read_text().replace(f'"{round_}"', round_).splitlines()
    lines[7] = lines[7].replace(f": {round_}", f": {round_}.{'0' * 200}")
    path.write_text("\n".join(lines))
    assert compare(path) == 2
    del table[5]["price"]
    table[7]["price"] = "2"
    assert compare(save(path, table)) == 1


def test_any_selection_and_order_of_rows_is_proven(table, compare, tmp_path):
    rng = random.Random(1)  # noqa: S311  # not a secret
    for count in (2, 4, 5, 5):
        rows = table[:1] + rng.sample(table[5:], count) + rng.choices(table, k=2)
        assert compare(save(tmp_path / "some.csv", rows)) == 0


def test_untrusted_epoch_is_reported_for_the_same_row(table, compare, tmp_path):
    for rows in (table, table[::-1]):
        assert compare(save(tmp_path / "prices.csv", rows), ("--trust", "11" * 32)) == 2


def test_rows_of_another_tree_are_not_matched():
    columns, report = make_columns(PAIRS[:2], (1, 2))
    assert match_report(columns, report, NETWORK.document)
    other = Report(report.epoch, report.round, ROWS[0].report.prices)
    assert match_report(make_columns(PAIRS[:2], (1, 2), other)[0], other, NETWORK.document) is None


@pytest.mark.parametrize(
    ("pair", "amount"), [("OTHER-USD", 1), (PAIRS[1], PRICE_MAX + 1), (PAIRS[1], 0)]
)
def test_signed_report_with_an_invalid_price_is_not_matched(pair, amount):
    columns, report = make_columns((PAIRS[0], pair), (1, amount))
    assert match_report(columns, report, NETWORK.document) is None


def make_columns(pairs, amounts, report=None):
    """Return consistent columns for any prices, and by default a report that has their root."""
    tree = PriceTree(compute_leaves(pairs, amounts))
    report = report or Report(NETWORK.document.hash, ROWS[0].report.round, tree.root)
    id_ = report.compute_id(NETWORK.document.separator)
    return {
        "signed": [f"{pair} {format_price(one)}" for pair, one in zip(pairs, amounts, strict=True)],
        "id": ["0x" + compute_price_id(id_, leaf).hex() for leaf in tree.leaves],
        "proof": tree.format_proofs(" "),
    }, report


@pytest.mark.parametrize("suffix", ["csv", "jsonl", "parquet"])
def test_whole_report_is_parsed_once(suffix, tmp_path, capsys, monkeypatch):
    parsed = []
    read_row = files.read_row
    monkeypatch.setattr(files, "read_row", lambda row: parsed.append(row) or read_row(row))
    path = write(tmp_path / f"prices.{suffix}", ROWS, EPOCHS)
    assert verify(capsys, path, *TRUST) == (0, len(ROWS), set())
    assert len(parsed) == 2


@pytest.mark.parametrize("is_whole", [True, False])
def test_only_incomplete_reports_start_workers(is_whole, tmp_path, capsys, monkeypatch):
    network = make_network(4, pairs=tuple(f"C{number:03}-USD" for number in range(100)))
    reports = [network.rows(network.signed(index, prices=(1,) * 100)) for index in range(8)]
    rows = [row for report in reports for row in (report if is_whole else report[1:])]
    monkeypatch.setattr(export_rows, "REPEATED_CHARS_MAX", 0)  # only the first row has epochs
    path = write(tmp_path / "prices.csv", rows, {network.document: None})
    monkeypatch.setattr(files, "BATCH_ROWS", 11)
    monkeypatch.setattr(workers, "INLINE_BATCHES", 3)
    before = os.times().children_user
    trust = ("--trust", network.document.hash.hex())
    assert verify(capsys, path, "--jobs", "2", *trust) == (0, len(rows), set())
    assert (os.times().children_user == before) == is_whole


@pytest.mark.parametrize(("limit", "value"), [("RECORD_ROWS_MAX", 3), ("RECORD_CHARS_MAX", 2_500)])
def test_records_are_bounded(limit, value, table, tmp_path, monkeypatch):
    monkeypatch.setattr(records, limit, value)
    with records.open_records(str(save(tmp_path / "same.csv", table[-1:] * 9))) as found:
        assert [len(record.places) for record in found] == [3, 3, 3]


def test_oversized_cell_is_refused_within_a_report(table, capsys, tmp_path):
    table[7]["price"] += "0" * records.CELL_CHARS_MAX
    error = verify(capsys, save(tmp_path / "large.csv", table))[2]
    assert "line 9: price is larger than the limit" in error
