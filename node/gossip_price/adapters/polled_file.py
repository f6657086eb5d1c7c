"""Tells from a file's status whether a poll has to read it."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Final

from gossip_price.ports import Clock

#: A file whose inode, size and change time are unchanged is not read, but only for this long,
#: because a network file system may report them from a cache.
UNREAD_MS_MAX: Final = 30_000
#: Writes within this time may get the same timestamp, so a newer status proves nothing.
_TIMESTAMP_STEP_MS: Final = 3_000


class PolledFile:
    """Follows the status of the file `path`, which need not exist."""

    def __init__(self, path: Path, clock: Clock) -> None:
        self._path = os.fspath(path)
        self._clock = clock
        #: The file's status, and the monotonic times at which it was first seen and last read.
        self._status: tuple[int, ...] | None = None
        self._seen_ms = self._read_ms = 0

    def needs_reading(self) -> bool:
        """Return whether the file may have changed. If so, the caller must read it now."""
        try:
            status = self._read_status()
        except OSError:
            return True  # reading reports the cause
        now_ms = self._clock.now().mono_ms
        if status != self._status:
            self._status = status
            self._seen_ms = now_ms
        elif self._seen_ms + _TIMESTAMP_STEP_MS <= self._read_ms > now_ms - UNREAD_MS_MAX:
            return False
        self._read_ms = now_ms
        return True

    def forget(self) -> None:
        """Make the next poll read the file even if it is unchanged. Call this if a read fails."""
        self._status = None

    def _read_status(self) -> tuple[int, ...]:
        """Return a value that changes with the file, and is empty if the file is missing.

        Swapping the symbolic link of a mounted ConfigMap changes the inode. An editor can preserve
        the modification time, but not the change time.
        """
        try:
            found = os.stat(self._path)  # noqa: PTH116  # a Path would be converted on every poll
        except FileNotFoundError:
            return ()
        return found.st_dev, found.st_ino, found.st_size, found.st_mtime_ns, found.st_ctime_ns
