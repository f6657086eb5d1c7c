"""`gossip-price verify`: prove stored prices again, with no network running.

Reads, counts and prints; `core.proof` decides. Stops at the first row that is false, because one is
enough to distrust the rest, or that cannot be decided; `--all` and `--json` go on and name each.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import sys
from datetime import UTC, datetime
from typing import Final

from gossip_price.cli.verify.files import check_file
from gossip_price.cli.verify.result import PROVEN, UNDECIDED, UNPROVEN, Check, UncheckableError
from gossip_price.cli.verify.trust import read_trust

__all__ = ["PROVEN", "UNDECIDED", "UNPROVEN", "configure", "run"]

_NOTHING_NAMED: Final = (
    "nothing is named that could be: give a FILE of prices in JSON, - for standard input, or"
    " --database URL"
)


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options."""
    parser.usage = (
        "%(prog)s (FILE | - | --database URL) [--trust HASH | --network FILE]"
        " [--epochs FILE] [--since TIME] [--all] [--json]"
    )
    given = parser.add_mutually_exclusive_group()
    given.add_argument("--database", metavar="URL", help="check every row of table prices")
    given.add_argument(
        "file",
        nargs="?",
        metavar="FILE",
        help="check JSON, as the API gives it: one price, a list, or a price a line; "
        "- reads standard input",
    )
    trust = parser.add_mutually_exclusive_group()
    trust.add_argument(
        "--network", metavar="FILE", help="network file or document that you trust (JSON)"
    )
    trust.add_argument(
        "--trust",
        metavar="HASH",
        help="hash of an epoch that you trust; it vouches for the epochs before it, and its members"
        " for those after it",
    )
    parser.add_argument(
        "--epochs",
        metavar="FILE",
        help="all epochs and who has signed from one to the next, as any node gives them at"
        " /api/v1/epochs; nothing in it is believed that a trusted epoch does not vouch for",
    )
    parser.add_argument(
        "--since",
        metavar="TIME",
        help="only rounds that began at or after this time, by the row's own word (ISO 8601; "
        "UTC unless it says otherwise)",
    )
    parser.add_argument("--all", action="store_true", help="go on after a false row")
    parser.add_argument("--json", action="store_true", help="print one JSON object; implies --all")
    parser.epilog = (
        "Exit code 0: all proven (of an empty table or list: there is nothing to prove); 1: false; "
        "2: could not check, or decide."
    )


def run(options: argparse.Namespace) -> int:
    """Check what the options name; print the result; return 0 proven, 1 false, 2 undecided."""
    check = Check(stop_early=not (options.all or options.json), quiet=options.json)
    try:
        trust = read_trust(options)
        since = _parse_time(options.since)
        if options.database is None and options.file is None:
            raise UncheckableError(_NOTHING_NAMED)
        if options.database is not None:
            from gossip_price.cli.verify import database  # noqa: PLC0415 - files need no asyncpg

            asyncio.run(database.check_database(options.database, trust, since, check))
        else:
            check_file(options.file, trust, since, check)
    except UncheckableError as error:
        if options.json:
            print(json.dumps({"proven": None, "error": str(error)}))
        else:
            print(f"gossip-price verify: could not check: {error}", file=sys.stderr)
        return UNDECIDED
    except KeyboardInterrupt:
        print("gossip-price verify: interrupted, not everything was checked", file=sys.stderr)
        return UNDECIDED
    print(json.dumps(check.to_mapping()) if options.json else check.to_text())
    return check.exit_code


def _parse_time(text: str | None) -> datetime | None:
    if text is None:
        return None
    try:
        moment = datetime.fromisoformat(text)
    except ValueError as error:
        raise UncheckableError(
            f"--since: {text!r} given, allowed: ISO 8601, as 2026-11-23 or 2026-11-23T09:00:00Z"
        ) from error
    return moment if moment.tzinfo else moment.replace(tzinfo=UTC)
