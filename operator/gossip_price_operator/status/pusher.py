"""Compute `status.pushers` and the PushersReady condition, which never affect Ready."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from gossip_price_operator.model.conditions import (
    MESSAGE_LENGTH_MAX,
    Condition,
    Truth,
    make_printable,
    shorten,
)
from gossip_price_operator.model.values import HTTP_PORT, Blocker, PusherHealth, Workload

PUSHERS_READY: Final = "PushersReady"
#: The reason of a working pusher that reports warnings.
WARNED: Final = "ReadyWithWarnings"
STARTING: Final = "Starting"


@dataclass(frozen=True)
class ObservedPusher:
    """The observed state of one entry of `spec.pushers`.

    `deployment` is the name of its Deployment and `workload` that Deployment's state, if it exists.
    `blocker` says why the Deployment cannot be brought up to date. `health` is its pod's response,
    and `is_image_outdated` is set if the pod exits because its image cannot run this command.
    `withheld` explains the settings and bands that its image does not support.
    """

    name: str
    deployment: str
    wallet: str | None = None
    blocker: Blocker | None = None
    workload: Workload | None = None
    health: PusherHealth | None = None
    is_image_outdated: bool = False
    withheld: str | None = None


def describe_pushers(pushers: Sequence[ObservedPusher]) -> list[dict[str, Any]]:
    """Return the entries of `status.pushers`."""
    entries = []
    for pusher in pushers:
        truth, reason, message = _assess(pusher)
        if pusher.withheld is not None:
            reason = WARNED if truth is Truth.TRUE else reason
            message += f"; {pusher.withheld}"
        health = pusher.health or PusherHealth()
        entry = {
            "name": pusher.name,
            "ready": truth.value,
            "reason": reason,
            "message": shorten(make_printable(message), MESSAGE_LENGTH_MAX),
            "wallet": pusher.wallet,
            "chainId": health.chain_id,
            "contractVersion": health.contract_version,
        }
        entries.append({key: value for key, value in entry.items() if value is not None})
    return entries


def mark_unchecked(entries: Sequence[Mapping[str, Any]], reason: str) -> list[dict[str, Any]]:
    """Return earlier entries of `status.pushers` for a network that cannot be reconciled."""
    unknown = {"ready": Truth.UNKNOWN.value, "reason": reason, "message": "not checked"}
    return [{**entry, **unknown} for entry in entries]


def summarize_pushers(entries: Sequence[Mapping[str, Any]]) -> list[Condition]:
    """Return PushersReady for the entries of `status.pushers`, or nothing if there are none."""
    if not entries:
        return []
    order = (Truth.FALSE.value, Truth.UNKNOWN.value, Truth.TRUE.value)
    notable = sorted(
        (entry for entry in entries if (entry["ready"], entry["reason"]) != ("True", "Ready")),
        key=lambda entry: (order.index(entry["ready"]), entry["reason"] == STARTING),
    )
    ready = sum(entry["ready"] == Truth.TRUE.value for entry in entries)
    count = f"{ready} of {len(entries)} pushers are ready"
    if not notable:
        return [Condition(PUSHERS_READY, Truth.TRUE, "Ready", count)]
    first, *rest = notable
    others = ", ".join(f"{entry['name']}: {entry['reason']}" for entry in rest)
    message = f"{count}; {first['name']}: {first['message']}" + (f" (and {others})" if rest else "")
    return [Condition(PUSHERS_READY, Truth(first["ready"]), first["reason"], message)]


def _assess(pusher: ObservedPusher) -> tuple[Truth, str, str]:
    workload, health = pusher.workload, pusher.health
    if pusher.blocker is not None:
        kept = "" if workload is None else "; the existing Deployment is left unchanged"
        return Truth.FALSE, pusher.blocker.reason, pusher.blocker.message + kept
    if workload is None or not workload.is_current:
        return Truth.FALSE, STARTING, "the pod is being created"
    # Until the pod is replaced, its response describes the previous settings.
    if health is not None and workload.updated:
        if health.problems:
            return Truth.FALSE, health.problems[0].reason, _join(health.problems)
        if health.warnings:
            return Truth.TRUE, WARNED, _join(health.warnings)
        return Truth.TRUE, "Ready", "the pusher reports no problem"
    if pusher.is_image_outdated:
        return (
            Truth.FALSE,
            "ImageOutdated",
            f"image {workload.image} is too old to run a pusher; remedy: set this pusher's image,"
            " or the operator's GPO_NODE_IMAGE, to an image of the operator's release",
        )
    if workload.problem:
        remedy = f"run kubectl describe on Deployment {pusher.deployment} and its pod"
        return Truth.FALSE, "NotRunning", f"{workload.problem}; remedy: {remedy}"
    if workload.is_ready:
        remedy = f"allow the operator to reach the pod on port {HTTP_PORT}"
        return Truth.UNKNOWN, "NotAsked", f"no response to the status request; remedy: {remedy}"
    logs = f"kubectl logs deployment/{pusher.deployment}"
    return Truth.FALSE, STARTING, f"the pod is not ready yet; if this lasts, run {logs}"


def _join(findings: Sequence[Blocker]) -> str:
    """Return the first two messages, and the number of the others."""
    more = f" (and {len(findings) - 2} more)" if len(findings) > 2 else ""
    return "; ".join(one.message or one.reason for one in findings[:2]) + more
