"""Notice prices that were piped to `verify` without `-`, before it checks a database instead."""

from __future__ import annotations

import fcntl
import os
import select
import stat
import sys
import termios
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

from gossip_price.cli.verify.result import UncheckableError

#: How long a pipe may be silent before the wait is explained, and before it is given up.
NOTICE_S: Final = 1
WAIT_S: Final = 30

_FIX: Final = (
    "pass - to verify standard input, or add </dev/null or --database URL to verify the database"
)


def refuse_piped_input(files: Iterable[str | None]) -> None:
    """Raise UncheckableError unless standard input is empty, a terminal or one of `files`.

    Nothing is consumed, because the data may be the rest of the caller's script.
    """
    try:
        descriptor = sys.stdin.fileno()
        status = os.fstat(descriptor)
    except (AttributeError, OSError, ValueError):  # it is closed
        return
    for name in filter(None, files):
        with suppress(OSError):
            if os.path.samestat(status, Path(name).stat()):
                return
    if stat.S_ISREG(status.st_mode):
        has_data = status.st_size > os.lseek(descriptor, 0, os.SEEK_CUR)
    else:
        is_stream = stat.S_ISFIFO(status.st_mode) or stat.S_ISSOCK(status.st_mode)
        has_data = is_stream and _wait_for_data(descriptor)
    if has_data:
        raise UncheckableError(f"standard input has data that would not be checked; {_FIX}")


def _wait_for_data(descriptor: int) -> bool:
    """Return whether a stream has data before its end. Silence may be a slow producer."""
    if not select.select([descriptor], [], [], NOTICE_S)[0]:
        print(f"gossip-price verify: waiting for standard input to end; {_FIX}", file=sys.stderr)
        if not select.select([descriptor], [], [], WAIT_S - NOTICE_S)[0]:
            raise UncheckableError(f"standard input is still open after {WAIT_S} s; {_FIX}")
    unread_count = fcntl.ioctl(descriptor, termios.FIONREAD, bytes(4))
    return any(unread_count)
