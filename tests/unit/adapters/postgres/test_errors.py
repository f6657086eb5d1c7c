"""Classification and description of database errors."""

from __future__ import annotations

import errno
import socket

import asyncpg
import pytest

from gossip_price.adapters.postgres.errors import (
    WRITE_ERRORS,
    describe,
    describe_connecting,
    is_refusal,
)
from gossip_price.parsing.database_url import DatabaseUrlError


@pytest.mark.parametrize(
    ("sqlstate", "refused"),
    [
        ("08006", False),  # connection failure
        ("0A000", False),  # feature not supported
        ("21000", True),  # cardinality violation
        ("22003", True),  # numeric value out of range
        ("22021", True),  # a NUL in a text
        ("23502", True),  # not null violation
        ("23505", True),  # unique violation
        ("23514", True),  # check violation
        ("25006", False),  # read-only transaction: a standby
        ("26000", False),  # unknown prepared statement, as behind a pooler
        ("28P01", False),  # wrong password
        ("3D000", False),  # no such database
        ("40001", False),  # serialization failure
        ("40P01", False),  # deadlock
        ("42501", False),  # insufficient privilege
        ("42703", False),  # undefined column: an older schema
        ("42P01", False),  # undefined table
        ("44000", True),  # with check option
        ("53100", False),  # disk full
        ("53200", False),  # out of memory
        ("53300", False),  # too many connections
        ("54000", True),  # program limit exceeded
        ("55P03", False),  # lock not available
        ("57014", False),  # statement cancelled
        ("57P01", False),  # admin shutdown
        ("57P03", False),  # cannot connect now
        ("58030", False),  # I/O error
        ("P0001", True),  # raised by a trigger
        ("XX001", False),  # data corrupted
        ("ZZ999", False),  # unknown class
    ],
)
def test_only_errors_caused_by_the_row_are_permanent(sqlstate: str, refused: bool) -> None:
    error = asyncpg.PostgresError.new({"C": sqlstate, "M": "words"})
    assert is_refusal(error) is refused
    assert sqlstate in describe(error)


@pytest.mark.parametrize(
    ("error", "refused"),
    [
        (ConnectionResetError("gone"), False),
        (TimeoutError(), False),
        (asyncpg.InterfaceError("connection is closed"), False),
        (asyncpg.InternalClientError("another operation is in progress"), False),
        (DatabaseUrlError("which"), False),
        (UnicodeEncodeError("utf-8", "\ud800", 0, 1, "surrogates"), True),
    ],
)
def test_network_errors_are_retryable_and_value_errors_are_permanent(
    error: Exception, refused: bool
) -> None:
    assert isinstance(error, WRITE_ERRORS)
    assert is_refusal(error) is refused


def test_a_description_is_one_bounded_line() -> None:
    text = describe(ConnectionError("word\n" * 1000))
    assert "\n" not in text
    assert len(text) == 500


@pytest.mark.parametrize(
    ("error", "expected"),
    [
        (
            ConnectionRefusedError(errno.ECONNREFUSED, "Connect call failed ('10.0.0.1', 5432)"),
            "cannot connect to Postgres at h:5432 (Connection refused): start it, or correct the"
            " URL",
        ),
        (
            OSError(
                "Multiple exceptions: [Errno 111] Connect call failed ('::1', 5432, 0, 0),"
                " [Errno 111] Connect call failed ('127.0.0.1', 5432)"
            ),
            "cannot connect to Postgres at h:5432 (Connection refused): start it, or correct the"
            " URL",
        ),
        (
            socket.gaierror(socket.EAI_NONAME, "Name or service not known"),
            "cannot connect to Postgres at h:5432 (Name or service not known): start it, or"
            " correct the URL",
        ),
        (
            TimeoutError(),
            "Postgres at h:5432 did not respond within 5 s: check the host and port in the URL,"
            " and any firewall or network policy",
        ),
        (
            asyncpg.InvalidCatalogNameError('database "d" does not exist'),
            'Postgres at h:5432: SQLSTATE 3D000: database "d" does not exist',
        ),
        (
            asyncpg.exceptions.TargetServerAttributeNotMatched("None of the hosts match the"),
            "Postgres at h:5432 does not match target_session_attrs in the URL",
        ),
        (
            ConnectionError('PostgreSQL server at "h:5432" rejected SSL upgrade'),
            'Postgres at h:5432: PostgreSQL server at "h:5432" rejected SSL upgrade',
        ),
    ],
)
def test_connection_error_includes_the_address_and_remedy(error: Exception, expected: str) -> None:
    assert describe_connecting(error, "h:5432", 5) == expected
