"""Follow the Jobs of scheduled dumps, and end those that only a sidecar keeps running."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from gossip_price.spec.job_results import JobResult, list_job_pods, read_result
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.causes import classify_pod
from gossip_price_operator.cluster.workloads import find_pod_problem, get_labels
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import make_printable
from gossip_price_operator.model.values import Manifest
from gossip_price_operator.reconcile.context import Context
from gossip_price_operator.resources.backup import list_containers
from gossip_price_operator.status.backup import DumpFailure, ObservedBackup, read_last_results


def list_dumps(ctx: Context) -> Iterator[tuple[Manifest, JobResult | None]]:
    """Yield the Job of each dump with its result, if it has ended."""
    containers = list_containers(ctx.inputs.spec.backup)
    for job in ctx.gathered.find(k.JOB):
        if get_labels(job).get(names.COMPONENT) == names.BACKUP:
            yield job, read_result(job, ctx.gathered.pods, containers)


def observe_backup(ctx: Context) -> ObservedBackup:
    """Summarise a network's dumps. The status keeps the results of Jobs that have been deleted."""
    network = ctx.resource
    cron_job = ctx.gathered.get(k.CRON_JOB, names.backup(ctx.inputs.name)) or {}
    success, recorded = read_last_results(network.get("status"))
    success = max(success, (cron_job.get("status") or {}).get("lastSuccessfulTime") or "")
    failures = []
    for job, result in list_dumps(ctx):
        if result is not None and result.is_success:
            success = max(success, result.time)
        elif problem := _find_problem(ctx, job, result):
            name = job["metadata"]["name"]
            has_ended = result is not None
            failures.append(DumpFailure(name, _get_creation_time(job), problem, has_ended))
    if recorded is not None and recorded.start > success:
        failures.append(recorded)

    # A failure is reported until a later Job succeeds, so also while the next one is running.
    lasting = [one for one in failures if not (one.has_ended and one.start < success)]
    lasting.sort(key=lambda one: one.start, reverse=True)
    observed = ObservedBackup(
        since=_get_creation_time(cron_job or network),
        last_success=success,
        last_failure=next((one for one in lasting if one.has_ended), None),
        is_suspended=bool(cron_job.get("spec", {}).get("suspend")),
        is_restoring=names.RESTORING in (network["metadata"].get("annotations") or {}),
    )
    if not lasting:
        return observed
    newest = lasting[0]
    return replace(
        observed,
        job=newest.job,
        problem=newest.problem,
        cause=classify_pod(newest.problem),
        has_ended=newest.has_ended,
    )


async def end_lingering_dumps(ctx: Context) -> None:
    """Delete finished Jobs that a sidecar keeps active, because the CronJob would wait for them.

    A Job is kept until an earlier reconciliation has stored its result, or a later one's.
    """
    if not ctx.may_write or ctx.inputs.spec.backup is None:
        return
    success, failure = read_last_results(ctx.resource.get("status"))
    writer = ctx.writer.fork()  # a failure makes the next dump overdue, but stalls nothing
    for job, result in list_dumps(ctx):
        if result is None or not result.is_lingering:
            continue
        start = _get_creation_time(job)
        if result.is_success:
            is_stored = result.time <= success
        else:
            is_stored = start < success or (failure is not None and start <= failure.start)
        if is_stored:
            await writer.delete(job, "its dump has ended, but a sidecar keeps it running")


def _find_problem(ctx: Context, job: Manifest, result: JobResult | None) -> str | None:
    pods = sorted(list_job_pods(job, ctx.gathered.pods), key=_get_creation_time, reverse=True)
    problems = [*map(_find_pod_problem, pods), ctx.pod_errors.get(job["metadata"]["uid"])]
    if result is not None:
        conditions = (job.get("status") or {}).get("conditions") or ()
        problems += [one.get("message") or one.get("reason") for one in conditions]
    return next((make_printable(problem) for problem in problems if problem), None)


def _find_pod_problem(pod: Mapping[str, Any]) -> str | None:
    # The first error is the cause. pg_dump follows it with the whole query.
    for container in (pod.get("status") or {}).get("containerStatuses") or ():
        output = ((container.get("state") or {}).get("terminated") or {}).get("message") or ""
        if errors := [line for line in output.splitlines() if "error:" in line.lower()]:
            return str(errors[0])[:400]
    return find_pod_problem(pod)


def _get_creation_time(live: Mapping[str, Any]) -> str:
    return str(live["metadata"]["creationTimestamp"])
