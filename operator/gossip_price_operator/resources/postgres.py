"""Manifests for the managed Postgres: a single-replica StatefulSet, Service, Secret and volume.

The Secret is created once, from passwords that the caller generates. The startup probe sets the
database roles to match the Secret, so the server recovers by itself from a lost Secret, a volume of
an earlier network or an interrupted first start. The volume is a separate claim because a
StatefulSet's volumeClaimTemplates are immutable; this way it can be resized, retained and adopted.
"""

from __future__ import annotations

import base64
import shlex
from collections.abc import Mapping, Sequence
from typing import Any, Final
from urllib.parse import quote

from gossip_price.parsing.quantities import GIB, MIB, parse_quantity
from gossip_price.spec.postgres import Managed
from gossip_price_operator.model import names
from gossip_price_operator.model.database_roles import DATABASE, GETENV, get_role, make_roles_script
from gossip_price_operator.model.postgres_versions import find_major, read_major
from gossip_price_operator.model.values import (
    OWNER_KEY,
    POSTGRES_PORT,
    READER_KEY,
    Database,
    Inputs,
    Manifest,
)
from gossip_price_operator.resources import format1_postgres as format1
from gossip_price_operator.resources.metadata import (
    add_template_hash,
    compute_hash,
    make_metadata,
)
from gossip_price_operator.resources.node import make_volume_claim
from gossip_price_operator.resources.pods import (
    escape,
    make_container_security,
    make_override,
    make_pod_security,
    make_pod_template,
    merge,
)

#: The Secret key of each role's URL. Nodes use `url`, which every database Secret has.
URL_KEYS: Final = {"writer": "url", "owner": OWNER_KEY, "reader": READER_KEY}
ROLES_SCRIPT: Final = "roles.sql"
#: The UID of `postgres` in the official image.
_POSTGRES_USER: Final = 999
_SECRET_PATH: Final = "/etc/postgres"  # noqa: S105 - a path
#: PGDATA is set explicitly, because the official image changed its default in version 18.
_DATA_PATH: Final = "/var/lib/postgresql/data"
_SHARED_MEMORY_PATH: Final = "/dev/shm"  # noqa: S108  # private to the pod
#: Postgres needs time to flush its buffers to disk at shutdown.
_GRACE_S: Final = 120
RESOURCES: Final = {
    "requests": {"cpu": "100m", "memory": "256Mi"},
    "limits": {"memory": "1Gi"},
}
#: Makes the kubelet copy the end of a failed container's log into the pod's status.
REPORT_LOG: Final = "FallbackToLogsOnError"


def make_postgres_secret(inputs: Inputs, passwords: Mapping[str, str]) -> Manifest:
    """Return the Secret with a connection URL for each role and the script that creates the roles.

    Callers must create it once and never apply it. It is not marked immutable, because kubelets
    would then not pick up a recreated Secret.
    """
    name = names.postgres(inputs.name)
    server = f"{name}.{inputs.namespace}.svc:{POSTGRES_PORT}"
    data = {
        key: f"postgresql://{get_role(role)}:{quote(passwords[role], safe='')}@{server}/{DATABASE}"
        for role, key in URL_KEYS.items()
    }
    data[ROLES_SCRIPT] = make_roles_script(passwords)
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": _make_retained_metadata(inputs, name),
        "type": "Opaque",
        "data": {key: base64.b64encode(text.encode()).decode() for key, text in data.items()},
    }


def make_postgres_secret_metadata(inputs: Inputs) -> Manifest:
    """Return a manifest with only labels and owner, to apply to the existing database Secret."""
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": _make_retained_metadata(inputs, names.postgres(inputs.name)),
    }


def make_postgres_volume(inputs: Inputs, managed: Managed) -> Manifest:
    """Return the database's volume claim, annotated with its Postgres major version if known."""
    major = inputs.database.major
    annotations = {} if major is None else {names.POSTGRES_MAJOR: major}
    return make_volume_claim(
        _make_retained_metadata(inputs, names.postgres(inputs.name), annotations),
        managed.storage.size,
        managed.storage.storage_class_name,
    )


def _make_retained_metadata(
    inputs: Inputs, name: str, annotations: Mapping[str, str] | None = None
) -> Manifest:
    return make_metadata(
        inputs,
        name,
        names.POSTGRES,
        annotations=annotations,
        is_owned=inputs.owns_data,
    )


