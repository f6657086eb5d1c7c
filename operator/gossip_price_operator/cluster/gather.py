"""Read all Kubernetes objects of a network at the start of each reconciliation.

Nothing is cached. Objects are listed by label. Expected objects that the lists miss are then
fetched by name, because their labels may have been removed.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Final

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.kube import Kind, Kube, get_kind
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Manifest

#: Kinds that the operator manages on every cluster, without optional CRDs.
OWN_KINDS: Final = (
    k.SECRET,
    k.CONFIG_MAP,
    k.VOLUME_CLAIM,
    k.SERVICE,
    k.SERVICE_ACCOUNT,
    k.DEPLOYMENT,
    k.STATEFUL_SET,
    k.JOB,
    k.CRON_JOB,
    k.BUDGET,
    k.NETWORK_POLICY,
)
_REFUSAL_CHARS_MAX: Final = 300


@dataclass
class Gathered:
    """Snapshot of a network's objects, indexed by kind and name, and of its pods."""

    namespace: str
    objects: dict[tuple[Kind, str], Manifest] = field(default_factory=dict)
    pods: list[Manifest] = field(default_factory=list)

    def get(self, kind: Kind, name: str) -> Manifest | None:
        """Return an object from the snapshot, or None if it is absent."""
        return self.objects.get((kind, name))

    def put(self, live: Manifest) -> None:
        """Add or replace an object in the snapshot."""
        # Only the managers' names and times are used. Their field sets are half of an object's
        # size.
        for entry in live["metadata"].get("managedFields") or ():
            entry.pop("fieldsV1", None)
        self.objects[k.get_kind(live), live["metadata"]["name"]] = live

    def drop(self, kind: Kind, name: str) -> None:
        """Remove a deleted object from the snapshot."""
        self.objects.pop((kind, name), None)

    def find(self, kind: Kind) -> list[Manifest]:
        """Return all objects of a kind, sorted by name."""
        found = [(name, live) for (of, name), live in self.objects.items() if of == kind]
        return [live for _, live in sorted(found, key=lambda item: item[0])]


async def gather(
    kube: Kube, namespace: str, network: str, kinds: Iterable[Kind] = OWN_KINDS
) -> Gathered:
    """List a network's objects and pods by label. Raises KubeError."""
    ours = names.format_selector({names.INSTANCE: network, names.MANAGED_BY: names.FIELD_MANAGER})
    pods = names.format_selector(names.make_selector(network))
    listed = await asyncio.gather(
        *(kube.list(kind, namespace, ours) for kind in kinds),
        kube.list(k.POD, namespace, pods),
    )
    gathered = Gathered(namespace, pods=listed[-1])
    for live in (live for found in listed[:-1] for live in found):
        gathered.put(live)
    return gathered


async def gather_named(kube: Kube, gathered: Gathered, wanted: Iterable[tuple[Kind, str]]) -> None:
    """Fetch by name each `wanted` object that is not yet in the snapshot. Raises KubeError."""
    missing = [key for key in dict.fromkeys(wanted) if key not in gathered.objects]
    found = await asyncio.gather(
        *(kube.get(kind, gathered.namespace, name) for kind, name in missing)
    )
    for live in found:
        if live is not None:
            gathered.put(live)


# --- Pod creation failures ---

# A Deployment reports pods rejected by a quota or policy in a condition. StatefulSets and Jobs
# report them only in events.


async def fetch_pod_errors(kube: Kube, gathered: Gathered) -> dict[str, str]:
    """Return pod creation errors by the UID of their StatefulSet or Job. Raises KubeError."""
    owners = find_owners_missing_pods(gathered)
    listed = await asyncio.gather(
        *(
            kube.list(
                k.EVENT, gathered.namespace, fields=f"involvedObject.uid={uid},reason=FailedCreate"
            )
            for uid in owners
        )
    )
    return {
        uid: read_pod_error(events) for uid, events in zip(owners, listed, strict=True) if events
    }


def find_owners_missing_pods(gathered: Gathered) -> list[str]:
    """Return the UIDs of the StatefulSets and Jobs that are missing pods."""
    counts = Counter(
        owner["uid"]
        for pod in gathered.pods
        for owner in pod["metadata"].get("ownerReferences") or ()
    )
    short = []
    for live in (*gathered.find(k.STATEFUL_SET), *gathered.find(k.JOB)):
        uid = live["metadata"]["uid"]
        status = live.get("status") or {}
        if get_kind(live) == k.JOB:
            is_short = not counts[uid] and not status.get("conditions")
        else:
            wanted = live["spec"].get("replicas", 1)
            is_short = counts[uid] < wanted and status.get("readyReplicas", 0) < wanted
        if is_short:
            short.append(uid)
    return short


def read_pod_error(events: Iterable[Manifest]) -> str:
    """Return the error in the newest event's message, in the form that a Deployment reports."""
    newest = max(events, key=lambda event: str(event.get("lastTimestamp") or ""))
    message = str(newest.get("message") or "")
    _, found, cause = message.partition(" error: ")
    error = " ".join((cause if found else message).split())
    return f"FailedCreate: {error[:_REFUSAL_CHARS_MAX]}"
