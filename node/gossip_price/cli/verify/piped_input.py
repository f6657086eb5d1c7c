"""Notice prices that were piped to `verify` without `-`, before it checks a database instead."""

from __future__ import annotations

import ctypes
import os
import re
import select
import socket
import stat
import sys
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

from gossip_price.cli.verify.result import UncheckableError
from gossip_price.formats.csv_rows import HEADER_CHARS_MAX, find_header

#: How long to wait for a producer before taking a silent stream for an inherited one.
WAIT_S: Final = 5
_PARQUET_OR_JSON: Final = re.compile(
    r'PAR1|[\s\[]*\{\s*(?=").*?"(?i:pair|prices?|report|epochs)"\s*:', re.DOTALL
)
_FIX: Final = "pass - to verify standard input, or add </dev/null to verify only the database"


def refuse_piped_input(files: Iterable[str | None]) -> None:
    """Raise UncheckableError if standard input begins like prices and is not one of `files`.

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
    start = _peek(descriptor, status.st_mode)
    if start and _begins_like_prices(start):
        raise UncheckableError(f"standard input has prices that would not be checked; {_FIX}")
    if start != b"":
        notice = f"checking the database and ignoring standard input; {_FIX}"
        print(f"gossip-price verify: {notice}", file=sys.stderr)


def _begins_like_prices(start: bytes) -> bool:
    text = start.decode("ascii", "ignore").replace("\0", "")  # also reads UTF-16 and skips a BOM
    # Unlike a CSV header, a command that names the columns has several words in one cell.
    lines = (line for line in text.splitlines()[:3] if not re.search("[a-zA-Z] +[-a-zA-Z]", line))
    return bool(_PARQUET_OR_JSON.match(text) or find_header("\n".join(lines)))


def _peek(descriptor: int, mode: int) -> bytes | None:
    """Return the first unread bytes, or None if the stream is silent or cannot be inspected."""
    with suppress(OSError, AttributeError):  # only Linux has tee(2), which copies from a pipe
        if stat.S_ISREG(mode):
            return os.pread(descriptor, HEADER_CHARS_MAX, os.lseek(descriptor, 0, os.SEEK_CUR))
        if not (stat.S_ISFIFO(mode) or stat.S_ISSOCK(mode)):
            return b""
        if not select.select([descriptor], [], [], WAIT_S)[0]:
            return None
        if stat.S_ISSOCK(mode):
            with socket.socket(fileno=os.dup(descriptor)) as stream:
                return stream.recv(HEADER_CHARS_MAX, socket.MSG_PEEK)
        reader, writer = os.pipe()
        with os.fdopen(reader, "rb") as copy, os.fdopen(writer, "wb"):
            size = ctypes.CDLL(None).tee(descriptor, writer, ctypes.c_size_t(HEADER_CHARS_MAX), 0)
            return copy.read(size) if size >= 0 else None
    return None
