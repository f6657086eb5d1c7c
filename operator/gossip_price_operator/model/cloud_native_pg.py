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


def read_cluster(live: Manifest) -> Cluster:
    """Summarise a Cluster, with CloudNativePG's defaults for the fields that it omits."""
    metadata = live["metadata"]
    spec = live.get("spec") or {}
    name = metadata["name"]
    methods = spec.get("bootstrap") or {}
    bootstrap = (
        methods.get("recovery") or methods.get("pg_basebackup") or methods.get("initdb") or {}
    )
    database = bootstrap.get("database") or _DEFAULT_DATABASE
    owner = bootstrap.get("owner") or database
    roles = {
        role["name"]: role
        for role in (spec.get("managed") or {}).get("roles") or ()
        if role.get("ensure") != "absent"
        and role.get("login")
        and _get_name(role, "passwordSecret")
    }
    writer_role = f"{database}_writer"
    members = (
        role
        for role in roles.values()
        if writer_role in (role.get("inRoles") or ()) and role.get("inherit") is not False
    )
    writer: Manifest = roles.get(writer_role) or next(members, {})
    states = ((live.get("status") or {}).get("managedRolesStatus") or {}).get("byStatus") or {}
    return Cluster(
        uid=metadata["uid"],
        # The read-write Service cannot be disabled, and generated certificates have this name.
        host=f"{name}-rw.{metadata['namespace']}.svc",
        database=database,
        owner=owner,
        owner_secret=_get_name(roles.get(owner, {}), "passwordSecret")
        or _get_name(bootstrap, "secret")
        or get_app_secret(name),
        writer_secret=_get_name(writer, "passwordSecret"),
        reader_secret=_get_name(roles.get(f"{database}_reader", {}), "passwordSecret"),
        ca_secret=(spec.get("certificates") or {}).get("serverCASecret") or f"{name}-ca",
        created_roles=frozenset((*states.get("reconciled", ()), *states.get("not-managed", ()))),
    )


def _get_name(parent: Mapping[str, Any], reference: str) -> str | None:
    name: str | None = (parent.get(reference) or {}).get("name")
    return name
