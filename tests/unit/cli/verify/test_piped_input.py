"""`gossip-price verify` with GP_DATABASEURL, and each kind of standard input."""

from __future__ import annotations

import os
import socket
from unittest.mock import Mock

import pytest

from gossip_price.cli import run
from gossip_price.cli.verify import database, piped_input
from support.protocol.networks import make_network

URL = "postgresql://unused.invalid/prices"


@pytest.fixture
def verify(monkeypatch, capsys):
    """Return a function that gives the command's error, or None if it checked the database."""
    monkeypatch.setenv("GP_DATABASEURL", URL)
    monkeypatch.setattr(piped_input, "NOTICE_S", 0)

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


def test_data_is_refused_and_left_unread(verify, stream):
    reader, writer = stream
    writer.write(b"{}")
    for options in ([], ["--json"], ["--max-age", "9s"]):
        assert "would not be checked; pass - " in verify(reader, *options)
    assert verify(reader, "--database", URL) is None
    assert reader.read(9) == b"{}"


@pytest.mark.parametrize("data", [b"", b"{}"])
def test_slow_producer_is_awaited(verify, stream, monkeypatch, data):
    reader, writer = stream

    def produce(*_, **__):
        with writer:
            writer.write(data)

    monkeypatch.setattr(piped_input, "print", produce, raising=False)  # only after the notice
    assert (verify(reader) is None) == (not data)


def test_silent_stream_is_explained_and_never_a_success(verify, stream, monkeypatch):
    monkeypatch.setattr(piped_input, "WAIT_S", 0.01)
    notice, error = verify(stream[0]).splitlines()
    assert "</dev/null" in notice
    assert "still open" in error


def test_redirected_file_is_refused_unless_an_option_reads_it(verify, tmp_path):
    (tmp_path / "file").write_bytes(make_network(4).document.canonical)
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
