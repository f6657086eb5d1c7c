"""`gossip-price migrate`: create the database schema or upgrade it to this version."""

from __future__ import annotations

import argparse
import asyncio
import sys
from typing import Final

from sqlalchemy.exc import SQLAlchemyError

from gossip_price.adapters.postgres.errors import WRITE_ERRORS, describe
from gossip_price.adapters.postgres.migrate import ForeignSchemaError, migrate
from gossip_price.cli.shared_options import DATABASE_DEFAULT, read_database_url
from gossip_price.parsing.database_url import DatabaseUrl

DONE: Final = 0
FAILED: Final = 1
UNUSABLE: Final = 2


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options."""
    parser.add_argument(
        "--database",
        metavar="URL",
        help=f"postgresql:// URL of the database to migrate (default: {DATABASE_DEFAULT})",
    )
    parser.epilog = (
        "Concurrent runs are safe: the migration is applied only once. Exit codes: 0 the schema"
        " is up to date; 1 the migration failed and nothing was changed; 2 the URL is missing or"
        " invalid, or the database is unreachable."
    )


def run(options: argparse.Namespace) -> int:
    """Migrate the database, print a summary of the changes and return the exit code."""
    try:
        url = read_database_url(options.database)
        where = DatabaseUrl.parse(url)
    except (ValueError, OSError) as error:
        print(f"gossip-price migrate: {describe(error)}", file=sys.stderr)
        return UNUSABLE
    try:
        done = asyncio.run(migrate(url))
    except ForeignSchemaError as error:
        print(f"gossip-price migrate: nothing was changed: {error}", file=sys.stderr)
        return FAILED
    except SQLAlchemyError as error:
        # Report the driver's error, because SQLAlchemy's wrapper appends the whole statement.
        cause = error.__cause__ or error
        print(f"gossip-price migrate: nothing was changed: {describe(cause)}", file=sys.stderr)
        return FAILED
    except WRITE_ERRORS as error:
        print(f"gossip-price migrate: {describe(error)}", file=sys.stderr)
        return UNUSABLE
    if done.before == done.after:
        print(f"{where}: the schema is already at revision {done.after}")
    elif done.before is None:
        print(f"{where}: created the schema at revision {done.after}")
    else:
        print(f"{where}: upgraded the schema from revision {done.before} to {done.after}")
    for notice in done.notices:
        print(notice)
    if done.roles:
        print(f"granted privileges to {' and '.join(done.roles)}")
    print(f"store {done.store_id.hex()}")
    return DONE
