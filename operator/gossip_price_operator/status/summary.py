"""Compute a PriceNetwork's status from its spec, its observed state and the plan.

The status is deterministic and contains no running timers, so it is only written when something
changes. A condition that depends on unreachable nodes is Unknown rather than False. Ready means
that the network matches its latest generation and produces prices. Following the kstatus
convention, exactly one of Ready, Reconciling and Stalled is True.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.spec.parts import NetworkSpec
from gossip_price_operator.model import names
from gossip_price_operator.model.admission import add_admission_hint
from gossip_price_operator.model.conditions import (
    UPDATING,
    Condition,
    Truth,
    find_stall,
    format_nodes,
    format_time,
    write_conditions,
)
from gossip_price_operator.model.progress import STEP_MAX_S
from gossip_price_operator.model.values import (
    PAUSE,
    Observed,
    Plan,
    PriceStop,
    Wait,
)
from gossip_price_operator.status.backup import (
    describe_backup,
    mark_backup_unchecked,
)
from gossip_price_operator.status.degraded import check_degraded
from gossip_price_operator.status.history import (
    HISTORY_INTACT,
    check_claims,
    check_history,
    keep_unchecked,
)
from gossip_price_operator.status.node import (
    check_bootstrap,
    check_nodes,
    check_peers,
)
from gossip_price_operator.status.policy_hints import add_policy_hints
from gossip_price_operator.status.postgres import check_postgres
from gossip_price_operator.status.price import (
    AWAITED_S,
    FIRST_PRICE_DUE,
    QUORUM_LOST,
    check_prices,
    compute_last_price,
)
from gossip_price_operator.status.pusher import PUSHERS_READY, describe_pushers, mark_unchecked
from gossip_price_operator.status.replica import REPLICAS_READY, check_replicas, describe_replicas
from gossip_price_operator.status.route import check_routes, describe_routes
from gossip_price_operator.status.storage import STORAGE_SUFFICIENT, check_storage
from gossip_price_operator.status.view import View

__all__ = ["PROGRESS_DEADLINE_S", "View", "compute_status"]

#: A problem that lasts this long makes the network Stalled. Matches a Deployment's default.
PROGRESS_DEADLINE_S: Final = 600
#: The detailed conditions that Ready, Reconciling and Stalled summarise.
_DOMAIN: Final = (
    "PostgresReady",
    "BootstrapReady",
    "NodesReady",
    "PeersConnected",
    "PricesFlowing",
    "Degraded",
)
_OVERDUE: Final = "ProgressDeadlineExceeded"
_WRITE_STALLS: Final = ("Refused", "NameTaken", "Contested", "ClaimTerminating")
_BLOCKED: Final = "blocked; see the Stalled condition"
_NOT_STALLED: Final = Condition("Stalled", Truth.FALSE, "NotStalled", "no action is required")


def compute_status(
    view: View, now: int, previous: Mapping[str, Any] | None = None
) -> dict[str, Any]:
    """Return the complete status of a PriceNetwork at Unix time `now`.

    Transition times of unchanged conditions are kept from the `previous` status. So is the last
    price, until a newer round has one.
    """
    previous = previous or {}
    if view.spec is None or view.plan is None:
        return _compute_blocked_status(view, now, previous)
    spec = view.spec
    observed = view.observed
    plan = _keep_write_stall(view.plan, previous) if view.is_paused else view.plan
    document = _find_active_epoch(observed, now)
    price = compute_last_price(observed, document, previous.get("lastPrice"))
    domain = _compute_conditions(view, spec, document, price, now, previous=previous)
    domain = add_policy_hints(view.name, spec, domain)
    overdue = _find_overdue(view, domain, now, previous)
    data = [
        check_claims(view.terminating, previous),
        check_history(view.name, view.namespace, view.losses, now, previous),
    ]
    conditions = [
        *_show_pause(view, _summarize(plan, domain, overdue, data)),
        *domain,
        check_storage(spec, observed.file, observed),
        *data,
    ]
    conditions += check_routes(spec, view.routes, view.replicas.ready if view.replicas else 0)
    conditions += check_replicas(view.replicas, document.epoch if document else 0)
    pushers, pusher_conditions = describe_pushers(view.name, spec, view.pushers)
    conditions += pusher_conditions
    backup, backup_conditions = describe_backup(spec.backup, view.backup, now)
    conditions = list(map(add_admission_hint, [*conditions, *backup_conditions]))
    status: dict[str, Any] = {
        **backup,
        **plan.rollout.to_status(),
        **plan.progress.to_status(),
        "observedGeneration": view.generation,
        "conditions": write_conditions(
            conditions, view.generation, now, previous.get("conditions")
        ),
        **describe_routes(view.routes),
        **describe_replicas(view.replicas),
        "nodes": len(observed.nodes),
        "readyNodes": sum(workload.is_ready for workload in observed.nodes.values()),
        "selector": names.format_selector(names.make_selector(view.name, names.NODE)),
    }
    if document is not None:
        status["minimumSigners"] = document.minimum_signers
        status["epoch"] = {
            "number": document.epoch,
            "hash": "0x" + document.hash.hex(),
            "members": len(document.members),
            "start": format_time(document.start),
        }
        status["networkId"] = document.network_id
    if "networkId" in previous and (document is None or observed.blockers):
        status["networkId"] = previous["networkId"]  # what a lost or foreign record must match
    if view.succeeded_jobs:
        status["succeededJobs"] = list(view.succeeded_jobs)
    if observed.completed_revision:
        status["nodeRevision"] = observed.completed_revision
    if stop := next((wait for wait in plan.waits if isinstance(wait, PriceStop)), None):
        status["priceStop"] = {
            "rollout": stop.override.format(),
            "pair": stop.pair,
            "message": stop.message,
        }
    if price is not None:
        status["lastPrice"] = price
    if pushers:
        status["pushers"] = pushers
    return status


def _compute_blocked_status(view: View, now: int, previous: Mapping[str, Any]) -> dict[str, Any]:
    """Return a Stalled status for an invalid spec or a failing reconciliation.

    Fields other than the conditions, the pushers' states and observedGeneration keep their values.
    """
    detail = "; ".join(problem.message for problem in view.blockers)
    reason = view.blockers[0].reason if view.blockers else "InvalidSpec"
    message = f"{detail}; running workloads are left unchanged"
    summary = [
        Condition("Ready", Truth.FALSE, reason, message),
        Condition("Reconciling", Truth.FALSE, reason, _BLOCKED),
        Condition("Stalled", Truth.TRUE, reason, message),
    ]
    conditions = [
        *_show_pause(view, summary),
        *(
            Condition(name, Truth.UNKNOWN, reason, "not checked")
            for name in (*_DOMAIN, STORAGE_SUFFICIENT)
        ),
        check_claims(view.terminating, previous),
        keep_unchecked(HISTORY_INTACT, previous, reason),
    ]
    conditions += mark_backup_unchecked(previous, reason)
    pushers = mark_unchecked(previous.get("pushers") or (), reason)
    if pushers:
        conditions.append(Condition(PUSHERS_READY, Truth.UNKNOWN, reason, "not checked"))
    if "readReplicas" in previous:
        conditions.append(Condition(REPLICAS_READY, Truth.UNKNOWN, reason, "not checked"))
    return {
        **previous,
        **({"pushers": pushers} if pushers else {}),
        "observedGeneration": view.generation,
        "conditions": write_conditions(
            conditions, view.generation, now, previous.get("conditions")
        ),
    }


def _find_active_epoch(observed: Observed, now: int) -> Document | None:
    if observed.file is None:
        return None
    return EpochChain(observed.file.epochs).get_active(now) or observed.file.epochs[0]


# --- Summary conditions ---


def _keep_write_stall(plan: Plan, previous: Mapping[str, Any]) -> Plan:
    """Add the stall from before a pause, if only a write could show that it has ended."""
    stall = find_stall(previous)
    if stall is None or stall.reason not in _WRITE_STALLS:
        return plan
    if any(wait.is_stalled for wait in plan.waits):
        return plan
    return replace(plan, waits=(*plan.waits, Wait(stall.reason, stall.message, is_stalled=True)))


def _show_pause(view: View, summary: Sequence[Condition]) -> Sequence[Condition]:
    """Give Reconciling the reason for which runbooks wait, whatever else holds up the network."""
    ready, reconciling, stalled = summary
    if view.is_paused:
        reconciling = replace(reconciling, reason=PAUSE.reason, message=PAUSE.message)
    return [ready, reconciling, stalled]


def _find_overdue(
    view: View, domain: Iterable[Condition], now: int, previous: Mapping[str, Any]
) -> list[Condition]:
    """Return the conditions that have been False for the whole progress deadline.

    A deadline is needed because permanent and transient errors look alike: a mistyped image or pair
    resembles a registry or exchange outage. A spec change clears the stall and restarts the
    deadline, unless the network is paused.
    """
    deadline = now - PROGRESS_DEADLINE_S
    was_overdue = _get_condition(previous, "Stalled").get("reason") == _OVERDUE
    is_edited = previous.get("observedGeneration") != view.generation
    if is_edited and not (was_overdue and view.is_paused):
        return []
    if not was_overdue and not _has_lasted(previous, "Reconciling", Truth.TRUE, deadline):
        return []
    observed = view.observed
    excused = {"Degraded"}
    if not any(workload.problem for workload in observed.nodes.values()):
        excused.add("NodesReady")  # during a long rollout, some node is always starting
    if observed.file is not None and now < observed.file.epochs[-1].start + AWAITED_S:
        excused.add("PricesFlowing")  # the newest epoch has not had time to produce a price
    false = (one for one in domain if one.truth is Truth.FALSE and one.type not in excused)
    return [one for one in false if _has_lasted(previous, one.type, Truth.FALSE, deadline)]


def _get_condition(status: Mapping[str, Any], name: str) -> Mapping[str, Any]:
    return next((one for one in status.get("conditions") or () if one.get("type") == name), {})


def _has_lasted(status: Mapping[str, Any], name: str, truth: Truth, since: int) -> bool:
    """Return whether a condition has had this value since the Unix time `since`, or for longer."""
    old = _get_condition(status, name)
    return old.get("status") == truth.value and old["lastTransitionTime"] <= format_time(since)


def _summarize(
    plan: Plan, domain: Sequence[Condition], overdue: Sequence[Condition], data: Sequence[Condition]
) -> list[Condition]:
    """Return Ready, Reconciling and Stalled, of which exactly one is True."""
    if stalls := [wait for wait in plan.waits if wait.is_stalled]:
        return _summarize_stalled(stalls, domain)
    false = _select(domain, Truth.FALSE)
    failing = [one for one in false if one.reason != UPDATING]
    unknown = _select(domain, Truth.UNKNOWN)
    waits = list(plan.waits)
    if plan.remove:
        waits.insert(0, Wait("NodesLeaving", f"{format_nodes(plan.remove)}: being removed"))
    if false or waits:
        ready = _quote("Ready", Truth.FALSE, failing, waits, false)
    elif unknown:
        ready = _quote("Ready", Truth.UNKNOWN, unknown)
    else:
        return _summarize_ready(domain, data)
    if overdue:
        return [ready, *_summarize_overdue(overdue)]
    return [ready, _quote("Reconciling", Truth.TRUE, waits, failing, false, unknown), _NOT_STALLED]


def _select(domain: Iterable[Condition], truth: Truth) -> list[Condition]:
    """Return the conditions with this status that affect Ready, the most important first."""
    relevant = (one for one in domain if one.type != "Degraded" and one.reason != FIRST_PRICE_DUE)
    # A lost quorum stops all prices, so it is reported first.
    return sorted(
        (one for one in relevant if one.truth is truth), key=lambda one: one.reason != QUORUM_LOST
    )


def _summarize_stalled(stalls: Sequence[Wait], domain: Iterable[Condition]) -> list[Condition]:
    lost = [one for one in domain if one.reason == QUORUM_LOST]
    return [
        _quote("Ready", Truth.FALSE, [*lost, *stalls]),
        Condition("Reconciling", Truth.FALSE, stalls[0].reason, _BLOCKED),
        _quote("Stalled", Truth.TRUE, stalls),
    ]


def _summarize_ready(domain: Sequence[Condition], data: Sequence[Condition]) -> list[Condition]:
    due = (one.message for one in domain if one.reason == FIRST_PRICE_DUE)
    reason = "Ready"
    message = next(due, "prices are being signed and stored")
    (degraded,) = (one for one in domain if one.type == "Degraded")
    if problems := _select(data, Truth.FALSE):
        reason = problems[0].reason
        message = f"{message}, but {problems[0].message}"
    elif degraded.truth is Truth.TRUE:
        reason = "Degraded"
        message = f"{message}, but {degraded.message}"
    return [
        Condition("Ready", Truth.TRUE, reason, message),
        Condition("Reconciling", Truth.FALSE, "Reconciled", "the network matches its spec"),
        _NOT_STALLED,
    ]


def _summarize_overdue(overdue: Iterable[Condition]) -> list[Condition]:
    """Return Reconciling and Stalled."""
    failing = _select(overdue, Truth.FALSE)
    message = f"failing for at least {PROGRESS_DEADLINE_S // 60} minutes: {_format_first(failing)}"
    if not failing[0].has_remedy:
        message += "; remedy: run kubectl describe on the affected pods"
    return [
        Condition("Reconciling", Truth.FALSE, _OVERDUE, "still retrying, without progress"),
        Condition("Stalled", Truth.TRUE, _OVERDUE, message, cause=failing[0].cause),
    ]


def _quote(name: str, truth: Truth, *groups: Sequence[Condition | Wait]) -> Condition:
    """Return a condition that reports the first of the groups that is not empty."""
    entries = next(filter(None, groups))
    return Condition(name, truth, entries[0].reason, _format_first(entries), cause=entries[0].cause)


def _format_first(entries: Sequence[Condition | Wait]) -> str:
    """Return the first message, followed by the reasons of any further waits.

    Further conditions are left out, because the status already lists each of them.
    """
    others = dict.fromkeys(one.reason for one in entries[1:] if isinstance(one, Wait))
    return entries[0].message + (f" (and {', '.join(others)})" if others else "")


# --- Detailed conditions ---


def _compute_conditions(
    view: View,
    spec: NetworkSpec,
    document: Document | None,
    last_price: Mapping[str, Any] | None,
    now: int,
    *,
    previous: Mapping[str, Any],
) -> list[Condition]:
    observed = view.observed
    is_bootstrap_late = _has_lasted(previous, "BootstrapReady", Truth.FALSE, now - STEP_MAX_S)
    numbers = range(spec.nodes.count)
    responses = {number: observed.health[number] for number in numbers if number in observed.health}
    return [
        check_postgres(spec, observed, responses),
        check_bootstrap(spec, observed, is_late=is_bootstrap_late),
        check_nodes(view, spec, document),
        check_peers(view, document, responses),
        check_prices(view, document, responses, last_price, now),
        check_degraded(view, document, responses, now),
    ]
