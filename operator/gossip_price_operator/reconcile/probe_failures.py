"""Find out why a pod fails its probes, which the kubelet reports only in `Unhealthy` events.

A probe also fails during every normal start, so a failure counts only after a grace period. The
events are read with one request, and only while some container has been unready for that long.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any, Final

from gossip_price.parsing.redaction import hide_passwords
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.gather import Gathered
from gossip_price_operator.cluster.kube import Kube
from gossip_price_operator.cluster.workloads import PROBE_FAILURE, get_labels, get_number
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import format_time, make_printable, shorten
from gossip_price_operator.model.values import Manifest, NodeHealth, PusherHealth

#: How long a container may be unready before a probe's error is reported.
GRACE_S: Final = 30
#: The same for output that a slow but normal start produces. It is a node's startup allowance.
START_GRACE_S: Final = 120
_STILL_STARTING: Final = re.compile(
    r"connection refused|connection reset|deadline exceeded|timed out|timeout|statuscode: 503"
    r"|no response|rejecting connections|the database system is|is the server running",
    re.IGNORECASE,
)
#: A liveness probe fails for up to two minutes before its container stops being ready.
_LEAD_S: Final = 120
_PROBE: Final = re.compile(r"(Startup|Liveness|Readiness) probe (?:failed|errored)")


async def add_probe_failures(
    kube: Kube,
    gathered: Gathered,
    nodes: Mapping[int, NodeHealth],
    pushers: Mapping[str, PusherHealth],
    now_s: int,
) -> None:
    """Add PROBE_FAILURE to the status of each container that fails a probe. Raises KubeError.

    Nodes and pushers that report their own problems are skipped, because those say more.
    """
    suspects = [
        (pod, container, since)
        for pod in gathered.pods
        if not _reports_problems(pod, nodes, pushers)
        for container, since in _list_unready(pod)
        if since <= format_time(now_s - GRACE_S)
    ]
    if not suspects:
        return
    uids = {pod["metadata"]["uid"] for pod, _, _ in suspects}
    about = f"uid={min(uids)}" if len(uids) == 1 else "kind=Pod"
    fields = f"involvedObject.{about},reason=Unhealthy"
    events = await kube.list(k.EVENT, gathered.namespace, fields=fields)
    for pod, container, since in suspects:
        is_late = since <= format_time(now_s - START_GRACE_S)
        for failure in _list_failures(pod, container, since, events):
            if is_late or not _STILL_STARTING.search(failure):
                container[PROBE_FAILURE] = shorten(failure)
                break


def _reports_problems(
    pod: Manifest, nodes: Mapping[int, NodeHealth], pushers: Mapping[str, PusherHealth]
) -> bool:
    number = get_number(pod)
    node = None if number is None else nodes.get(number)
    health = node or pushers.get(get_labels(pod).get(names.PUSHER_LABEL, ""))
    return health is not None and bool(health.problems)


def _list_unready(pod: Manifest) -> Iterator[tuple[Manifest, str]]:
    """Yield the status of each unready container that has run, and since when it is unready."""
    if pod["metadata"].get("deletionTimestamp"):
        return
    status = pod.get("status") or {}
    ready: Mapping[str, Any] = next(
        (one for one in status.get("conditions") or () if one.get("type") == "Ready"), {}
    )
    since = str(ready.get("lastTransitionTime") or "")
    for container in status.get("containerStatuses") or ():
        running = (container.get("state") or {}).get("running")
        if container.get("ready") or not since:
            continue
        if container.get("restartCount") or container.get("lastState"):
            yield container, since
        elif running:  # the time for pulling the image does not count
            yield container, max(since, str(running.get("startedAt") or ""))


def _list_failures(
    pod: Manifest, container: Manifest, since: str, events: Sequence[Manifest]
) -> Iterator[str]:
    """Yield the newest output of each probe that can explain the container's state."""
    oldest = format_time(int(datetime.fromisoformat(since).timestamp()) - _LEAD_S)
    path = f"spec.containers{{{container['name']}}}"
    newest: dict[str, str] = {}
    for event in sorted(events, key=_get_time):
        about = event["involvedObject"]
        message = str(event.get("message") or "")
        is_ours = about.get("uid") == pod["metadata"]["uid"] and about.get("fieldPath") == path
        if is_ours and _get_time(event) >= oldest and (match := _PROBE.search(message)):
            newest[match[1]] = message[match.start() :]
    for probe in ("Readiness" if container.get("started") else "Startup", "Liveness"):
        if probe in newest:
            yield _clean(newest[probe], pod["status"].get("podIP"))


def _get_time(event: Manifest) -> str:
    series = event.get("series") or {}
    at = event.get("lastTimestamp") or series.get("lastObservedTime") or event.get("eventTime")
    return str(at or "")


def _clean(message: str, address: str | None) -> str:
    """Remove passwords, and the addresses that differ between pods and between attempts."""
    message = hide_passwords(make_printable(message))
    message = re.sub(r"\b(dial|read) tcp \S+ ", "", message)
    return message.replace(address, "POD") if address else message
