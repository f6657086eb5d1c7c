"""The PricesFlowing condition and `status.lastPrice`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from gossip_price.network.disagreement import format_disagreement, may_affect
from gossip_price.network.document import Document
from gossip_price.network.pairs import format_pairs
from gossip_price_operator.model.conditions import (
    Condition,
    Problem,
    Truth,
    format_time,
    join_node_problems,
    make_condition_factory,
    make_printable,
    shorten,
)
from gossip_price_operator.model.values import (
    NodeHealth,
    Observed,
    find_idle_pairs,
    find_newest_prices,
)
from gossip_price_operator.status.node import find_lost_quorum, list_members
from gossip_price_operator.status.view import View

#: Number of intervals by which a price, including the first, may be late.
LATE_INTERVALS: Final = 2
#: Ready waits for the first price if the interval is at most this long. With longer intervals, it
#: only waits until a quorum of members can fetch prices.
AWAITED_S: Final = 60
QUORUM_LOST: Final = "QuorumLost"
_COMPARE_SOURCES: Final = (
    "run gossip-price sources in each node's pod and correct the sources that differ, or"
    " raise spec.price.maxDeviation"
)
_DISAGREE: Final = "ObservationsDisagree"
FIRST_PRICE_DUE: Final = "FirstPriceDue"
_condition: Final = make_condition_factory("PricesFlowing")


def check_prices(
    view: View,
    document: Document | None,
    responses: Mapping[int, NodeHealth],
    last_price: Mapping[str, Any] | None,
    now: int,
) -> Condition:
    """Return PricesFlowing. `document` is the active epoch, if there is one."""
    if document is None:
        return _condition(Truth.UNKNOWN, "Creating", "the network is being created")
    # A price may be this old: the permitted delay, plus the time that a round may take to settle.
    age_max = LATE_INTERVALS * document.interval + document.settle_cap
    is_due = now >= max(document.start, view.created) + age_max
    has_begun = _has_begun(view, document, last_price)
    if (has_begun or is_due) and (lost := find_lost_quorum(view, document)):
        return _condition(Truth.FALSE, QUORUM_LOST, lost[0].text, cause=lost[0].cause).with_remedy(
            lost[1]
        )
    idle = find_idle_pairs(responses.values())
    late = [one for one in _find_late(view, document, responses, now - age_max) if one not in idle]
    failing = _find_failing_sources(view, document, responses)
    if not late:
        return _check_current(responses, failing)
    # A pair that has never had a price counts as late only once the first price is due.
    if is_due:
        cause = _check_agreement(responses, late, failing) or _check_sources(failing)
    else:
        cause = _check_sources(failing) or _check_start(view, document, responses, has_begun)
    return cause or _report_unexplained(view, document, responses, late)


def _has_begun(view: View, document: Document, last_price: Mapping[str, Any] | None) -> bool:
    # A price left by a deleted network of the same name does not count as the first price.
    since = view.created - document.interval
    return view.observed.proven_epoch > 0 or (last_price or {}).get("round", 0) >= since


def _find_failing_sources(
    view: View, document: Document, responses: Mapping[int, NodeHealth]
) -> dict[int, Problem]:
    """Return the members' source problems, unless the other members still form a quorum."""
    members = list_members(view, document)
    problems = {
        number: Problem(shorten(health.source_problem), health.source_cause)
        for number, health in responses.items()
        if number in members and health.priced is not None and health.source_problem
    }
    # Externally managed members are not polled, so their sources are assumed to work.
    return problems if len(document.members) - len(problems) < document.minimum_signers else {}


def _check_current(
    responses: Mapping[int, NodeHealth], failing: Mapping[int, Problem]
) -> Condition:
    """Return PricesFlowing when no pair is late."""
    if {health.store_up for health in responses.values()} - {None} == {False}:
        return _condition(
            Truth.FALSE,
            "NotStored",
            "prices are signed but not stored because no node can reach the database; nodes keep"
            " them for 7 days and store them when it recovers",
        )
    if disagreeing := _check_agreement(responses, (), failing):
        return disagreeing
    if failing:
        problem = join_node_problems(failing)
        detail = f"prices are still current; {problem.text}"
        return _condition(Truth.TRUE, "SourcesFailing", detail, cause=problem.cause)
    age = f"at most {LATE_INTERVALS} rounds old"
    idle = find_idle_pairs(responses.values())
    by_state = {
        state: sorted(pair for pair in idle if idle[pair].state == state)
        for state in ("halted", "closed")
    }
    notes = [f"; {state}: {format_pairs(pairs)}" for state, pairs in by_state.items() if pairs]
    subject = "every price that is due" if notes else "every price"
    return _condition(Truth.TRUE, "Flowing", f"{subject} is {age}{make_printable(''.join(notes))}")


