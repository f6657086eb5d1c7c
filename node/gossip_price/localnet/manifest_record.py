"""A data directory's record that its sources come from a manifest.

Without the manifest, the same keys would sign the default source's prices. Those may belong to
another token with the same symbol.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import Final

from gossip_price.localnet.data_directory import write_record
from gossip_price.localnet.price_kind import PriceKind, read_kind

MANIFEST_FILE: Final = "needs-manifest"
_NOTE: Final = "While this file exists, `gossip-price up` needs -f to sign real prices here."
#: The values of --feed with which `up` asks the default source if it has no manifest.
_DEFAULT_FEEDS: Final = ("auto", "live")


def record_manifest(directory: Path) -> None:
    """Record that `up` was given a manifest. Raises DataDirectoryError."""
    path = directory / MANIFEST_FILE
    if not os.path.lexists(path):
        write_record(path, _NOTE)


def explain_missing_manifest(directory: Path, feed: str) -> str | None:
    """Return why `up` must not start without a manifest, if so. Raises DataDirectoryError."""
    path = directory / MANIFEST_FILE
    if feed not in _DEFAULT_FEEDS or not os.path.lexists(path):
        return None
    if read_kind(directory) is PriceKind.SIMULATED:
        return None  # such a directory never asks the default source
    return (
        f"{directory} was started with a manifest, and without it the same keys would sign the"
        f" default source's prices: pass the manifest with -f, or delete {path} to use that source"
    )
