"""The log buffer on real descriptors whose readers stall, and on a disk that fills up."""

from __future__ import annotations

import errno
import os
import random
import select
import socket
import threading
import tty
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from types import SimpleNamespace

import pytest

from gossip_price.system import log_buffer
from gossip_price.system.log_buffer import LogBuffer

DEADLINE_S = 60
CAPACITY = 20_000


@pytest.fixture(autouse=True)
def small_limits(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log_buffer, "CAPACITY", CAPACITY)
    monkeypatch.setattr(log_buffer, "STALL_S", 0.002)


def describe_loss(lines: int) -> str:
    return f"lost {lines}"


def make_rng(seed: int) -> random.Random:
    return random.Random(seed)  # noqa: S311  # test data


def make_records(rng: random.Random, count: int) -> list[bytes]:
    """Return distinct log records. Some have several lines, and some exceed PIPE_BUF."""
    records = []
    for number in range(count):
        line = b"%d %s\n" % (number, b"x" * rng.choice([0, 80, 200, 900, 5000]))
        records.append(line * rng.choice([1, 1, 1, 3]))
    return records


def count_lost_lines(records: list[bytes], output: bytes) -> int:
    """Check that `output` has each record whole and in order, or an exact count in its place."""
    position = 0
    total = 0
    unmatched = 0
    for record in records:
        # A count that a failure has cut off is completed later, and another may follow it.
        while output.startswith(b"lost ", position):
            end = output.index(b"\n", position)
            unmatched += int(output[position + len(b"lost ") : end])
            position = end + 1
        if unmatched:
            unmatched -= record.count(b"\n")
            total += record.count(b"\n")
            assert unmatched >= 0
        else:
            assert output.startswith(record, position)
            position += len(record)
    assert (unmatched, position) == (0, len(output))
    return total


def open_socket() -> tuple[int, int]:
    ours, theirs = socket.socketpair()
    theirs.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 16_384)
    return ours.detach(), theirs.detach()


def open_terminal() -> tuple[int, int]:
    window, terminal = os.openpty()
    tty.setraw(terminal)
    return window, terminal


def read_to_end(descriptor: int) -> bytes:
    output = b""
    with suppress(OSError):  # a closed terminal has no end of file
        while part := os.read(descriptor, 2**20):
            output += part
    os.close(descriptor)
    return output


def drain(reader: int, writer: int, log: LogBuffer) -> bytes:
    with ThreadPoolExecutor() as pool:
        output = pool.submit(read_to_end, reader)
        log.close(DEADLINE_S)
        os.close(writer)
        return output.result()


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("is_blocking", [True, False])
@pytest.mark.parametrize("connect", [os.pipe, open_socket, open_terminal])
def test_stalling_reader_gets_whole_records_or_their_count(
    connect: Callable[[], tuple[int, int]], is_blocking: bool, seed: int
) -> None:
    rng = make_rng(seed)
    reader, writer = connect()
    os.set_blocking(writer, is_blocking)
    log = LogBuffer(writer, describe_loss)
    records = make_records(rng, 400)
    output = b""
    for record in records:
        cut = rng.randrange(record.index(b"\n") + 1)  # `print` writes a line in parts
        log.write(record[:cut])
        log.write(record[cut:])
        if rng.random() < 0.01:
            for _ in range(rng.randrange(40)):
                if select.select([reader], [], [], 0.001)[0]:
                    output += os.read(reader, rng.randrange(1, 20_000))
    assert os.get_blocking(writer) == is_blocking
    output += drain(reader, writer, log)
    assert count_lost_lines(records, output) > 0


def test_stalled_reader_finds_a_full_buffer_and_no_more(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log_buffer, "CAPACITY", 200_000)  # several times the pipe's capacity
    reader, writer = os.pipe()
    log = LogBuffer(writer, describe_loss)
    for _ in range(10_000):
        log.write(b"x" * 99 + b"\n")
    assert 200_000 <= len(drain(reader, writer, log)) < 300_000


def test_backlog_is_written_in_parts_that_other_writers_cannot_split(monkeypatch) -> None:
    writes = []

    def write(descriptor: int, data: bytes) -> int:
        writes.append(data)
        return os.write(descriptor, data)

    monkeypatch.setattr(log_buffer, "os", SimpleNamespace(write=write, getpid=os.getpid))
    reader, writer = os.pipe()
    log = LogBuffer(writer, describe_loss)
    for _ in range(1000):
        log.write(b"x" * 150 + b"\n")
    drain(reader, writer, log)
    assert all(data.endswith(b"\n") for data in writes)
    assert select.PIPE_BUF / 2 < max(map(len, writes)) <= select.PIPE_BUF


def test_each_write_reaches_a_file_before_it_returns(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(log_buffer, "STALL_S", DEADLINE_S)
    records = [*make_records(make_rng(0), 50), b"x" * 3 * CAPACITY + b"\n"]
    with (tmp_path / "log").open("w+b") as file:
        log = LogBuffer(file.fileno(), describe_loss)
        size = 0
        for record in records:
            log.write(record)
            size += len(record)
            assert os.fstat(file.fileno()).st_size == size
        log.write(b"unfinished")
        log.close(DEADLINE_S)
        log.write(b", late")
    assert (tmp_path / "log").read_bytes() == b"".join(records) + b"unfinished, late"


def test_burst_after_a_short_stall_loses_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    reader, writer = os.pipe()
    log = LogBuffer(writer, describe_loss)
    records = [b"x" * 200_000 + b"\n", *make_records(make_rng(0), 500)]
    log.write(records[0])
    monkeypatch.setattr(log_buffer, "STALL_S", DEADLINE_S)
    with ThreadPoolExecutor() as pool:
        output = pool.submit(read_to_end, reader)
        for record in records[1:]:
            log.write(record)
        log.close(DEADLINE_S)
        os.close(writer)
    assert count_lost_lines(records, output.result()) == 0


class Disk:
    """A file that takes `room` more bytes."""

    def __init__(self) -> None:
        self.room = 0
        self.content = b""

    def write(self, _descriptor: int, data: bytes) -> int:
        if not self.room:
            raise OSError(errno.ENOSPC, "full")
        written = data[: self.room]
        self.room -= len(written)
        self.content += written
        return len(written)


@pytest.mark.parametrize("seed", range(10))
def test_disk_that_fills_up_keeps_whole_records_or_their_count(monkeypatch, seed: int) -> None:
    rng = make_rng(seed)
    disk = Disk()
    monkeypatch.setattr(log_buffer, "os", SimpleNamespace(write=disk.write, getpid=os.getpid))
    monkeypatch.setattr(log_buffer, "STALL_S", DEADLINE_S)
    failures = []
    log = LogBuffer(-1, describe_loss, failures.append)
    records = make_records(rng, 100)
    for record in records:
        log.write(record)
        disk.room += rng.choice([0, 0, 0, 3, 100, 4000])
    disk.room = 2**20
    log.close(DEADLINE_S)
    assert count_lost_lines(records, disk.content) > 0
    assert [error.errno for error in failures] == [errno.ENOSPC]


def test_close_gives_up_on_a_stalled_reader() -> None:
    reader, writer = os.pipe()
    others = set(threading.enumerate())
    log = LogBuffer(writer, describe_loss)
    (thread,) = set(threading.enumerate()) - others
    log.write(b"x" * 200_000 + b"\n")
    log.close(0.01)
    log.write(b"late\n")
    os.close(reader)
    thread.join(DEADLINE_S)
    assert not thread.is_alive()
    os.close(writer)
