"""Find the cause of a crash in the end of a Postgres server's log."""

from __future__ import annotations

import re
from typing import Final

from gossip_price_operator.model.conditions import make_printable

#: The error of a server that is given the data directory of another major version.
OTHER_MAJOR: Final = re.compile(r"initialized by PostgreSQL version (\d+)")
#: The errors of a write to a full volume. 53100 is the SQLSTATE `disk_full`.
DISK_FULL: Final = re.compile(r"No space left on device|Disk quota exceeded|SQLSTATE 53100")
#: The errors of a server that is given an unknown parameter or an invalid value.
BAD_PARAMETER: Final = re.compile(r'\bparameter "')
# Other lines are never quoted, because a statement may contain a password.
_ERROR: Final = re.compile(r"(?:^|\s)(FATAL|PANIC|DETAIL|ERROR|error): +(.*)")


def find_crash_cause(log: str) -> str:
    """Return the line that best explains a crash, without its timestamp, or "" if none does."""
    lines = (line for line in reversed(log.splitlines()) if "STATEMENT:" not in line)
    errors = [(match[1], match[2]) for line in lines if (match := _ERROR.search(line))]
    known = (text for _, text in errors if OTHER_MAJOR.search(text) or DISK_FULL.search(text))
    fatal = (
        text
        for level, text in errors
        # Clients that connect during recovery get "the database system is starting up".
        if level not in ("DETAIL", "ERROR") and not text.startswith("the database system is")
    )
    return make_printable(next(known, None) or next(fatal, ""))
