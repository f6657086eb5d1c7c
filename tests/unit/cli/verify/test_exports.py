"""`gossip-price verify` on exports, as written and as other tools save them again."""

import io
import os
import sys

import pandas as pd
import pytest

from gossip_price.cli import run, workers
from gossip_price.cli.verify import files
from gossip_price.formats import csv_rows, export_rows
from support.export.exported import ROWS, SECOND, TRUST, verify, write
from support.protocol.networks import make_network

FORMATS = ("csv", "jsonl", "parquet")
PROVEN = (0, len(ROWS), set())


def load(path, **options):
    if path.suffix == ".parquet":
        return pd.read_parquet(path)
    if path.suffix == ".csv":
        return pd.read_csv(path, **options)
    return pd.read_json(path, lines=True, **options)


def resave(path, change=lambda frame: frame):
    frame = change(load(path, dtype={"price": str}))
    if path.suffix == ".jsonl":
        frame.to_json(path, orient="records", lines=True)
    else:
        getattr(frame, f"to_{path.suffix[1:]}")(path)
    return path


@pytest.fixture(params=FORMATS)
def exported(request, tmp_path):
    return write(tmp_path / f"prices.{request.param}")


def test_export_is_proven_from_either_epoch_and_only_for_its_network(exported, capsys):
    for network, code in ((SECOND, 0), (make_network(4, seed="other"), 2)):
        assert verify(capsys, exported, "--trust", network.document.hash.hex())[0] == code
    assert verify(capsys, exported, *TRUST) == PROVEN


def test_standard_input_takes_each_format(exported, capsys, monkeypatch):
    with exported.open() as file:
        monkeypatch.setattr("sys.stdin", file)
        assert verify(capsys, "-", *TRUST) == PROVEN


def test_reordered_rows_and_a_filter_by_pair_are_proven(exported, capsys):
    assert verify(capsys, resave(exported, lambda frame: frame[::-1]), *TRUST) == PROVEN
    resave(exported, lambda frame: frame[frame["pair"] == "ETH-USD"])
    assert verify(capsys, exported, *TRUST) == (0, 6, set())


def test_rows_without_their_epochs_need_the_original_export(exported, capsys, tmp_path):
    original = write(tmp_path / f"original{exported.suffix}")
    resave(exported, lambda frame: frame.tail(4))
    assert verify(capsys, exported, *TRUST) == (2, 4, {"unknown_epoch"})
    assert verify(capsys, exported, *TRUST, "--epochs", original) == (0, 4, set())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"price": "2950.6047"}, "column_mismatch"),
        ({"price": "2950.6"}, "column_mismatch"),
        ({"price": ""}, "column_mismatch"),
        ({"pair": "BTC-USD"}, "column_mismatch"),
        ({"time": "2027-01-16T00:00:01Z"}, "wrong_time"),
        ({"price": "1", "signed": "ETH-USD 1"}, "wrong_root"),
        ({"round": "1800057615"}, "wrong_id"),
        ({"signatures": ""}, "few_signers"),
    ],
)
def test_changed_cell_is_invalid(exported, capsys, changes, reason):
    def change(frame):
        frame = frame.astype(dict.fromkeys(changes, str))
        frame.loc[1, list(changes)] = list(changes.values())
        return frame

    assert verify(capsys, resave(exported, change), *TRUST) == (1, len(ROWS), {reason})


def test_price_that_became_a_float_is_undecided(exported, capsys):
    resave(exported, lambda frame: frame.astype({"price": float}))
    assert verify(capsys, exported, *TRUST) == (2, len(ROWS), {"rounded_price"})


def test_file_without_proofs_is_refused(exported, capsys):
    frame = load(exported, dtype={"price": str})[["time", "pair", "price"]]
    code, _, error = verify(capsys, resave(exported, lambda _: frame))
    assert code == 2
    assert "no proofs, so they cannot be proven" in error


