"""Open Postgres connections, with multi-host failover, TLS and a server version check."""

from __future__ import annotations

import getpass
import os
import ssl
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final, TypeAlias
from urllib.parse import quote, urlencode

import asyncpg

from gossip_price.adapters.postgres.errors import TLS_CA_REMEDY, WRITE_ERRORS, describe_connecting
from gossip_price.network.database_url import (
    VERSION_MIN,
    DatabaseUrl,
    DatabaseUrlError,
    describe_server,
)

#: Connection timeout per host, so that an unresponsive host does not block trying the next one.
CONNECT_TIMEOUT_S: Final = 5.0
COMMAND_TIMEOUT_S: Final = 10.0
#: The name in pg_stat_activity, with the schema revision that added the packed tier.
#: Compaction recognises releases without the packed tier by their plain name, `gossip-price`.
APPLICATION_NAME: Final = "gossip-price r0002"

#: Client-side libpq options, which are dropped from the URL. asyncpg would send unknown options to
#: the server, which rejects them, and managed databases include some of these in their URLs.
_CLIENT_ONLY: Final = frozenset(
    {
        "channel_binding",
        "connect_timeout",
        "fallback_application_name",
        "gssdelegation",
        "gssencmode",
        "keepalives",
        "keepalives_count",
        "keepalives_idle",
        "keepalives_interval",
        "load_balance_hosts",
        "pgbouncer",
        "require_auth",
        "requirepeer",
        "requiressl",
        "sslcertmode",
        "sslcompression",
        "sslcrldir",
        "sslsni",
        "tcp_user_timeout",
    }
)
_TLS_FILES: Final = ("sslrootcert", "sslcert", "sslkey", "sslcrl")
#: libpq's `sslrootcert` value for the system trust store. asyncpg would treat it as a file name.
_SYSTEM: Final = "system"

Connection: TypeAlias = "asyncpg.Connection[asyncpg.Record]"


class ConnectError(OSError):
    """No server in the database URL is usable. The message gives the reason for each one."""


async def open_connection(
    url: str,
    *,
    connect_timeout_s: float = CONNECT_TIMEOUT_S,
    command_timeout_s: float = COMMAND_TIMEOUT_S,
) -> Connection:
    """Connect to the first host in `url` that responds and matches `target_session_attrs`.

    Raises DatabaseUrlError or ConnectError.

    Two choices keep the connection compatible with PgBouncer. The statement cache is disabled,
    because the next transaction may run on a server connection that lacks the prepared statements;
    one batch every few seconds does not need a cache. `statement_timeout` is not set at startup,
    because PgBouncer rejects unknown startup parameters; asyncpg's command timeout cancels slow
    statements from the client instead.
    """
    database = DatabaseUrl.parse(url)
    options = {name: text for name, text in database.options.items() if name not in _CLIENT_ONLY}
    arguments: dict[str, Any] = {
        # The arguments below take precedence over the options in the DSN.
        "dsn": f"postgresql://?{urlencode(options, quote_via=quote)}" if options else None,
        "user": database.user or _find_user(),
        "password": database.password,
        "database": database.name,
        "ssl": _make_tls_context(options),
        "timeout": connect_timeout_s,
        "command_timeout": command_timeout_s,
        "statement_cache_size": 0,
        "server_settings": {"application_name": APPLICATION_NAME},
    }
    role = options.get("target_session_attrs")
    has_ca_file = options.get("sslrootcert", _SYSTEM) != _SYSTEM
    failures: dict[str, None] = {}
    cause: Exception | None = None
    # For prefer-standby, try all hosts for a standby first and then accept any server.
    for wanted in ("standby", "any") if role == "prefer-standby" else (role,):
        arguments["target_session_attrs"] = wanted
        for host, port in database.hosts or ((None, None),):
            try:
                connection: Connection = await asyncpg.connect(host=host, port=port, **arguments)
                _require_version(connection)
                return connection
            except asyncpg.exceptions.ClientConfigurationError as error:
                remedy = f": {TLS_CA_REMEDY}" if "root certificate" in error.args[0] else ""
                raise DatabaseUrlError(f"invalid database URL: {error.args[0]}{remedy}") from error
            except WRITE_ERRORS as error:
                cause = error
                server = describe_server(host, port)
                detail = describe_connecting(
                    error, server, connect_timeout_s, has_ca_file=has_ca_file
                )
                failures[detail] = None
    raise ConnectError("; ".join(failures)) from cause


def _require_version(connection: Connection) -> None:
    version = connection.get_server_version()
    if version.major < VERSION_MIN:
        connection.terminate()
        raise asyncpg.UnsupportedServerFeatureError(
            f"the server runs PostgreSQL {version.major}, but gossip-price needs"
            f" {VERSION_MIN} or later"
        )


def _find_user() -> str:
    """Return libpq's default user: PGUSER, or else the operating system user."""
    try:
        return os.environ.get("PGUSER") or getpass.getuser()
    except (KeyError, OSError):
        raise DatabaseUrlError(
            "the database URL has no user name, and neither has this process's user id: use"
            " postgresql://USER:PASSWORD@…"
        ) from None


def _make_tls_context(options: Mapping[str, str]) -> ssl.SSLContext | None:
    """Return a TLS context for `sslrootcert=system`, or None to leave TLS to the driver.

    Raises DatabaseUrlError if a certificate or key file in the URL cannot be read. The check is
    done here because the driver's error does not name the file.
    """
    for name in _TLS_FILES:
        path = options.get(name, _SYSTEM)
        try:
            if path != _SYSTEM:
                Path(path).open("rb").close()
        except OSError as error:
            raise DatabaseUrlError(
                f"{name}={path} in the database URL: {error.strerror}"
            ) from error
    if options.get("sslrootcert") != _SYSTEM:
        return None
    context = ssl.create_default_context()
    context.set_alpn_protocols(["postgresql"])
    if "sslcert" in options:
        try:
            context.load_cert_chain(
                options["sslcert"], options.get("sslkey"), options.get("sslpassword", "")
            )
        except ssl.SSLError as error:
            raise DatabaseUrlError(f"sslcert in the database URL: {error.strerror}") from error
    return context
