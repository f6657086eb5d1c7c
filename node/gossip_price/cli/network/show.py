"""`gossip-price network show`: review a network file before adopting it."""

from __future__ import annotations

import argparse
import json
import re
import sys
import time
from collections.abc import Iterator, Sequence
from itertools import pairwise
from pathlib import Path

import msgspec

from gossip_price.adapters.network_file import read_network
from gossip_price.cli.network.options import MEMBER_METAVAR, read_members, report_error, warn
from gossip_price.cli.network.review import (
    FINGERPRINT_DIGITS,
    compute_fingerprint,
    format_start,
    list_differences,
    list_peer_differences,
    list_peers,
    list_risks,
    list_settings,
)
from gossip_price.network.document import Document, DocumentError, Member, NetworkFile
from gossip_price.network.epochs import EpochChain
from gossip_price.parsing.durations import format_duration
from gossip_price.spec.consumer_impact import describe_change


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options to its parser."""
    add = parser.add_argument
    add("file", type=Path, metavar="FILE", help="network file to review")
    add("--extends", type=Path, metavar="FILE",
        help="network file that you use now; print the differences, and require that all of its"
        " epochs are kept (default: no check)")  # fmt: skip
    add("--member", action="append", default=[], metavar=MEMBER_METAVAR,
        help="require that the newest epoch has this member, given as for `network new --add`"
        " (repeatable)")  # fmt: skip
    add("--fingerprint", type=_read_fingerprint,
        help="require this fingerprint, a checksum of the file; get it from another member to"
        " check that your copies match (default: no check)")  # fmt: skip
    add("--json", action="store_true", help="print the result as one JSON object")
    parser.epilog = (
        "The trusted hash (trustedHash in JSON) is that of the active epoch; clients and `verify"
        " --trust` need it. Exit codes: 0 the file passes every check; 1 a check failed; 2 a file"
        " or option is invalid."
    )


def run(options: argparse.Namespace) -> int:
    """Print the newest epoch, the peers and the fingerprint, and return the exit code."""
    try:
        file = read_network(options.file)
        known = None if options.extends is None else read_network(options.extends)
        members = read_members("--member", options.member)
    except (DocumentError, OSError) as error:
        return report_error(error)
    newest = file.epochs[-1]
    now_s = int(time.time())
    fingerprint = compute_fingerprint(file)
    # Nodes may not have adopted a future epoch yet, and a client cannot use a hash that they lack.
    trusted = f"0x{EpochChain(file.epochs).get_current(now_s).hash.hex()}"
    lines = [
        ("network", newest.network_id),
        ("trusted hash", trusted),
        ("epoch", f"{newest.epoch}, 0x{newest.hash.hex()}"),
        ("start", _describe_start(newest, now_s)),
        *list_settings(newest),
        *list_peers(file.peers),
        ("fingerprint", fingerprint),
    ]
    problems = list(_check_members(newest, members))
    warnings = list(list_risks(file, newest))
    if options.fingerprint not in (None, fingerprint.replace("-", "")):
        problems.append("--fingerprint: the file has another fingerprint, so the copies differ")
    changes: list[tuple[str, str]] = []
    notes: list[str] = []
    if known is not None:
        if problem := _find_break(file, known):
            problems.append(f"{options.file} does not extend {options.extends}: {problem}")
        else:
            changes += _describe_extension(file, known, options.extends, now_s)
            warnings += _list_late(file.epochs[len(known.epochs) :], now_s)
            for before, after in pairwise(file.epochs[len(known.epochs) - 1 :]):
                impact = describe_change(before, after)
                warnings += impact.warnings
                notes += impact.notes
    if options.json:
        result = {
            "networkId": newest.network_id,
            "trustedHash": trusted,
            "fingerprint": fingerprint,
            "newestEpoch": {"hash": f"0x{newest.hash.hex()}", **newest.to_mapping()},
            "peers": msgspec.to_builtins(file.peers),
            "changes": [" ".join(line) for line in changes],
            "warnings": warnings,
            "problems": problems,
        }
        print(json.dumps(result))
    else:
        for name, value in (*lines, *changes):
            print(f"{name:<15} {value}")
    warn(warnings)
    warn(notes, "note")
    for problem in problems:
        print(f"gossip-price network: {problem}", file=sys.stderr)
    return 1 if problems else 0


def _find_break(file: NetworkFile, known: NetworkFile) -> str | None:
    if file.epochs[0].network_id != known.epochs[0].network_id:
        return "it belongs to another network"
    return EpochChain(file.epochs).find_break(EpochChain(known.epochs))


def _describe_extension(
    file: NetworkFile, known: NetworkFile, path: Path, now_s: int
) -> Iterator[tuple[str, str]]:
    """Yield the changes of each new epoch, so that none can hide between two others."""
    added = len(file.epochs) - len(known.epochs)
    yield "extends", f"{path}, with {added or 'no'} new epoch{'' if added == 1 else 's'}"
    for before, after in pairwise(file.epochs[len(known.epochs) - 1 :]):
        yield f"epoch {after.epoch}", f"starts at {_describe_start(after, now_s)}"
        yield from (("change", line) for line in list_differences(before, after))
    yield from (("change", line) for line in list_peer_differences(known.peers, file.peers))


def _list_late(added: Sequence[Document], now_s: int) -> Iterator[str]:
    if len(added) > 1:
        yield (
            f"the file adds {len(added)} epochs at once; that is safe only if the other members"
            " adopted them one at a time"
        )
    if added and added[0].start <= now_s:
        yield (
            f"epoch {added[0].epoch} has already started; a node cannot sign in it until it has"
            " this file"
        )


def _check_members(newest: Document, members: Sequence[Member]) -> Iterator[str]:
    listed = {member.address: member.peer_id for member in newest.members}
    for member in members:
        if member.address not in listed:
            yield f"--member: {member.address} is not a member of epoch {newest.epoch}"
        elif listed[member.address] != member.peer_id:
            yield (
                f"--member: epoch {newest.epoch} lists {member.address} with peer ID"
                f" {listed[member.address]} instead of {member.peer_id}"
            )


def _describe_start(document: Document, now_s: int) -> str:
    distance = format_duration(abs(document.start - now_s))
    when = f"in {distance}" if document.start > now_s else f"{distance} ago"
    return f"{format_start(document)} ({when})"


def _read_fingerprint(text: str) -> str:
    digits = re.sub(r"[-:\s]", "", text).lower()
    if re.fullmatch(f"[0-9a-f]{{{FINGERPRINT_DIGITS}}}", digits) is None:
        raise argparse.ArgumentTypeError(
            f"expected all {FINGERPRINT_DIGITS} hexadecimal digits of a fingerprint"
        )
    return digits
