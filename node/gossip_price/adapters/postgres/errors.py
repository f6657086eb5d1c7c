"""Classify database errors as retryable or permanent, and describe them for users."""

from __future__ import annotations

import os
import re
import ssl
from typing import Final

import asyncpg

from gossip_price.parsing.database_url import DatabaseUrlError

#: Exceptions that a read may raise because of the database, the network or the URL.
READ_ERRORS: Final = (
    asyncpg.PostgresError,
    asyncpg.InterfaceError,
    # Raised when the server closes the connection just as a statement starts.
    asyncpg.InternalClientError,
    DatabaseUrlError,
    OSError,  # network errors, including TimeoutError
)
#: Exceptions that a write may raise. ValueError covers values that cannot be encoded.
WRITE_ERRORS: Final = (*READ_ERRORS, ValueError)

#: SQLSTATE classes in which the database rejects the rows themselves, so a retry cannot succeed.
#: All other classes are retried, because they describe the database's state: unreachable (08, 57),
#: full (53), read-only (25), busy (40, 55), broken (58, XX) or misconfigured (28, 3D, 42). Unknown
#: classes are retried too: waiting loses nothing, but a mistaken rejection sets a valid row aside.
REFUSAL_CLASSES: Final = {
    "21": "cardinality violation",
    "22": "data exception: a value out of range or of the wrong shape",
    "23": "integrity constraint violation",
    "44": "with check option violation",
    "54": "program limit exceeded: a value too long",
    "P0": "raised by a trigger of the database's owner",
}

_DISTINCT_FAILURES: Final = (
    asyncpg.DiskFullError,
    asyncpg.InsufficientPrivilegeError,
    asyncpg.InvalidAuthorizationSpecificationError,
    ssl.SSLCertVerificationError,
    DatabaseUrlError,
)
#: OpenSSL's verification errors for a certificate that lacks the host name or the IP address.
_NAME_MISMATCH: Final = (62, 64)
_DETAIL_MAX: Final = 500
_PRIVILEGES_REMEDY: Final = (
    "run gossip-price migrate as the owner of the tables to grant the required privileges to the"
    " roles DATABASE_writer and DATABASE_reader"
)
#: The remedy for a server certificate that cannot be verified.
TLS_CA_REMEDY: Final = (
    "add sslrootcert=FILE to the URL to use a CA certificate, or sslrootcert=system to use the"
    " system trust store"
)


def is_refusal(error: BaseException) -> bool:
    """Return whether the rows themselves were rejected, so that a retry cannot succeed."""
    if isinstance(error, asyncpg.PostgresError):
        return (getattr(error, "sqlstate", None) or "")[:2] in REFUSAL_CLASSES
    return isinstance(error, ValueError) and not isinstance(error, DatabaseUrlError)


def describe(error: BaseException) -> str:
    """Describe a database error in one line of bounded length."""
    text = " ".join(str(error).split())
    if isinstance(error, TimeoutError):
        return "the database did not respond in time"
    if isinstance(error, asyncpg.PostgresError):
        code = getattr(error, "sqlstate", None)
        text = f"SQLSTATE {code}: {text}" if code else text
    if isinstance(error, asyncpg.InsufficientPrivilegeError):
        text += f"; {_PRIVILEGES_REMEDY}"
    return (text or type(error).__name__)[:_DETAIL_MAX]


def describe_connecting(
    error: BaseException,
    server: str,
    timeout_s: float,
    *,
    has_ca_file: bool = False,
    tls_reason: str = "",
) -> str:
    """Describe why connecting to `server` failed, with a remedy if one is known.

    `tls_reason` explains why the server must be verified, if another option than `sslmode` says so.
    """
    if isinstance(error, TimeoutError):
        return (
            f"Postgres at {server} did not respond within {timeout_s:g} s: check the host and port"
            " in the URL, and any firewall or network policy"
        )
    if isinstance(error, asyncpg.exceptions.TargetServerAttributeNotMatched):
        return f"Postgres at {server} does not match target_session_attrs in the URL"
    # The server was reached if the error is a TLS error or a plain ConnectionError, which asyncpg
    # uses to report a server's response.
    if isinstance(error, OSError) and not (
        isinstance(error, ssl.SSLError) or type(error) is ConnectionError
    ):
        reason = _get_reason(error)
        return f"cannot connect to Postgres at {server} ({reason}): start it, or correct the URL"
    message = describe(error)
    if isinstance(error, ssl.SSLCertVerificationError):
        remedy = "check the server's certificate and the CA file"
        if error.verify_code in _NAME_MISMATCH:
            remedy = "use a host name that the certificate lists"
            if has_ca_file and not tls_reason:
                remedy += ", or sslmode=verify-ca if the CA signs only this server's certificates"
        elif not has_ca_file:
            remedy = TLS_CA_REMEDY
        message = f"certificate verify failed: {error.verify_message.rstrip('.')}; {remedy}"
    if tls_reason and isinstance(error, OSError):
        message += f" ({tls_reason})"
    return f"Postgres at {server}: {message}"


def get_failure_kind(error: BaseException) -> str:
    """Classify a failure to connect, so that an outage is reported again for a new cause."""
    for cause in (error, error.__cause__):
        if isinstance(cause, _DISTINCT_FAILURES):
            return type(cause).__name__
    return "unreachable"


def _get_reason(error: OSError) -> str:
    """Return the operating system's error text, which is clearer than asyncio's.

    DNS resolver codes are not errno values, so resolver errors keep their own text. If several
    addresses were tried, the first error is used.
    """
    number = error.errno or int((re.findall(r"\[Errno (\d+)\]", str(error)) or "0")[0])
    return os.strerror(number) if number > 0 else error.strerror or str(error)
