"""Compute ClaimsIntact and HistoryIntact, which report data that is being deleted or is lost."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from gossip_price.spec.object_names import ACKNOWLEDGE_LOSS
from gossip_price.spec.parts import NetworkSpec
from gossip_price_operator.model.conditions import (
    Condition,
    Truth,
    format_time,
    make_condition_factory,
)
from gossip_price_operator.model.history import Claim, Location
from gossip_price_operator.model.values import DatabaseTarget

CLAIMS_INTACT: Final = "ClaimsIntact"
HISTORY_INTACT: Final = "HistoryIntact"
DATA_CONDITIONS: Final = (CLAIMS_INTACT, HISTORY_INTACT)
#: How long an announced restore excuses a missing database. A failed one must not hide the loss.
RESTORE_GRACE_S: Final = 3600
#: The most claims that a message names, so that its remedy is not truncated.
_LISTED_MAX: Final = 4
_RETAIN: Final = """'{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'"""


@dataclass(frozen=True)
class Losses:
    """The last locations of the data that is lost, and whether a restore is announced."""

    database: Location | None = None
    dumps: Location | None = None
    is_restoring: bool = False
    #: What to rule out before the database is given up, if the spec may name the wrong one.
    first_step: str = ""


def describe_first_step(spec: NetworkSpec, target: DatabaseTarget | None) -> str:
    """Return how to check that the spec names the right database, unless that one is managed."""
    if spec.postgres.managed is not None:
        return ""
    step = "first check that the spec names the right database"
    if target is not None:
        step += f" (now {target.description})"
    if spec.postgres.cloud_native_pg is not None:
        step += (
            ", because a recovered Cluster gets an empty database named app unless"
            " bootstrap.recovery repeats the original database and owner"
        )
    return step


def check_claims(terminating: Sequence[Claim] | None, previous: Mapping[str, Any]) -> Condition:
    """Return ClaimsIntact for the claims that are being deleted, the most important first."""
    make = make_condition_factory(CLAIMS_INTACT)
    if terminating is None:
        return keep_unchecked(CLAIMS_INTACT, previous, "LookFailed")
    if not terminating:
        return make(Truth.TRUE, "Intact", "no volume claim in use is being deleted")
    listed = terminating[:_LISTED_MAX]
    others = terminating[_LISTED_MAX:]
    claims = ", ".join(one.name for one in listed) + (f" and {len(others)} more" if others else "")
    volumes = " ".join(one.volume for one in listed if one.volume) or "VOLUME"
    message = f"PersistentVolumeClaim {claims}: will be deleted with its data once its pod stops"
    return make(Truth.FALSE, "ClaimTerminating", message).with_remedy(
        f"leave the pod running, keep the data with kubectl patch pv {volumes} -p {_RETAIN}, save"
        " the database with gossip-price backup, and then bind the volume to a new claim (see"
        " docs/runbooks/GossipPriceClaimTerminating.md)"
    )


def check_history(
    name: str, namespace: str, losses: Losses | None, now: int, previous: Mapping[str, Any]
) -> Condition:
    """Return HistoryIntact at Unix time `now`. `losses` is None if they could not be checked."""
    make = make_condition_factory(HISTORY_INTACT)
    if losses is None:
        return keep_unchecked(HISTORY_INTACT, previous, "Suspended")
    database = losses.database
    dumps = losses.dumps
    if database is None and dumps is None:
        return make(Truth.TRUE, "Intact", "no loss of the database or of its dumps is detected")
    if losses.is_restoring and dumps is None and _may_await_restore(now, previous):
        return make(Truth.UNKNOWN, "Restoring", "the database is being restored")
    problems = []
    if database is not None:
        problems.append(f"the database{_format_place(database)} was lost or replaced")
    if dumps is not None:
        problems.append(f"the scheduled dumps{_format_place(dumps)} were lost or replaced")
    codes = ",".join(one.code for one in (database, dumps) if one is not None)
    reason = "DumpsLost" if database is None else "HistoryLost"
    remedy = (
        "restore the data (see docs/runbooks/GossipPriceHistoryLost.md), or accept the loss with"
        f" kubectl annotate --overwrite -n {namespace} pn/{name} {ACKNOWLEDGE_LOSS}={codes}"
    )
    if database is not None and losses.first_step:
        remedy = f"{losses.first_step}; if it is the right one, {remedy}"
    return make(Truth.FALSE, reason, ", and ".join(problems)).with_remedy(remedy)


def _may_await_restore(now: int, previous: Mapping[str, Any]) -> bool:
    old = _find(previous, HISTORY_INTACT)
    if old.get("status") == Truth.UNKNOWN.value:
        return bool(old["lastTransitionTime"] > format_time(now - RESTORE_GRACE_S))
    return old.get("status") != Truth.FALSE.value


def _format_place(location: Location) -> str:
    if (claim := location.claim) is None:
        return ""
    return f" on claim {claim.name}" + (f" (volume {claim.volume})" if claim.volume else "")


def keep_unchecked(name: str, previous: Mapping[str, Any], reason: str) -> Condition:
    """Return a condition that cannot be checked now. A problem that it reported stays."""
    if (old := _find(previous, name)).get("status") == Truth.FALSE.value:
        return Condition(name, Truth.FALSE, old["reason"], old["message"])
    return Condition(name, Truth.UNKNOWN, reason, "not checked")


def is_false(status: Mapping[str, Any], name: str) -> bool:
    """Return whether a status has this condition with the value False."""
    return _find(status, name).get("status") == Truth.FALSE.value


def _find(status: Mapping[str, Any], name: str) -> Mapping[str, Any]:
    return next((one for one in status.get("conditions") or () if one["type"] == name), {})
