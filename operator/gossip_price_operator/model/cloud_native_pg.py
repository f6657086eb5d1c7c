"""Read from a CloudNativePG Cluster where its application database is, and who may use it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final
from urllib.parse import quote

from gossip_price_operator.model.values import POSTGRES_PORT, Manifest

#: CloudNativePG's name for the application database if the Cluster gives none.
_DEFAULT_DATABASE: Final = "app"


@dataclass(frozen=True)
class Cluster:
    """What a network needs from a Cluster. The `*_secret` fields are names of Secrets.

    `writer_secret` belongs to a managed role with the privileges of `writer_role`, if there is one,
    and `reader_secret` to the managed role `reader_role`.
    `created_roles` are the managed roles that exist in Postgres.
    """

    uid: str
    host: str
    database: str
    owner: str
    owner_secret: str
    writer_secret: str | None
    reader_secret: str | None
    ca_secret: str
    created_roles: frozenset[str]

    @property
    def writer_role(self) -> str:
        """The role to which migrations grant the nodes' privileges."""
        return f"{self.database}_writer"

    @property
    def reader_role(self) -> str:
        """The role to which migrations grant read-only privileges."""
        return f"{self.database}_reader"

    def make_url(self, username: str, password: str) -> str:
        """Return the URL of the application database on the primary."""
        login = f"{quote(username, safe='')}:{quote(password, safe='')}"
        return f"postgresql://{login}@{self.host}:{POSTGRES_PORT}/{quote(self.database, safe='')}"


def get_app_secret(cluster: str) -> str:
    """Return the name of the Secret that CloudNativePG generates unless the Cluster names one."""
    return f"{cluster}-app"


def list_login_secrets(cluster: str, live: Manifest | None) -> list[str]:
    """Return the Secrets that give access to a Cluster. Without `live`, only the generated ones."""
    spec = (live or {}).get("spec") or {}
    roles = (spec.get("managed") or {}).get("roles") or ()
    given = (
        _get_name(spec, "superuserSecret"),
        _get_name(_get_bootstrap(spec), "secret"),
        *(_get_name(role, "passwordSecret") for role in roles),
    )
    # The CA's key can issue client certificates.
    generated = (f"{cluster}-{suffix}" for suffix in ("superuser", "replication", "ca"))
    return [get_app_secret(cluster), *generated, *filter(None, given)]


def read_cluster(live: Manifest) -> Cluster:
    """Summarise a Cluster, with CloudNativePG's defaults for the fields that it omits."""
    metadata = live["metadata"]
    name = metadata["name"]
    spec = live.get("spec") or {}
    bootstrap = _get_bootstrap(spec)
    database = bootstrap.get("database") or _DEFAULT_DATABASE
    owner = bootstrap.get("owner") or database
    roles = _read_login_roles(spec)
    owner_secret = (
        _get_name(roles.get(owner, {}), "passwordSecret")
        or _get_name(bootstrap, "secret")
        or get_app_secret(name)
    )
    return Cluster(
        uid=metadata["uid"],
        # The read-write Service cannot be disabled, and generated certificates have this name.
        host=f"{name}-rw.{metadata['namespace']}.svc",
        database=database,
        owner=owner,
        owner_secret=owner_secret,
        writer_secret=_get_name(_find_writer(roles, f"{database}_writer"), "passwordSecret"),
        reader_secret=_get_name(roles.get(f"{database}_reader", {}), "passwordSecret"),
        ca_secret=(spec.get("certificates") or {}).get("serverCASecret") or f"{name}-ca",
        created_roles=_read_created_roles(live.get("status") or {}),
    )


def _get_bootstrap(spec: Manifest) -> Manifest:
    """Return the settings of the method by which the Cluster was created."""
    methods = spec.get("bootstrap") or {}
    return methods.get("recovery") or methods.get("pg_basebackup") or methods.get("initdb") or {}


def _read_login_roles(spec: Manifest) -> dict[str, Manifest]:
    """Return the managed roles that can log in with a password from a Secret, by name."""
    roles = {}
    for role in (spec.get("managed") or {}).get("roles") or ():
        can_log_in = role.get("ensure") != "absent" and role.get("login")
        if can_log_in and _get_name(role, "passwordSecret"):
            roles[role["name"]] = role
    return roles


def _find_writer(roles: Mapping[str, Manifest], writer_role: str) -> Manifest:
    """Return `writer_role` itself, or else the first role that inherits from it, or nothing."""
    if writer_role in roles:
        return roles[writer_role]
    for role in roles.values():
        if writer_role in (role.get("inRoles") or ()) and role.get("inherit") is not False:
            return role
    return {}


def _read_created_roles(status: Manifest) -> frozenset[str]:
    by_state = (status.get("managedRolesStatus") or {}).get("byStatus") or {}
    return frozenset((*by_state.get("reconciled", ()), *by_state.get("not-managed", ())))


def _get_name(parent: Mapping[str, Any], reference: str) -> str | None:
    name: str | None = (parent.get(reference) or {}).get("name")
    return name