def make_postgres_service(inputs: Inputs) -> Manifest:
    """Return the database's Service."""
    name = names.postgres(inputs.name)
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": make_metadata(inputs, name, names.POSTGRES),
        "spec": {
            "clusterIP": "None",
            "selector": names.make_selector(inputs.name, names.POSTGRES),
            "ports": [
                {
                    "name": "postgres",
                    "port": POSTGRES_PORT,
                    "targetPort": "postgres",
                    "protocol": "TCP",
                }
            ],
        },
    }


def make_postgres(inputs: Inputs, managed: Managed) -> Manifest:
    """Return the database's StatefulSet."""
    name = names.postgres(inputs.name)
    is_format1 = inputs.database.is_format1
    environment = format1.make_environment(_SECRET_PATH) if is_format1 else _ENVIRONMENT
    secret_key = format1.PASSWORD_KEY if is_format1 else ROLES_SCRIPT
    is_ready = format1.IS_READY if is_format1 else _IS_READY
    container = {
        "name": "postgres",
        "image": get_image(inputs, managed),
        "imagePullPolicy": inputs.defaults.image_pull_policy,
        "env": [{"name": "PGDATA", "value": f"{_DATA_PATH}/pgdata"}, *environment],
        "ports": [{"name": "postgres", "containerPort": POSTGRES_PORT, "protocol": "TCP"}],
        "resources": managed.resources or RESOURCES,
        "securityContext": make_container_security(),
        "volumeMounts": [
            {"name": "secret", "mountPath": _SECRET_PATH, "readOnly": True},
            {"name": "data", "mountPath": _DATA_PATH},
            {"name": "run", "mountPath": "/var/run/postgresql"},
            {"name": "tmp", "mountPath": "/tmp"},  # noqa: S108  # private to the pod
        ],
        # Allow ten minutes for crash recovery, during which Postgres accepts no connections.
        "startupProbe": _make_probe(
            is_ready if is_format1 else _set_roles(inputs.database, managed), 5, 120
        ),
        "livenessProbe": _make_probe(is_ready, 20, 6),
        "readinessProbe": _make_probe(is_ready, 5, 3),
    }
    if inputs.database.reports_log:
        container["terminationMessagePolicy"] = REPORT_LOG
    options = [escape(f"--{name}={value}") for name, value in managed.parameters.items()]
    if options:
        container["args"] = ["postgres", *options]
    template = make_pod_template(
        inputs,
        make_override(managed),
        component=names.POSTGRES,
        container=container,
        volumes=[
            {
                "name": "secret",
                "secret": {
                    "secretName": name,
                    "items": [{"key": secret_key, "path": secret_key}],
                    "defaultMode": 0o440,
                },
            },
            {"name": "data", "persistentVolumeClaim": {"claimName": name}},
            {"name": "run", "emptyDir": {"sizeLimit": "16Mi"}},
            {"name": "tmp", "emptyDir": {"sizeLimit": "64Mi"}},
        ],
        spec={
            "serviceAccountName": name,
            "terminationGracePeriodSeconds": _GRACE_S,
            "securityContext": make_pod_security(inputs, _POSTGRES_USER),
        },
    )
    server = template["spec"]["containers"][0]  # with the overrides of podTemplate
    if options:
        template = merge(template, {"spec": {"initContainers": [_make_check(server, options)]}})
    if (inputs.database.has_shared_memory or options) and not mounts_shared_memory(server):
        template = merge(template, _make_shared_memory(server))
    passwords = {names.PASSWORDS_HASH: inputs.database.roles_hash}
    template = merge(template, {"metadata": {"annotations": passwords}})
    return add_template_hash(
        {
            "apiVersion": "apps/v1",
            "kind": "StatefulSet",
            "metadata": make_metadata(inputs, name, names.POSTGRES),
            "spec": {
                "replicas": 1,
                "revisionHistoryLimit": 2,
                "serviceName": name,
                "selector": {"matchLabels": names.make_selector(inputs.name, names.POSTGRES)},
                "template": template,
            },
        }
    )


def find_memory_limit(managed: Managed) -> int:
    """Return the server's memory limit in bytes after `podTemplate`, or 0 if it has none."""
    server = {"name": "postgres", "resources": managed.resources or RESOURCES}
    template = merge({"spec": {"containers": [server]}}, make_override(managed))
    try:
        return parse_quantity(
            str(template["spec"]["containers"][0]["resources"]["limits"]["memory"])
        )
    except (LookupError, TypeError, ValueError):  # the API server reports a malformed override
        return 0


def mounts_shared_memory(container: Manifest) -> bool:
    """Return whether a container has more than the 64 MB of /dev/shm that runtimes provide."""
    paths = (one.get("mountPath") for one in container.get("volumeMounts") or ())
    return _SHARED_MEMORY_PATH in paths


