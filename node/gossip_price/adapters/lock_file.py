"""An exclusive lock file."""

from __future__ import annotations

import fcntl
import os
from pathlib import Path
from typing import IO


class LockHeldError(Exception):
    """Another process holds the lock. The message is its process id, or `unknown`."""


def take_lock(path: Path) -> IO[str]:
    """Lock `path` exclusively, write this process's id into it and return the open file.

    The lock is held until the file is closed or the process exits for any reason. Raises
    `LockHeldError` if another process holds the lock, and OSError for other failures.
    """
    file = path.open("a+", errors="replace")
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        file.seek(0)
        owner = file.read(20).strip() or "unknown"
        file.close()
        raise LockHeldError(owner) from None
    file.truncate(0)
    file.write(f"{os.getpid()}\n")
    file.flush()
    return file
