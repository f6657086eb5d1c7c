"""Which servers receive the password, for each of libpq's options that demand protection."""

from __future__ import annotations

import asyncio
import hashlib
import os
import ssl
import struct
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from gossip_price.adapters.postgres.connection import ConnectError, open_connection
from gossip_price.adapters.postgres.migrate import migrate
from gossip_price.adapters.postgres.store import PostgresStore
from gossip_price.parsing.database_url import DatabaseUrlError
from support.sources.certificates import make_certificate, make_private_ca_certificates

PASSWORD = "made-up-password"
#: The certificate lists only 127.0.0.1.
WRONG_NAME = "localhost"
IDENTITY_OPTIONS = {
    "channel_binding=require": "PGCHANNELBINDING",
    "channel_binding=requier": "PGCHANNELBINDING",
    "require_auth=scram-sha-256": "PGREQUIREAUTH",
    "gssencmode=require": "PGGSSENCMODE",
    "requirepeer=postgres": "PGREQUIREPEER",
}


class Server:
    """Requests the password in clear text, records what it receives, and rejects the login."""

    def __init__(self, directory: Path) -> None:
        self.ca, self.certificate = make_private_ca_certificates(directory)
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(self.certificate)
        self.has_tls = True
        self.port = 0
        self.received = b""
        self.client_certificate = None

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError, EOFError):
            if len(await reader.read(4096)) == 8:  # SSLRequest
                writer.write(b"S" if self.has_tls else b"N")
                if self.has_tls:
                    await writer.start_tls(self.context)
                    self.client_certificate = writer.get_extra_info("peercert")
                await reader.read(4096)
            writer.write(b"R" + struct.pack("!ii", 8, 3))
            self.received += await reader.read(4096)
            error = b"SFATAL\0C28P01\0Mrejected\0\0"
            writer.write(b"E" + struct.pack("!i", len(error) + 4) + error)
        writer.close()

    def get_url(self, options: str, host: str = "127.0.0.1") -> str:
        return f"postgresql://u:{PASSWORD}@{host}:{self.port}/d?{options}"

    async def connect(self, options: str, host: str = "127.0.0.1") -> str:
        """Return `sent` if the server received the password, and otherwise the client's error."""
        self.received = b""
        with pytest.raises((ConnectError, DatabaseUrlError)) as raised:
            await open_connection(self.get_url(options, host))
        assert PASSWORD not in str(raised.value)
        return "sent" if PASSWORD.encode() in self.received else str(raised.value)

    def write_revocations(self, directory: Path, *, is_revoked: bool) -> Path:
        """Write the CA's revocation list under the name by which OpenSSL finds it."""
        key = serialization.load_pem_private_key(self.ca.read_bytes(), None)
        certificate = x509.load_pem_x509_certificate(self.certificate.read_bytes())
        past, future = (datetime.now(UTC) + timedelta(days=days) for days in (-1, 1))
        revoked = x509.RevokedCertificateBuilder(certificate.serial_number, past).build()
        made = x509.CertificateRevocationListBuilder(
            certificate.issuer, past, future, [], [revoked] if is_revoked else []
        ).sign(key, hashes.SHA256())
        digest = hashlib.sha1(certificate.issuer.public_bytes()[2:], usedforsecurity=False).digest()
        directory.mkdir(exist_ok=True)
        path = directory / f"{digest[3::-1].hex()}.r0"
        path.write_bytes(made.public_bytes(serialization.Encoding.PEM))
        return path


@pytest.fixture
async def server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """A server whose CA is not in the system trust store, and a client without PG* settings."""
    for name in [name for name in os.environ if name.startswith("PG")]:
        monkeypatch.delenv(name)
    (tmp_path / ".postgresql").mkdir()
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("SSL_CERT_FILE", str(make_certificate(tmp_path / ".postgresql")))
    server = Server(tmp_path)
    listener = await asyncio.start_server(server.serve, "127.0.0.1", 0)
    server.port = listener.sockets[0].getsockname()[1]
    yield server
    listener.close()


