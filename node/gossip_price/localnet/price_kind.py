"""A data directory's record of whether its keys sign real or simulated prices."""

from __future__ import annotations

import os
from enum import StrEnum
from pathlib import Path
from typing import Final

from gossip_price.localnet.data_directory import DataDirectoryError, write_record
from gossip_price.system.user_files import UserFileError, read_text

KIND_FILE: Final = "price-kind"
_BYTES_MAX: Final = 1 << 10


class PriceKind(StrEnum):
    """The kind of prices in a data directory."""

    REAL = "real"
    SIMULATED = "simulated"
    #: Only read from the file, where releases up to 0.7.0 wrote it. It counts as `REAL`.
    MIXED = "mixed"
    #: Nodes have run, but left neither a record nor a price. Never written to the file.
    UNKNOWN = "unknown"


def read_kind(directory: Path) -> PriceKind | None:
    """Return the recorded kind, or None without a record. Raises DataFolderError."""
    path = directory / KIND_FILE
    if not os.path.lexists(path):
        return None
    try:
        return PriceKind(read_text(path, limit=_BYTES_MAX).strip().lower())
    except UserFileError as error:
        raise DataDirectoryError(str(error)) from error
    except ValueError:
        raise DataDirectoryError(
            f"{path} must contain one word: real or simulated. Correct it, or delete it to"
            " have the kind inferred from the stored prices"
        ) from None


def record_kind(directory: Path, kind: PriceKind) -> None:
    """Durably record the directory's price kind, unless it has one. Raises DataDirectoryError."""
    if read_kind(directory) in (None, PriceKind.UNKNOWN):
        write_record(directory / KIND_FILE, kind)
