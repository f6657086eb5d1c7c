"""Create and read private key files.

A node's key directory contains `signing.key` and `identity.key`. Each file holds 64 hexadecimal
digits and a newline. Files are created with mode 0600, are never overwritten, and are rejected if
other users can access them. Error messages never include key material.
"""

from __future__ import annotations

import os
import stat
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from gossip_price.crypto import get_address
from gossip_price.network.document import Member
from gossip_price.network.keys import (
    KeyFormatError,
    compute_peer_id,
    format_address,
    generate_secret,
    parse_secret,
)
from gossip_price.system.atomic_file import open_atomic
from gossip_price.system.user_files import UserFileError, read_secret

SIGNING_KEY: Final = "signing.key"
IDENTITY_KEY: Final = "identity.key"
SIGNING_KEYSTORE: Final = "signing.json"
NODE_KEYS: Final = (SIGNING_KEY, IDENTITY_KEY)


class KeyFileError(Exception):
    """A key file cannot be read, used or created. The message names the file.

    `remedy` is empty when the fix depends on the file's purpose. The caller then supplies one.
    """

    def __init__(self, problem: str, remedy: str = "") -> None:
        super().__init__(f"{problem}; remedy: {remedy}" if remedy else problem)
        self.remedy = remedy


def make_keys(directory: Path) -> Member:
    """Create a node's signing and identity keys in `directory` and return its roster entry.

    The directory is created if it is missing. Raises KeyFileError, without writing anything, if
    it has a key file.
    """
    check_no_keys(directory)
    make_missing_keys(directory)
    return read_member(directory)


def check_no_keys(directory: Path, names: Sequence[str] = (*NODE_KEYS, SIGNING_KEYSTORE)) -> None:
    """Raise KeyFileError if `directory` has a key file with one of these names."""
    for name in names:
        if os.path.lexists(directory / name):
            raise KeyFileError(
                f"key file {directory / name} already exists, and keys are never overwritten",
                remedy="choose another directory with --data",
            )


def make_missing_keys(directory: Path, names: Sequence[str] = NODE_KEYS) -> None:
    """Create `directory` and any key files in `names` that it lacks. Raises KeyFileError."""
    _make_directory(directory)
    for name in names:
        if not os.path.lexists(directory / name):
            write_key(directory / name, generate_secret())


def make_signing_keys(directories: Sequence[Path]) -> None:
    """Create each directory and its signing key if they are missing. Raises KeyFileError.

    New keys are assigned in ascending address order, which is also the roster order. If all keys
    are new, the first directory belongs to member 0, the second to member 1, and so on.
    """
    missing = [
        directory for directory in directories if not os.path.lexists(directory / SIGNING_KEY)
    ]
    secrets_by_address = sorted((generate_secret() for _ in missing), key=get_address)
    for directory, secret in zip(missing, secrets_by_address, strict=True):
        _make_directory(directory)
        write_key(directory / SIGNING_KEY, secret)


def read_member(directory: Path) -> Member:
    """Return the address and peer ID of the keys in `directory`. Raises KeyFileError."""
    signing, identity = (read_key(directory / name) for name in NODE_KEYS)
    return Member(format_address(get_address(signing)), compute_peer_id(identity))


def write_key(path: Path, secret: bytes) -> None:
    """Write a private key in hexadecimal to a new file. Raises KeyFileError."""
    write_key_text(path, secret.hex())


def write_key_text(path: Path, text: str) -> None:
    """Atomically write a line to a new file with mode 0600, and sync it to disk.

    Raises KeyFileError if the file already exists or cannot be written.
    """
    try:
        with open_atomic(path, may_replace=False, is_private=True) as file:
            os.fchmod(file.fileno(), 0o600)  # regardless of the umask
            file.write(f"{text}\n".encode())
    except FileExistsError as error:
        raise KeyFileError(
            f"key file {path} already exists, and keys are never overwritten",
            remedy="choose another directory, or move the file if its key is no longer needed",
        ) from error
    except OSError as error:
        raise KeyFileError(f"key file {path} cannot be written: {error.strerror}") from error


def read_key(path: Path) -> bytes:
    """Return the 32-byte private key in `path`, following symbolic links.

    The file must be accessible only to its owner. Group read access is allowed if root owns the
    file, because Kubernetes mounts Secrets that way. Raises KeyFileError, whose message never
    includes the file's content.
    """
    try:
        # The mode is checked on the open file, so the file cannot be swapped after the check.
        text = read_secret(path, check=lambda _, status: check_mode(path, status))
        return parse_secret(text.lower())
    except UserFileError as error:
        if error.errno is None:
            raise KeyFileError(
                f"key file {path} does not contain a valid key: {error.reason}"
            ) from None
        raise KeyFileError(f"key file {path} cannot be read: {os.strerror(error.errno)}") from error
    except KeyFormatError as error:
        raise KeyFileError(f"key file {path} does not contain a valid key: {error}") from None


def _make_directory(directory: Path) -> None:
    try:
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    except OSError as error:
        raise KeyFileError(f"directory {directory} cannot be created: {error.strerror}") from error


def check_mode(path: Path, status: os.stat_result, kind: str = "key file") -> None:
    """Raise KeyFileError unless `status` is that of a regular file that others cannot access."""
    if not stat.S_ISREG(status.st_mode):
        raise KeyFileError(f"{kind} {path} is not a regular file")
    mode = stat.S_IMODE(status.st_mode)
    allowed = 0o740 if status.st_uid == 0 else 0o700
    if mode & ~allowed:
        raise KeyFileError(
            f"{kind} {path} has mode {mode:04o}, which gives other users access; it must be"
            " 0600, or 0640 if owned by root (in Docker, set `mode` and `uid` on the service's"
            " secret)",
            remedy=f"chmod 600 {path.resolve()}",
        )
