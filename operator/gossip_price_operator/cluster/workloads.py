"""Convert live Kubernetes workloads and pods into values for the planner and the status."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any, Final

from gossip_price.spec.job_results import JOB_LABEL
from gossip_price_operator.cluster.causes import FOREIGN_IMAGE, classify_pod, find_volume_major
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import PROBLEM_LENGTH_MAX, shorten
from gossip_price_operator.model.postgres_log import find_crash_cause
from gossip_price_operator.model.values import Manifest, Workload
from gossip_price_operator.resources.metadata import get_template_hash

#: Container waiting reasons that are part of a normal start.
_STARTING_REASONS: Final = frozenset({"ContainerCreating", "PodInitializing"})
_NO_IMAGE: Final = frozenset({"ErrImagePull", "ImagePullBackOff"})
#: The key under which `probe_failures` adds a probe's output to a container's status.
PROBE_FAILURE: Final = "probeFailure"
#: Exit codes of a container that the kubelet stopped: a clean shutdown, SIGKILL and SIGTERM.
_STOPPED_CODES: Final = (0, 137, 143)
#: The lowest exit code of a process that a signal has ended.
_SIGNALLED_MIN: Final = 129
#: A new pod can exit this often merely because its signer or database is not reachable yet.
_HARMLESS_RESTARTS: Final = 2
#: How a node rejects a variable, or a field or preset in its value. Long lists of known names
#: follow, so the start of the line may be missing from the part of the log that the kubelet keeps.
_UNKNOWN_SETTING: Final = re.compile(
    r"(?:^(?=GP_)|[:;] )(\S+)(?:: unknown setting|: unknown field| is not a preset);", re.MULTILINE
)
#: Every error of a migration names the command, or the package in a traceback.
_MIGRATION_OUTPUT: Final = re.compile(r"gossip-price[ :]|\bgossip_price/")


def get_labels(live: Mapping[str, Any]) -> Mapping[str, str]:
    """Return an object's labels."""
    labels: Mapping[str, str] = live.get("metadata", {}).get("labels") or {}
    return labels


def is_owned(live: Mapping[str, Any], uid: str) -> bool:
    """Return whether the object with this UID is one of an object's owners."""
    return any(owner.get("uid") == uid for owner in live["metadata"].get("ownerReferences") or ())


def get_number(live: Mapping[str, Any]) -> int | None:
    """Return the node number in an object's labels, or None if it is missing or invalid."""
    text = get_labels(live).get(names.NODE_LABEL, "")
    return int(text) if text.isdecimal() and len(text) < 6 else None


def read_workload(
    live: Manifest, pods: Iterable[Manifest] = (), *, refusal: str | None = None
) -> Workload:
    """Summarise a Deployment or StatefulSet, including its pods' placement and failures.

    `refusal` says why its controller cannot create a pod.
    """
    metadata = live["metadata"]
    spec = live["spec"]
    status = live.get("status") or {}
    containers = spec["template"]["spec"]["containers"]
    newest_first = sorted(pods, key=_get_creation_time, reverse=True)
    placed = [pod["spec"]["nodeName"] for pod in newest_first if _is_placed(pod)]
    lost = [pod["spec"]["nodeName"] for pod in newest_first if _is_machine_lost(pod)]
    problem = find_workload_problem(live, newest_first) or refusal
    is_current = status.get("observedGeneration", 0) >= metadata.get("generation", 1)
    has_new_pod = is_current and bool(status.get("updatedReplicas"))
    new_pods = list(filter(_is_alive, newest_first)) if has_new_pod else []
    loop = _find_crash_loop(new_pods)
    return Workload(
        template_hash=get_template_hash(live),
        image=(metadata.get("annotations") or {}).get(names.REQUESTED_IMAGE)
        or containers[0].get("image", ""),
        replicas=spec.get("replicas", 1),
        updated=status.get("updatedReplicas", 0),
        ready=status.get("readyReplicas", 0),
        is_current=is_current,
        is_updating=status.get("currentRevision") != status.get("updateRevision"),
        is_crashing=any(map(_has_failing_container, new_pods)),
        has_crash_loop=loop is not None,
        crash_restart=(loop or {}).get("running", {}).get("startedAt", ""),
        problem=problem,
        cause=classify_pod(problem),
        volume_major=find_volume_major(problem),
        machine=placed[0] if placed else None,
        lost_machine=lost[0] if lost else None,
        is_placed=any(map(_may_run, newest_first)),
    )


def _get_creation_time(pod: Manifest) -> str:
    return str(pod["metadata"].get("creationTimestamp") or "")


def _may_run(pod: Manifest) -> bool:
    """Return whether a pod is scheduled and unfinished, even if terminating or unreachable."""
    has_ended = (pod.get("status") or {}).get("phase") in ("Succeeded", "Failed")
    return bool((pod.get("spec") or {}).get("nodeName")) and not has_ended


