"""Compute the PostgresReady condition."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from gossip_price.parsing.quantities import format_quantity
from gossip_price.spec.parts import NetworkSpec
from gossip_price.spec.postgres import Managed
from gossip_price_operator.model.conditions import (
    Cause,
    Condition,
    Truth,
    format_machine_remedy,
    format_nodes,
    make_condition_factory,
    shorten,
)
from gossip_price_operator.model.postgres_versions import UPGRADE_REMEDY
from gossip_price_operator.model.values import (
    DatabaseTarget,
    JobState,
    NodeHealth,
    Observed,
    Workload,
)

DATABASE_DIFFERS: Final = "DatabaseDiffers"
_CHECK_URL: Final = "check the URL in the Secret, the database and its NetworkPolicies"
_MANAGED: Final = "spec.postgres.managed"
_PARAMETERS: Final = f"{_MANAGED}.parameters"
#: A connection error names the server before it gives the cause and the remedy.
_STORE_PROBLEM_MAX: Final = 400
_condition: Final = make_condition_factory("PostgresReady")


def check_postgres(
    spec: NetworkSpec, observed: Observed, responses: Mapping[int, NodeHealth]
) -> Condition:
    """Return PostgresReady, given the status responses of the nodes by node number."""
    condition = _check(spec, observed, responses)
    if condition.truth is not Truth.TRUE:
        return condition
    return replace(
        condition, message="; warning: ".join([condition.message, *observed.database_warnings])
    )


def is_database_full(observed: Observed) -> bool:
    """Return whether the server, the migration or a node reports that the disk is full."""
    server = observed.postgres
    causes = (
        Cause.NONE if server is None or server.is_ready else server.cause,
        Cause.NONE if observed.migration is JobState.DONE else observed.migration_cause,
        *(one.store_cause for one in observed.health.values() if one.store_up is False),
    )
    return any(Cause.DISK_FULL in cause for cause in causes)


def describe_full_database(spec: NetworkSpec, observed: Observed) -> str:
    """Return the message for a database whose disk is full."""
    effect = "is full, so nodes keep new prices in their journals; remedy:"
    if spec.postgres.managed is None:
        return f"the database's disk {effect} enlarge it"
    volume = observed.database_volume
    above = "" if volume is None else f" above {format_quantity(volume.capacity)}"
    return (
        f"the database volume {effect} raise spec.postgres.managed.storage.size{above}, or back up"
        " and restore if the StorageClass does not allow expansion"
    )


def describe_other_database(clients: str, target: DatabaseTarget) -> str:
    """Return the message for nodes or read replicas that are not connected to `target`."""
    if target.location is None:
        remedy = "correct the URL in the database's Secret"
    else:
        remedy = (
            "wait two minutes for a changed Secret to reach the pods, or until they are replaced;"
            " if this lasts, restart them"
        )
    return (
        f"{clients}: still connected to a different database than the spec names"
        f" ({target.description}); remedy: {remedy}"
    )


def _check_server(managed: Managed, workload: Workload | None) -> Condition | None:
    """Return PostgresReady for a managed server that is not ready."""
    if workload is None:
        return _condition(Truth.FALSE, "Creating", "the database is being created")
    if workload.is_ready:
        return None
    if not workload.problem:
        return _condition(Truth.FALSE, "Starting", "the database is starting")
    if major := workload.volume_major:
        return _condition(
            Truth.FALSE,
            "PostgresVersionDiffers",
            f"the volume was created by Postgres {major} and cannot be opened by {workload.image}",
        ).with_remedy(
            f"set spec.postgres.managed.image to a Postgres {major} image; {UPGRADE_REMEDY}"
        )
    if managed.parameters and Cause.BAD_PARAMETER in workload.cause:
        detail = f"Postgres does not start ({workload.problem})"
        return _condition(Truth.FALSE, "ParameterInvalid", detail).with_remedy(
            f"correct {_PARAMETERS}"
        )
    pod_remedy = _find_pod_remedy(workload.cause, _MANAGED, f"{_MANAGED}.image")
    remedy = pod_remedy or "run kubectl describe and kubectl logs on the database pod"
    has_run = not pod_remedy or Cause.OUT_OF_MEMORY in workload.cause
    if managed.parameters and has_run:  # a library may be missing, or buffers exceed the memory
        remedy += f", and check {_PARAMETERS}"
    if workload.lost_machine:
        remedy = format_machine_remedy([workload.lost_machine])
    elif Cause.OLD_ROLES_SCRIPT in workload.cause:
        remedy = "delete the database's Secret, which the operator recreates with new passwords"
    detail = f"the database pod is not ready ({workload.problem})"
    return _condition(Truth.FALSE, "NotReady", detail, cause=workload.cause).with_remedy(remedy)


def _find_pod_remedy(cause: Cause, section: str, image_field: str) -> str | None:
    """Return the remedy if the pod itself fails. `section` of the spec configures that pod."""
    if Cause.BAD_IMAGE in cause:
        return (
            f"check {image_field} or, if it is unset, the operator's default image, and that the"
            " Kubernetes nodes can pull and run it"
        )
    if Cause.UNSCHEDULABLE in cause:
        return f"provide what the scheduler lacks, or change the pod's requirements in {section}"
    if Cause.POD_REFUSED in cause:
        return f"check the namespace's quotas and admission policies, and the settings in {section}"
    if Cause.OUT_OF_MEMORY in cause:
        return f"raise the memory limit in {section}.resources"
    if Cause.POD_FAILED in cause:
        return f"run kubectl describe on the pod, and check its settings in {section}"
    return None


def _find_remedy(spec: NetworkSpec, cause: Cause) -> str:
    """Return the remedy for a connection error."""
    is_cluster = spec.postgres.cloud_native_pg is not None
    if Cause.CERTIFICATE in cause:
        ca = "spec.postgres.external.ca"
        if is_cluster:
            ca = "the Cluster's server CA or, if it is set, spec.postgres.cloudNativePG.ca"
        return f"check that the server's certificate has its host name and matches {ca}"
    if is_cluster:
        return "check the Cluster, the Secrets of its roles and its NetworkPolicies"
    return _CHECK_URL


def _check(spec: NetworkSpec, observed: Observed, responses: Mapping[int, NodeHealth]) -> Condition:
    if is_database_full(observed):
        detail = describe_full_database(spec, observed)
        return replace(_condition(Truth.FALSE, "VolumeFull", detail), has_remedy=True)
    managed = spec.postgres.managed
    if managed is not None and (unready := _check_server(managed, observed.postgres)):
        return unready
    if observed.migration is not JobState.DONE:
        return _describe_migration(spec, observed)
    target = observed.database_target
    # Unlike `responses`, this includes members that are leaving, which still store prices.
    if target is not None and (elsewhere := target.find_elsewhere(observed.health)):
        detail = describe_other_database(format_nodes(elsewhere), target)
        return _condition(Truth.FALSE, DATABASE_DIFFERS, detail, has_remedy=True)
    return _check_connections(spec, responses)


def _describe_migration(spec: NetworkSpec, observed: Observed) -> Condition:
    """Return PostgresReady while the migration has not finished."""
    problem = observed.migration_problem
    cause = observed.migration_cause
    if not problem:
        return _condition(Truth.FALSE, "Migrating", "the schema migration is in progress")
    if remedy := _find_pod_remedy(cause, "spec.migration", "spec.nodes.image"):
        detail = f"the migration's pod cannot run ({problem})"
    else:
        detail = f"the schema migration is failing ({problem}) and will be retried"
        remedy = "" if spec.postgres.managed else _find_remedy(spec, cause)
    return _condition(Truth.FALSE, "MigrationFailing", detail, cause=cause).with_remedy(remedy)


def _check_connections(spec: NetworkSpec, responses: Mapping[int, NodeHealth]) -> Condition:
    """Return PostgresReady for a migrated database, by the nodes that can reach it."""
    store_states = [health.store_up for health in responses.values() if health.store_up is not None]
    if store_states and all(store_states):
        return _condition(
            Truth.TRUE, "Reachable", "the database is migrated and nodes can reach it"
        )
    if store_states:
        why = ""
        cause = Cause.NONE
        if failing := next((health for health in responses.values() if health.store_problem), None):
            why = f" ({shorten(failing.store_problem or '', _STORE_PROBLEM_MAX)})"
            cause = failing.store_cause
        if any(store_states):
            disconnected = format_nodes(
                number for number in responses if responses[number].store_up is False
            )
            detail = f"{disconnected}: cannot reach the database{why}; other nodes store the prices"
            return _condition(Truth.TRUE, "PartlyReachable", detail)
        return _condition(
            Truth.FALSE, "NotReachable", f"no node can reach the database{why}", cause=cause
        ).with_remedy(_find_remedy(spec, cause))
    if spec.postgres.managed is not None:
        return _condition(Truth.TRUE, "Running", "the database is running and migrated")
    return _condition(
        Truth.UNKNOWN, "NodesNotAsked", "no node has reported its database connection"
    )
