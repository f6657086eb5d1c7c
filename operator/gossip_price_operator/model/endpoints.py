"""Work out from a host name whether a destination is a Service in the cluster.

NetworkPolicies see a Service's target port, which can differ from the port in a URL. The operator
may have no permission to read that Service, so it goes by the name alone.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Final
from urllib.parse import urlsplit

_DEFAULT_PORTS: Final = {"http": 80, "ws": 80, "https": 443, "wss": 443}
_LABEL: Final = "[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?"
#: `<service>.<namespace>` looks like a public domain. A rule for a namespace that does not exist
#: allows nothing, so only the most common domains are left out.
_PUBLIC_DOMAINS: Final = frozenset({"com", "io", "net", "org"})


@dataclass(frozen=True)
class Endpoint:
    """A TCP destination. `namespace` is set if its host may be a Service in that namespace."""

    port: int
    namespace: str | None = None


def locate_url(url: str, own_namespace: str) -> Endpoint:
    """Return the endpoint of an HTTP or WebSocket URL. Raises ValueError."""
    parts = urlsplit(url)
    if parts.scheme not in _DEFAULT_PORTS or not parts.hostname or parts.port == 0:
        raise ValueError("not an HTTP or WebSocket URL")
    return locate(parts.hostname, parts.port or _DEFAULT_PORTS[parts.scheme], own_namespace)


def locate(host: str, port: int, own_namespace: str) -> Endpoint:
    """Return the endpoint that a pod in `own_namespace` reaches at a host and port."""
    host = host.lower()
    if re.fullmatch(_LABEL, host):
        return Endpoint(port, None if host == "localhost" else own_namespace)
    if match := re.search(rf"\.({_LABEL})\.svc(\.|$)", host):
        return Endpoint(port, match[1])
    match = re.fullmatch(rf"{_LABEL}\.({_LABEL})", host)
    return Endpoint(port, None if match is None or match[1] in _PUBLIC_DOMAINS else match[1])
