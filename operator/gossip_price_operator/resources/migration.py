"""The Job that migrates the database schema. It is created once and never updated.

The Job's name contains a hash of the image and the database, so its status records whether that
combination has been migrated. It has no TTL, because a deleted Job would be recreated. The hash
also covers the pod settings in the spec, so correcting them replaces an unschedulable Job.
Repeating a migration has no effect.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from gossip_price_operator.model import names
from gossip_price_operator.model.values import Inputs, Manifest
from gossip_price_operator.resources.database_secret import DATABASE_PATH, make_database_volume
from gossip_price_operator.resources.metadata import compute_hash, inherit, make_metadata
from gossip_price_operator.resources.node import make_tmp_volume
from gossip_price_operator.resources.pods import (
    make_container_security,
    make_override,
    make_placement,
    make_pod_template,
    merge,
)

#: The largest backoffLimit that Kubernetes accepts. The Job retries until the database is
#: available, and meanwhile its pod shows the error.
_RETRIES_MAX: Final = 2**31 - 1
RESOURCES: Final = {
    "requests": {"cpu": "50m", "memory": "128Mi"},
    "limits": {"memory": "256Mi"},
}


def get_migration_name(inputs: Inputs) -> str:
    """Return the Job name, which changes with the image, the database and the pod settings."""
    database = inputs.database
    wanted = [inputs.node_image, database.secret_name, database.key, database.fingerprint]
    if (history := inputs.spec.history) and (history.compact_after or history.retention):
        # These settings need the history tables. An image that was replaced under the same tag has
        # not been migrated to yet.
        wanted.append("history")
    if inputs.spec.backup is not None:
        wanted.append("backup")  # likewise for the reader's privileges that dumps need
    pod = [_make_override(inputs), inputs.spec.migration.resources]
    if inherited := inherit(inputs.spec, {}):
        pod.append(inherited)
    return names.migration(inputs.name, compute_hash([*wanted, *pod], length=10))


def _make_override(inputs: Inputs) -> Manifest:
    placement = make_placement(inputs.spec.nodes)
    part = inputs.spec.migration
    override: Manifest = merge(placement, make_override(part))
    return override


def make_migration(inputs: Inputs) -> Manifest:
    """Return the migration Job. Callers must create it if it is missing and never apply it."""
    database = inputs.database
    owner_key = database.owner_key or database.key
    template = make_pod_template(
        inputs,
        _make_override(inputs),
        component=names.MIGRATION,
        container={
            "name": names.MIGRATION_CONTAINER,
            "image": inputs.node_image,
            "imagePullPolicy": inputs.defaults.image_pull_policy,
            "args": ["migrate"],
            "env": [{"name": "GP_DATABASEURL_FILE", "value": f"{DATABASE_PATH}/url"}],
            "resources": inputs.spec.migration.resources or RESOURCES,
            # The operator copies the termination message into the network's status.
            "terminationMessagePolicy": "FallbackToLogsOnError",
            "securityContext": make_container_security(),
            "volumeMounts": [
                {"name": "database", "mountPath": DATABASE_PATH, "readOnly": True},
                {"name": "tmp", "mountPath": "/tmp"},  # noqa: S108  # private to the pod
            ],
        },
        volumes=[make_database_volume(replace(database, key=owner_key)), make_tmp_volume()],
        spec={"serviceAccountName": names.nodes(inputs.name), "restartPolicy": "OnFailure"},
    )
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": make_metadata(inputs, get_migration_name(inputs), names.MIGRATION),
        "spec": {"backoffLimit": _RETRIES_MAX, "template": template},
    }
