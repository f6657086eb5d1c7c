"""`gossip-price verify` with GP_DATABASEURL, and each kind of standard input."""

from __future__ import annotations

import os
import select
import socket
from unittest.mock import Mock

import pytest

from compat.source_tree import RELEASES
from gossip_price.cli import run
from gossip_price.cli.verify import database, piped_input
from support.protocol.networks import make_network

URL = "postgresql://unused.invalid/prices"
PRICE = b'{"pair": "ETH-USD", "price": "1"}'


@pytest.fixture
def verify(monkeypatch, capsys):
    """Return a function that gives the command's error, or None if it checked the database."""
    monkeypatch.setenv("GP_DATABASEURL", URL)
    monkeypatch.setattr(piped_input, "WAIT_S", 60)

    def call(stdin, *options):
        monkeypatch.setattr("sys.stdin", stdin)
        monkeypatch.setattr(database, "check_database", check := Mock())
        assert run(["verify", *options]) == (0 if check.called else 2)
        return None if check.called else "".join(capsys.readouterr())

    return call


@pytest.fixture(params=["pipe", "socket"])
def stream(request):
    ends = os.pipe() if request.param == "pipe" else [one.detach() for one in socket.socketpair()]
    with os.fdopen(ends[0], "rb", 0) as reader, os.fdopen(ends[1], "wb", 0) as writer:
        yield reader, writer


def test_price_is_refused_and_left_unread(verify, stream):
    reader, writer = stream
    writer.write(PRICE)
    for options in ([], ["--json"], ["--max-age", "9s"]):
        assert "would not be checked; pass - " in verify(reader, *options)
    assert verify(reader, "--database", URL) is None
    assert reader.read(99) == PRICE


@pytest.mark.parametrize(
    "name", ["price.json", "prices.json", "export.csv", "export.jsonl", "export.parquet"]
)
def test_every_format_is_refused(verify, stream, name):
    reader, writer = stream
    forms = [(RELEASES / "fb3ef91" / name).read_bytes()[:1_000]]
    if "parquet" not in name:
        text = forms[0].decode()
        saved = "sep=;\r\n" + text.replace(",", ";") if "csv" in name else f"[\n  {text}"
        forms += [text.encode("utf-16"), text.encode("utf-8-sig"), saved.encode()]
    for data in forms:
        writer.write(data)
        assert "would not be checked" in verify(reader)
        assert reader.read(9_999) == data


@pytest.mark.parametrize(
    "data",
    [
        b"echo done\n",
        b'[ "$?" = 0 ] || exit\n',
        b'{ "$command"; } >log\n',
        b"psql -c 'SELECT time, pair, price, round FROM prices'\n",
        b"echo '%b' | gossip-price verify -\n" % PRICE,
        b'{"network": "staging"}\n',
    ],
)
def test_rest_of_a_script_or_loop_is_ignored_and_left_unread(verify, stream, capsys, data):
    reader, writer = stream
    writer.write(data)
    assert verify(reader) is None
    assert "checking the database and ignoring standard input" in capsys.readouterr().err
    assert reader.read(999) == data


@pytest.mark.parametrize("data", [b"", PRICE])
def test_slow_producer_is_awaited(verify, stream, monkeypatch, capsys, data):
    (reader, writer), wait = stream, select.select

    def produce(*arguments):
        with writer:
            writer.write(data)
        return wait(*arguments)

    monkeypatch.setattr(select, "select", produce)
    assert (verify(reader) is None) == (not data)
    assert not capsys.readouterr().err


def test_database_is_checked_after_a_silence_with_a_notice(verify, stream, monkeypatch, capsys):
    monkeypatch.setattr(piped_input, "WAIT_S", 0.01)
    assert verify(stream[0]) is None
    assert "checking the database" in capsys.readouterr().err


def test_redirected_file_is_refused_unless_an_option_reads_it(verify, tmp_path):
    (tmp_path / "file").write_bytes(b'{"epochs": [%b]}' % make_network(4).document.canonical)
    with (tmp_path / "file").open() as file:
        assert "pass - " in verify(file)
        assert verify(file, "--network", f"/dev/fd/{file.fileno()}") is None


def test_database_is_checked_without_input(verify, tmp_path):
    keyboard, terminal = os.openpty()
    os.write(keyboard, b"the next command\n")
    with os.fdopen(keyboard):
        for name in (terminal, os.devnull, tmp_path / "empty"):
            with open(name, "w+b", 0) as file:  # noqa: PTH123  # one is a descriptor
                assert verify(file) is None
    assert verify(file) is None  # closed
    assert verify(None) is None
