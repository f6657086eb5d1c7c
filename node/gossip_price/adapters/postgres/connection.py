"""Open Postgres connections, with multi-host failover, TLS and a server version check."""

from __future__ import annotations

import getpass
import os
from collections.abc import AsyncIterator, Callable
from functools import lru_cache
from typing import Any, Final, cast
from urllib.parse import quote, urlencode

import asyncpg

from gossip_price.adapters.postgres.errors import WRITE_ERRORS, describe_connecting
from gossip_price.adapters.postgres.tls import choose_tls
from gossip_price.parsing.database_url import (
    VERSION_MIN,
    DatabaseUrl,
    DatabaseUrlError,
    describe_server,
)
from gossip_price.ports import StoreUnavailableError

#: Connection timeout per host, so that an unresponsive host does not block trying the next one.
CONNECT_TIMEOUT_S: Final = 5.0
COMMAND_TIMEOUT_S: Final = 10.0
#: The name in pg_stat_activity.
APPLICATION_NAME: Final = "gossip-price"
MOVED: Final = "the database URL now names another server or database"

#: Client-side libpq options that asyncpg does not know. It would send them to the server, which
#: rejects them. `choose_tls` enforces those in the first set, and the others protect nothing.
_CLIENT_ONLY: Final = {
    "channel_binding",
    "gssencmode",
    "require_auth",
    "requirepeer",
    "requiressl",
    "ssl",
    "sslcertmode",
    "sslcrldir",
} | {
    "connect_timeout",
    "fallback_application_name",
    "gssdelegation",
    "keepalives",
    "keepalives_count",
    "keepalives_idle",
    "keepalives_interval",
    "load_balance_hosts",
    "pgbouncer",
    "sslcompression",
    "sslsni",
    "tcp_user_timeout",
}

type Connection = "asyncpg.Connection[asyncpg.Record]"


class ConnectError(OSError):
    """No server in the database URL is usable. The message gives the reason for each one."""


class _PoolerSafeConnection(asyncpg.Connection):
    """A connection whose cursors leave nothing on the server after their transaction.

    asyncpg names a cursor's statement even without a statement cache. Behind a pooler, the
    statement stays on a shared server connection, where another process then uses the same name.
    """

    #: The location of the URL with which the connection was opened.
    location: str

    async def cursor(  # type: ignore[override]  # supports only `async for`
        self, query: str, *args: object, **options: Any
    ) -> AsyncIterator[asyncpg.Record]:
        statement = await self.prepare(query, name="", timeout=options.get("timeout"))
        async for record in statement.cursor(*args, **options):
            yield record


async def open_connection(
    url: str,
    *,
    connect_timeout_s: float = CONNECT_TIMEOUT_S,
    command_timeout_s: float = COMMAND_TIMEOUT_S,
) -> Connection:
    """Connect to the first host in `url` that responds and matches `target_session_attrs`.

    Raises DatabaseUrlError or ConnectError.

    The connection works behind PgBouncer in transaction mode, if callers keep no session state.
    Without a statement cache, asyncpg sends a statement's text again together with its values, so
    it does not matter if a type lookup in between moves it to another server connection.
    `statement_timeout` is not set at startup, because PgBouncer rejects unknown startup parameters;
    asyncpg's command timeout cancels slow statements from the client instead.
    """
    database = DatabaseUrl.parse(url)
    tls = choose_tls(database)
    options = {name: text for name, text in database.options.items() if name not in _CLIENT_ONLY}
    arguments: dict[str, Any] = {
        # The arguments below take precedence over the options in the DSN.
        "dsn": f"postgresql://?{urlencode(options, quote_via=quote)}" if options else None,
        "user": database.user or _find_user(),
        "password": database.password,
        "database": database.name,
        "ssl": tls.context,
        "timeout": connect_timeout_s,
        "command_timeout": command_timeout_s,
        "statement_cache_size": 0,
        "connection_class": _PoolerSafeConnection,
        "server_settings": {"application_name": APPLICATION_NAME},
    }
    role = options.get("target_session_attrs")
    failures: dict[str, None] = {}
    cause: Exception | None = None
    # For prefer-standby, try all hosts for a standby first and then accept any server.
    for wanted in ("standby", "any") if role == "prefer-standby" else (role,):
        arguments["target_session_attrs"] = wanted
        for host, port in database.hosts or ((None, None),):
            try:
                connection: Connection = await asyncpg.connect(host=host, port=port, **arguments)
                _require_version(connection)
                cast("_PoolerSafeConnection", connection).location = database.compute_location()
                return connection
            except asyncpg.exceptions.ClientConfigurationError as error:
                raise DatabaseUrlError(f"invalid database URL: {error.args[0]}") from error
            except WRITE_ERRORS as error:
                cause = error
                server = describe_server(host, port)
                detail = describe_connecting(
                    error,
                    server,
                    connect_timeout_s,
                    has_ca_file=tls.has_ca_file,
                    tls_reason=tls.reason,
                )
                failures[detail] = None
    raise ConnectError("; ".join(failures)) from cause


def get_location(connection: Connection) -> str:
    """Return the location of the URL from which `open_connection` made this connection."""
    return cast("_PoolerSafeConnection", connection).location


def has_moved(connection: Connection, url: Callable[[], str]) -> bool:
    """Return whether the current URL names another host, port or database than the connection's.

    A URL that is missing or invalid names none, and is no reason to give up a working connection.
    """
    try:
        location = _compute_location(url())
    except (StoreUnavailableError, DatabaseUrlError, OSError):
        return False
    return location != get_location(connection)


@lru_cache(maxsize=1)  # The URL is checked before every statement, and rarely changes.
def _compute_location(url: str) -> str:
    return DatabaseUrl.parse(url).compute_location()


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
