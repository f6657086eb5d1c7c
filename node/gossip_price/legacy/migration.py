"""Upgrade a format 1 database. Its tables are renamed; no row is copied or changed."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from sqlalchemy import Connection, text

from gossip_price.legacy.rows import FIND_TABLE_PREFIX

_READ: Final = (
    "SELECT ON all_prices, format1_prices, format1_epochs, format1_quarantine, signatures"
)
#: Additional privileges by role. Writers insert the reports that were pending in their journals.
PRIVILEGES: Final = {
    "reader": (_READ,),
    "writer": (_READ, "INSERT ON format1_prices, format1_epochs"),
}

_RENAME: Final = (
    *(
        f"ALTER {kind} {name} RENAME TO format1_{name}"
        for kind, names in {
            "TABLE": ("prices", "epochs", "quarantine", "meta"),
            "SEQUENCE IF EXISTS": ("quarantine_number_seq",),
            "INDEX IF EXISTS": (
                *("prices_pkey", "prices_pair_round", "prices_round_id", "prices_created_time"),
                *("epochs_pkey", "quarantine_pkey", "quarantine_id", "meta_pkey"),
            ),
        }.items()
        for name in names
    ),
    "DELETE FROM alembic_version",
)

_CARRY_OVER: Final = (
    """
    UPDATE meta SET
        store_id = coalesce((SELECT store_id FROM format1_meta), store_id),
        network_id = (SELECT min(network_id) FROM format1_epochs
                      HAVING count(DISTINCT network_id) = 1)
    """,
    """
    CREATE VIEW all_prices AS
    SELECT id COLLATE "C" AS id, price, first_signer, sign_data, lastsigned_time, created_time,
           report, epoch, pair, round, observed_time, decimals, source, spread_bp, writer
    FROM format1_prices
    UNION ALL
    SELECT id, price, first_signer, sign_data, lastsigned_time, created_time,
           NULL, epoch, pair, round, to_timestamp(round), 18::smallint, NULL, NULL, writer
    FROM prices
    """,
    "COMMENT ON VIEW all_prices IS 'Prices of both formats, with the columns of format 1.'",
)

# Roles keep their access to each replaced table. Roles that insert epochs are nodes, which also
# update two columns that format 1 did not have.
_GRANTS: Final = """
SELECT format('GRANT %s ON %I TO %s', coalesce(granted, privilege_type), target,
              CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
FROM (VALUES ('prices', NULL, 'prices', NULL), ('epochs', NULL, 'epochs', NULL),
             ('quarantine', NULL, 'quarantine', NULL), ('meta', NULL, 'meta', NULL),
             ('prices', 'SELECT', 'all_prices', NULL),
             ('epochs', 'INSERT', 'epochs', 'UPDATE (handover)'),
             ('epochs', 'INSERT', 'meta', 'UPDATE (network_id)')
     ) AS copied (source, held, target, granted)
JOIN pg_class ON oid = to_regclass('format1_' || source),
     aclexplode(coalesce(relacl, acldefault('r', relowner)))
WHERE privilege_type = coalesce(held, privilege_type)
"""

_DEPENDENTS: Final = """
SELECT 'view ' || ev_class::regclass FROM pg_depend JOIN pg_rewrite ON pg_rewrite.oid = objid
WHERE classid = 'pg_rewrite'::regclass AND refobjid = 'prices'::regclass
UNION
SELECT format('trigger %I', tgname) FROM pg_trigger
WHERE tgrelid = 'prices'::regclass AND NOT tgisinternal
ORDER BY 1
"""


def needs_upgrade(connection: Connection) -> bool:
    """Return whether `prices` is a format 1 table."""
    return connection.execute(text(FIND_TABLE_PREFIX)).scalar() == ""


def is_upgraded(connection: Connection) -> bool:
    """Return whether the database holds renamed format 1 tables."""
    return bool(connection.execute(text(FIND_TABLE_PREFIX)).scalar())


def upgrade(connection: Connection, create_schema: Callable[[], None]) -> tuple[str, ...]:
    """Replace the format 1 schema inside the caller's transaction; return notices for the user."""
    dependents = connection.execute(text(_DEPENDENTS)).scalars().all()
    for statement in _RENAME:
        connection.exec_driver_sql(statement)
    create_schema()
    for statement in (*_CARRY_OVER, *connection.execute(text(_GRANTS)).scalars()):
        connection.exec_driver_sql(statement)
    return (
        "existing prices are now in table format1_prices; view all_prices has old and new prices",
        *(
            f"{name} now refers to format1_prices; recreate it to include new prices"
            for name in dependents
        ),
    )
