"""Protect the pods of terminating volume claims, and detect a lost database or lost dumps.

The record of where the data was is an annotation on both epoch ConfigMaps. It thus lasts as long
as the network's ID does, even if the PriceNetwork is deleted and created again.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Final

import msgspec

from gossip_price.spec.object_names import ACKNOWLEDGE_LOSS, HISTORY, RESTORED
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.applying import Key, get_key
from gossip_price_operator.cluster.gather import Gathered, gather, gather_named
from gossip_price_operator.cluster.workloads import get_labels
from gossip_price_operator.model import names
from gossip_price_operator.model.history import Claim, Found, HistoryRecord, follow
from gossip_price_operator.model.values import JobState, Manifest, Observed
from gossip_price_operator.reconcile.context import Context
from gossip_price_operator.status.history import Losses, describe_first_step

log = logging.getLogger(__name__)

#: The kinds of the workloads that mount the database and the dumps.
_DATA_KINDS: Final = (k.STATEFUL_SET, k.CRON_JOB)


async def protect_terminating(kube: k.Kube, ctx: Context) -> tuple[Claim, ...]:
    """Return the terminating claims in use, and forbid the writes that could stop their pods.

    Only its pod keeps such a claim, and with it the volume, from being deleted.
    """
    mounts = list(_list_mounts(ctx.gathered))
    if database := _get_database_claim(ctx):
        mounts.append((database, (k.STATEFUL_SET, database)))
    if dumps := _get_dumps_claim(ctx):
        mounts.append((dumps, (k.CRON_JOB, names.backup(ctx.inputs.name))))
    terminating = await _select_terminating(kube, ctx.resource, ctx.gathered, mounts)
    for name, user in mounts:
        if name in terminating:
            ctx.writer.protect(user, name)
    if ctx.inputs.spec.paused and names.RESTORING in _get_annotations(ctx.resource):
        # This is the documented way to replace the database's volume.
        terminating.pop(names.postgres(ctx.inputs.name), None)
    return tuple(terminating.values())


async def fetch_terminating(kube: k.Kube, resource: Manifest) -> tuple[Claim, ...] | None:
    """Return the terminating claims in use without reading the spec, or None if that fails."""
    metadata = resource["metadata"]
    kinds = (k.VOLUME_CLAIM, k.DEPLOYMENT, *_DATA_KINDS)
    try:
        gathered = await gather(kube, metadata["namespace"], metadata["name"], kinds)
        found = await _select_terminating(kube, resource, gathered, _list_mounts(gathered))
    except Exception:  # the caller may be reporting this very failure, and must still do so
        log.debug("cannot read the volume claims", exc_info=True)
        return None
    return tuple(found.values())


async def _select_terminating(
    kube: k.Kube, resource: Manifest, gathered: Gathered, mounts: Iterable[tuple[str, Key]]
) -> dict[str, Claim]:
    """Return the terminating claims among `mounts` by name, with the journals last."""
    ranked = sorted((kind not in _DATA_KINDS, name) for name, (kind, _) in mounts)
    await gather_named(kube, gathered, ((k.VOLUME_CLAIM, name) for _, name in ranked))
    return {
        name: _read_claim(live)
        for _, name in ranked
        if (live := _find_claim(resource, gathered, name))
        and live["metadata"].get("deletionTimestamp")
    }


def _list_mounts(gathered: Gathered) -> Iterator[tuple[str, Key]]:
    """Yield each claim's name with each object that mounts it."""
    for live in (*gathered.objects.values(), *gathered.pods):
        if get_labels(live).get(names.COMPONENT) not in (names.NODE, names.POSTGRES, names.BACKUP):
            continue
        spec = live.get("spec") or {}
        while template := spec.get("jobTemplate") or spec.get("template"):
            spec = template["spec"]
        for volume in spec.get("volumes") or ():
            if source := volume.get("persistentVolumeClaim"):
                yield source["claimName"], get_key(live)