@pytest.fixture
def trust_publicly(server: Server):
    """Return a function that gives the server the certificate in the system trust store."""

    def trust() -> None:
        certificate = Path(os.environ["SSL_CERT_FILE"])
        server.context.load_cert_chain(certificate)

    return trust


@pytest.mark.slow
@pytest.mark.parametrize("option", IDENTITY_OPTIONS)
async def test_identity_option_is_enforced_as_verify_full(server, trust_publicly, option):
    advice = f"({option} in the database URL is enforced as sslmode=verify-full)"
    for mode in ("", "sslmode=allow&", "sslmode=require&", "sslmode=verify-ca&"):
        error = await server.connect(mode + option)
        assert "add sslrootcert=FILE" in error
        assert error.endswith(advice)
        private = f"{mode}{option}&sslrootcert={server.ca}"
        assert await server.connect(private) == "sent"
        assert f"the certificate lists {advice}" in await server.connect(private, WRONG_NAME)
    trust_publicly()
    assert await server.connect(f"sslmode=require&{option}") == "sent"
    assert "the certificate lists" in await server.connect(f"sslmode=require&{option}", WRONG_NAME)
    server.has_tls = False
    assert "rejected SSL upgrade" in await server.connect(option)
    assert "turns it off; remove one" in await server.connect(f"sslmode=disable&{option}")


@pytest.mark.parametrize(("option", "variable"), IDENTITY_OPTIONS.items())
async def test_environment_and_service_file_count(server, monkeypatch, tmp_path, option, variable):
    (tmp_path / ".pg_service.conf").write_text(f"[prices]\n{option}\n")
    assert f"{option} in the service file is enforced" in await server.connect("service=prices")
    monkeypatch.setenv(variable, option.partition("=")[2])
    assert f"{option} in {variable} is enforced" in await server.connect("sslmode=require")


async def test_options_that_demand_nothing_are_accepted(server, monkeypatch):
    monkeypatch.setenv("PGCHANNELBINDING", "require")  # the URL takes precedence
    for server.has_tls in (True, False):
        for value in ("prefer", "disable"):
            options = f"channel_binding={value}&gssencmode={value}&sslmode={value}&requiressl=0"
            assert await server.connect(f"{options}&sslcertmode=disable") == "sent"


async def test_unix_socket_cannot_be_verified(server, tmp_path, monkeypatch):
    refusal = "which a Unix socket does not support"
    assert refusal in await server.connect(f"requirepeer=postgres&host=127.0.0.1,{tmp_path}")
    monkeypatch.setenv("PGHOST", str(tmp_path))
    with pytest.raises(DatabaseUrlError, match=refusal):
        await open_connection("postgresql://u@/d?require_auth=scram-sha-256")


async def test_requiressl_forbids_plain_text(server, monkeypatch):
    assert await server.connect("requiressl=1") == "sent"
    server.has_tls = False
    for options in ("requiressl=1", "ssl=true&sslmode=prefer"):
        assert "rejected SSL upgrade" in await server.connect(options)
    assert "use sslmode" in await server.connect("ssl=verify-full")
    monkeypatch.setenv("PGREQUIRESSL", "1")
    assert "rejected SSL upgrade" in await server.connect("")


async def test_only_an_explicit_verify_ca_skips_the_host_name(server, trust_publicly, monkeypatch):
    options = f"sslrootcert={server.ca}&sslmode=verify"
    assert "or sslmode=verify-ca if" in await server.connect(f"{options}-full", WRONG_NAME)
    assert await server.connect(f"{options}-ca", WRONG_NAME) == "sent"
    assert "verify failed" in await server.connect("sslrootcert=system&sslmode=verify-ca")
    trust_publicly()
    assert "verify failed" in await server.connect(f"{options}-ca")
    monkeypatch.setenv("PGSSLMODE", "verify-ca")
    monkeypatch.setenv("PGSSLROOTCERT", "system")
    for options in ("", "sslmode=disable", "sslmode=require", "sslmode=verify-ca"):
        assert "the certificate lists" in await server.connect(options, WRONG_NAME)


