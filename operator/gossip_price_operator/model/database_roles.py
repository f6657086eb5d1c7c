"""A psql script that creates the price database and its owner, writer and reader roles.

`gossip-price migrate` later grants table privileges to the writer and reader roles by name. `python
-m gossip_price_operator.model.database_roles` prints the script as deploy/roles.sql, which is used
by compose.yaml and for external databases.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

DATABASE: Final = "prices"
#: The owner creates the tables, nodes use the writer, and users and dashboards use the reader.
ROLES: Final = ("owner", "writer", "reader")

# The GRANT to CURRENT_USER lets an administrator with only CREATEROLE and CREATEDB run the script.
_SCRIPT: Final = r"""
-- Create the prices database and its roles: prices_owner is for migrations (gossip-price migrate),
-- prices_writer is for nodes, and prices_reader is for users, dashboards and gossip-price verify.
-- Run it as an administrator with psql 13 or newer. Running it again updates the passwords.
-- They come from the environment variables below or, without a POSIX shell, from the psql variables
-- owner, writer and reader.
\set ON_ERROR_STOP on
\if :{?owner}
\else
  \set owner `printf %s "$PRICES_OWNER_PASSWORD"`
  \set writer `printf %s "$PRICES_WRITER_PASSWORD"`
  \set reader `printf %s "$PRICES_READER_PASSWORD"`
\endif
SELECT '' IN (:'owner', :'writer', :'reader') AS lacks_password \gset
\if :lacks_password
  DO $$ BEGIN
    RAISE 'set PRICES_OWNER_PASSWORD, PRICES_WRITER_PASSWORD and PRICES_READER_PASSWORD';
  END $$;
\endif
SELECT 'CREATE ROLE ' || name
FROM unnest(ARRAY['prices_owner', 'prices_writer', 'prices_reader']) AS name
WHERE to_regrole(name) IS NULL \gexec
ALTER ROLE prices_owner LOGIN PASSWORD :'owner';
ALTER ROLE prices_writer LOGIN PASSWORD :'writer';
ALTER ROLE prices_reader LOGIN PASSWORD :'reader';
GRANT prices_owner TO CURRENT_USER;
SELECT 'CREATE DATABASE prices OWNER prices_owner'
WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = 'prices') \gexec
\connect prices
-- PostgreSQL 13 and 14 let every role create tables by default.
REVOKE CREATE ON SCHEMA public FROM PUBLIC;
GRANT CREATE ON SCHEMA public TO prices_owner;
SELECT has_schema_privilege('public', 'public', 'CREATE') AS is_open \gset
\if :is_open
  \warn 'warning: every role can create tables in prices; as the owner of its schema public, run'
  \warn 'GRANT CREATE ON SCHEMA public TO prices_owner; REVOKE CREATE ON SCHEMA public FROM PUBLIC;'
\endif
"""

#: A psql command that the scripts of earlier releases have, and that needs Postgres 15.
GETENV: Final = "\\getenv"
GETENV_VERSION_MIN: Final = 15


def get_role(role: str) -> str:
    """Return the Postgres role name for an entry of ROLES, such as `prices_writer`."""
    return f"{DATABASE}_{role}"


def make_roles_script(passwords: Mapping[str, str]) -> str:
    """Return the script with a password embedded for each entry of ROLES.

    Passwords are not escaped, so they must not contain quotes or backslashes.
    """
    given = "".join(f"\\set {role} '{passwords[role]}'\n" for role in ROLES)
    return given + _SCRIPT.lstrip()


if __name__ == "__main__":
    print(_SCRIPT.lstrip(), end="")
