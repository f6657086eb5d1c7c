"""Checkpoints a write-ahead log on a volume that has no space for SQLite's own checkpoint.

SQLite frees the log only after it has extended the main file, so it can never write again once the
two fill a volume. Earlier releases allowed that. This module frees the log first, and holds the new
pages in memory meanwhile. See https://www.sqlite.org/fileformat2.html#the_write_ahead_log.
"""

from __future__ import annotations

import os
import struct
from pathlib import Path
from typing import Final, NamedTuple

from gossip_price.system.atomic_file import sync_directory

#: Magic number, version, page size, checkpoint number, salt and checksum.
_HEADER: Final = struct.Struct(">4I8s2I")
#: Page number, pages in the database (0 unless the frame commits), salt and checksum.
_FRAME: Final = struct.Struct(">2I8s2I")
_WORDS_BY_MAGIC: Final = {0x377F0682: "<2I", 0x377F0683: ">2I"}


class _Log(NamedTuple):
    #: The committed content of each changed page, by its offset in the main file.
    pages: dict[int, bytes]
    file_bytes: int


def was_interrupted(path: Path) -> bool:
    """Return whether a rescue of the journal `path` did not finish, which damages the file."""
    return _name_marker(path).exists()


def rescue(path: Path) -> None:
    """Move the log of the closed SQLite file `path` into that file. Raises OSError."""
    wal = path.with_name(path.name + "-wal")
    marker = _name_marker(path)
    log = _parse_log(wal.read_bytes())
    if not log.pages:
        return
    with path.open("r+b") as file:

        def write(offsets: range) -> None:
            for offset in sorted(one for one in log.pages if one in offsets):
                file.seek(offset)
                file.write(log.pages[offset])
            file.flush()
            os.fsync(file.fileno())

        # A failed checkpoint may have left part of a page at the end.
        page_bytes = len(next(iter(log.pages.values())))
        end = min(log.file_bytes, path.stat().st_size // page_bytes * page_bytes)
        write(range(end))
        wal.rename(marker)
        sync_directory(path.parent)
        with marker.open("wb") as emptied:
            # Some file systems release the blocks only when the truncation is synced.
            os.fsync(emptied.fileno())
        file.truncate(log.file_bytes)
        write(range(end, log.file_bytes))
    marker.unlink()
    sync_directory(path.parent)


def _name_marker(path: Path) -> Path:
    return path.with_name(path.name + ".rescue")


def _parse_log(raw: bytes) -> _Log:
    """Return the transactions up to the first invalid frame, as SQLite's recovery does."""
    pages: dict[int, bytes] = {}
    if len(raw) < _HEADER.size:
        return _Log(pages, 0)
    magic, _, page_bytes, _, salt, *expected = _HEADER.unpack_from(raw)
    words = _WORDS_BY_MAGIC.get(magic)
    if words is None or (checksum := _add_checksum([0, 0], raw[:24], words)) != expected:
        return _Log(pages, 0)
    uncommitted: dict[int, bytes] = {}
    file_bytes = 0
    frame_bytes = _FRAME.size + page_bytes
    for start in range(_HEADER.size, len(raw) - frame_bytes + 1, frame_bytes):
        number, count, frame_salt, *expected = _FRAME.unpack_from(raw, start)
        page = raw[start + _FRAME.size : start + frame_bytes]
        checksum = _add_checksum(checksum, raw[start : start + 8] + page, words)
        if frame_salt != salt or checksum != expected:
            break
        uncommitted[(number - 1) * page_bytes] = page
        if count:
            pages.update(uncommitted)
            uncommitted.clear()
            file_bytes = count * page_bytes
    return _Log(pages, file_bytes)


def _add_checksum(checksum: list[int], data: bytes, words: str) -> list[int]:
    first, second = checksum
    for one, two in struct.iter_unpack(words, data):
        first = (first + one + second) & 0xFFFFFFFF
        second = (second + two + first) & 0xFFFFFFFF
    return [first, second]
