"""Decide how to protect a Postgres connection. No option that demands protection is ignored.

asyncpg has no channel binding or GSS encryption, and uses whichever authentication method the
server requests. Options that rely on these to expose an impostor are enforced as
`sslmode=verify-full`, which exposes it before any credential is sent.
"""

from __future__ import annotations

import os
import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final, NamedTuple

from gossip_price.adapters.postgres.client_options import ClientOptions
from gossip_price.adapters.postgres.errors import TLS_CA_REMEDY
from gossip_price.parsing.database_url import DatabaseUrl, DatabaseUrlError, find_identity_option
from gossip_price.system.authorities import load_authorities

#: The values of `sslmode`, weakest first.
_MODES: Final = ("disable", "allow", "prefer", "require", "verify-ca", "verify-full")
_OPTIONAL_MODES: Final = _MODES[:3]
#: libpq's `sslrootcert` value for the system trust store.
_SYSTEM: Final = "system"
#: The files in ~/.postgresql that libpq uses if their option is unset.
_DEFAULT_FILES: Final = {
    "sslrootcert": "root.crt",
    "sslcrl": "root.crl",
    "sslcert": "postgresql.crt",
    "sslkey": "postgresql.key",
}
_VERSIONS: Final = {
    "tlsv1": ssl.TLSVersion.TLSv1,
    "tlsv1.1": ssl.TLSVersion.TLSv1_1,
    "tlsv1.2": ssl.TLSVersion.TLSv1_2,
    "tlsv1.3": ssl.TLSVersion.TLSv1_3,
}


class Tls(NamedTuple):
    """How to protect a connection.

    `context` is None if TLS is optional or disabled, which is left to the driver. `reason` names
    the option that is enforced as verify-full, if there is one.
    """

    context: ssl.SSLContext | None
    has_ca_file: bool = False
    reason: str = ""


def choose_tls(database: DatabaseUrl) -> Tls:
    """Return the protection that the options demand. Raises DatabaseUrlError to refuse."""
    options = ClientOptions(database.options)
    files = _find_files(options)
    # The errors of OpenSSL and of the driver do not name the file.
    for name in _DEFAULT_FILES.keys() & database.options.keys():
        if (name, files[name]) != ("sslrootcert", _SYSTEM):
            with _loading(options, name):
                Path(files[name]).open("rb").close()
    identity = find_identity_option(options)
    reason = f"{options.cite(identity)} is enforced as sslmode=verify-full" if identity else ""
    if identity and _may_use_socket(database):
        raise DatabaseUrlError(
            f"{reason}, which a Unix socket does not support; put a host name in the URL, or remove"
            f" {identity}"
        )
    mode = _choose_mode(options, identity)
    # Anybody can obtain a public certificate, so only the host name identifies the server.
    if files.get("sslrootcert") == _SYSTEM:
        mode = "verify-full"
    _apply_certificate_mode(options, files, mode)
    if mode in _OPTIONAL_MODES:
        return Tls(None)
    if identity:
        files.setdefault("sslrootcert", _SYSTEM)
    context = _make_context(options, files, mode)
    return Tls(context, files.get("sslrootcert", _SYSTEM) != _SYSTEM, reason)


def _may_use_socket(database: DatabaseUrl) -> bool:
    hosts = [host for host, _ in database.hosts]
    if not hosts and "service" not in database.options:
        hosts = os.environ.get("PGHOST", "").split(",")
    return not hosts or any(not host or host.startswith("/") for host in hosts)