def _is_placed(pod: Manifest) -> bool:
    has_place = bool((pod.get("spec") or {}).get("nodeName"))
    return has_place and not pod["metadata"].get("deletionTimestamp")


def _has_failing_container(pod: Manifest) -> bool:
    status = pod.get("status") or {}
    init_containers = status.get("initContainerStatuses") or ()
    containers = status.get("containerStatuses") or ()
    return any(_find_container_problem(one, "") for one in (*init_containers, *containers))


def _find_crash_loop(pods: Iterable[Manifest]) -> Mapping[str, Any] | None:
    """Return the state of a node's container that has run out of memory or keeps exiting."""
    for pod in pods:
        for container in (pod.get("status") or {}).get("containerStatuses") or ():
            state = container.get("state") or {}
            ended = state.get("terminated") or (container.get("lastState") or {}).get("terminated")
            if container.get("name") != names.NODE or not ended:
                continue
            is_repeated = container.get("restartCount", 0) > _HARMLESS_RESTARTS
            if is_repeated or ended.get("reason") == "OOMKilled":
                return state
    return None


def _is_alive(pod: Manifest) -> bool:
    is_evicted = (pod.get("status") or {}).get("phase") == "Failed"
    return not (is_evicted or pod["metadata"].get("deletionTimestamp"))


def _is_machine_lost(pod: Manifest) -> bool:
    """Return whether the pod's Kubernetes node is unreachable.

    The node controller then sets the pod's Ready condition to False and leaves the rest of its
    status as the kubelet last reported it. A deleted pod remains until the Kubernetes node recovers
    or is deleted.
    """
    status = pod.get("status") or {}
    if not (pod.get("spec") or {}).get("nodeName"):
        return False
    if status.get("reason") == "NodeLost":
        return True
    details = {item.get("type"): item for item in status.get("conditions") or ()}
    ready = details.get("Ready") or {}
    containers = details.get("ContainersReady") or {}
    return (
        ready.get("status") == "False"
        and not ready.get("reason")
        and containers.get("status") == "True"
    )


def find_workload_problem(live: Manifest, pods: Iterable[Manifest]) -> str | None:
    """Return the reported cause of a workload's unreadiness. `pods` must be newest first."""
    for pod in pods:
        if _is_machine_lost(pod):
            return f"Kubernetes node {pod['spec']['nodeName']} is unreachable"
        if pod["metadata"].get("deletionTimestamp"):
            continue
        problem = find_pod_problem(pod)
        if problem is not None:
            return problem
    for condition in (live.get("status") or {}).get("conditions") or ():
        if condition.get("type") == "ReplicaFailure" and condition.get("status") == "True":
            return _format_reason(condition)
        if condition.get("reason") == "ProgressDeadlineExceeded":
            return _format_reason(condition)
    return None


def find_pod_problem(pod: Mapping[str, Any], since: str = "") -> str | None:
    """Return why a pod is failing, or None if no failure is reported.

    Failed container runs that started before the Kubernetes timestamp `since` are ignored.
    """
    status = pod.get("status") or {}
    for container in status.get("initContainerStatuses") or ():
        if problem := _find_container_problem(container, since):
            # As in kubectl, the prefix sets this output apart from the main program's.
            is_postgres = container.get("name") == names.PARAMETERS_CHECK
            return problem if is_postgres else shorten(f"Init:{problem}")
    for container in status.get("containerStatuses") or ():
        if problem := _find_container_problem(container, since):
            return problem
    for condition in status.get("conditions") or ():
        if condition.get("type") == "PodScheduled" and condition.get("status") == "False":
            return _format_reason(condition)
    # An evicted pod may have no container status.
    return (
        _format_reason(status) if status.get("phase") == "Failed" and status.get("reason") else None
    )


def _find_container_problem(container: Mapping[str, Any], since: str) -> str | None:
    state = container.get("state") or {}
    last = container.get("lastState") or {}
    if container.get("ready"):
        return None
    waiting = state.get("waiting") or {}
    reason = waiting.get("reason")
    if reason in _NO_IMAGE:
        # The kubelet alternates between both reasons. Each message ends with the registry's error.
        detail = str(waiting.get("message") or "").rpartition('": ')[2]
        image = str(container.get("image") or "")
        details = detail if image in detail else f"{image}: {detail}"
        return _format_reason({"reason": "ImagePullBackOff", "message": details})
    ended = state.get("terminated") or last.get("terminated") or {}
    is_stopped = ended.get("exitCode", 0) in _STOPPED_CODES and ended.get("reason") != "OOMKilled"
    if is_stopped and PROBE_FAILURE in container:
        return str(container[PROBE_FAILURE])
    if ended.get("exitCode"):
        if since and str(ended.get("startedAt") or since) < since:
            return None
        return _describe_exit(container.get("name"), ended)
    return _format_reason(waiting) if reason and reason not in _STARTING_REASONS else None


