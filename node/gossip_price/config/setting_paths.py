"""Validators for settings that name files.

Each returns the path, or raises ValueError with the requirement and the operating system's reason.
They avoid `Path.is_file` and `Path.is_dir`, which hide some errors and raise others.
"""

from __future__ import annotations

import os
import ssl
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from gossip_price.system.authorities import load_authorities

#: The longest suffix of the files that SQLite creates next to a database.
_JOURNAL_SUFFIX: Final = "-journal"


def check_readable(path: Path) -> Path:
    """Require a readable regular file."""
    with _requiring("an existing, readable file", path):
        _require_regular(path)
        path.open("rb").close()
    return path


def check_reachable(path: Path) -> Path:
    """Require a path at which a file exists or can appear later."""
    with _requiring("the path of a file", path):
        if str(path).startswith("~"):
            Path(path.parts[0]).stat()
        with suppress(FileNotFoundError):
            path.stat()
    return path


def check_journal(path: Path) -> Path:
    """Require a regular file, or a path at which SQLite can create one."""
    with _requiring("a new or existing file in an existing directory", path):
        path.parent.stat()
        with suppress(FileNotFoundError):
            _require_regular(path)
    requirement = f"a name with room for SQLite's suffix {_JOURNAL_SUFFIX}"
    with _requiring(requirement, path), suppress(FileNotFoundError):
        Path(f"{path}{_JOURNAL_SUFFIX}").stat()
    return path


def check_authorities(path: Path) -> Path:
    """Require a file of PEM certificates."""
    with _requiring("a file with PEM certificates", path):
        load_authorities(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), path)
    return path


def explain_tilde(path: Path) -> str:
    """Return a hint to append to an error if `path` starts with an unexpanded `~`."""
    is_unexpanded = str(path).startswith("~") and not os.path.lexists(path.parts[0])
    return "; ~ is not expanded here, so use an absolute path" if is_unexpanded else ""


def _require_regular(path: Path) -> None:
    mode = path.stat().st_mode
    if not stat.S_ISREG(mode):
        raise OSError("Is a directory" if stat.S_ISDIR(mode) else "Is a pipe, socket or device")


@contextmanager
def _requiring(requirement: str, path: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise ValueError(
            f"{requirement} ({error.strerror or error}{explain_tilde(path)})"
        ) from None
    except ValueError:
        raise ValueError(
            f"{requirement} (not a valid file name: it has a NUL or invalid Unicode)"
        ) from None
