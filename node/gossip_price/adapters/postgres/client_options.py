"""Look up libpq's security options in a URL, its service file and the PG* variables."""

from __future__ import annotations

import configparser
import os
from collections.abc import Mapping
from typing import Final

from gossip_price.parsing.database_url import DatabaseUrlError

#: The options that decide how a connection is protected, with their environment variables.
SECURITY_OPTIONS: Final = {
    "channel_binding": "PGCHANNELBINDING",
    "gssencmode": "PGGSSENCMODE",
    "require_auth": "PGREQUIREAUTH",
    "requirepeer": "PGREQUIREPEER",
    "requiressl": "PGREQUIRESSL",
    "ssl": "",  # JDBC's ssl=true, which libpq accepts in a URL
    "ssl_max_protocol_version": "PGSSLMAXPROTOCOLVERSION",
    "ssl_min_protocol_version": "PGSSLMINPROTOCOLVERSION",
    "sslcert": "PGSSLCERT",
    "sslcertmode": "PGSSLCERTMODE",
    "sslcrl": "PGSSLCRL",
    "sslcrldir": "PGSSLCRLDIR",
    "sslkey": "PGSSLKEY",
    "sslmode": "PGSSLMODE",
    "sslpassword": "",
    "sslrootcert": "PGSSLROOTCERT",
}


class ClientOptions(dict[str, str]):
    """The `SECURITY_OPTIONS` that are set. Raises DatabaseUrlError for a damaged service file.

    As in libpq, the URL takes precedence over the service file, and that over the environment.
    """

    def __init__(self, in_url: Mapping[str, str]) -> None:
        super().__init__()
        self._origins: dict[str, str] = {}
        service = _read_service(in_url.get("service") or os.environ.get("PGSERVICE"))
        for name, variable in SECURITY_OPTIONS.items():
            for value, origin in (
                (os.environ.get(variable), variable),
                (service.get(name), "the service file"),
                (in_url.get(name), "the database URL"),
            ):
                if value:
                    self[name] = value
                    self._origins[name] = origin

    def cite(self, name: str) -> str:
        """Return an option, its value and where it is set, for messages."""
        return f"{name}={self[name]} in {self._origins[name]}"


def _read_service(name: str | None) -> Mapping[str, str]:
    if not name:
        return {}
    path = os.environ.get("PGSERVICEFILE") or os.path.expanduser("~/.pg_service.conf")  # noqa: PTH111  # Path raises without a home
    services = configparser.ConfigParser(interpolation=None, strict=False)
    try:
        services.read(path)
    except (configparser.Error, UnicodeError):
        # The parser's message quotes a line, which may hold a password.
        raise DatabaseUrlError(f"cannot parse the service file {path}") from None
    return services[name] if services.has_section(name) else {}
