"""Decides whether a network is degraded, by the rules in docs/status.md.

Problems of individual members come from the node's status response, so they match the operator's
Degraded condition.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from gossip_price.cli.overview.responses import Member, Overview
from gossip_price.network.disagreement import REMEDY, format_disagreement, may_affect
from gossip_price.network.keys import shorten
from gossip_price.network.pairs import format_pairs

#: Maximum age of a price in rounds, on top of the settle time. A single lost round is tolerated.
ROUNDS_MAX: Final = 3
_PRESENT: Final = ("alive", "late")


def find_reasons(overview: Overview) -> list[str]:
    """Return the reasons why the network is degraded, or an empty list if it is healthy."""
    return [
        *_find_in_node(overview),
        *_find_in_members(overview),
        *_find_in_prices(overview),
    ]


def format_member(member: Member) -> str:
    """Return a label with a member's index and shortened address."""
    return f"member {member.index} ({shorten(member.address)})"


def compute_price_age_max_s(overview: Overview) -> int:
    """Return the age in seconds, from the start of its round, above which a price is stale."""
    network = overview.network
    return network.settle + ROUNDS_MAX * network.interval


def _find_in_node(overview: Overview) -> Iterator[str]:
    for problem, text in overview.network.problems.items():
        yield f"this node is not ready: {problem}: {text}"
    if overview.status.database.reachable is False:
        effect = "unstored prices are kept in the journals"
        if overview.network.role == "listener":
            effect = "it serves only the prices in its journal"
        yield f"this node cannot reach its database; {effect}"
    if overview.network.role == "bootstrap" and not overview.network.connections.members:
        yield (
            "no member is connected to this bootstrap node, so new nodes cannot discover "
            "members through it"
        )


def _find_in_members(overview: Overview) -> Iterator[str]:
    network = overview.network
    quorum = network.quorum
    if quorum.margin is not None and quorum.margin < 0:
        online = f"{quorum.alive} members are online{quorum.format_able()}"
        yield f"no quorum: {online}, {quorum.needed} must sign"
    members = {member.address: format_member(member) for member in network.members}
    for one in overview.status.degraded:
        label = members.get(one.member, f"member {shorten(one.member)}")
        yield f"{label} {one.problem} {one.detail}"
    present = [member for member in network.members if member.state in _PRESENT]
    if present and not any(member.database for member in present):
        yield "no online member has a database, so prices are proven but not stored"


def _find_in_prices(overview: Overview) -> Iterator[str]:
    network = overview.network
    if network.role == "bootstrap":
        return  # A bootstrap node receives no prices.
    rounds = {price.pair: price.round for price in overview.status.prices}
    allowed_s = compute_price_age_max_s(overview)
    unknown = [pair for pair in network.pairs if pair not in rounds]
    if unknown:
        yield f"{format_pairs(unknown)}: this node has no settled price yet"
    late_from = int(network.now.timestamp()) - allowed_s
    late = [pair for pair in network.pairs if rounds.get(pair, late_from) < late_from]
    if late:
        age_s = allowed_s + late_from - max(rounds[pair] for pair in late)
        since = f"the latest settled price is {age_s} s old (limit: {allowed_s} s)"
        yield f"{format_pairs(late)}: {since}"
    disagreement = overview.status.disagreement
    if disagreement is not None and may_affect(disagreement, {*unknown, *late}):
        yield f"{format_disagreement(disagreement)}; {REMEDY}"
