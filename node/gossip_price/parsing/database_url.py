"""The PostgreSQL URL parser shared by nodes, CLI commands and the operator.

URLs are interpreted as `psql` interprets them, including multiple hosts. Characters that clients
interpret differently are rejected. Errors never quote the URL, because any part of a malformed URL
may belong to the password, and reprs omit the password and options.
"""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final, Self
from urllib.parse import parse_qsl, unquote, urlencode

from gossip_price.parsing.redaction import hide_passwords

DEFAULT_PORT: Final = 5432
#: The oldest Postgres major version that the schema and all statements were tested with.
VERSION_MIN: Final = 13
ALLOWED: Final = (
    "expected postgresql://user:password@host:5432/database (or ?host=/socket/directory)"
)
_UNREADABLE: Final = (
    "cannot parse the database URL; in the user name and password, encode # as %23, / as %2F,"
    ' ? as %3F, @ as %40, " as %22 and a space as %20'
)

# `urlsplit` supports only one host, and mistakes a password that contains a slash for a host.
_URL: Final = re.compile(
    r"""postgres(?:ql)?(?:\+\w+)?://
        (?:(?P<user>[^:/?@]*) (?::(?P<password>[^/?@]*))? @)?
        (?P<hosts>[^/?@]*)
        (?:/(?P<database>[^?@]*))?
        (?:\?(?P<options>.*))?""",
    re.VERBOSE,
)
_HOST: Final = re.compile(r"(?:\[(?P<six>[^\]]+)\]|(?P<name>/.*|[^:\[\]]*))(?::(?P<port>[0-9]*))?")

#: libpq's options that protect against an impostor server, with the values that demand nothing.
_IDENTITY_OPTIONS: Final = {
    "channel_binding": ("prefer", "disable"),
    "gssencmode": ("prefer", "disable"),
    "require_auth": (),
    "requirepeer": (),
}


class DatabaseUrlError(ValueError):
    """A database URL is invalid. The message includes the fix."""


@dataclass(frozen=True)
class DatabaseUrl:
    """A parsed database URL. `name` is the database name.

    `hosts` lists (host, port) in connection order. A host is a DNS name, an IP address or a Unix
    socket directory. If the list is empty, the driver's defaults apply. `options` holds all query
    parameters.
    """

    user: str | None
    password: str | None = field(repr=False)
    hosts: tuple[tuple[str, int], ...]
    name: str | None
    options: Mapping[str, str] = field(repr=False)

    @classmethod
    def parse(cls, text: str) -> Self:
        """Parse a URL. Raises DatabaseUrlError."""
        text = text.strip()
        if not text:
            raise DatabaseUrlError(f"the database URL is empty; {ALLOWED}")
        if text[0] in "\"'":
            raise DatabaseUrlError("the database URL is enclosed in quotes; remove them")
        if not re.match(r"postgres(ql)?(\+\w+)?://", text):
            raise DatabaseUrlError(f"the database URL does not begin with postgresql://; {ALLOWED}")
        found = None if re.search(r'[#"\s]', text) else _URL.fullmatch(text)
        if found is None:
            raise DatabaseUrlError(_UNREADABLE)
        try:
            options = dict(parse_qsl(found["options"] or "", strict_parsing=bool(found["options"])))
        except ValueError:
            raise DatabaseUrlError(_UNREADABLE) from None
        hosts = options.get("host") or unquote(found["hosts"])
        return cls(
            user=options.get("user") or unquote(found["user"] or "") or None,
            password=options.get("password") or unquote(found["password"] or "") or None,
            hosts=_read_hosts(hosts, options.get("port", "")),
            name=options.get("dbname") or unquote(found["database"] or "") or None,
            options=options,
        )

    def compute_location(self) -> str:
        """Return a hash of the hosts, the ports and the database's name, as 0x and hex digits.

        It shows whether two URLs lead to the same place, whatever their passwords and options.
        """
        name = self.name or self.user  # Postgres names the default database after the user
        return "0x" + hashlib.sha256(json.dumps([self.hosts, name]).encode()).hexdigest()

    def __str__(self) -> str:
        """Describe the database and its servers, without the user name or password."""
        servers = [describe_server(host, port) for host, port in self.hosts]
        return f"{self.name or 'the default database'} at {', '.join(servers) or 'localhost'}"


def describe_server(host: str | None, port: int | None) -> str:
    """Describe a server address for messages. A missing host is shown as localhost."""
    if host is None:
        return "localhost"
    return f"the socket in {host}" if host.startswith("/") else f"{host}:{port}"


def find_identity_option(options: Mapping[str, str]) -> str | None:
    """Return the name of an option that demands proof of the server's identity, if there is one.

    An unknown value counts as a demand, so that a typing error cannot turn the protection off.
    """
    for name, optional in _IDENTITY_OPTIONS.items():
        if name in options and options[name] not in optional:
            return name
    return None


def hide_password(url: str) -> str:
    """Replace the passwords in a URL with `***`. The URL must be valid for `DatabaseUrl`."""
    # An @ in the query must not be taken for the end of a password.
    return "".join(map(hide_passwords, re.split(r"(?=\?)", url, maxsplit=1)))


def set_options(url: str, options: Mapping[str, str]) -> str:
    """Return the URL with these query parameters, replacing those of the same names."""
    base, _, query = url.strip().partition("?")
    kept = [one for one in query.split("&") if one and unquote(one.split("=")[0]) not in options]
    return f"{base}?{'&'.join([*kept, urlencode(options, safe='/')])}"


def _read_hosts(hosts: str, ports: str) -> tuple[tuple[str, int], ...]:
    """Pair each host with its port. `ports` (one in total or one per host) takes precedence."""
    names = hosts.split(",")
    given = ports.split(",")
    if len(given) not in (1, len(names)):
        raise DatabaseUrlError(
            f"the database URL has {len(given)} ports for {len(names)} hosts; specify one port for"
            " all hosts or one per host"
        )
    found = []
    for name, port in zip(names, given * len(names), strict=False):
        host = _HOST.fullmatch(name)
        number = port or (host and host["port"]) or str(DEFAULT_PORT)
        if host is None or not re.fullmatch(r"[0-9]{1,5}", number) or int(number) > 65_535:
            # The invalid port is not shown, because it may be the start of a password.
            raise DatabaseUrlError(f"{_UNREADABLE}; a port must be a number up to 65535")
        found.append((host["six"] or host["name"] or "localhost", int(number)))
    return tuple(found) if hosts else ()
