"""`gossip-price verify`: verify prices without a running network, as history or as current.

This package reads the prices and reports the result; `proofs.proof` implements the checks. By
default the command stops at the first invalid or undecided price, because one is enough to distrust
the rest. With `--all` or `--json` it continues and lists the failures.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
from typing import Final

from gossip_price.cli import MEMORY_ERRORS, OUT_OF_MEMORY
from gossip_price.cli.parsers import TIME_HELP, parse_duration_option, parse_first_round
from gossip_price.cli.shared_options import DATABASE_DEFAULT, find_database_url
from gossip_price.cli.verify.files import check_file
from gossip_price.cli.verify.result import (
    HISTORY_ONLY,
    PROVEN,
    UNDECIDED,
    UNPROVEN,
    Check,
    Current,
    UncheckableError,
)
from gossip_price.cli.verify.trust import add_trust_options, read_trust
from gossip_price.cli.workers import WorkerError, add_jobs_option, count_cpus, exiting_cleanly
from gossip_price.system.output import needing_reader

__all__ = ["PROVEN", "UNDECIDED", "UNPROVEN", "configure", "run"]

_NO_INPUT: Final = (
    "no input: pass a file of prices, - for standard input, or --database URL, or set"
    " GP_DATABASEURL"
)


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options."""
    parser.usage = (
        "%(prog)s (FILE | - | --database URL) (--trust HASH | --network FILE)"
        " [--epochs FILE] [--current] [--max-age DURATION] [--since TIME] [--all] [--json]"
        " [--jobs N]"
    )
    given = parser.add_mutually_exclusive_group()
    given.add_argument(
        "--database",
        metavar="URL",
        help="verify the prices in this PostgreSQL database (default without FILE or piped input:"
        f" {DATABASE_DEFAULT})",
    )
    given.add_argument(
        "file",
        nargs="?",
        metavar="FILE",
        help="verify the prices in this file: an export in CSV, JSON Lines or Parquet, or JSON in"
        " the API's format (one price, a list, or one per line); - reads standard input",
    )
    add_trust_options(parser)
    parser.add_argument(
        "--current",
        action="store_true",
        help="also require that each price is recent, that its epoch is still active, and that the"
        " members have not endorsed two different next epochs; needs --trust or --network, and"
        " prices from the API (default: accept prices of any age)",
    )
    parser.add_argument(
        "--max-age",
        metavar="DURATION",
        type=parse_duration_option,
        help="maximum age of a current price from the start of its round, such as 90s; implies"
        " --current (default: twice the epoch's interval plus 60s)",
    )
    parser.add_argument(
        "--since",
        metavar="TIME",
        help=f"verify only prices whose round starts at or after this time: {TIME_HELP} (default:"
        " all prices)",
    )
    parser.add_argument(
        "--all",
        action="store_true",
        help="continue after an invalid or undecided price (default: stop at the first)",
    )
    parser.add_argument(
        "--json", action="store_true", help="print the result as one JSON object; implies --all"
    )
    add_jobs_option(parser)
    parser.epilog = (
        "A price is undecided without --trust or --network, or if data needed to check it, such as"
        " its epoch, is missing. Exit codes: 0 all prices are proven, or the history is empty; 1 a"
        " price is invalid or, with --current, not current, or a database's derived data (candles"
        " and indexes) is wrong; 2 the check could not run, or a price is undecided."
    )


def run(options: argparse.Namespace) -> int:
    """Verify the prices and print the result.

    Returns 0 if all are proven, 1 if any is invalid, and 2 if the check failed or is undecided.
    """
    is_current = options.current or options.max_age is not None
    current = Current(options.max_age, bool(options.epochs)) if is_current else None
    check = Check(
        stop_early=not (options.all or options.json),
        quiet=options.json,
        has_trust=_has_trust(options),
        current=current,
    )
    try:
        with exiting_cleanly(), needing_reader():
            _check(options, check)
    except (UncheckableError, WorkerError) as error:
        problem = str(error)
    except MEMORY_ERRORS:
        problem = OUT_OF_MEMORY
    except KeyboardInterrupt:
        print("gossip-price verify: interrupted before all prices were checked", file=sys.stderr)
        return UNDECIDED
    else:
        print(json.dumps(check.to_mapping()) if options.json else check.to_text())
        return check.exit_code
    if options.json:
        print(json.dumps({"proven": None, "error": problem}))
    else:
        print(f"gossip-price verify: could not check: {problem}", file=sys.stderr)
    return UNDECIDED


def _has_trust(options: argparse.Namespace) -> bool:
    return options.trust is not None or options.network is not None


def _check_current_options(options: argparse.Namespace) -> None:
    if options.database is not None:
        raise UncheckableError(f"a database {HISTORY_ONLY}")
    if options.since is not None:
        raise UncheckableError("--since would skip the old prices that --current refuses; omit it")
    if not _has_trust(options):
        raise UncheckableError(
            "--current needs --trust HASH or --network FILE, because anyone can sign a recent price"
            " under an epoch of their own"
        )


def _find_default_database(options: argparse.Namespace) -> str | None:
    try:
        url = find_database_url(None)
    except ValueError as error:
        raise UncheckableError(str(error)) from error
    if url is not None:
        from gossip_price.cli.verify import piped_input  # noqa: PLC0415 - only this needs POSIX

        url_file = os.environ.get("GP_DATABASEURL_FILE")
        piped_input.refuse_piped_input([options.network, *(options.epochs or ()), url_file])
    return url


def _check(options: argparse.Namespace, check: Check) -> None:
    if options.file is None and options.database is None:
        options.database = _find_default_database(options)
    if check.current is not None:
        _check_current_options(options)
    trust = read_trust(options)
    jobs = options.jobs or count_cpus()
    try:
        since = None if options.since is None else parse_first_round(options.since)
    except argparse.ArgumentTypeError as error:
        raise UncheckableError(f"--since: {error}") from error
    if options.database is not None:
        from gossip_price.cli.verify import database  # noqa: PLC0415 - only this needs asyncpg

        database.check_database(options.database, trust, since, check, jobs)
    elif options.file is not None:
        check_file(options.file, trust, since, check, jobs)
    else:
        raise UncheckableError(_NO_INPUT)