def _make_shared_memory(server: Manifest) -> Manifest:
    """Return the override that gives parallel queries up to half of the server's memory."""
    limit, request = (
        parse_quantity(str(server.get("resources", {}).get(kind, {}).get("memory", 0)))
        for kind in ("limits", "requests")
    )
    size = f"{max(1, (limit or max(request, GIB)) // 2 // MIB)}Mi"
    mount = {"name": "shared-memory", "mountPath": _SHARED_MEMORY_PATH}
    volume = {"name": "shared-memory", "emptyDir": {"medium": "Memory", "sizeLimit": size}}
    return {
        "spec": {"containers": [{"name": "postgres", "volumeMounts": [mount]}], "volumes": [volume]}
    }


def _make_check(server: Manifest, options: Sequence[str]) -> Manifest:
    """Return an init container that fails if Postgres rejects a parameter.

    On a new volume, the image's entrypoint would instead exit between initdb and writing
    pg_hba.conf, and no later start would admit the nodes.
    """
    shared = ("image", "imagePullPolicy", "resources", "securityContext")
    return {
        "name": names.PARAMETERS_CHECK,
        **{field: server[field] for field in shared if field in server},
        # -C prints one setting and exits, and needs no data directory.
        "command": ["postgres", "-C", "port", "-D", "/", "--config_file=/dev/null", *options],
        "terminationMessagePolicy": REPORT_LOG,
    }


_ENVIRONMENT: Final = (
    # Otherwise anyone who can forward a port would be the superuser.
    {"name": "POSTGRES_INITDB_ARGS", "value": "--auth-host=scram-sha-256"},
    # The image requires a superuser password, which the startup probe removes.
    {"name": "POSTGRES_PASSWORD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.uid"}}},
)
# Connects over TCP, because the temporary server that runs during initdb has only a Unix socket.
_IS_READY: Final = ("pg_isready", "--host=127.0.0.1", "--username=postgres")


_LOG_NO_STATEMENTS: Final = (
    "--command=SET log_statement = none; SET log_min_duration_statement = -1;"
    " SET log_min_duration_sample = -1; SET log_transaction_sample_rate = 0"
)


def _set_roles(database: Database, managed: Managed) -> Sequence[str]:
    """Return the command that runs the Secret's roles script.

    It connects through the Unix socket, where the superuser needs no password. Removing that
    password disables remote superuser logins.
    """
    script = f"{_SECRET_PATH}/{ROLES_SCRIPT}"
    psql = [
        *("psql", "--username=postgres", "--dbname=postgres", "--no-psqlrc", "--quiet"),
        "--set=ON_ERROR_STOP=1",
        # No statement may put its password into the log.
        *(["--command=SET log_min_error_statement = panic"] if database.reports_log else []),
        *([_LOG_NO_STATEMENTS] if managed.parameters else []),
        "--command=ALTER ROLE postgres PASSWORD NULL",
    ]
    if not database.needs_script_filter:
        return [*psql, f"--file={script}"]
    without = ["grep", "-vF", GETENV, script]
    return ["sh", "-c", f"{shlex.join(without)} | {shlex.join([*psql, '--file=-'])}"]


def _make_probe(command: Sequence[str], period_s: int, failures: int) -> Manifest:
    return {
        "exec": {"command": list(command)},
        "periodSeconds": period_s,
        "timeoutSeconds": 5,
        "failureThreshold": failures,
    }


def get_image(inputs: Inputs, managed: Managed) -> str:
    """Return the image of the managed database."""
    return inputs.database.kept_image or managed.image or inputs.defaults.postgres_image


def make_managed_database(
    inputs_name: str,
    secret: Mapping[str, Any] | None,
    volume: Mapping[str, Any] | None,
    running_image: str | None,
) -> Database:
    """Describe a managed database from its live Secret and volume claim.

    The fingerprint includes the claim's UID, because a new volume is a new, empty database. The
    volume's major version is taken only from the image of a ready server, because a tag may be
    mistyped.
    """
    name = names.postgres(inputs_name)
    metadata = {} if volume is None else volume["metadata"]
    major = read_major((metadata.get("annotations") or {}).get(names.POSTGRES_MAJOR))
    roles = ((secret or {}).get("data") or {}).get(ROLES_SCRIPT)
    is_format1 = format1.is_format1_secret(secret)
    return Database(
        secret_name=name,
        owner_key=None if is_format1 else OWNER_KEY,
        is_format1=is_format1,
        fingerprint=compute_hash([name, metadata.get("uid", "")]),
        major=major or find_major(running_image or ""),
        roles_hash=compute_hash(["gossip-price roles", roles]),
    )
