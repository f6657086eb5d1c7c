"""The managed Postgres of a network that was created in format 1.

Its volume has one role, `gossip_price`, and its immutable Secret has only that role's password.
The database keeps both, so that URLs which users have copied from the Secret stay valid.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from gossip_price_operator.model.database_roles import DATABASE
from gossip_price_operator.model.values import Manifest

PASSWORD_KEY: Final = "password"  # noqa: S105 - the name of a key in the Secret
_USER: Final = "gossip_price"
IS_READY: Final = ("pg_isready", "-h", "127.0.0.1", "-U", _USER, "-d", DATABASE)


def is_format1_secret(secret: Mapping[str, Any] | None) -> bool:
    """Return whether a managed database's Secret has that release's keys."""
    keys = ((secret or {}).get("data") or {}).keys()
    return keys == {"username", PASSWORD_KEY, "database", "url"}


def is_format1_server(server: Manifest) -> bool:
    """Return whether a database's StatefulSet runs with that release's role."""
    variables = server["spec"]["template"]["spec"]["containers"][0].get("env") or ()
    return {"name": "POSTGRES_USER", "value": _USER} in variables


def make_environment(secret_path: str) -> list[Manifest]:
    """Return the variables that create the same role if the volume is ever empty."""
    return [
        {"name": "POSTGRES_USER", "value": _USER},
        {"name": "POSTGRES_DB", "value": DATABASE},
        {"name": "POSTGRES_PASSWORD_FILE", "value": f"{secret_path}/{PASSWORD_KEY}"},
    ]
