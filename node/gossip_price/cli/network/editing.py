"""Lock and replace a network file. The functions raise DocumentError."""

from __future__ import annotations

import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from gossip_price.adapters.network_file import write_network
from gossip_price.network.document import DocumentError, NetworkFile


@contextmanager
def lock_directory(path: Path) -> Iterator[None]:
    """Lock the file's directory, so that two commands cannot overwrite each other's epoch."""
    if not path.is_file():
        yield  # Reading or replacing it reports the cause.
        return
    descriptor = os.open(path.resolve().parent, os.O_RDONLY | os.O_DIRECTORY)
    try:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise DocumentError(
                f"{path}: another command is changing a file in this directory; retry when it ends"
            ) from None
        except OSError:
            pass  # NFS cannot lock a directory. The write is atomic even so.
        yield
    finally:
        os.close(descriptor)


def replace_file(path: Path, network: NetworkFile) -> None:
    """Write the file atomically."""
    if not path.is_file():
        raise DocumentError(f"{path}: not a regular file; save it to one, or pass --dry-run")
    try:
        write_network(path, network)
    except OSError as error:
        raise DocumentError(
            f"cannot replace {path} ({error.strerror}); check the permissions and free space of"
            " its directory"
        ) from error
