"""The files of the price check, beside the journal.

The node writes its state to `JOURNAL.waits`. `gossip-price accept` reads that, and writes
`JOURNAL.waits.accepted`, which the node reads. Each file thus has one writer.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Final

import msgspec

from gossip_price.pricing.price_check import CheckState, Wait
from gossip_price.system.atomic_file import open_atomic

SUFFIX: Final = ".waits"


class WaitFileError(Exception):
    """A file cannot be read or written. The message names it and the cause."""


class WaitFiles:
    """The state in `path`, and its acceptances. Methods raise WaitFileError."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._accepted = path.with_name(path.name + ".accepted")

    @classmethod
    def beside(cls, journal: Path) -> WaitFiles:
        """Return the files of the node with this journal."""
        return cls(journal.with_name(journal.name + SUFFIX))

    def read_state(self) -> CheckState:
        """Return the saved state, or that of a first start."""
        return _read(self.path, CheckState) or CheckState()

    def write_state(self, state: CheckState) -> None:
        """Replace the saved state."""
        try:
            with open_atomic(self.path, may_replace=True) as file:
                file.write(msgspec.json.encode(state))
        except OSError as error:
            raise WaitFileError(f"cannot write {self.path}: {error.strerror}") from error

    def read_accepted(self) -> dict[str, Wait]:
        """Return the waits that the user has accepted, by pair. They may have ended since."""
        return _read(self._accepted, dict[str, Wait]) or {}

    def write_accepted(self, accepted: Mapping[str, Wait]) -> None:
        """Replace the acceptances. The caller may be root, and the node another user."""
        try:
            self._accepted.unlink(missing_ok=True)  # replacing it would follow a symbolic link
            with open_atomic(self._accepted, may_replace=False) as file:
                os.fchmod(file.fileno(), 0o644)
                file.write(msgspec.json.encode(accepted))
        except OSError as error:
            raise WaitFileError(f"cannot write {self._accepted}: {error.strerror}") from error


def _read[T](path: Path, kind: type[T]) -> T | None:
    try:
        return msgspec.json.decode(path.read_bytes(), type=kind)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise WaitFileError(f"cannot read {path}: {error.strerror}") from error
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        raise WaitFileError(f"{path} is damaged ({error})") from error
