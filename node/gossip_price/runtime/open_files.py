"""Fits the process's limit on open files to its price streams, or the streams to the limit.

Otherwise API clients could use up the descriptors that the journal and the peers need.
"""

from __future__ import annotations

import contextlib
import logging
import resource
from typing import Final

from gossip_price.config.settings import Settings

log = logging.getLogger(__name__)

#: Descriptors for everything else: other HTTP connections, peers, sources and files.
RESERVED: Final = 2_048
#: Streams that stay allowed under any limit. They fit in Linux's traditional 1,024 descriptors.
STREAMS_MIN: Final = 192


def fit_open_files(settings: Settings) -> Settings:
    """Raise the soft limit. Return `settings`, with fewer streams if the hard limit is too low."""
    needed = settings.max_streams + RESERVED
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft == resource.RLIM_INFINITY or soft >= needed:
        return settings
    wanted = needed if hard == resource.RLIM_INFINITY else min(needed, hard)
    with contextlib.suppress(ValueError, OSError):  # macOS has a further limit of its own.
        resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
        soft = wanted
    allowed = max(STREAMS_MIN, soft - RESERVED)
    if allowed >= settings.max_streams:
        return settings
    fix = f"raise the limit on open files (ulimit -n) to {needed}, or lower GP_MAXSTREAMS"
    log.warning("streams_limited", extra={"streams": allowed, "open_files": soft, "detail": fix})
    return settings.model_copy(update={"max_streams": allowed})
