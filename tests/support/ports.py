"""Reserves TCP ports among the test processes that run at the same time.

A port that is free may still belong to another process, whose server starts later or is restarting.
"""

from __future__ import annotations

import fcntl
import os
import tempfile
from functools import cache
from pathlib import Path

from gossip_price.localnet.tcp_ports import is_free


def reserve_ports(first: int, count: int) -> bool:
    """Reserve consecutive ports until this process ends, and return whether they can be used.

    Each port is a byte of a lock file. A process gets its own ports again once they are free.
    """
    try:
        fcntl.lockf(_open_lock_file(), fcntl.LOCK_EX | fcntl.LOCK_NB, count, first)
    except (BlockingIOError, PermissionError):  # POSIX allows either for a lock that is held
        return False
    return all(map(is_free, range(first, first + count)))


@cache
def _open_lock_file() -> int:
    """Return a descriptor that stays open, since closing it would release the locks."""
    path = Path(tempfile.gettempdir(), f"gossip-price-test-ports-{os.getuid()}")
    return os.open(path, os.O_WRONLY | os.O_CREAT, 0o600)
