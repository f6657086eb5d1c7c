"""Read the state of scheduled dumps from the CronJob, its Jobs and their pods."""

from __future__ import annotations

from collections.abc import Mapping

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.causes import classify_pod
from gossip_price_operator.cluster.gather import Gathered
from gossip_price_operator.cluster.workloads import (
    find_pod_problem,
    get_labels,
    has_failed,
    is_owned,
    read_job,
)
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import make_printable
from gossip_price_operator.model.values import JobState, Manifest
from gossip_price_operator.status.backup import ObservedBackup


def observe_backup(
    network: Manifest, gathered: Gathered, pod_errors: Mapping[str, str]
) -> ObservedBackup:
    """Summarise a network's backup Jobs. `pod_errors` holds pod creation errors by Job UID."""
    cron_job = gathered.get(k.CRON_JOB, names.backup(network["metadata"]["name"])) or {}
    jobs = sorted(
        (
            job
            for job in gathered.find(k.JOB)
            if get_labels(job).get(names.COMPONENT) == names.BACKUP
        ),
        key=_get_creation_time,
    )
    successes = [(job.get("status") or {}).get("completionTime") or "" for job in jobs]
    successes.append((cron_job.get("status") or {}).get("lastSuccessfulTime") or "")
    reported = (network.get("status") or {}).get("backup") or {}
    success = max(*successes, reported.get("lastSuccessTime", ""))
    # A failure is reported until a later Job succeeds, so also while the next one is running.
    failing = (
        (job, problem)
        for job in reversed(jobs)
        if read_job(job) is not JobState.DONE
        and not (has_failed(job) and _get_creation_time(job) < success)
        and (problem := _find_problem(job, gathered, pod_errors))
    )
    job, problem = next(failing, ({}, None))
    return ObservedBackup(
        since=_get_creation_time(cron_job or network),
        last_success=success,
        job=job.get("metadata", {}).get("name", ""),
        problem=problem,
        cause=classify_pod(problem),
        has_ended=has_failed(job),
        is_suspended=bool(cron_job.get("spec", {}).get("suspend")),
        is_restoring=names.RESTORING in (network["metadata"].get("annotations") or {}),
    )


def _find_problem(job: Manifest, gathered: Gathered, pod_errors: Mapping[str, str]) -> str | None:
    uid = job["metadata"]["uid"]
    pods = sorted((pod for pod in gathered.pods if is_owned(pod, uid)), key=_get_creation_time)
    problems = [*map(_find_pod_problem, reversed(pods)), pod_errors.get(uid)]
    if has_failed(job):
        problems += [one.get("message") or one.get("reason") for one in job["status"]["conditions"]]
    return next((make_printable(problem) for problem in problems if problem), None)


def _find_pod_problem(pod: Manifest) -> str | None:
    # The first error is the cause. pg_dump follows it with the whole query.
    for container in (pod.get("status") or {}).get("containerStatuses") or ():
        output = ((container.get("state") or {}).get("terminated") or {}).get("message") or ""
        if errors := [line for line in output.splitlines() if "error:" in line.lower()]:
            return str(errors[0])[:400]
    return find_pod_problem(pod)


def _get_creation_time(live: Manifest) -> str:
    return str(live["metadata"]["creationTimestamp"])
