"""Parsing, validation and redaction of database URLs."""

from __future__ import annotations

import re
from typing import Any

import pytest
from asyncpg import connect_utils

from gossip_price.parsing.database_url import DatabaseUrl, DatabaseUrlError, hide_password

SECRET = "hunter2"
URLS = {
    "postgres://u:p@h:5433/d": "d at h:5433",
    "postgresql://h/d": "d at h:5432",
    "postgresql://u@h": "the default database at h:5432",
    "postgresql://u:p%40%2F%23:'w@h1:1,h2/d": "d at h1:1, h2:5432",
    "postgresql://[::1]:7,[fe80::1]/d": "d at ::1:7, fe80::1:5432",
    "postgresql://%2Frun%2Fpg/d": "d at the socket in /run/pg",
    "postgresql://u@/d?host=/a%20b": "d at the socket in /a b",
    "postgresql:///d?host=/run/pg,h&port=1,2": "d at the socket in /run/pg, h:2",
    "postgresql://?host=h1,h2&port=7&dbname=d&user=u%40tenant&password=p": "d at h1:7, h2:7",
    "postgresql://u:p@h/d?sslmode=require&target_session_attrs=read-write": "d at h:5432",
}


def read_as_driver(url: str) -> tuple[Any, ...]:
    """Parse a URL with asyncpg's private parser."""
    names = "host port user password passfile database ssl service servicefile direct_tls"
    names += " server_settings target_session_attrs krbsrvname gsslib"
    places, params = connect_utils._parse_connect_dsn_and_args(  # type: ignore[attr-defined]  # its stubs
        dsn=url, **dict.fromkeys(names.split())
    )
    return places, params.user, params.password, params.database


@pytest.mark.parametrize(("url", "message"), URLS.items())
def test_url_is_parsed_as_asyncpg_parses_it(
    url: str, message: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PGUSER", "me")
    database = DatabaseUrl.parse(f" {url}\n")
    places = [
        f"{host}/.s.PGSQL.{port}" if host.startswith("/") else (host, port)
        for host, port in database.hosts
    ]
    user = database.user or "me"
    assert read_as_driver(url) == (places, user, database.password, database.name or user)
    assert str(database) == message


def test_url_follows_psql_where_asyncpg_differs() -> None:
    """asyncpg ignores these port and host options and would connect to another server."""
    assert DatabaseUrl.parse("postgresql://h/d?port=6432").hosts == (("h", 6432),)
    cloud = "postgresql://u:p@localhost/d?host=/cloudsql/project:region:name"
    assert DatabaseUrl.parse(cloud).hosts == (("/cloudsql/project:region:name", 5432),)


def test_accepts_driver_suffix_and_omitted_host() -> None:
    assert DatabaseUrl.parse("postgresql+asyncpg://h/d") == DatabaseUrl.parse("postgres://h/d")
    assert DatabaseUrl.parse("postgresql:///d").hosts == ()


@pytest.mark.parametrize(
    ("url", "message"),
    [
        (" ", "is empty; expected postgresql://"),
        ("h/d", "does not begin with postgresql://; expected"),
        (f"mysql://u:{SECRET}@h/d", "does not begin with postgresql://; expected"),
        (f'"postgresql://u:{SECRET}@h/d"', "is enclosed in quotes; remove them"),
        (f"'postgresql://u:{SECRET}@h/d'", "is enclosed in quotes; remove them"),
        *(
            (f"postgresql://u:some{character}{SECRET}@h/d", f"{character} as {code}")
            for character, code in zip('#/?@"', ("%23", "%2F", "%3F", "%40", "%22"), strict=True)
        ),
        (f"postgresql://u:some {SECRET}@h/d", "%20"),
        (f"postgresql://u:12/{SECRET}@h/d", "%2F"),
        (f"postgresql://u:12?{SECRET}@h/d", "%3F"),
        (f"postgresql://h:{SECRET}/d", "a port must be a number"),
        ("postgresql://h:65536/d", "a port must be a number up to 65535"),
        (f"postgresql:///d?port={SECRET}", "a port must be a number"),
        ("postgresql://h1,h2,h3/d?port=1,2", "2 ports for 3 hosts; specify one port for all hosts"),
    ],
)
def test_invalid_url_error_has_the_fix_but_not_the_password(url: str, message: str) -> None:
    with pytest.raises(DatabaseUrlError, match=re.escape(message)) as caught:
        DatabaseUrl.parse(url)
    assert SECRET not in str(caught.value)


@pytest.mark.parametrize(
    ("url", "shown"),
    [
        (f"postgresql://u:{SECRET}@h:5/d", "postgresql://u:***@h:5/d"),
        (f"postgresql://u:{SECRET}@h1,h2:5/d", "postgresql://u:***@h1,h2:5/d"),
        (f"postgresql://u@h/d?password={SECRET}&a=b", "postgresql://u@h/d?password=***&a=b"),
        (
            f"postgresql://h/d?user=u&sslpassword={SECRET}",
            "postgresql://h/d?user=u&sslpassword=***",
        ),
        ("postgresql://h:5/d?user=u@site", "postgresql://h:5/d?user=u@site"),
        ("postgresql://postgres@/d?host=/s", "postgresql://postgres@/d?host=/s"),
    ],
)
def test_password_is_redacted(url: str, shown: str) -> None:
    assert hide_password(url) == shown
    assert SECRET not in repr(DatabaseUrl.parse(url)) + str(DatabaseUrl.parse(url))
