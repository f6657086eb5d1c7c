"""Finds the warning about disk space that `up` prints at startup."""

from __future__ import annotations

import contextlib
import shutil
from pathlib import Path

from gossip_price.localnet.data_directory import LocalNetwork
from gossip_price.spec.history import HistoryPart
from gossip_price.spec.sizing import Shape
from gossip_price.spec.space_warnings import find_disk_warning


def find_storage_warning(
    directory: Path, network: LocalNetwork, history: HistoryPart | None, *, has_database: bool
) -> str | None:
    """Return a warning if the disk will fill. `has_database` means an embedded one."""
    shape = Shape.of(network.file.epochs[-1])
    space = shutil.disk_usage(directory).free
    # Journals, and a database with retention, reuse the space that they already have.
    reused = [node.journal for node in network.nodes]
    if history is not None and history.retention is not None:
        reused = list(directory.rglob("*"))
    for file in reused:
        with contextlib.suppress(OSError):
            space += file.lstat().st_size
    journals = len(network.nodes)
    return find_disk_warning(shape, history, space, journals=journals, has_database=has_database)
