"""Manifests for scheduled dumps of the managed database: a CronJob and its volume."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from gossip_price.spec.backup import DUMPS_PATH, BackupPart
from gossip_price.spec.postgres import Managed
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Inputs, Manifest
from gossip_price_operator.resources.metadata import (
    compute_hash,
    inherit,
    make_metadata,
    make_owner_reference,
)
from gossip_price_operator.resources.node import make_volume_claim
from gossip_price_operator.resources.pods import (
    make_container_security,
    make_override,
    make_placement,
    make_pod_template,
    merge,
)
from gossip_price_operator.resources.postgres import URL_KEYS, get_image

#: A run that hangs would otherwise block all later ones.
_DEADLINE_S: Final = 12 * 3600
_DATABASE_PATH: Final = "/etc/database"
_RESOURCES: Final = {"requests": {"cpu": "100m", "memory": "64Mi"}, "limits": {"memory": "256Mi"}}

# The arguments are the URL's file, the directory, the network's name and the dumps to keep.
#
# A dump's name ends with the start of its database's store ID, and only dumps of the same database
# are deleted. After a lost volume, dumps of the new, empty database thus never replace good ones.
# The first dump, which nobody has scheduled, deletes nothing and leaves such a volume unchanged.
SCRIPT: Final = r"""
set -euo pipefail
export LC_ALL=C PGCONNECT_TIMEOUT=10 PGOPTIONS='-c default_transaction_read_only=on'
url=$(<"$1") network=$3 keep=$4
cd "$2"
umask 027
# Keep the password out of the process list.
password=${url#*://*:} && password=${password%%@*}
url=${url/":$password@"/@}
printf -v PGPASSWORD %b "${password//%/\\x}" && export PGPASSWORD
# A network policy takes a moment to admit a new pod.
for _ in 1 2 3 4 5; do pg_isready --quiet --dbname="$url" && break; sleep 2; done
# This session holds a lock until the script exits, because a CronJob waits only for its own Jobs.
coproc psql -XAtq --set=ON_ERROR_STOP=1 --dbname="$url" --command='SET statement_timeout = 0' \
    --command='SET lock_timeout = 0' --command="SELECT (SELECT left(encode(store_id, 'hex'), 8)
    FROM meta) FROM pg_advisory_lock(7306640699074212208)" --file=-
read -r store <&"${COPROC[0]}"
name=$network-$(date -u +%Y%m%dT%H%M%SZ)-$store.dump
dated="$network-????????T??????Z"
found() { [ -e "$1" ]; }
if [ -n "${IS_FIRST:-}" ] && found $dated-*.dump && ! found $dated-$store.dump; then
    echo "error: the volume holds only dumps of another database, so this one is not dumped" \
        "before its schedule; restore one of them, or create a Job from the CronJob" >&2
    exit 1
fi
part=.$name.$RANDOM.part
rm -f .$dated-*.part
trap 'rm -f "$part"' EXIT
trap 'exit 143' TERM
pg_dump --format=custom --lock-wait-timeout=10min --file="$part" --dbname="$url"
pg_restore --file=/dev/null "$part"
sync "$part"
mv "$part" "$name"
sync .
printf '%s\n' $dated-$store.dump | sort -r | while read -r old; do
    if [ -z "${IS_FIRST:-}" ] && [ "$old" != "$name" ] && ((--keep < 1)); then rm "$old"; fi
done
echo "wrote $name"
"""


def make_backup(inputs: Inputs) -> Iterator[Manifest]:
    """Yield the objects for `spec.backup`, if it is set."""
    backup = inputs.spec.backup
    managed = inputs.spec.postgres.managed
    if backup is None or managed is None:
        return
    if backup.claim_name is None:
        storage = backup.storage or managed.storage
        metadata = make_metadata(inputs, names.backup(inputs.name), names.BACKUP, is_owned=False)
        yield make_volume_claim(metadata, storage.size, storage.storage_class_name)
    yield _make_cron_job(inputs, backup, managed)


def list_containers(backup: BackupPart | None) -> set[str]:
    """Return the containers that a dump waits for. One from the spec may be uploading it."""
    added = () if backup is None else make_override(backup)["spec"].get("containers") or ()
    return {"backup", *(container.get("name") for container in added)}


def make_first_dump(inputs: Inputs, cron_job_uid: str, migration_uid: str) -> Manifest:
    """Return the Job that tries the schedule. Its name changes with its pod and the migration.

    The CronJob owns it, and so records its success and deletes it like a scheduled Job.
    """
    *_, cron_job = make_backup(inputs)
    spec = cron_job["spec"]["jobTemplate"]["spec"]
    container = {"name": "backup", "env": [{"name": "IS_FIRST", "value": "true"}]}
    name = names.first_dump(inputs.name, compute_hash([spec, migration_uid], length=10))
    owner = {key: cron_job[key] for key in ("apiVersion", "kind")}
    owner |= {"name": cron_job["metadata"]["name"], "uid": cron_job_uid}
    owners = {"ownerReferences": [make_owner_reference(inputs) | owner]}
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": make_metadata(inputs, name, names.BACKUP) | owners,
        "spec": merge(spec, {"template": {"spec": {"containers": [container]}}}),
    }


def _make_cron_job(inputs: Inputs, backup: BackupPart, managed: Managed) -> Manifest:
    name = names.backup(inputs.name)
    database = inputs.database
    if not database.is_format1:  # which has a single role
        database = replace(database, key=URL_KEYS["reader"])
    arguments = [f"{_DATABASE_PATH}/url", DUMPS_PATH, inputs.name, str(backup.keep)]
    template = make_pod_template(
        inputs,
        merge(make_placement(managed), make_override(backup)),
        component=names.BACKUP,
        container={
            "name": "backup",
            # pg_dump must be at least as new as the server.
            "image": get_image(inputs, managed),
            "imagePullPolicy": inputs.defaults.image_pull_policy,
            "command": ["bash", "-c", SCRIPT, "backup", *arguments],
            "resources": backup.resources or _RESOURCES,
            # The operator copies the termination message into the network's status.
            "terminationMessagePolicy": "FallbackToLogsOnError",
            "securityContext": make_container_security(),
            "volumeMounts": [
                {"name": "database", "mountPath": _DATABASE_PATH, "readOnly": True},
                {"name": "dumps", "mountPath": DUMPS_PATH},
            ],
        },
        volumes=[
            {
                "name": "database",
                "secret": {
                    "secretName": database.secret_name,
                    "items": [{"key": database.key, "path": "url"}],
                    "defaultMode": 0o440,
                },
            },
            {"name": "dumps", "persistentVolumeClaim": {"claimName": backup.claim_name or name}},
        ],
        spec={"serviceAccountName": names.postgres(inputs.name), "restartPolicy": "Never"},
    )
    labels = names.make_labels(inputs.name, names.BACKUP)
    return {
        "apiVersion": "batch/v1",
        "kind": "CronJob",
        "metadata": make_metadata(inputs, name, names.BACKUP),
        "spec": {
            "schedule": backup.schedule,
            "timeZone": "Etc/UTC",
            "concurrencyPolicy": "Forbid",
            "successfulJobsHistoryLimit": 1,
            "failedJobsHistoryLimit": 1,
            "jobTemplate": {
                "metadata": inherit(inputs.spec, {"labels": labels}),
                "spec": {
                    "backoffLimit": 2,
                    "activeDeadlineSeconds": _DEADLINE_S,
                    "template": template,
                },
            },
        },
    }
