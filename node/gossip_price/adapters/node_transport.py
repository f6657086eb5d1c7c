"""How the commands and the pusher reach nodes: directly, unless GP_NODE_PROXY names a proxy.

HTTPS_PROXY is ignored, because nodes are often local, and a pusher's may be meant for its chain.
"""

from __future__ import annotations

import os
import urllib.request

import httpx

from gossip_price.adapters.http_client import LeanClient, Transport, get_node_tls, make_transport
from gossip_price.adapters.node_api import describe_failure, parse_url
from gossip_price.parsing.redaction import redact_url
from gossip_price.system.user_files import UserFileError, read_secret, require_regular


def read_node_proxy() -> str | None:
    """Return the proxy's URL, or None. Raises ValueError, which quotes neither variable."""
    url = os.environ.get("GP_NODE_PROXY", "")
    file = os.environ.get("GP_NODE_PROXY_FILE")
    if not url and not file:
        return None
    if url and file:
        raise ValueError("GP_NODE_PROXY_FILE: cannot be combined with GP_NODE_PROXY; set only one")
    from gossip_price.parsing.fields import check_proxy  # noqa: PLC0415  # slow to import

    try:
        url = check_proxy(read_secret(file, check=require_regular) if file else url)
        parse_url(url)
    except UserFileError as error:
        raise ValueError(f"GP_NODE_PROXY_FILE: {error.reason}") from None
    except ValueError:
        name = "GP_NODE_PROXY_FILE" if file else "GP_NODE_PROXY"
        raise ValueError(
            f"{name}: expected a URL of the form http(s)://[user:password@]host:port"
        ) from None
    return url


def make_client() -> httpx.AsyncClient:
    """Return an HTTP client for nodes. Raises ValueError as `read_node_proxy` does."""
    return LeanClient(NodeTransport())


class NodeTransport(httpx.AsyncBaseTransport):
    """The connections to nodes. Raises ValueError as `read_node_proxy` does."""

    def __init__(self) -> None:
        self._proxy = read_node_proxy()
        self._tls = get_node_tls()
        self._direct = make_transport(None, self._tls)
        #: A pool for each node, because one node's failed tunnels close its whole pool.
        self._proxied: dict[str, Transport] = {}

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        """Send a request, through the proxy unless NO_PROXY lists the node."""
        proxy = self._proxy
        address = request.url.netloc.decode()
        if proxy is None or any(map(urllib.request.proxy_bypass, (address, request.url.host))):
            return await self._direct.handle_async_request(request)
        if address not in self._proxied:
            self._proxied[address] = make_transport(proxy, self._tls)
        try:
            return await self._proxied[address].handle_async_request(request)
        except (httpx.ConnectError, httpx.ProxyError) as error:
            cause = redact_url(describe_failure(error), proxy)
            raise httpx.ProxyError(f"connecting through GP_NODE_PROXY: {cause}") from None

    async def aclose(self) -> None:
        """Close all connections."""
        for transport in (self._direct, *self._proxied.values()):
            await transport.aclose()
