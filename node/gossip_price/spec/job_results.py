"""Read the result of one of the operator's Jobs, for the operator and for `restore`.

Kubernetes ends a Job only when all containers of its pod have exited, which a sidecar that the
cluster injects may never do. The exit of our own container therefore counts as the result too.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Final

JOB_LABEL: Final = "batch.kubernetes.io/job-name"
_JOB_UID_LABEL: Final = "batch.kubernetes.io/controller-uid"

_Object = Mapping[str, Any]


@dataclass(frozen=True)
class JobResult:
    """How a Job has ended. `time` is a Kubernetes timestamp, or empty if none is reported."""

    is_success: bool
    time: str = ""
    #: The exit code of our container, if the result was read from a pod.
    exit_code: int | None = None
    #: A sidecar still runs, so Kubernetes neither ends nor retries the Job.
    is_lingering: bool = False


def read_result(
    job: _Object | None, pods: Iterable[_Object], containers: Collection[str]
) -> JobResult | None:
    """Return a Job's result by our `containers`, or None if it is missing, running or retrying."""
    if job is None:
        return None
    if _has_condition(job, "Complete", "SuccessCriteriaMet"):
        return JobResult(is_success=True, time=job["status"].get("completionTime") or "")
    results = [_read_pod(pod, containers) for pod in list_job_pods(job, pods)]
    final = [one for one in results if one and (one.is_success or one.is_lingering)]
    if final:
        return max(final, key=lambda one: (one.is_lingering, one.time))
    return JobResult(is_success=False) if _has_condition(job, "Failed", "FailureTarget") else None


def list_job_pods(job: _Object, pods: Iterable[_Object]) -> list[_Object]:
    """Return a Job's pods, without those of a deleted Job that had the same name."""
    found = []
    for pod in pods:
        labels = pod["metadata"].get("labels") or {}
        owners = {one.get("uid") for one in pod["metadata"].get("ownerReferences") or ()}
        uids = {*owners, labels.get(_JOB_UID_LABEL)} - {None}
        is_named = labels.get(JOB_LABEL) == job["metadata"]["name"]
        if job["metadata"]["uid"] in uids or (is_named and not uids):
            found.append(pod)
    return found


def _read_pod(pod: _Object, containers: Collection[str]) -> JobResult | None:
    if pod["metadata"].get("deletionTimestamp"):
        return None  # the deletion may have interrupted our container
    exits = _read_exits(pod)
    ours = [ended for name, ended in exits.items() if name in containers]
    if len(ours) == len(exits):
        return None  # without a sidecar, the Job's own status is right
    if not ours or not all(ours):
        return None
    exit_code = next((ended["exitCode"] for ended in ours if ended["exitCode"]), 0)
    if exit_code and _restarts_failed_containers(pod):
        return None
    return JobResult(
        is_success=exit_code == 0,
        time=max(ended.get("finishedAt") or "" for ended in ours),
        exit_code=exit_code,
        is_lingering=not all(exits.values()) and pod["status"].get("phase") != "Failed",
    )


def _read_exits(pod: _Object) -> dict[str, _Object]:
    """Return each container's `terminated` state, which is empty until the container exits."""
    statuses = (pod.get("status") or {}).get("containerStatuses") or ()
    return {one.get("name"): (one.get("state") or {}).get("terminated") or {} for one in statuses}


def _restarts_failed_containers(pod: _Object) -> bool:
    return (pod.get("spec") or {}).get("restartPolicy") == "OnFailure"


def _has_condition(job: _Object, *types: str) -> bool:
    conditions = (job.get("status") or {}).get("conditions") or ()
    return any(one.get("type") in types and one.get("status") == "True" for one in conditions)
