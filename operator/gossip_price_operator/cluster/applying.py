"""Write a network's Kubernetes objects only when they differ, with per-object backoff.

`drift` decides what differs. A failed write is reported and retried with backoff, and does not
block other objects.
"""

from __future__ import annotations

import asyncio
import logging
import re
from collections.abc import Awaitable, Callable
from copy import copy
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.causes import classify
from gossip_price_operator.cluster.drift import (
    add_applied_hash,
    compute_shape,
    explain,
    find_other_manager,
    is_ours,
    matches_rendered,
    must_apply,
)
from gossip_price_operator.cluster.gather import Gathered
from gossip_price_operator.cluster.kube import (
    ConflictError,
    Kind,
    Kube,
    KubeError,
    RefusedError,
    UnreachableError,
    get_kind,
)
from gossip_price_operator.model.admission import METADATA_HINT
from gossip_price_operator.model.conditions import Cause
from gossip_price_operator.model.names import (
    FIELD_MANAGER,
    MANAGED_BY,
)
from gossip_price_operator.model.values import Manifest, Wait
from gossip_price_operator.resources.metadata import compute_hash

log = logging.getLogger(__name__)

Key = tuple[Kind, str]


@dataclass
class Memory:
    """Per-network state kept between reconciliations. Losing it only causes redundant writes.

    `shapes` holds hashes of the objects that the API server altered when they were applied.
    `failures` holds failed writes and `contests` counts recent repeated applies; both are reset
    when the resource's `generation` changes. `consecutive_failures` counts the reconciliations that
    have failed in a row.
    """

    shapes: dict[Key, str] = field(default_factory=dict)
    failures: dict[Key, Failure] = field(default_factory=dict)
    contests: dict[Key, Contest] = field(default_factory=dict)
    #: The kinds of route that are neither in the spec nor in the cluster, and need no request.
    absent_routes: set[Kind] = field(default_factory=set)
    generation: int = 0
    consecutive_failures: int = 0

    def begin_generation(self, generation: int) -> None:
        """Reset all write backoff if the generation changed, since the new spec may fix it."""
        if generation != self.generation:
            self.generation = generation
            self.failures.clear()
            self.contests.clear()
            self.absent_routes.clear()


