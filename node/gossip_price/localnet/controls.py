"""Passes `halted` and `hours` from the manifest of `up` to its nodes, as the operator does."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from pathlib import Path
from typing import Final

from gossip_price.localnet.data_directory import DataDirectoryError, write_record
from gossip_price.markets.gates import Gates
from gossip_price.spec.controls import CONTROLS_FILE, Controls
from gossip_price.spec.gates import update_gates_from_text
from gossip_price.system.user_files import YAML_BYTES_MAX, UserFileError, read_text, require_regular

_POLL_S: Final = 2


def write_gates(directory: Path, gates: Gates) -> None:
    """Write the nodes' controls. Raises DataDirectoryError."""
    write_record(directory / CONTROLS_FILE, Controls(gates=gates).format())


async def follow_gates(
    directory: Path, manifest: Path, gates: Gates, warn: Callable[[str], None]
) -> None:
    """Rewrite the nodes' controls whenever the manifest changes `gates`, until cancelled."""
    applied = failed = None
    while True:
        await asyncio.sleep(_POLL_S)
        try:
            text = read_text(manifest, limit=YAML_BYTES_MAX, check=require_regular)
        except UserFileError:
            continue  # an editor may be replacing it
        if text == applied:
            continue
        updated = update_gates_from_text(gates, text)
        try:
            if updated != gates:
                write_gates(directory, updated)
        except DataDirectoryError as error:
            if text != failed:
                warn(f"`halted` and `hours` have not reached the nodes: {error}")
            failed = text
        else:
            gates = updated
            applied = text