def _check_sources(failing: Mapping[int, Problem]) -> Condition | None:
    """Return PricesFlowing if failing sources explain the late pairs."""
    if not failing:
        return None
    problem = join_node_problems(failing, 1)
    return _condition(
        Truth.FALSE,
        "SourcesFailing",
        f"too few members can fetch prices from their sources; {problem.text}",
        cause=problem.cause,
    ).with_remedy("check spec.pairs, spec.price.sources and the pods' access to the sources")


def _check_start(
    view: View, document: Document, responses: Mapping[int, NodeHealth], has_begun: bool
) -> Condition | None:
    """Return PricesFlowing before the first price is due, unless ready nodes do not respond."""
    members = list_members(view, document)
    pricing = sum(bool(responses[number].priced) for number in responses.keys() & members)
    has_source_quorum = pricing >= min(document.minimum_signers, max(len(members), 1))
    if has_begun or (has_source_quorum and document.interval > AWAITED_S):
        detail = f"the first prices are due within {LATE_INTERVALS} rounds of {document.interval} s"
        return _condition(Truth.UNKNOWN, FIRST_PRICE_DUE, detail)
    if responses or not any(workload.ready for workload in view.observed.nodes.values()):
        return _condition(Truth.UNKNOWN, "Starting", "waiting for the first price")
    return None


def _report_unexplained(
    view: View, document: Document, responses: Mapping[int, NodeHealth], late: Sequence[str]
) -> Condition:
    """Return PricesFlowing for late pairs without a known cause."""
    has_price = any(health.prices for health in responses.values())
    # The responding nodes have no price, but the unreachable ones might.
    if not has_price and len(responses) < max(1, len(list_members(view, document))):
        return _condition(
            Truth.UNKNOWN,
            "NodesNotAsked",
            "too few nodes responded to the status request; remedy: allow the operator to reach"
            " the pods on port 8080",
        )
    return _condition(
        Truth.FALSE,
        "NoPrices",
        f"no price for {LATE_INTERVALS} rounds: {format_pairs(late)}; {document.minimum_signers} of"
        f" {len(document.members)} members must agree",
    ).with_remedy("check the nodes' logs for price source, peer or clock problems")


def _find_late(
    view: View, document: Document, responses: Mapping[int, NodeHealth], bound: int
) -> list[str]:
    """Return the pairs of the active epoch that have no price in a round since `bound`."""
    # A node may stop reporting a pair as soon as it loads the epoch that will remove it.
    last = document if view.observed.file is None else view.observed.file.epochs[-1]
    staying = sorted({*document.listed_pairs} & {*last.listed_pairs})
    if not staying:
        is_current = any((one.settled_round or 0) >= bound for one in responses.values())
        return [] if is_current else list(document.listed_pairs)
    newest = find_newest_prices(responses.values())
    return [pair for pair in staying if pair not in newest or newest[pair].round < bound]


def _check_agreement(
    responses: Mapping[int, NodeHealth], late: Sequence[str], source_problems: Mapping[int, Problem]
) -> Condition | None:
    """Return PricesFlowing for the newest disagreement, unless it cannot explain the late pairs."""
    reported = (one.disagreement for one in responses.values() if one.disagreement is not None)
    disagreement = max(reported, key=lambda one: one.round, default=None)
    if disagreement is None or (late and not may_affect(disagreement, set(late))):
        return None
    detail = format_disagreement(disagreement)
    remedy = _COMPARE_SOURCES
    if source_problems:
        remedy += f"; sources also fail: {join_node_problems(source_problems, 1).text}"
    if not late:
        return _condition(
            Truth.TRUE, _DISAGREE, f"prices are still current, but {detail}"
        ).with_remedy(remedy)
    unpriced = f"no price for {LATE_INTERVALS} rounds: {format_pairs(late)}"
    return _condition(Truth.FALSE, _DISAGREE, f"{unpriced}; {detail}").with_remedy(remedy)


# --- Last price ---


def compute_last_price(
    observed: Observed, document: Document | None, before: object
) -> dict[str, Any] | None:
    """Return `status.lastPrice`, the newest price of the first pair.

    It changes once per round, so that additional signatures cause no status writes.
    """
    held = dict(before) if isinstance(before, Mapping) else None
    if document is None:
        return held
    price = find_newest_prices(observed.health.values()).get(document.pairs[0])
    if price is None:
        return held
    if held is not None and held.get("pair") == price.pair and held.get("round", 0) >= price.round:
        return held
    return {
        "pair": price.pair,
        "price": price.price,
        "round": price.round,
        "signers": price.signers,
        "time": format_time(price.time),
    }
