"""Argument parsing helpers that the subcommands share."""

from __future__ import annotations

import argparse
import math
import re
import sys
from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Any, Final, NoReturn

from gossip_price.network.durations import parse_duration

#: A URL from its scheme's end, or from the path if it starts with a host name or a port.
_URL: Final = re.compile(r"(://|(?:^|(?<==))[\w-]+[.:][\w.:-]+/(?!/)).+", re.DOTALL)


class Parser(argparse.ArgumentParser):
    """An argument parser that reports unknown arguments with the subcommand's own usage.

    By default argparse passes unknown arguments to the top-level parser, which prints the top-level
    usage. Subparsers inherit this class.
    """

    _arguments: Sequence[str] = ()

    def parse_known_args(  # type: ignore[override]  # simpler than argparse's overloads
        self, args: Sequence[str] | None = None, namespace: Any = None
    ) -> tuple[Any, list[str]]:
        """Parse `args`, and exit with code 2 if any argument is unknown."""
        self._arguments = sys.argv[1:] if args is None else args
        parsed, unknown = super().parse_known_args(args, namespace)
        if unknown:
            self.error(f"unrecognized arguments: {' '.join(unknown)}")
        return parsed, unknown

    def error(self, message: str) -> NoReturn:
        """Exit with a usage error, hiding the URLs among the arguments: they often contain keys."""
        found = (_URL.search(word) for word in self._arguments)
        for url in sorted(filter(None, found), key=lambda one: -len(one[0])):
            for form in (url[0], repr(url[0])[1:-1]):
                message = message.replace(form, f"{url[1]}***")
        super().error(message)


def parse_duration_option(text: str) -> int:
    """Parse a duration as an argparse `type`; argparse would hide a ValueError's message."""
    try:
        return parse_duration(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(f"got {text!r}, expected {error}") from None


def parse_first_round(text: str) -> int:
    """Return the first Unix second at or after an ISO 8601 time. Raises ArgumentTypeError."""
    try:
        moment = datetime.fromisoformat(text)
    except ValueError:
        raise argparse.ArgumentTypeError(
            f"got {text!r}, expected an ISO 8601 time such as 2026-11-23 or 2026-11-23T09:00:00Z"
        ) from None
    return max(0, math.ceil((moment if moment.tzinfo else moment.replace(tzinfo=UTC)).timestamp()))


def add_command(commands: Any, name: str, summary: str) -> argparse.ArgumentParser:
    """Add a subcommand to the result of `add_subparsers`, with `summary` as its description."""
    # str.capitalize would lowercase the rest of the summary, including proper names.
    description = f"{summary[:1].upper()}{summary[1:]}."
    parser: argparse.ArgumentParser = commands.add_parser(
        name, help=summary, description=description
    )
    return parser
