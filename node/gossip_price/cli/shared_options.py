"""Options that several commands have, so that each concept has one spelling."""

from __future__ import annotations

import argparse
import os
from pathlib import Path
from typing import Any, Final

from gossip_price.network.document import PAIR_PATTERN

#: The first member that `gossip-price up` starts. Port 8080 is its bootstrap, which has no prices.
DEFAULT_URL: Final = "http://127.0.0.1:8081"
DATABASE_DEFAULT: Final = "GP_DATABASEURL, or the contents of the file in GP_DATABASEURL_FILE"


def add_pairs_option(parser: argparse.ArgumentParser, purpose: str, default: str) -> None:
    """Add `--pairs`, whose value is a list of pairs."""
    parser.add_argument(
        "--pairs",
        "--pair",
        action="extend",
        type=parse_pairs,
        default=[],
        metavar="PAIR,…",
        help=f"comma-separated pairs {purpose} (repeatable; default: {default})",
    )


def add_data_option(parser: argparse.ArgumentParser, **settings: Any) -> None:
    """Add `--data`, the directory that a command works in, with argparse's `settings`."""
    parser.add_argument("--data", "--folder", type=Path, metavar="DIR", **settings)


def add_scheme(url: str) -> str:
    """Return the value of `--url`, with http:// if it has no scheme."""
    return url if "://" in url else f"http://{url}"


def find_database_url(option: str | None) -> str | None:
    """Return the value of `--database`, or else the URL in the environment, or else None.

    Raises ValueError if GP_DATABASEURL_FILE names a file that is unreadable or empty.
    """
    if option is not None:
        return option
    url = os.environ.get("GP_DATABASEURL", "").strip()
    file = os.environ.get("GP_DATABASEURL_FILE", "").strip()
    if url or not file:
        return url or None
    from gossip_price.config.settings import read_text  # noqa: PLC0415  # slow to import

    if not (url := read_text("GP_DATABASEURL_FILE", Path(file)).strip()):
        raise ValueError("no database URL: the file in GP_DATABASEURL_FILE is empty")
    return url


def read_database_url(option: str | None) -> str:
    """Return the URL that `find_database_url` finds. Raises ValueError, also if there is none."""
    if (url := find_database_url(option)) is None:
        raise ValueError(
            "no database URL: pass --database, or set GP_DATABASEURL or GP_DATABASEURL_FILE"
        )
    return url


def parse_pairs(text: str) -> list[str]:
    """Parse comma-separated pairs. Raises ArgumentTypeError."""
    pairs = [pair.strip().upper() for pair in text.split(",")]
    if not all(map(PAIR_PATTERN.fullmatch, pairs)):
        raise argparse.ArgumentTypeError(f"got {text!r}, expected pairs such as ETH-USD,BTC-USD")
    return pairs
