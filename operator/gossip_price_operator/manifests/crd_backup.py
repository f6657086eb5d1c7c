"""The admission rules of `spec.backup`."""

from __future__ import annotations

from typing import Any, Final

from gossip_price.parsing.schedule import ALLOWED, MONTHS, PATTERN, WEEKDAYS
from gossip_price.spec.backup import NEEDS_MANAGED, ONE_VOLUME

Schema = dict[str, Any]

_ORDER: Final = f"'{MONTHS}|{WEEKDAYS}'"
_NO_SUCH_DAY: Final = "(?i) (3[01] +(0?2|feb)|31 +(0?[469]|11|apr|jun|sep|nov)) +[*?]$"

#: The rule for the whole spec.
MANAGED_RULE: Final[Schema] = {
    "rule": "!has(self.backup) || has(self.postgres.managed)",
    "message": NEEDS_MANAGED,
}
#: CEL rules by field path within the spec.
BACKUP_RULES: Final[dict[str, list[Schema]]] = {
    "backup": [{"rule": "!has(self.storage) || !has(self.claimName)", "message": ONE_VOLUME}],
    "backup.schedule": [
        {"rule": f"self.matches('{PATTERN}')", "message": f"must be {ALLOWED}"},
        {
            "rule": "self.findAll('[0-9]{1,2}-[0-9]{1,2}').all(span,"
            " int(span.split('-')[0]) <= int(span.split('-')[1])) &&"
            " self.lowerAscii().findAll('[a-z]{3}-[a-z]{3}').all(span,"
            f" {_ORDER}.indexOf(span.split('-')[0]) <= {_ORDER}.indexOf(span.split('-')[1]))",
            "message": "a range must not end before it starts",
        },
        {
            "rule": f"!self.matches('{_NO_SUCH_DAY}')",
            "message": "the chosen month has no such day",
        },
    ],
}
