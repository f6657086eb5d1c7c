"""Divides a volume between the journal's main file, its write-ahead log and a reserve.

SQLite needs free space even to delete rows, so the main file must stop growing before the volume is
full. The reserve is a file that is deleted if something else fills the volume. The evidence file
gives way to the journal, so its space counts as the journal's own.
"""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

_WAL_BYTES_MAX: Final = 4 * 1024 * 1024
_WAL_BYTES_MIN: Final = 32 * 1024
#: Space that the main file leaves, in log sizes: the log, the reserve and a large transaction.
_HEADROOM: Final = 3


class Budget(NamedTuple):
    """The sizes in bytes up to which the main file and the write-ahead log may grow."""

    file_bytes: int
    wal_bytes: int


class Space(NamedTuple):
    """A volume's size, its free space and the part that the journal's files take, in bytes."""

    total: int
    free: int
    own: int


class JournalVolume:
    """The volume of the journal file `path`, of which the journal may use `max_bytes`."""

    def __init__(self, path: Path, max_bytes: int) -> None:
        self._path = path
        self._max_bytes = max_bytes
        self._reserve = path.with_name(path.name + ".reserve")
        wal = path.with_name(path.name + "-wal")
        self._files = (path, wal, self._reserve, locate_evidence(path))

    def plan(self, file_bytes: int) -> Budget:
        """Return the budget for a main file of the size `file_bytes`. Raises OSError.

        The file never shrinks, so its budget is never less than its size.
        """
        total, free, own = measure_space(self._path.parent, self._files)
        allowed = min(self._max_bytes, total)
        wal_bytes = min(_WAL_BYTES_MAX, allowed // 16)
        growth_limit = min(allowed * 9 // 10, own + free) - _HEADROOM * wal_bytes
        wal_bytes = min(wal_bytes, (own + free - file_bytes) // _HEADROOM)
        return Budget(max(file_bytes, growth_limit), max(_WAL_BYTES_MIN, wal_bytes))

    def is_dedicated(self) -> bool:
        """Return whether the journal's files take most of the volume. Raises OSError."""
        total, _, own = measure_space(self._path.parent, self._files)
        return own > total * 3 // 4

    def keep_reserve(self, size: int) -> None:
        """Create the reserve if it is missing and the volume has room to spare."""
        try:
            if self._reserve.exists() or measure_space(self._path.parent, ()).free < 2 * size:
                return
            descriptor = os.open(self._reserve, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o600)
            with os.fdopen(descriptor, "wb") as file:
                if hasattr(os, "posix_fallocate"):
                    os.posix_fallocate(descriptor, 0, size)
                else:
                    file.write(bytes(size))
        except OSError:
            self.release_reserve()

    def release_reserve(self) -> None:
        """Delete the reserve, if there is one."""
        with suppress(OSError):
            self._reserve.unlink()


def locate_evidence(journal: Path) -> Path:
    """Return the path of the evidence file that belongs to a journal."""
    return journal.with_name(journal.name + ".evidence")


def delete_evidence(journal: Path) -> None:
    """Delete a journal's evidence file, and free its space even if it is open."""
    for suffix in ("", "-journal"):
        path = Path(f"{locate_evidence(journal)}{suffix}")
        with suppress(OSError):
            os.truncate(path, 0)
            path.unlink()


def measure_space(directory: Path, files: tuple[Path, ...]) -> Space:
    """Measure the volume of `directory`, and the size of those `files` that exist."""
    own = 0
    for file in files:
        with suppress(FileNotFoundError):
            own += file.stat().st_size
    volume = os.statvfs(directory)
    if not volume.f_blocks:  # The file system reports no size.
        return Space(1 << 62, 1 << 62, own)
    return Space(volume.f_blocks * volume.f_frsize, volume.f_bavail * volume.f_frsize, own)