def _describe_exit(container: str | None, ended: Mapping[str, Any]) -> str:
    """Summarise the `terminated` state of the named container, which has failed."""
    # A running node's last log lines do not explain why it was killed.
    is_killed_node = container == names.NODE and ended["exitCode"] >= _SIGNALLED_MIN
    log = "" if is_killed_node else str(ended.get("message") or "")
    reason = str(ended.get("reason") or "Error")
    room = PROBLEM_LENGTH_MAX - len(f"{reason}: ")
    has_migration_log = container == names.MIGRATION_CONTAINER and reason == "Error" and log
    if container in (names.POSTGRES, names.PARAMETERS_CHECK) and reason != "StartError":
        detail = find_crash_cause(log)
    elif unknown := find_unknown_setting(log):
        detail = f"the image does not support {unknown}; use a newer image, or change that setting"
    elif has_migration_log and not _MIGRATION_OUTPUT.search(log):
        prefix = f"{FOREIGN_IMAGE}: "
        detail = prefix + _keep_end(log, room - len(prefix))
    else:
        detail = _keep_end(log, room)
    return _format_reason({"reason": reason, "message": detail or f"exit code {ended['exitCode']}"})


def find_unknown_setting(log: str) -> str | None:
    """Return the first setting that a node's log rejects as unknown, if there is one."""
    found = _UNKNOWN_SETTING.search(log)
    return None if found is None else found[1]


def _keep_end(log: str, length_max: int) -> str:
    """Return the last whole words of a log as one line, with an ellipsis if it was cut."""
    text = " ".join(log.split())
    if len(text) <= length_max:
        return text
    end = text[1 - length_max :]
    return "…" + (end[end.find(" ") :] if " " in end else end)


def is_crash_looping(pod: Manifest) -> bool:
    """Return whether the pod's Postgres container keeps exiting with an error."""
    return any(
        container.get("name") == names.POSTGRES
        and container.get("restartCount")
        and _has_crashed(container)
        for container in (pod.get("status") or {}).get("containerStatuses") or ()
    )


def _has_crashed(container: Mapping[str, Any]) -> bool:
    state = container.get("state") or {}
    is_waiting = (state.get("waiting") or {}).get("reason") == "CrashLoopBackOff"
    return is_waiting or bool((state.get("terminated") or {}).get("exitCode"))


def _format_reason(details: Mapping[str, Any]) -> str:
    reason = details.get("reason", "Unknown")
    message = str(details.get("message") or "")
    # The scheduler's preemption details only repeat the cause.
    message = " ".join(message.partition(" preemption:")[0].split())
    return shorten(f"{reason}: {message}" if message else str(reason))


def find_migration_problem(job: str, pods: Iterable[Manifest]) -> str | None:
    """Return why the named migration Job is failing, given all pods of the network.

    Failures from before the managed database became ready are expected and ignored.
    """
    listed = list(pods)
    ready_since = max(map(_find_ready_since, filter(_is_postgres, listed)), default="")
    ours = [pod for pod in listed if get_labels(pod).get(JOB_LABEL) == job]
    problems = (
        find_pod_problem(pod, ready_since)
        for pod in sorted(ours, key=_get_creation_time, reverse=True)
    )
    return next((problem for problem in problems if problem is not None), None)


def has_restarted_often(job: str, pods: Iterable[Manifest]) -> bool:
    """Return whether a container of the named Job has restarted more often than a new pod may."""
    return any(
        container.get("restartCount", 0) > _HARMLESS_RESTARTS
        for pod in pods
        if get_labels(pod).get(JOB_LABEL) == job
        for container in (pod.get("status") or {}).get("containerStatuses") or ()
    )


def _is_postgres(pod: Manifest) -> bool:
    return get_labels(pod).get(names.COMPONENT) == names.POSTGRES


def _find_ready_since(pod: Manifest) -> str:
    for condition in (pod.get("status") or {}).get("conditions") or ():
        if condition.get("type") == "Ready" and condition.get("status") == "True":
            return str(condition.get("lastTransitionTime") or "")
    return ""


def find_addresses(pods: Iterable[Manifest]) -> dict[int, str]:
    """Return the IP address of each node's newest pod that has one and is not terminating."""
    newest: dict[int, Manifest] = {}
    for pod in pods:
        number = get_number(pod)
        is_node = get_labels(pod).get(names.COMPONENT) == names.NODE
        metadata = pod["metadata"]
        if number is None or not is_node or metadata.get("deletionTimestamp"):
            continue
        if not (pod.get("status") or {}).get("podIP"):
            continue
        held = newest.get(number)
        created = str(metadata.get("creationTimestamp"))
        if held is None or created > str(held["metadata"].get("creationTimestamp")):
            newest[number] = pod
    return {number: str(pod["status"]["podIP"]) for number, pod in sorted(newest.items())}
