"""`gossip-price network next`: append the next epoch of a safe transition to a network file."""

from __future__ import annotations

import argparse
import sys
import time
from collections.abc import Sequence
from pathlib import Path

import msgspec

from gossip_price.adapters.network_file import read_network, write_network
from gossip_price.extras import report_missing
from gossip_price.network.disagreement import format_basis_points
from gossip_price.network.document import (
    PAIR_PATTERN,
    Document,
    DocumentError,
    Member,
    compute_fallback_delay,
    compute_faulty_default,
    compute_minimum_signers,
    compute_skew,
)
from gossip_price.network.durations import format_duration, parse_duration
from gossip_price.network.epochs import EpochChain
from gossip_price.network.keys import KeyFormatError, format_address, parse_address, parse_peer_id
from gossip_price.network.pairs import format_pairs
from gossip_price.network.planner import LEAD_S, Plan, plan_next
from gossip_price.network.protocols import (
    compute_protocol,
    has_short_symbol,
    parse_advertised_protocol,
)
from gossip_price.network.spec_values import parse_deviation


def configure(parser: argparse.ArgumentParser) -> None:
    """Add the command's options to its parser."""
    add = parser.add_argument
    add("file", type=Path, metavar="FILE",
        help="network file to update; distribute it to all members afterwards")  # fmt: skip
    add("--add", action="append", default=[], metavar="ADDRESS,PEERID",
        help="signing address and peer ID of a member to add, as printed by `keys show`"
        " (repeatable)")  # fmt: skip
    add("--remove", action="append", default=[], metavar="ADDRESS",
        help="signing address of a member to remove (repeatable)")  # fmt: skip
    add("--add-pair", action="append", default=[], metavar="PAIR",
        help="pair to add, such as BTC-USD (repeatable)")  # fmt: skip
    add("--remove-pair", action="append", default=[], metavar="PAIR",
        help="pair to remove (repeatable)")  # fmt: skip
    add("--max-deviation", metavar="PERCENT",
        help="how far from the median an observation may be and still count, such as 2%%"
        " (default: unchanged)")  # fmt: skip
    add("--interval", metavar="TIME",
        help="new round length, such as 15s or 10m (default: unchanged)")  # fmt: skip
    add("--minimum-signers", type=int, metavar="K",
        help="signatures needed to prove a report (default: the smallest safe number for the"
        " resulting members)")  # fmt: skip
    add("--protocol", type=int, metavar="VERSION",
        help="protocol version to activate; members that do not support it stop signing (default:"
        " unchanged, or with --url the lowest version that the pairs need)")  # fmt: skip
    add("--url",
        help="HTTP address of a member, whose heartbeats must show that all members support a new"
        " protocol version before it is activated (default: no check)")  # fmt: skip
    add("--lead", default=f"{LEAD_S}s", metavar="TIME",
        help="minimum delay before the new epoch starts, so that all members can receive the file"
        f" (default: {format_duration(LEAD_S)})")  # fmt: skip
    add("--proven", action="store_true",
        help="confirm that the members have adopted the newest epoch, as shown by a round proven"
        " in it; without this flag, the plan is only printed")  # fmt: skip


def run(options: argparse.Namespace) -> int:
    """Print the planned epochs and append the next one if that is safe now.

    Returns 0 if an epoch was appended or no change is needed, 1 if the next epoch cannot be
    appended yet, and 2 for an invalid request or an unusable file.
    """
    try:
        network = read_network(options.file)
        newest = EpochChain(network.epochs).newest
        plan = plan_next(
            newest,
            _make_target(newest, options),
            is_proven=options.proven,
            now_s=int(time.time()),
            lead_s=_read_duration("--lead", options.lead),
        )
        if plan.document is not None and plan.document.protocol > newest.protocol:
            plan = _check_support(plan, plan.document, options.url)
        if plan.document is not None:
            epochs = EpochChain((*network.epochs, plan.document)).documents
            write_network(options.file, msgspec.structs.replace(network, epochs=epochs))
    except (DocumentError, OSError) as error:
        print(f"gossip-price network: {error}", file=sys.stderr)
        return 2
    except ModuleNotFoundError as error:
        return report_missing(error, "gossip-price network next --url", ("node",))
    _print_plan(newest, plan)
    return 0 if plan.document is not None or not plan.steps else 1


def _check_support(plan: Plan, document: Document, url: str | None) -> Plan:
    """Return `plan`, without its document if a member is not known to support its protocol.

    Without `url`, this only prints a warning. Raises DocumentError.
    """
    if url is None:
        print(
            f"gossip-price network: warning: nodes that do not support protocol {document.protocol}"
            " stop signing and may reject this file; upgrade all of them before you distribute it",
            file=sys.stderr,
        )
        return plan
    # Imported here so that offline use of the command does not need the HTTP client.
    from gossip_price.cli.overview import UnreachableError, fetch_overview  # noqa: PLC0415

    try:
        network = fetch_overview(url).network
    except UnreachableError as error:
        raise DocumentError(f"--url: {error}") from error
    if network.network_id != document.network_id or network.role == "bootstrap":
        raise DocumentError(f"--url: {url} is not a member of this network; use a member's address")
    # A silent member may have been rolled back since its last heartbeat.
    protocols = {
        member.address: parse_advertised_protocol(member.version)
        for member in network.members
        if member.version is not None and member.state in ("alive", "late")
    }
    problems = [
        f"upgrade {member.address}"
        if member.address in protocols
        else f"no recent heartbeat from {member.address}"
        for member in document.members
        if protocols.get(member.address, 0) < document.protocol
    ]
    if not problems:
        return plan
    reason = (
        f"protocol {document.protocol} needs every member to be upgraded, online and in the active"
        f" epoch: {'; '.join(problems)}"
    )
    return Plan(None, reason, plan.steps)


