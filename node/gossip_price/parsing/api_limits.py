"""The defaults and bounds of the HTTP API's settings, which the node and the spec share."""

from __future__ import annotations

from ipaddress import ip_network
from typing import Final

#: Sustained requests per second for one client.
RATE_DEFAULT: Final = 20
RATE_MAX: Final = 100_000
#: Open price streams on one node.
STREAMS_DEFAULT: Final = 2_048
STREAMS_MAX: Final = 20_000
TRUSTED_PROXIES_MAX: Final = 64


def check_trusted_proxy(text: str) -> str:
    """Return `text` if it is an IP address or a CIDR range. Raises ValueError."""
    try:
        network = ip_network(text)
    except ValueError:
        raise ValueError(
            "an IP address, or a range without host bits such as 10.0.0.0/8 or fd00::/8"
        ) from None
    if network.prefixlen == 0:
        raise ValueError(
            "only the proxies' addresses, or any client could choose its own address with"
            " X-Forwarded-For"
        )
    return text
