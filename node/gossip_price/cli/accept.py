"""`gossip-price accept`: end the wait of a price that a member withholds."""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Collection, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from gossip_price.adapters.wait_files import SUFFIX, WaitFileError, WaitFiles
from gossip_price.cli.shared_options import add_data_option
from gossip_price.parsing.problems import show
from gossip_price.pricing.price_check import Wait, describe_wait, show_price

DONE: Final = 0
UNUSABLE: Final = 2


class _Member(NamedTuple):
    """A member's files, its running waits, and those of them that are already accepted."""

    files: WaitFiles
    waits: dict[str, Wait]
    accepted: dict[str, Wait]


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options."""
    parser.add_argument(
        "pairs",
        nargs="*",
        type=str.upper,
        metavar="PAIR",
        help="pair whose withheld price is right (default: only list the waits)",
    )
    add_data_option(
        parser,
        help="directory of the member's journal, or of `up` (default: the directory of"
        " GP_JOURNAL_FILE, or else data)",
    )
    parser.epilog = (
        "Run it on the member's machine, as a user who may write to that directory. The member"
        " observes an accepted price from its next round, without a restart. Exit codes: 0 done;"
        " 2 the directory is unusable, or a pair has no wait."
    )


def run(options: argparse.Namespace) -> int:
    """List the waits, or accept those of the given pairs, and return the exit code."""
    try:
        members = [_read_member(files) for files in _find_files(options.data or _find_default())]
        if not options.pairs:
            _list(members)
            return DONE
        waiting = {pair for member in members for pair in member.waits}
        if unknown := [pair for pair in options.pairs if pair not in waiting]:
            known = ", ".join(sorted(waiting)) or "no pair"
            return _fail(f"nothing was accepted: {show(unknown[0])} has no wait; waiting: {known}")
        for member in members:
            _accept(member, options.pairs)
    except WaitFileError as error:
        return _fail(str(error))
    return DONE


def _find_default() -> Path:
    journal = os.environ.get("GP_JOURNAL_FILE")
    return Path(journal).parent if journal else Path("data")


def _find_files(directory: Path) -> list[WaitFiles]:
    paths = [*directory.glob(f"*{SUFFIX}"), *directory.glob(f"node-*/*{SUFFIX}")]
    if not paths:
        raise WaitFileError(
            f"cannot find a member's *{SUFFIX} file in {directory}; set --data to the directory of"
            " its journal, and run this as a user who may read it"
        )
    return [WaitFiles(path) for path in sorted(paths)]


def _read_member(files: WaitFiles) -> _Member:
    waits = {pair: wait for pair, wait in files.read_state().waits.items() if not wait.is_over}
    try:
        saved = files.read_accepted()
    except WaitFileError as error:
        # The member ignores such a file too, so it accepts nothing.
        print(f"gossip-price accept: warning: {error}; an acceptance replaces it", file=sys.stderr)
        saved = {}
    accepted = {
        pair: seen for pair, seen in saved.items() if pair in waits and waits[pair].is_same(seen)
    }
    return _Member(files, waits, accepted)


def _list(members: Sequence[_Member]) -> None:
    if not any(member.waits for member in members):
        print("no price is withheld")
    for member in members:
        if member.waits:
            print(f"{member.files.path}:")
        for pair, wait in sorted(member.waits.items()):
            seen = member.accepted.get(pair)
            print(f"  {pair}: {_describe_accepted(seen) if seen else describe_wait(pair, wait)}")


def _accept(member: _Member, pairs: Collection[str]) -> None:
    chosen = {pair: wait for pair, wait in sorted(member.waits.items()) if pair in pairs}
    if chosen:
        member.files.write_accepted(member.accepted | chosen)
        print(f"{member.files.path}:")
    for pair, wait in chosen.items():
        print(f"  {pair}: {_describe_accepted(wait)}")


def _describe_accepted(wait: Wait) -> str:
    prices = f"{show_price(wait.price)} is accepted in place of {show_price(wait.proven)}"
    return f"{prices}, from the next round"


def _fail(message: str) -> int:
    print(f"gossip-price accept: {message}", file=sys.stderr)
    return UNUSABLE
