"""The Degraded condition: problems with members, sources and rules that may not stop prices."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from gossip_price.markets.gates import Gates
from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.network.keys import shorten as shorten_address
from gossip_price.network.pairs import format_pairs
from gossip_price.spec.parse import describe_unlisted
from gossip_price_operator.model.conditions import (
    Condition,
    Truth,
    format_nodes,
    make_condition_factory,
    make_printable,
    shorten,
)
from gossip_price_operator.model.rotation import list_retired
from gossip_price_operator.model.values import MemberProblem, NodeHealth
from gossip_price_operator.status.node import list_members
from gossip_price_operator.status.view import View

SOURCE_FAILING: Final = "SourceFailing"
PAIRS_UNLISTED: Final = "PairsUnlisted"
#: How long after an epoch's start a member's first heartbeat may take.
_UNSEEN_S: Final = 60
_ROLLOUT_REASONS: Final = frozenset({"RollingOut", "RollingWithoutSpare"})
_FAILING_PREFIX: Final = "no member gets a price from "
_condition: Final = make_condition_factory("Degraded")


def check_degraded(
    view: View, document: Document | None, responses: Mapping[int, NodeHealth], now: int
) -> Condition:
    """Return Degraded. `document` is the active epoch, if there is one."""
    if not responses:
        return _condition(Truth.UNKNOWN, "NodesNotAsked", "no node responded to the status request")
    described = {
        "HaltUnconfirmed": _describe_halts(view, document, responses),
        "MembersDegraded": _describe_members(view, document, responses, now),
        SOURCE_FAILING: _describe_sources(view, document, responses),
        PAIRS_UNLISTED: _describe_pairs(view, now),
    }
    problems = {reason: text for reason, text in described.items() if text}
    if not problems:
        return _condition(Truth.FALSE, "MembersAgree", "no member is degraded")
    return _condition(Truth.TRUE, next(iter(problems)), "; ".join(problems.values()))


def read_failing_sources(message: str) -> set[str]:
    """Return the sources that a message of Degraded names as failing at every member."""
    names = message.partition(_FAILING_PREFIX)[2].partition(" (")[0]
    return set(names.split(", ")) if names else set()


def _describe_halts(
    view: View, document: Document | None, responses: Mapping[int, NodeHealth]
) -> str | None:
    """Describe the responding members that do not confirm the spec's `halted` and `hours`."""
    if document is None or view.spec is None or (gates := view.spec.gates) == Gates():
        return None
    members = sorted(responses.keys() & list_members(view, document))
    if old := [number for number in members if responses[number].idle is None]:
        return (
            f"{format_nodes(old)}: the image is too old for `halted` and `hours`, so their prices"
            " may still be signed; upgrade it"
        )
    halted = gates.halted.intersection(document.listed_pairs)
    late = []
    for number in members:
        idle = responses[number].idle or {}
        if any(pair not in idle or idle[pair].state != "halted" for pair in halted):
            late.append(number)
    if not late:
        return None
    return (
        f"{format_nodes(late)}: the halt of {format_pairs(sorted(halted))} has not arrived yet,"
        " which can take 90 s; deleting a pod delivers it at once"
    )


def _describe_sources(
    view: View, document: Document | None, responses: Mapping[int, NodeHealth]
) -> str | None:
    """Describe the sources that fail at every member. One that is restarting changes nothing."""
    members = [] if document is None else list_members(view, document)
    reports = [
        health.failing_sources
        for number, health in sorted(responses.items())
        if number in members and health.priced is not None
    ]
    if 2 * len(reports) <= len(members):
        return None
    names = sorted(set(reports[0]).intersection(*reports))
    if not names:
        return None
    error = shorten(reports[0][names[0]])
    return make_printable(
        f"{_FAILING_PREFIX}{', '.join(names)} ({names[0]}: {error}); check spec.price.sources, its"
        " Secrets and the pods' access to the sources"
    )


def _describe_pairs(view: View, now: int) -> str | None:
    """Describe the current and pending pairs of a supplied network file that the spec lacks."""
    file = view.observed.file
    if file is None or view.spec is None or view.spec.document_ref is None:
        return None
    return describe_unlisted(view.spec, EpochChain(file.epochs).list_ahead(now))


def _awaits_heartbeats(view: View, document: Document | None, now: int) -> bool:
    """Return whether nodes may not have received a working member's first heartbeat yet."""
    waits = () if view.plan is None else view.plan.waits
    if document is None or any(wait.reason in _ROLLOUT_REASONS for wait in waits):
        return True
    return now < max(document.start, view.created) + _UNSEEN_S


def _name_external(view: View, address: str) -> str:
    """Return how a message refers to a member that runs elsewhere."""
    name = None if view.spec is None else view.spec.member_names.get(address)
    short = shorten_address(address)
    return f"member {short}" if name is None else f"{name} ({short})"


def _describe_members(
    view: View, document: Document | None, responses: Mapping[int, NodeHealth], now: int
) -> str:
    """Describe the problems reported by a member itself or by most other nodes."""
    numbers = {one.running_address: number for number, one in view.identities.items()}
    retired = list_retired(view.identities.values())
    reporters: dict[MemberProblem, set[int]] = {}
    for reporter, health in responses.items():
        for problem in health.degraded:
            reporters.setdefault(problem, set()).add(reporter)
    detail = []
    for problem, by in sorted(reporters.items()):
        address = problem.address
        number = numbers.get(address, -1)
        workload = view.observed.nodes.get(number)
        if problem.is_unseen and number >= 0 and _awaits_heartbeats(view, document, now):
            continue
        # NodesReady already reports unready nodes, and a replaced key is offline on purpose.
        is_up = address not in retired and (workload is None or workload.ready > 0)
        if is_up and (number in by or 2 * len(by) > len(responses.keys() - {number})):
            subject = _name_external(view, address) if number < 0 else f"node {number}"
            detail.append(f"{subject} {problem.text}")
    more = f" (and {len(detail) - 2} more)" if len(detail) > 2 else ""
    return "; ".join(detail[:2]) + more
