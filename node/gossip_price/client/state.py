"""The file in which a client saves its trusted epochs."""

from __future__ import annotations

import fcntl
import os
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final, Literal

import msgspec

from gossip_price.client.chain import format_hash
from gossip_price.client.errors import ClientError
from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.system import user_files
from gossip_price.system.atomic_file import open_atomic

_LOCK_WAIT_S: Final = 5.0


class _Saved(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The epochs from `trust` to `newest`. The two hashes reveal any damage to them."""

    format: Literal[1]
    trust: str
    newest: str
    epochs: tuple[Document, ...]


class StateFile:
    """The saved successors of the epoch with the hash `trust`. Processes may share the file."""

    def __init__(self, path: user_files.FilePath, trust: str) -> None:
        self._path = Path(os.path.realpath(path))
        self._trust = trust
        self._cached: tuple[str, tuple[Document, ...]] | None = None

    def load(self) -> tuple[Document, ...]:
        """Return the saved epochs, oldest first, if there are any. Raises ClientError."""
        try:
            text = user_files.read_text(
                self._path, limit=user_files.JSON_BYTES_MAX, check=user_files.require_regular
            )
        except user_files.MissingFileError:
            return ()
        except user_files.UserFileError as error:
            raise ClientError("state_unusable", f"cannot read {error}") from None
        if self._cached is None or self._cached[0] != text:
            self._cached = (text, self._parse(text))
        return self._cached[1]

    def advance(self, documents: Sequence[Document]) -> tuple[Document, ...]:
        """Save `documents` if they extend the saved epochs, and return what is saved now.

        Raises ClientError.
        """
        if len(saved := self.load()) >= len(documents):
            return saved
        try:
            with self._lock():
                saved = self.load()
                if len(saved) >= len(documents) or saved != tuple(documents[: len(saved)]):
                    return saved
                self._write(_Saved(1, self._trust, format_hash(documents[-1]), tuple(documents)))
        except OSError as error:
            raise ClientError(
                "state_unusable",
                f"cannot save {self._path}: {error.strerror or error}; its directory must exist"
                " and be writable",
            ) from None
        return tuple(documents)

    def _parse(self, text: str) -> tuple[Document, ...]:
        try:
            saved = msgspec.json.decode(text, type=_Saved)
            chain = EpochChain(saved.epochs)
            if (format_hash(saved.epochs[0]), format_hash(chain.newest)) != (
                saved.trust,
                saved.newest,
            ):
                raise ValueError
        except (msgspec.MsgspecError, ValueError, RecursionError):
            raise ClientError(
                "state_unusable",
                f"{self._path} is damaged or is not a client's state; restore it, or use a new file"
                " with a recent trusted hash",
            ) from None
        if saved.trust != self._trust:
            raise ClientError(
                "state_unusable",
                f"{self._path} belongs to the trusted hash {saved.trust}; pass that hash, or use a"
                " new file",
            )
        return saved.epochs

    def _write(self, saved: _Saved) -> None:
        with open_atomic(self._path, may_replace=True) as file:
            file.write(msgspec.json.encode(saved) + b"\n")

    @contextmanager
    def _lock(self) -> Iterator[None]:
        deadline = time.monotonic() + _LOCK_WAIT_S
        with Path(f"{self._path}.lock").open("ab") as file:
            while True:
                try:
                    fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    break
                except BlockingIOError:
                    if time.monotonic() > deadline:
                        raise ClientError(
                            "state_unusable",
                            f"another process has locked {file.name} for {_LOCK_WAIT_S:g} s",
                        ) from None
                    time.sleep(0.02)
            yield