class Writer:
    """Performs and logs the object writes of one reconciliation.

    The `pinned` object is only updated if its resourceVersion is unchanged since it was read.
    `is_first` marks a new network, whose writes do not count towards conflict detection. `waits`
    collects the reasons for skipped writes, and `recheck_s` is the delay until the earliest retry.
    After `_WRITE_BUDGET_S`, the remaining writes are deferred so that the reconciliation can finish
    and update the status.
    """

    def __init__(
        self,
        kube: Kube,
        gathered: Gathered,
        memory: Memory,
        *,
        network: str,
        pinned: Key,
        is_first: bool,
    ) -> None:
        self._kube = kube
        self._gathered = gathered
        self._memory = memory
        self._network = network
        self._pinned = pinned
        self._is_first = is_first
        self._end_s = _get_time() + _WRITE_BUDGET_S
        self._protected: dict[Key, str] = {}
        self.waits: list[Wait] = []
        self.recheck_s: float | None = None

    def fork(self) -> Writer:
        """Return a writer that shares this one's time budget but collects its own `waits`."""
        other = copy(self)
        other.waits = []
        other.recheck_s = None
        return other

    def protect(self, key: Key, claim: str) -> None:
        """Neither apply nor delete a pod or workload, because it mounts this terminating claim."""
        self._protected[key] = claim

    def _is_protected(self, key: Key) -> bool:
        """Return whether a write must be skipped for a terminating claim, and report it if so."""
        if (claim := self._protected.get(key)) is not None:
            message = (
                f"{_format_key(key)} is left unchanged, because stopping its pod would complete the"
                f" deletion of claim {claim}; remedy: see the steps in the ClaimsIntact condition"
            )
            self.waits.append(Wait("ClaimTerminating", message, is_stalled=True))
        return claim is not None

    async def apply(self, rendered: Manifest) -> bool:
        """Apply an object if it differs, and return whether it is up to date. Raises KubeError."""
        key = get_key(rendered)
        digest = compute_hash(rendered)
        live = self._gathered.get(*key)
        if not must_apply(rendered, digest, live, self._memory.shapes.get(key)):
            self._may_apply(key, digest)
            return True
        if live is None and key[0] == k.SECRET:
            # applied Secret manifests carry no data, so this would create an empty Secret
            return False
        if live is not None and not is_ours(live):
            self.waits.append(_make_name_taken_wait(key))
            return False
        if self._is_protected(key) or not self._may_apply(key, digest):
            return False
        manifest = self._pin(key, add_applied_hash(rendered, digest), live)
        attempt = [digest, _get_version(live)]
        applied = await self._try(key, attempt, partial(self._kube.apply, manifest))
        if applied is None:
            return False
        why = "the network is new" if self._is_first else explain(rendered, digest, live)
        self._log("created" if live is None else "updated", key, why)
        if not self._is_first:
            known = self._memory.contests.get(key)
            self._memory.contests[key] = record_apply(
                known, digest, find_other_manager(live), _get_time()
            )
        if matches_rendered(applied, rendered):
            self._memory.shapes.pop(key, None)
        else:
            self._memory.shapes[key] = compute_shape(rendered, applied)
        self._gathered.put(applied)
        return True

    def skip(self, rendered: Manifest) -> None:
        """Skip an object in this reconciliation, but keep reporting any conflict over it."""
        key = get_key(rendered)
        if key in self._memory.contests:
            self._may_apply(key, compute_hash(rendered))

    async def create(self, manifest: Manifest, why: str) -> Manifest | None:
        """Create an object or return the existing one. Returns None if it must be retried."""
        key = get_key(manifest)
        made = await self._try(key, "create", partial(self._create, key, manifest, why))
        if made is not None:
            self._gathered.put(made)
        return made

    async def create_unowned(self, manifest: Manifest, why: str) -> Manifest | None:
        """Like `create`, but without the owner reference.

        The reference is applied later, so that it can be removed if deletionPolicy changes.
        """
        metadata = {
            key: one for key, one in manifest["metadata"].items() if key != "ownerReferences"
        }
        return await self.create({**manifest, "metadata": metadata}, why)

    async def _create(self, key: Key, manifest: Manifest, why: str) -> Manifest:
        try:
            made = await self._kube.create(manifest)
        except ConflictError:
            found = await self._kube.get(key[0], self._gathered.namespace, key[1])
            if found is None:
                raise
            return found
        self._log("created", key, why)
        return made

    async def patch_metadata(self, live: Manifest, changes: Manifest, why: str) -> None:
        """Merge `changes` into the metadata. None removes an entry, whoever has set it."""
        key = get_key(live)
        body = {"metadata": {**changes, "uid": live["metadata"]["uid"]}}
        patch = partial(self._kube.patch, key[0], self._gathered.namespace, key[1], body)
        if (patched := await self._try(key, body, patch)) is not None:
            self._log("updated", key, why)
            self._gathered.put(patched)

    async def delete(self, live: Manifest, why: str) -> None:
        """Delete an object by UID. A pod must also be unchanged, as it may have become ready."""
        key = get_key(live)
        metadata = live["metadata"]
        if self._is_protected(key):
            return
        version = metadata["resourceVersion"] if key[0] == k.POD else None

        async def delete() -> bool:
            await self._kube.delete(
                key[0], self._gathered.namespace, key[1], metadata["uid"], version
            )
            return True

        if await self._try(key, ["delete", metadata["uid"], version], delete):
            self._log("deleted", key, why)
            self._gathered.drop(*key)

    async def _try[T](
        self, key: Key, attempt: object, write: Callable[[], Awaitable[T]]
    ) -> T | None:
        """Run a write and return its result, or None if it failed, is deferred or is in backoff.

        Raises KubeError for failures that are not specific to the object (no response, 401 or 429),
        and for a conflict on the pinned epoch record, which invalidates the whole plan.
        """
        now_s = _get_time()
        digest = compute_hash(attempt)
        known = self._memory.failures.get(key)
        if known is not None and known.attempt != digest:
            known = None
        if known is None and now_s >= self._end_s:
            self.recheck_s = 0.0
            self.waits.append(
                Wait("Retrying", f"{_format_key(key)}: postponed because the API server is slow")
            )
            return None
        if known is None or self._end_s > now_s >= known.next_s:
            try:
                done = await write()
            except KubeError as error:
                is_hung = isinstance(error, UnreachableError) and _get_time() - now_s > _HUNG_S
                is_general = error.is_general and not is_hung
                if is_general or (isinstance(error, ConflictError) and key == self._pinned):
                    raise
                remedy = _find_remedy(error, self._gathered.get(*key))
                message = f"{_format_key(key)}: the write failed: {error.message}; remedy: {remedy}"
                took_s = _get_time() - now_s
                failure = record_failure(
                    known, digest, message, error, now_s=now_s + took_s, took_s=took_s
                )
                if known is None or known.message != failure.message:
                    log.warning("%s", failure.message, extra={"network": self._network})
                known = self._memory.failures[key] = failure
            else:
                self._memory.failures.pop(key, None)
                return done
        pause_s = max(0.0, known.next_s - now_s)
        self.recheck_s = pause_s if self.recheck_s is None else min(self.recheck_s, pause_s)
        reason = "Refused" if known.is_stalled else "Retrying"
        self.waits.append(
            Wait(reason, known.message, is_stalled=known.is_stalled, cause=known.cause)
        )
        return None

    def _may_apply(self, key: Key, digest: str) -> bool:
        """Return whether conflict backoff allows an apply, and report a contested object."""
        contests = self._memory.contests
        now_s = _get_time()
        known = contests.get(key)
        if known is None:
            return True
        if known.applied != digest or now_s >= known.expires_s:
            del contests[key]
            return True
        if known.is_contested:
            message = format_contest(_format_key(key), known)
            self.waits.append(Wait("Contested", message, is_stalled=True))
        return now_s >= known.next_s

    def _pin(self, key: Key, wanted: Manifest, live: Manifest | None) -> Manifest:
        """Return the manifest with the UID or resourceVersion precondition that it needs."""
        pins = {}
        if live is not None and key[0] == k.SECRET:
            # The UID stops the apply from recreating a deleted Secret as an empty one.
            pins["uid"] = live["metadata"]["uid"]
        if live is not None and key == self._pinned:
            # Optimistic locking stops a stale read from rolling back the epoch record.
            pins["resourceVersion"] = live["metadata"]["resourceVersion"]
        return {**wanted, "metadata": {**wanted["metadata"], **pins}}

    def _log(self, verb: str, key: Key, why: str) -> None:
        log.info("%s %s: %s", verb, _format_key(key), why, extra={"network": self._network})


