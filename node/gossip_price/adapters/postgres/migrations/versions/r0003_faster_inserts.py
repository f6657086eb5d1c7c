"""Make inserts into `prices` about three times cheaper. No column or stored value changes.

Neither step reads the table. Replacing a constraint locks it exclusively until the migration ends.
"""

from __future__ import annotations

from typing import Final

from alembic import op
from sqlalchemy import text

revision = "r0003"
down_revision = "r0002"

# Postgres tries to compress any row over 2 KB, which fails for hashes, and then moves its largest
# values to another table. Rows of up to this size now stay whole, three to a page.
_KEEP_ROWS_WHOLE: Final = "ALTER TABLE prices SET (toast_tuple_target = 2712)"

#: The hexadecimal digits that each column allows, and their number.
_COLUMNS: Final = {
    "id": ("[0-9a-f]", 64),
    "epoch": ("[0-9a-f]", 64),
    "prices": ("[0-9a-f]", 64),
    "first_signer": ("[0-9a-fA-F]", 40),
}

# The names that Postgres chose depend on the other tables in the schema.
_FIND_CONSTRAINT: Final = """
SELECT format('%I', conname) FROM pg_constraint
WHERE conrelid = 'prices'::regclass AND pg_get_constraintdef(oid) = :definition
"""


def upgrade() -> None:
    """Keep rows out of TOAST, and replace four constraints by equivalent ones."""
    connection = op.get_bind()
    connection.exec_driver_sql(_KEEP_ROWS_WHOLE)
    for column, (digit, count) in _COLUMNS.items():
        old = {"definition": f"CHECK (({column} ~ '^0x{digit}{{{count}}}$'::text))"}
        for name in connection.execute(text(_FIND_CONSTRAINT), old).scalars().all():
            # A counted repetition takes Postgres 15 µs per value. NOT VALID skips the existing
            # rows, which the old constraint has checked.
            connection.exec_driver_sql(
                f"ALTER TABLE prices DROP CONSTRAINT {name}, ADD CONSTRAINT {name}"
                f" CHECK (octet_length({column}) = {count + 2} AND {column} ~ '^0x{digit}*$')"
                " NOT VALID"
            )