async def track_history(ctx: Context, observed: Observed, last_dump: str) -> Losses | None:
    """Update the record and return what is lost, or None if the network is blocked.

    `last_dump` is the Kubernetes timestamp of the last successful dump, or "".
    """
    if ctx.blockers:
        return None
    files = (names.epochs_record(ctx.inputs.name), names.network_file(ctx.inputs.name))
    holders = [live for name in files if (live := ctx.gathered.get(k.CONFIG_MAP, name))]
    record = _read_record(holders)
    annotations = _get_annotations(ctx.resource)
    restored = annotations.get(RESTORED) or record.restored
    database = record.database
    if restored != record.restored:
        database = database.start_over(restored.partition(" ")[0])
    codes = annotations.get(ACKNOWLEDGE_LOSS, "").split(",")
    database, is_database_lost = follow(database, _find_database(ctx, observed), codes)
    dumps, are_dumps_lost = follow(record.dumps, _find_dumps(ctx, last_dump), codes)
    record = HistoryRecord(database, dumps, restored)
    for live in holders:
        if ctx.may_write and _read_record([live]) != record:
            changes = {"annotations": {HISTORY: msgspec.json.encode(record).decode()}}
            await ctx.writer.patch_metadata(
                live, changes, "it records which volumes hold the prices"
            )
    is_reconnecting = database.is_awaited and database.is_replaced
    return Losses(
        database if is_database_lost else None,
        dumps if are_dumps_lost else None,
        is_restoring=names.RESTORING in annotations or is_reconnecting,
        first_step=describe_first_step(ctx.inputs.spec, observed.database_target),
    )


def _read_record(holders: Iterable[Manifest]) -> HistoryRecord:
    for live in holders:
        with suppress(KeyError, msgspec.DecodeError):
            return msgspec.json.decode(_get_annotations(live)[HISTORY], type=HistoryRecord)
    return HistoryRecord()


def _find_database(ctx: Context, observed: Observed) -> Found:
    name = _get_database_claim(ctx)
    live = _find_claim(ctx.resource, ctx.gathered, name)
    stores = {one.store_id for one in ctx.health.values() if one.store_id is not None}
    # Each claim and each external URL has a migration Job of its own.
    is_migrated = observed.migration is JobState.DONE
    return Found(name, _read_claim(live) if live else None, is_migrated, stores)


def _find_dumps(ctx: Context, last_dump: str) -> Found:
    name = _get_dumps_claim(ctx)
    if (live := _find_claim(ctx.resource, ctx.gathered, name)) is None:
        return Found(name, None, is_used=False)
    return Found(name, _read_claim(live), last_dump >= live["metadata"]["creationTimestamp"])


def _get_database_claim(ctx: Context) -> str | None:
    return None if ctx.inputs.spec.postgres.managed is None else names.postgres(ctx.inputs.name)


def _get_dumps_claim(ctx: Context) -> str | None:
    backup = ctx.inputs.spec.backup
    return None if backup is None else backup.claim_name or names.backup(ctx.inputs.name)


def _find_claim(resource: Manifest, gathered: Gathered, name: str | None) -> Manifest | None:
    """Return a claim, unless it is being deleted with an earlier network of this name."""
    live = gathered.get(k.VOLUME_CLAIM, name or "")
    network = resource["metadata"]
    if live is None or not (deleted := live["metadata"].get("deletionTimestamp")):
        return live
    owners = live["metadata"].get("ownerReferences") or ()
    is_foreign = any(one["kind"] == names.KIND and one["uid"] != network["uid"] for one in owners)
    # Timestamps count whole seconds, and a script can recreate a network within one.
    return None if is_foreign or deleted <= network["creationTimestamp"] else live


def _read_claim(live: Manifest) -> Claim:
    metadata = live["metadata"]
    return Claim(metadata["name"], metadata["uid"], live["spec"].get("volumeName", ""))


def _get_annotations(live: Manifest) -> dict[str, str]:
    return live["metadata"].get("annotations") or {}