def get_key(manifest: Manifest) -> Key:
    """Return the kind and name of an object."""
    return get_kind(manifest), manifest["metadata"]["name"]


def _format_key(key: Key) -> str:
    return f"{key[0].kind} {key[1]}"


def _get_version(live: Manifest | None) -> list[Any]:
    """Return the object's UID and generation, or its resourceVersion if it has no generation."""
    metadata = {} if live is None else live["metadata"]
    return [metadata.get("uid"), metadata.get("generation", metadata.get("resourceVersion"))]


def _make_name_taken_wait(key: Key) -> Wait:
    message = (
        f"{_format_key(key)} already exists and is not managed by this operator; remedy: if it"
        f" belongs to this network, label it {MANAGED_BY}={FIELD_MANAGER}; otherwise rename it, or"
        " give the PriceNetwork another name"
    )
    return Wait("NameTaken", message, is_stalled=True)


def _get_time() -> float:
    return asyncio.get_running_loop().time()


# --- Failed writes ---

#: Retry interval for a rejected write (400, 403, 422), since a quota or policy may change.
_REFUSED_RETRY_S: Final = 60.0
#: Time budget for the writes of one reconciliation: half of its deadline in `work_queue`.
_WRITE_BUDGET_S: Final = 60.0
#: A request that hangs this long may be stuck in a webhook that affects only this object.
_HUNG_S: Final = 20.0
#: After repeated failures, the backoff is at least this multiple of the request's duration.
_SLOW_BACKOFF_FACTOR: Final = 20.0
#: Number of consecutive transient failures after which the network is reported as Stalled.
_FAILURES_STALLED: Final = 3
_FAILURE_BACKOFF_FIRST_S: Final = 0.5


@dataclass(frozen=True, slots=True)
class Failure:
    """Retry state of a write that has failed `count` times.

    `next_s` is the event loop time of the next retry. `attempt` is a hash of the request; a
    different request is sent without waiting.
    """

    attempt: str
    count: int
    next_s: float
    status: int
    message: str
    is_stalled: bool
    cause: Cause


