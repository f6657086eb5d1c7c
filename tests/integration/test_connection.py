"""Connecting to a real Postgres: TLS, the server version and the default user."""

from __future__ import annotations

import asyncio
import getpass
import re
import ssl
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from gossip_price.adapters.postgres import connection
from gossip_price.adapters.postgres.connection import ConnectError, open_connection
from gossip_price.parsing.database_url import DatabaseUrl, DatabaseUrlError
from support.sources.certificates import make_certificate


@pytest.fixture
def certificate(tmp_path: Path) -> Path:
    return make_certificate(tmp_path)


@pytest.fixture
async def tls_url(empty_url: str, certificate: Path) -> AsyncIterator[str]:
    """The URL of a database behind a TLS-terminating proxy, as with poolers and cloud services."""
    database = DatabaseUrl.parse(empty_url)
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(certificate)

    async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while data := await reader.read(65_536):
            writer.write(data)
        writer.close()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            await reader.readexactly(8)  # SSLRequest
            writer.write(b"S")
            await writer.start_tls(context)
            directory, port = database.hosts[0]
            inner = await asyncio.open_unix_connection(f"{directory}/.s.PGSQL.{port}")
            await asyncio.gather(copy(reader, inner[1]), copy(inner[0], writer))
        except (OSError, EOFError):
            writer.close()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    port = server.sockets[0].getsockname()[1]
    yield f"postgresql://postgres@127.0.0.1:{port}/{database.name}"
    server.close()


async def test_sslrootcert_selects_the_system_trust_store_or_a_file(
    tls_url: str, certificate: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    url = f"{tls_url}?sslmode=verify-full&sslrootcert=system"
    with pytest.raises(ConnectError, match=r"certificate verify failed: .* sslrootcert=FILE"):
        await open_connection(url)
    # OpenSSL reads the system trust store from this file.
    monkeypatch.setenv("SSL_CERT_FILE", str(certificate))
    opened = await open_connection(url)
    assert await opened.fetchval("SELECT 1") == 1
    await opened.close()
    opened = await open_connection(f"{tls_url}?sslmode=verify-full&sslrootcert={certificate}")
    await opened.close()


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        (
            "sslmode=verify-full",
            "no CA certificate is configured: add sslrootcert=FILE",
        ),
        (
            "sslmode=verify-full&sslrootcert=/no.pem",
            "sslrootcert=/no.pem in the database URL: No such",
        ),
        ("sslmode=require&sslcert=/no.pem", "sslcert=/no.pem in the database URL: No such file"),
        ("sslmode=full", "sslmode=full in the database URL: the mode must be one of disable"),
    ],
)
async def test_tls_configuration_error_names_the_file_or_option(
    options: str, expected: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    with pytest.raises((ConnectError, DatabaseUrlError), match=re.escape(expected)):
        await open_connection(f"postgresql://u@127.0.0.1:1/d?{options}")


async def test_old_server_is_rejected_with_the_minimum_version(
    empty_url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connection, "VERSION_MIN", 99)
    with pytest.raises(
        ConnectError, match=r": the server runs PostgreSQL \d+, .* needs 99 or later"
    ):
        await open_connection(empty_url)


async def test_url_needs_a_user_if_the_uid_has_no_name(
    empty_url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail_lookup() -> str:
        raise KeyError("getpwuid(): uid not found: 1000650000")

    monkeypatch.setattr(getpass, "getuser", fail_lookup)
    await (await open_connection(empty_url)).close()
    with pytest.raises(DatabaseUrlError, match="use postgresql://USER"):
        await open_connection(empty_url.replace("postgres@", ""))
