"""Which revision of the schema this version writes to, and what is wrong with another.

Apart from `migrate.py`, so that a node does not load alembic and SQLAlchemy to compare two words.
"""

from __future__ import annotations

import re
from typing import Final

#: Revisions are numbered with four digits, so that an older node recognizes a newer schema, of
#: which it does not have the module.
SCHEMA_NEEDED: Final = "r0001"
_OURS: Final = re.compile(r"r\d{4}")


def find_foreign(revision: str | None) -> str | None:
    """Say what to do about tables that no revision of ours has made; None if these are ours."""
    if revision is None or _OURS.fullmatch(revision):
        return None
    return (
        f"the database has tables of another program (revision {revision[:40]}), which gossip-price"
        " cannot use or convert; remedy: give it an empty database"
    )
