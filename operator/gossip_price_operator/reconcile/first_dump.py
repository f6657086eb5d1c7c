"""Start one dump as soon as a new backup schedule can run, so that a fault shows at once.

The CronJob records the Job's name, so a deleted Job is not repeated. Until a dump succeeds, a new
Job follows a change of its pod, or a rerun of the migration such as ends a restore.
"""

from __future__ import annotations

from typing import Final

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.workloads import is_owned
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Manifest, Observed, Wait
from gossip_price_operator.reconcile.backup_jobs import list_dumps
from gossip_price_operator.reconcile.context import Context
from gossip_price_operator.reconcile.jobs import observe_migration
from gossip_price_operator.resources.backup import make_first_dump
from gossip_price_operator.resources.migration import get_migration_name
from gossip_price_operator.status.backup import ObservedBackup

_FIRST_DUMP: Final = f"{names.GROUP}/first-dump"


async def ensure_first_dump(
    ctx: Context, observed: Observed, backup: ObservedBackup
) -> Wait | None:
    """Create the Job if it is due, and return why that failed. The network is not stalled."""
    inputs = ctx.inputs
    gathered = ctx.gathered
    cron_job = gathered.get(k.CRON_JOB, names.backup(inputs.name))
    migration = gathered.get(k.JOB, get_migration_name(inputs))
    if inputs.spec.backup is None or cron_job is None or not is_owned(cron_job, inputs.uid):
        return None
    if migration is None or not ctx.may_write or not _is_due(ctx, observed, backup):
        return None

    job = make_first_dump(inputs, cron_job["metadata"]["uid"], migration["metadata"]["uid"])
    name = job["metadata"]["name"]
    recorded = (cron_job["metadata"].get("annotations") or {}).get(_FIRST_DUMP, "")
    if recorded == name:
        return None

    writer = ctx.writer.fork()
    if (outdated := gathered.get(k.JOB, recorded)) is not None:
        await writer.delete(outdated, "it was for another pod or migration")
    is_busy = _is_other_dump_running(ctx, cron_job, name)
    if not is_busy and await writer.create(job, "the backup schedule is new"):
        record = {"annotations": {_FIRST_DUMP: name}}
        await writer.patch_metadata(cron_job, record, "its first dump has started")
    return next((wait for wait in writer.waits if wait.is_stalled), None)


def _is_due(ctx: Context, observed: Observed, backup: ObservedBackup) -> bool:
    """Return whether no dump has succeeded yet, and one could now."""
    if backup.last_success or backup.is_suspended or backup.is_restoring:
        return False
    # After a restore, only the repeated migration grants the privileges that a dump needs.
    migration = observe_migration(ctx).result
    is_migrated = migration is not None and migration.is_success
    return is_migrated and observed.postgres is not None and observed.postgres.is_ready


def _is_other_dump_running(ctx: Context, cron_job: Manifest, name: str) -> bool:
    running = (job for job, result in list_dumps(ctx) if result is None)
    scheduled = (job for job in running if is_owned(job, cron_job["metadata"]["uid"]))
    return any(job["metadata"]["name"] != name for job in scheduled)
