"""The operator's logging: the node's format and redaction, plus the logger name on every line."""

from __future__ import annotations

import logging
from typing import Literal, TextIO

from gossip_price.system import log_format


def configure_logs(
    format: Literal["text", "json"],  # noqa: A002 - named after GPO_LOGFORMAT
    level: str,
    stream: TextIO,
) -> None:
    """Send this process's log records of `level` and above to `stream`."""
    log_format.configure_logs(format, level, stream, always_name_logger=True)
    # kopf logs every handler call at info level, which would drown the reconciliation results.
    if level != "debug":
        logging.getLogger("kopf").setLevel(logging.WARNING)
        # This logger repeats at every retry what `watch_health` logs once.
        logging.getLogger("kopf._cogs.clients.watching").setLevel(logging.CRITICAL)
