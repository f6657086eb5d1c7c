"""Upgrade a format 1 database. Its tables are renamed; no row is copied or changed."""

from __future__ import annotations

from collections.abc import Callable, Iterator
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

_TABLES: Final = ("prices", "epochs", "quarantine", "meta")
_INDEXES: Final = (
    *("prices_pkey", "prices_pair_round", "prices_round_id", "prices_created_time"),
    *("epochs_pkey", "quarantine_pkey", "quarantine_id", "meta_pkey"),
)
_RENAME: Final = (
    *(f"ALTER TABLE {name} RENAME TO format1_{name}" for name in _TABLES),
    *(f"ALTER INDEX IF EXISTS {name} RENAME TO format1_{name}" for name in _INDEXES),
    "ALTER SEQUENCE IF EXISTS quarantine_number_seq RENAME TO format1_quarantine_number_seq",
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

# Roles keep their access to each replaced relation and column, unless row-level security limited
# it. Roles that insert epochs are nodes, which also update two columns that format 1 did not have.
_GRANTS: Final = """
SELECT format('GRANT %s ON %I TO %s', coalesce(granted, privilege_type || columns), target,
              CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
FROM (VALUES ('prices', NULL, 'prices', NULL), ('epochs', NULL, 'epochs', NULL),
             ('quarantine', NULL, 'quarantine', NULL), ('meta', NULL, 'meta', NULL),
             ('quarantine_number_seq', 'SELECT', 'quarantine_number_seq', NULL),
             ('prices', 'SELECT', 'all_prices', NULL),
             ('epochs', 'INSERT', 'epochs', 'UPDATE (handover)'),
             ('epochs', 'INSERT', 'meta', 'UPDATE (network_id)')
     ) AS copied (source, held, target, granted)
JOIN pg_class ON oid = to_regclass('format1_' || source),
     LATERAL (SELECT '', coalesce(relacl, acldefault('r', relowner))
              UNION ALL
              SELECT format(' (%I)', attname), attacl FROM pg_attribute
              WHERE attrelid = pg_class.oid AND attname IN (
                  SELECT attname FROM pg_attribute WHERE attrelid = to_regclass(target))
     ) AS lists (columns, acl),
     aclexplode(acl)
WHERE privilege_type = coalesce(held, privilege_type)
  AND (NOT relrowsecurity OR grantee = relowner)
"""

# A view depends on a table through its rule. The table's own parts are left out.
_DEPENDENTS: Final = """
SELECT DISTINCT coalesce(pg_describe_object(refclassid, ev_class, 0),
                         pg_describe_object(classid, objid, 0))
FROM pg_depend
LEFT JOIN pg_rewrite ON classid = 'pg_rewrite'::regclass AND oid = objid AND ev_type = '1'
WHERE refclassid = 'pg_class'::regclass AND refobjid = to_regclass(:table)
  AND deptype IN ('n', 'a') AND classid <> 'pg_attrdef'::regclass
  AND (classid, objid) NOT IN (
      SELECT tableoid, oid FROM pg_constraint WHERE conrelid = refobjid
      UNION ALL
      SELECT tableoid, oid FROM pg_class WHERE relname = ANY(:indexes))
ORDER BY 1
"""
_HAS_ROW_SECURITY: Final = "SELECT relrowsecurity FROM pg_class WHERE oid = to_regclass(:table)"


def needs_upgrade(connection: Connection) -> bool:
    """Return whether `prices` is a format 1 table."""
    return connection.execute(text(FIND_TABLE_PREFIX)).scalar() == ""


def is_upgraded(connection: Connection) -> bool:
    """Return whether the database holds renamed format 1 tables."""
    return bool(connection.execute(text(FIND_TABLE_PREFIX)).scalar())


def upgrade(connection: Connection, create_schema: Callable[[], None]) -> tuple[str, ...]:
    """Replace the format 1 schema inside the caller's transaction; return notices for the user."""
    notices = tuple(_list_notices(connection))
    for statement in _RENAME:
        connection.exec_driver_sql(statement)
    create_schema()
    for statement in _CARRY_OVER:
        connection.exec_driver_sql(statement)
    for statement in connection.execute(text(_GRANTS)).scalars():
        connection.exec_driver_sql(statement)
    return notices


def _list_notices(connection: Connection) -> Iterator[str]:
    yield "existing prices are now in table format1_prices; view all_prices has old and new prices"
    for table in _TABLES:
        values = {"table": table, "indexes": _INDEXES}
        if connection.execute(text(_HAS_ROW_SECURITY), values).scalar():
            yield (
                f"format1_{table} has row-level security, so its privileges were not copied;"
                f" recreate its policies and grants on {table}"
            )
        for name in connection.execute(text(_DEPENDENTS), values).scalars():
            yield f"{name} now refers to format1_{table}; recreate it to include new rows"
