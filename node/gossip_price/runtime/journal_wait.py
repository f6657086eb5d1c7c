"""Waits at startup for the node's previous process to release the journal.

Kubernetes replaces a deleted pod immediately, while the old one still serves requests for some
seconds. If the new process exited instead, the kubelet would delay its restart.
"""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from pathlib import Path
from typing import Final

from gossip_price.adapters.journal.file import is_in_use

log = logging.getLogger(__name__)

#: Longer than a pod's preStop hook and the node's shutdown together.
_TIMEOUT_S: Final = 10.0
_POLL_S: Final = 0.1


async def wait_for_journal(path: Path | None, stop: asyncio.Event) -> None:
    """Return once no other process uses the journal, `stop` is set or the timeout has passed."""
    if path is None or not is_in_use(path):
        return
    detail = f"waiting up to {_TIMEOUT_S:.0f} s for another process to release {path}"
    log.warning("journal_in_use", extra={"detail": detail})
    with suppress(TimeoutError):
        async with asyncio.timeout(_TIMEOUT_S):
            while is_in_use(path) and not stop.is_set():  # noqa: ASYNC110  # a lock has no event
                await asyncio.sleep(_POLL_S)
