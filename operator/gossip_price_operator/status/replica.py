"""Compute the ReplicasReady condition and `status.readReplicas`. Neither affects readiness."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from gossip_price_operator.model.conditions import (
    Condition,
    Truth,
    make_condition_factory,
    make_printable,
    shorten,
)
from gossip_price_operator.model.values import Blocker, DatabaseTarget, NodeHealth, Workload
from gossip_price_operator.status.postgres import DATABASE_DIFFERS, describe_other_database

REPLICAS_READY: Final = "ReplicasReady"
STARTING: Final = "Starting"
_condition: Final = make_condition_factory(REPLICAS_READY)


@dataclass(frozen=True)
class ObservedReplicas:
    """The observed state of `spec.readReplicas`, which asks for `count` replicas.

    `blocker` says why their objects cannot be brought up to date. `workload` is their StatefulSet,
    if it exists, and `health` holds the pods' responses by ordinal. `target` is the database that
    they must read, if it is known.
    """

    count: int
    blocker: Blocker | None
    workload: Workload | None
    health: Mapping[int, NodeHealth]
    target: DatabaseTarget | None = None

    @property
    def ready(self) -> int:
        """The number of pods that receive requests."""
        return 0 if self.workload is None else self.workload.ready


def describe_replicas(replicas: ObservedReplicas | None) -> dict[str, dict[str, int]]:
    """Return the status field `readReplicas`, if the spec has replicas."""
    if replicas is None:
        return {}
    return {"readReplicas": {"count": replicas.count, "ready": replicas.ready}}


def check_replicas(replicas: ObservedReplicas | None, epoch: int) -> list[Condition]:
    """Return ReplicasReady, or nothing without replicas. `epoch` is the active epoch's number."""
    if replicas is None:
        return []
    count = f"{replicas.ready} of {replicas.count} read replicas are ready"
    if (problem := next(_find_problems(replicas, epoch), None)) is None:
        return [_condition(Truth.TRUE, "Ready", count)]
    return [
        _condition(Truth.FALSE, problem.reason, f"{count}; {problem.message}", cause=problem.cause)
    ]


def _find_problems(replicas: ObservedReplicas, epoch: int) -> Iterator[Blocker]:
    workload = replicas.workload
    if (blocker := replicas.blocker) is not None:
        kept = "" if workload is None else "; the existing pods are left unchanged"
        yield Blocker(blocker.reason, blocker.message + kept, blocker.cause)
    if workload is None or not workload.is_ready:
        reported = [
            f"replica {ordinal}: {shorten(make_printable('; '.join(health.problems.values())))}"
            for ordinal, health in sorted(replicas.health.items())
            if health.problems
        ][:1]
        # A new pod also reports problems for a few seconds, so only Kubernetes decides the reason.
        if workload is not None and workload.problem:
            yield Blocker("NotReady", "; ".join([*reported, workload.problem]), workload.cause)
        yield Blocker(STARTING, "; ".join(["pods are being created or replaced", *reported]))
    for ordinal, health in sorted(replicas.health.items()):
        if (health.known_epoch or 0) < epoch:
            yield Blocker("EpochNotRead", f"replica {ordinal} has not loaded epoch {epoch}")
        if health.store_up is False:
            cause = shorten(make_printable(health.store_problem or "no response"))
            yield Blocker("DatabaseUnreachable", f"replica {ordinal} serves no history: {cause}")
    if (target := replicas.target) is not None:
        for ordinal in target.find_elsewhere(replicas.health):
            yield Blocker(DATABASE_DIFFERS, describe_other_database(f"replica {ordinal}", target))
