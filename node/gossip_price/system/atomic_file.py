"""Write a file so that readers see all of it or nothing, even after a power failure."""

from __future__ import annotations

import errno
import os
import secrets
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import BinaryIO


@contextmanager
def open_atomic(path: Path, *, may_replace: bool, is_private: bool = False) -> Iterator[BinaryIO]:
    """Open a temporary file, which is synced and gets the name `path` if the block succeeds.

    A replacement follows symbolic links, and keeps the mode and owner where permitted, so that the
    same users can read it. With `is_private`, only this user can. Raises FileExistsError if the
    name is taken and `may_replace` is false, and other kinds of OSError.
    """
    if may_replace:
        path = Path(os.path.realpath(path))
    temporary = path.with_name(f".{path.name[:40]}.{secrets.token_hex(4)}.part")
    opener = partial(os.open, mode=0o600 if is_private else 0o666)
    try:
        with open(temporary, "xb", opener=opener) as file:
            if not is_private:
                with suppress(FileNotFoundError):
                    _copy_access(path.stat(), file.fileno())
            yield file
            file.flush()
            os.fsync(file.fileno())
        if may_replace:
            temporary.replace(path)
        else:
            _name_exclusively(temporary, path)
    finally:
        temporary.unlink(missing_ok=True)
    try:
        sync_directory(path.parent)
    except OSError as error:
        # A write-only directory cannot be opened, and some network file systems sync none.
        if error.errno not in (errno.EACCES, errno.EINVAL):
            raise


def sync_directory(directory: Path) -> None:
    """Sync a directory so that its entries survive a power failure. Raises OSError."""
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _name_exclusively(temporary: Path, path: Path) -> None:
    try:
        path.hardlink_to(temporary)  # fails if the name is taken, whereas a rename would overwrite
    except OSError:
        path.touch(exist_ok=False)  # fails likewise, but also works without hard links
        temporary.replace(path)


def _copy_access(status: os.stat_result, descriptor: int) -> None:
    for owner, group in ((-1, status.st_gid), (status.st_uid, -1)):
        with suppress(OSError):  # only root may give a file away
            os.fchown(descriptor, owner, group)
    with suppress(PermissionError):  # some file systems have no modes
        os.fchmod(descriptor, status.st_mode & 0o777)
