"""Open a command's output file, which appears only when it is complete."""

from __future__ import annotations

import errno
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import BinaryIO

from gossip_price.system.atomic_file import open_atomic


@contextmanager
def open_output(name: str, *, force: bool, is_private: bool = False) -> Iterator[BinaryIO]:
    """Open standard output for `-`, or a temporary file that gets the name `name` on success.

    With `is_private`, only the user can read the file.
    Raises FileExistsError unless `force` is set, and other kinds of OSError.
    """
    path = Path(name)
    if name == "-":
        if not sys.stdout:
            raise OSError(errno.EBADF, "it is closed")
        yield sys.stdout.buffer
        sys.stdout.buffer.flush()
    elif path.exists() and not path.is_file():  # a pipe or device must not be replaced
        with path.open("wb") as file:
            yield file
    else:
        target = Path(os.path.realpath(path))
        if not force and os.path.lexists(target):  # before the command does its work
            raise FileExistsError(errno.EEXIST, "the file exists", str(target))
        with open_atomic(target, may_replace=force, is_private=is_private) as file:
            yield file