def record_failure(
    known: Failure | None,
    attempt: str,
    message: str,
    error: KubeError,
    *,
    now_s: float,
    took_s: float,
) -> Failure:
    """Return a write's retry state after another failure.

    Slow failures, such as a webhook timeout, get a longer backoff.
    """
    count = 1 if known is None else known.count + 1
    is_refused = isinstance(error, RefusedError)
    pause_s = _REFUSED_RETRY_S
    if not is_refused:
        pause_s = min(pause_s, _FAILURE_BACKOFF_FIRST_S * 2.0 ** min(count - 1, 10))
    if count > 1:  # a single slow failure may just be a dead connection
        pause_s = max(pause_s, _SLOW_BACKOFF_FACTOR * took_s)
    if known is not None and known.status == error.status:
        message = known.message  # the server's message may contain a time; keep the status stable
    return Failure(
        attempt,
        count,
        now_s + pause_s,
        error.status,
        message,
        is_refused or count >= _FAILURES_STALLED,
        classify(error.message),
    )


def _find_remedy(error: KubeError, live: Manifest | None) -> str:
    if "must support resize" in error.message:
        return (
            "set allowVolumeExpansion on the StorageClass if its driver supports that, or revert"
            " the size and replace the volume (see docs/run/database.md)"
        )
    if Cause.DENIED in classify(error.message):
        return f"satisfy the policy or exempt the object; {METADATA_HINT}"
    if error.status == 403:
        return "permit the write or revert the change that needs it; it is retried every minute"
    if live is not None and get_kind(live) == k.VOLUME_CLAIM:
        if (live.get("status") or {}).get("phase") == "Pending":
            name = live["metadata"]["name"]
            return f"kubectl delete pvc {name}: the claim is not bound yet and will be recreated"
        return "revert the change: a volume cannot shrink or change its storage class"
    if isinstance(error, RefusedError):
        # An object that is rejected for any other cause could not be recreated either.
        is_replaceable = live is not None and get_kind(live) not in (k.SECRET, k.CONFIG_MAP)
        if is_replaceable and re.search("immutable|updates to statefulset spec", error.message):
            return "revert the change, or delete this object alone; the operator recreates it"
        return "correct or revert the change in the PriceNetwork; do not delete the object"
    return "if the error persists, fix the cause that it names"


# --- Conflicts with other controllers ---

# A manual edit is reverted immediately. Another controller that sets the same field or deletes the
# object would undo every write in an endless loop, so repeated applies back off exponentially.

#: Number of consecutive applies of one manifest after which its object counts as contested.
CONTESTED: Final = 4
_BACKOFF_FIRST_S: Final = 5.0
_BACKOFF_MAX_S: Final = 300.0
#: A conflict ends when no apply was needed for this long and for twice the last backoff.
_CONTEST_EXPIRY_S: Final = 60.0


@dataclass(frozen=True, slots=True)
class Contest:
    """Tracks repeated applies of one manifest, to detect a conflict with another controller.

    `applied` is the manifest's hash. The next apply is allowed at `next_s` and the entry expires at
    `expires_s`, both in event loop time. `other_manager` is the competing writer, if known.
    """

    applied: str
    count: int
    next_s: float
    expires_s: float
    other_manager: str = ""

    @property
    def is_contested(self) -> bool:
        """Whether the manifest was reapplied often enough to indicate another controller."""
        return self.count >= CONTESTED


def record_apply(known: Contest | None, applied: str, other_manager: str, now_s: float) -> Contest:
    """Return the conflict state after applying the manifest whose hash is `applied`."""
    count = 1 if known is None or known.applied != applied else known.count + 1
    doublings = min(count - CONTESTED, 10)
    pause_s = 0.0 if doublings < 0 else min(_BACKOFF_MAX_S, _BACKOFF_FIRST_S * 2.0**doublings)
    if known is not None and known.other_manager:
        other_manager = known.other_manager  # keep the status message stable
    return Contest(
        applied, count, now_s + pause_s, now_s + max(_CONTEST_EXPIRY_S, 2 * pause_s), other_manager
    )


def format_contest(what: str, contest: Contest) -> str:
    """Return the condition message for a contested object. It is stable during the conflict."""
    other_manager = contest.other_manager or "another client"
    return (
        f"{what}: {other_manager} keeps reverting the operator's changes, so the operator is"
        f" backing off; remedy: stop {other_manager} from modifying this object"
    )