def _choose_mode(options: ClientOptions, identity: str | None) -> str:
    """Return `sslmode`, raised to the level that the other options need."""
    mode = options.get("sslmode", "prefer").replace("_", "-")
    if mode not in _MODES:
        raise DatabaseUrlError(
            f"{options.cite('sslmode')}: the mode must be one of {', '.join(_MODES)}"
        )
    if options.get("ssl", "true") != "true":
        raise DatabaseUrlError(f"{options.cite('ssl')} is not supported; use sslmode")
    needs = {name: "require" for name in ("requiressl", "ssl") if options.get(name, "0") != "0"}
    needs |= {name: "verify-ca" for name in ("sslcrl", "sslcrldir") if name in options}
    if identity:
        needs[identity] = "verify-full"
    if needs and mode == "disable":
        raise DatabaseUrlError(
            f"{options.cite(min(needs))} needs TLS, but {options.cite('sslmode')} turns it off;"
            " remove one of them"
        )
    return max((mode, *needs.values()), key=_MODES.index)


def _find_files(options: ClientOptions) -> dict[str, str]:
    """Return the paths of the certificates, key and revocation list, by option."""
    files = {}
    for name, default in _DEFAULT_FILES.items():
        path = os.path.expanduser(f"~/.postgresql/{default}")  # noqa: PTH111  # Path raises without a home
        if name in options or os.path.exists(path):  # noqa: PTH110  # Path raises without permission
            files[name] = options.get(name, path)
    return files


def _apply_certificate_mode(options: ClientOptions, files: dict[str, str], mode: str) -> None:
    """Remove the client certificate from `files` if `sslcertmode` forbids sending it."""
    wanted = options.get("sslcertmode", "allow")
    if wanted not in ("allow", "disable"):
        raise DatabaseUrlError(
            f"{options.cite('sslcertmode')} is not supported; remove it, and sslcert is still sent"
            " to a server that requests it"
        )
    if wanted == "disable" and "sslcert" in files:
        if mode in ("allow", "prefer"):
            raise DatabaseUrlError(
                f"{options.cite('sslcertmode')} cannot withhold the client certificate while TLS"
                " is optional; set sslmode=require or stronger"
            )
        del files["sslcert"]


def _make_context(options: ClientOptions, files: dict[str, str], mode: str) -> ssl.SSLContext:
    root = files.get("sslrootcert")
    if root is None and mode != "require":
        raise DatabaseUrlError(f"no CA certificate is configured: {TLS_CA_REMEDY}")
    is_system = root == _SYSTEM
    context = ssl.create_default_context() if is_system else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # libpq does not require key identifiers either
    context.check_hostname = mode == "verify-full"
    context.set_alpn_protocols(["postgresql"])
    if root is None:
        context.verify_mode = ssl.CERT_NONE
    else:
        if not is_system:
            with _loading(options, "sslrootcert"):
                load_authorities(context, Path(root))
        if "sslcrl" in files or "sslcrldir" in options:
            with _loading(options, "sslcrl" if "sslcrl" in files else "sslcrldir"):
                context.load_verify_locations(files.get("sslcrl"), options.get("sslcrldir"))
            context.verify_flags |= ssl.VERIFY_CRL_CHECK_CHAIN
    if "sslcert" in files:
        with _loading(options, "sslcert"):
            password = options.get("sslpassword", "")
            context.load_cert_chain(files["sslcert"], files.get("sslkey"), password)
    if "ssl_min_protocol_version" in options:
        context.minimum_version = _parse_version(options, "ssl_min_protocol_version")
    if "ssl_max_protocol_version" in options:
        context.maximum_version = _parse_version(options, "ssl_max_protocol_version")
    return context


@contextmanager
def _loading(options: ClientOptions, name: str) -> Iterator[None]:
    """Name the option in the error of a file that cannot be loaded."""
    try:
        yield
    except OSError as error:
        where = options.cite(name) if name in options else f"~/.postgresql/{_DEFAULT_FILES[name]}"
        raise DatabaseUrlError(f"{where}: {error.strerror}") from error


def _parse_version(options: ClientOptions, name: str) -> ssl.TLSVersion:
    version = _VERSIONS.get(options[name].lower().replace("_", "."))
    if version is None:
        raise DatabaseUrlError(f"{options.cite(name)} is not a TLS version; use TLSv1.2 or TLSv1.3")
    return version
