"""Decides whether a network is degraded, by the rules in docs/status.md.

Problems of individual members come from the node's status response, so they match the operator's
Degraded condition.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import Final

from gossip_price.cli.overview.responses import Member, Overview
from gossip_price.network.disagreement import REMEDY, format_disagreement, may_affect
from gossip_price.network.keys import shorten
from gossip_price.network.pairs import format_pairs
from gossip_price.network.status_response import NO_ADDRESS

#: Maximum age of a price in rounds, on top of the settle time. A single lost round is tolerated.
ROUNDS_MAX: Final = 3
_PRESENT: Final = ("alive", "late")


def find_reasons(overview: Overview) -> list[str]:
    """Return the reasons why the network is degraded, causes before effects. Empty if healthy."""
    file = overview.status.network_file
    return [
        *([file.problem] if file and file.problem else ()),
        *_find_in_node(overview),
        *_find_in_quorum(overview),
        *_find_in_sources(overview),
        *_find_in_members(overview),
        *_find_in_database(overview),
        *_find_in_prices(overview),
    ]


def find_too_few_active(overview: Overview) -> set[str]:
    """Return the members that took part in the last two rounds, if too few did to give a price.

    Heartbeats take minutes to show that a member has stopped while no report is open.
    """
    finished = overview.rounds[1:]
    if len(finished) < 2 or finished[0].pair not in _list_overdue(overview):
        return set()
    active = {one.member for round_ in finished for one in round_.observed}
    return active if len(active) < overview.network.quorum.needed else set()


def count_elsewhere(overview: Overview) -> int:
    """Return how many members run in another epoch, if that is the fault of this node's file."""
    file = overview.status.network_file
    return (
        sum(one.in_other_epoch for one in overview.network.members) if file and file.problem else 0
    )


def has_source_outage(overview: Overview) -> bool:
    """Return whether this node's sources price no pair, or fail for one whose price is overdue."""
    sources = overview.status.sources
    if sources.problem is None:
        return False
    # Earlier releases do not list the failing pairs, so only the one in `problem` is known.
    counted = sources.counted or {sources.problem.partition(":")[0]: 0}
    return sources.priced == 0 or any(counted.get(pair) == 0 for pair in _list_overdue(overview))


def format_member(member: Member) -> str:
    """Return a label with a member's index and shortened address."""
    return f"member {member.index} ({shorten(member.address)})"


def compute_price_age_max_s(overview: Overview) -> int:
    """Return the age in seconds, from the start of its round, above which a price is stale."""
    network = overview.network
    return network.settle + ROUNDS_MAX * network.interval


def _format_members(overview: Overview, addresses: Collection[str]) -> str:
    numbers = [str(one.index) for one in overview.network.members if one.address in addresses]
    return f"{'member' if len(numbers) == 1 else 'members'} {', '.join(numbers)}"


def _list_overdue(overview: Overview) -> list[str]:
    """Return the pairs whose settled price is stale or missing."""
    network = overview.network
    if network.role == "bootstrap":
        return []  # A bootstrap node receives no prices.
    late_from = int(network.now.timestamp()) - compute_price_age_max_s(overview)
    fresh = {price.pair for price in overview.status.prices if price.round >= late_from}
    return [pair for pair in network.pairs if pair not in fresh]


def _find_in_node(overview: Overview) -> Iterator[str]:
    for problem, text in overview.network.problems.items():
        yield f"this node is not ready: {problem}: {text}"
    if overview.network.role == "bootstrap" and not overview.network.connections.members:
        yield (
            "no member is connected to this bootstrap node, so new nodes cannot discover "
            "members through it"
        )


def _find_in_quorum(overview: Overview) -> Iterator[str]:
    quorum = overview.network.quorum
    if count_elsewhere(overview):
        return  # The others may well have a quorum.
    if quorum.margin is not None and quorum.margin < 0:
        online = f"{quorum.alive} members are online{quorum.format_able()}"
        yield f"no quorum: {online}, {quorum.needed} must sign"
    elif active := find_too_few_active(overview):
        members = _format_members(overview, active)
        yield f"no quorum: only {members} took part in the latest rounds, {quorum.needed} must sign"


def _find_in_sources(overview: Overview) -> Iterator[str]:
    if has_source_outage(overview):
        yield f"this node's price sources are failing: {overview.status.sources.problem}"
    for one in overview.status.outliers or ():
        minutes = (int(overview.network.now.timestamp()) - min(one.since.values(), default=0)) // 60
        pairs = (
            format_pairs(list(one.since)) if one.count == len(one.since) else f"{one.count} pairs"
        )
        yield (
            f"this node's source {one.source} has been an outlier for {pairs} for {minutes}"
            " minutes; `gossip-price explain` shows its quotes"
        )
    overdue = _list_overdue(overview)
    needed = overview.network.quorum.needed
    # With fewer observations than a quorum, working sources would not give a price either.
    latest = next((one for one in overview.rounds if len(one.observed) >= needed), None)
    if latest is not None and latest.pair in overdue:
        empty = {one.member for one in latest.observed if one.price is None}
        if len(latest.observed) - len(empty) < needed:
            yield f"the sources of {_format_members(overview, empty)} give no {latest.pair} price"
    disagreement = overview.status.disagreement
    if disagreement is not None and may_affect(disagreement, set(overdue)):
        yield f"{format_disagreement(disagreement)}; {REMEDY}"


def _find_in_members(overview: Overview) -> Iterator[str]:
    members = {member.address: format_member(member) for member in overview.network.members}
    members[NO_ADDRESS] = "this node"
    for one in overview.status.degraded:
        label = members.get(one.member, f"member {shorten(one.member)}")
        yield f"{label} {one.problem} {one.detail}"


def _find_in_database(overview: Overview) -> Iterator[str]:
    network = overview.network
    database = overview.status.database
    if database.reachable is False:
        cause = f" ({database.problem})" if database.problem else ""
        effect = "unstored prices are kept in the journals"
        if network.role == "listener":
            effect = "it serves only the prices in its journal"
        yield f"this node cannot reach its database{cause}; {effect}"
    present = [member for member in network.members if member.state in _PRESENT]
    if present and not any(member.database for member in present):
        yield "no online member has a database, so prices are proven but not stored"


def _find_in_prices(overview: Overview) -> Iterator[str]:
    rounds = {price.pair: price.round for price in overview.status.prices}
    overdue = _list_overdue(overview)
    if unknown := [pair for pair in overdue if pair not in rounds]:
        yield f"{format_pairs(unknown)}: this node has no settled price yet"
    if late := [pair for pair in overdue if pair in rounds]:
        age_s = int(overview.network.now.timestamp()) - max(rounds[pair] for pair in late)
        limit = f"limit: {compute_price_age_max_s(overview)} s"
        yield f"{format_pairs(late)}: the latest settled price is {age_s} s old ({limit})"