async def test_default_ca_file_takes_precedence_over_the_system(server, trust_publicly, tmp_path):
    (tmp_path / ".postgresql/root.crt").write_bytes(server.ca.read_bytes())
    assert await server.connect("channel_binding=require") == "sent"
    trust_publicly()
    for options in ("channel_binding=require", "sslmode=require"):
        assert "verify failed" in await server.connect(options)


@pytest.mark.parametrize("name", ["sslcrl", "sslcrldir"])
async def test_revoked_certificate_is_refused(server, tmp_path, monkeypatch, name):
    path = server.write_revocations(tmp_path / "revoked", is_revoked=False)
    value = path if name == "sslcrl" else path.parent
    assert await server.connect(f"{name}={value}&sslrootcert={server.ca}") == "sent"
    assert "no CA certificate" in await server.connect(f"{name}={value}&sslmode=require")
    server.write_revocations(path.parent, is_revoked=True)
    assert "certificate revoked" in await server.connect(f"{name}={value}&sslrootcert={server.ca}")
    monkeypatch.setenv(f"PG{name.upper()}", str(value))
    assert "certificate revoked" in await server.connect(f"sslrootcert={server.ca}")


async def test_system_trust_store_keeps_the_other_options(
    server, trust_publicly, tmp_path, monkeypatch
):
    trust_publicly()
    server.context.maximum_version = ssl.TLSVersion.TLSv1_2
    options = "sslrootcert=system&ssl_min_protocol_version"
    assert await server.connect(f"{options}=TLSv1.2") == "sent"
    assert await server.connect(f"{options}=TLSv1.3") != "sent"
    assert "is not a TLS version" in await server.connect(f"{options}=1.3")
    # OpenSSL 3.6 does not check whether a self-signed certificate is revoked.
    server.context.load_cert_chain(server.certificate)
    monkeypatch.setenv("SSL_CERT_FILE", str(server.ca))
    revoked = server.write_revocations(tmp_path / "revoked", is_revoked=True)
    assert "certificate revoked" in await server.connect(f"sslrootcert=system&sslcrl={revoked}")


async def test_sslcertmode_withholds_the_client_certificate_or_is_refused(server):
    server.context.verify_mode = ssl.CERT_OPTIONAL
    server.context.load_verify_locations(server.ca)
    options = f"sslcert={server.certificate}&sslcertmode"
    assert await server.connect(f"sslmode=require&{options}=allow") == "sent"
    assert server.client_certificate
    assert await server.connect(f"sslmode=require&{options}=disable") == "sent"
    assert not server.client_certificate
    assert "set sslmode=require" in await server.connect(f"{options}=disable")
    assert "not supported" in await server.connect(f"sslmode=require&{options}=require")


async def test_migration_verifies_the_server(server):
    with pytest.raises(ConnectError, match="is enforced as sslmode=verify-full"):
        await migrate(server.get_url("sslmode=require&channel_binding=require"))
    assert server.received == b""


async def test_store_reports_each_kind_of_refusal_and_keeps_retrying(server):
    url = server.get_url("sslmode=require&channel_binding=require")
    reasons: asyncio.Queue[str] = asyncio.Queue()
    store = PostgresStore(lambda: url, jitter=lambda: 0, backoff_s=(0.02, 0.02))
    await store.start(lambda store_id: None, reasons.put_nowait)
    try:
        async with asyncio.timeout(20):
            assert "certificate verify failed" in await reasons.get()
            server.has_tls = False
            assert "rejected SSL upgrade" in await reasons.get()
            url = url.replace("sslmode=require", "sslmode=disable")
            assert "needs TLS" in await reasons.get()
    finally:
        await store.aclose()
    assert server.received == b""