def test_truncated_file_is_an_error(exported, capsys):
    exported.write_bytes(exported.read_bytes()[:-900])
    assert verify(capsys, exported, *TRUST)[:2] == (2, None)


SAVED = {
    "byte order mark and CRLF": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
    "title and empty rows": lambda text: f"Prices\n\n{text},,,\n\n".encode(),
    "tabs in UTF-16": lambda text: convert(text, sep="\t").encode("utf-16"),
    "decimal commas": lambda text: convert(text, sep=";").replace(";2950.", ";2950,").encode(),
    "grouped digits": lambda text: text.replace(",2950.6046,", ',"2,950.6046",').encode(),
    "R's missing values": lambda text: convert(text, na_rep="NA").encode(),
    "upper-case header": lambda text: text.replace("time,pair", "TIME, Pair").encode(),
}


def convert(text, **options):
    return pd.read_csv(io.StringIO(text), dtype=str).to_csv(index=False, **options)


@pytest.mark.parametrize("name", SAVED)
def test_csv_as_a_spreadsheet_saves_it(name, tmp_path, capsys):
    path = write(tmp_path / "prices.csv")
    path.write_bytes(SAVED[name](path.read_text()))
    assert verify(capsys, path, *TRUST) == PROVEN


def test_csv_with_a_second_price_column_or_an_endless_row_is_refused(tmp_path, capsys, monkeypatch):
    path = write(tmp_path / "prices.csv")
    text = path.read_text()
    path.write_text("Price," + text)
    assert "the column price occurs twice" in verify(capsys, path)[2]
    monkeypatch.setattr(csv_rows, "ROW_CHARS_MAX", 8 << 10)
    monkeypatch.setattr(csv_rows.csv, "field_size_limit", lambda _: None)
    path.write_text(text + '"' + "x\n" * 5_000)
    assert "line 20: the row is larger than the limit of 8 KiB" in verify(capsys, path)[2]


def test_dropped_proof_column_is_an_error_and_not_a_forgery(tmp_path, capsys):
    path = write(tmp_path / "prices.csv")
    load(path).drop(columns="proof").to_csv(path, index=False)
    code, _, message = verify(capsys, path, *TRUST)
    assert code == 2
    assert "missing column: proof" in message


@pytest.mark.parametrize("rows", [ROWS, ROWS[-1:]])
def test_long_epoch_chain_is_spread_over_the_first_rows(rows, tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(export_rows, "CELL_CHARS_MAX", 2_000)
    path = write(tmp_path / "prices.csv", rows)
    assert load(path)["epochs"].count() == min(2, len(rows))
    assert verify(capsys, path, *TRUST) == (0, len(rows), set())


@pytest.mark.parametrize("command", ["verify", "export"])
def test_missing_pyarrow_names_the_extra(command, tmp_path, capsys, monkeypatch):
    path = write(tmp_path / "prices.parquet")
    monkeypatch.delitem(sys.modules, "gossip_price.formats.parquet_rows")
    monkeypatch.setitem(sys.modules, "pyarrow", None)
    source = ["--database", "unused"] if command == "export" else []
    assert run([command, str(path), *source]) == 2
    assert "needs the parquet extra (pyarrow is not installed); run: " in capsys.readouterr().err


def test_workers_report_the_same_as_one_process(tmp_path, capsys, monkeypatch):
    path = write(tmp_path / "prices.csv")
    path.write_text(path.read_text().replace(",2950.6046,", ",1,") + "cut,short")
    monkeypatch.setattr(files, "BATCH_ROWS", 2)
    monkeypatch.setattr(workers, "INLINE_BATCHES", 1)
    before = os.times().children_user
    results = [
        (run(["verify", str(path), "--all", "--jobs", jobs]), *capsys.readouterr())
        for jobs in ("1", "2")
    ]
    assert os.times().children_user > before
    assert results[0] == results[1]
    assert results[0][1].count("NOT PROVEN") == 6
    assert "line 20: the row has 2 cells" in results[0][2]