def _print_plan(newest: Document, plan: Plan) -> None:
    print(f"current    {_describe(newest)}")
    for step in plan.steps:
        print(f"planned    {_describe(step)}")
    if plan.document is None:
        print(f"not yet    {plan.reason}" if plan.steps else f"no change  {plan.reason}")
        return
    document = plan.document
    print(f"appended   epoch {document.epoch}, 0x{document.hash.hex()}, start {document.start}")
    if len(plan.steps) > 1:
        print(
            f"remaining  {len(plan.steps) - 1}: repeat this command once all members have adopted"
            " this epoch"
        )


def _describe(document: Document) -> str:
    signers = f"{document.minimum_signers} of {len(document.members)} must sign"
    return (
        f"{signers}, one round every {format_duration(document.interval)}, protocol"
        f" {document.protocol}, maxDeviation {format_basis_points(document.max_deviation)}:"
        f" {format_pairs(document.pairs)}"
    )


def _make_target(newest: Document, options: argparse.Namespace) -> Document:
    """Return the target epoch document: `newest` with the requested changes applied.

    The fault tolerance is always reset to the default for the resulting members, and so is the
    quorum unless --minimum-signers is given. Raises DocumentError.
    """
    members = {member.address: member for member in newest.members}
    for text in options.remove:
        members.pop(_read_address("--remove", text), None)
    for text in options.add:
        address, _, peer_id = text.partition(",")
        member = Member(_read_address("--add", address), _read_peer_id(peer_id))
        members[member.address] = member
    roster = _sort(list(members.values()))
    faulty = compute_faulty_default(len(roster))
    fields: dict[str, object] = {
        "members": roster,
        "faulty": faulty,
        "minimum_signers": options.minimum_signers or compute_minimum_signers(len(roster), faulty),
    }
    pairs = _change_pairs(newest, options)
    fields |= {"pairs": pairs, "protocol": _choose_protocol(newest, pairs, options)}
    if options.max_deviation is not None:
        fields["max_deviation"] = _read_deviation(options.max_deviation)
    if options.interval is not None:
        interval = _read_duration("--interval", options.interval)
        fields |= {
            "interval": interval,
            "start": newest.start - newest.start % interval,
            "skew": compute_skew(interval),
            "fallback_delay": compute_fallback_delay(interval),
        }
    return msgspec.structs.replace(newest, **fields)


def _change_pairs(newest: Document, options: argparse.Namespace) -> tuple[str, ...]:
    for option, pairs in (("--add-pair", options.add_pair), ("--remove-pair", options.remove_pair)):
        for pair in pairs:
            if PAIR_PATTERN.fullmatch(pair) is None:
                raise DocumentError(
                    f"{option}: got {pair!r}, expected BASE-QUOTE in upper case, such as ETH-USD"
                )
    return tuple(sorted({*newest.pairs} - {*options.remove_pair} | {*options.add_pair}))


def _choose_protocol(newest: Document, pairs: Sequence[str], options: argparse.Namespace) -> int:
    """Return the target's protocol. It rises only on request, or if --url can check the members."""
    needed = compute_protocol(pairs)
    if options.protocol is not None:
        return int(options.protocol)
    if needed > newest.protocol and options.url is None:
        raise DocumentError(
            f"--add-pair: {format_pairs(list(filter(has_short_symbol, pairs)))} needs protocol"
            f" {needed}, and older nodes reject a network file with a one-character symbol; upgrade"
            " all nodes, then pass --url with a member's HTTP address to check them, or"
            f" --protocol {needed} to skip the check"
        )
    return max(needed, newest.protocol)


def _read_deviation(text: str) -> int:
    try:
        return parse_deviation(text)
    except ValueError as error:
        raise DocumentError(
            f"--max-deviation: got {text!r}, expected a percentage from 0.01% to 100%, such as 2%"
        ) from error


def _sort(members: Sequence[Member]) -> tuple[Member, ...]:
    return tuple(sorted(members, key=lambda member: parse_address(member.address)))


def _read_address(option: str, text: str) -> str:
    try:
        return format_address(parse_address(text.strip()))
    except KeyFormatError as error:
        raise DocumentError(f"{option}: {error}") from error


def _read_peer_id(text: str) -> str:
    try:
        return parse_peer_id(text.strip())
    except KeyFormatError as error:
        raise DocumentError(f"--add: {error}; use the format ADDRESS,PEERID") from error


def _read_duration(option: str, text: str) -> int:
    try:
        seconds = parse_duration(text)
    except ValueError as error:
        raise DocumentError(f"{option}: got {text!r}, expected {error}") from error
    if not isinstance(seconds, int) or seconds < 1:
        raise DocumentError(f"{option}: got {text!r}, expected at least 1s")
    return seconds
