"""Blocking requests to the node that `--url` names."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from typing import Final

from gossip_price.adapters.http_client import CA_FIX
from gossip_price.adapters.node_api import NodeApi, NodeError, NodeUrlError
from gossip_price.adapters.node_transport import NodeTransport
from gossip_price.cli.shared_options import add_scheme

_USE_ADDRESS: Final = "set --url to a node's HTTP address, such as http://127.0.0.1:8081"
_CHECK_NODE: Final = "check that the node is running, or select another with --url"


class BlockingNode(NodeApi):
    """A node whose URL may lack a scheme. Raises ValueError, with the fix, if it is invalid."""

    def __init__(
        self, url: str, timeout_s: float, limit: int, headers: Mapping[str, str] | None = None
    ) -> None:
        if any(letter.isspace() for letter in url):
            raise ValueError(f"the URL contains whitespace; {_USE_ADDRESS}")
        self._transport = NodeTransport()
        send = self._transport.handle_async_request
        try:
            super().__init__(add_scheme(url), send, timeout_s, limit, headers)
        except ValueError:
            raise ValueError(f"the URL is invalid; {_USE_ADDRESS}") from None
        self._runner = asyncio.Runner()

    def get(self, path: str, query: Mapping[str, str] | None = None) -> bytes:
        """Return the body of the response for `path`, relative to /api/v1. Raises NodeError."""
        return self._runner.run(self.request(path, query or {}))[0]

    def explain(self, error: NodeError, if_busy: str = "retry later") -> str:
        """Return a message with the node, the failure and its fix, without credentials."""
        names_fix = (
            isinstance(error, NodeUrlError) or error.detail.endswith(CA_FIX) or error.status == 407
        )
        if names_fix:
            return f"{self.origin}: {self.describe(error)}"
        fixes = {None: _CHECK_NODE, 429: if_busy, 503: if_busy}
        return f"{self.origin}: {self.describe(error)}; {fixes.get(error.status, _USE_ADDRESS)}"

    def close(self) -> None:
        """Close the connections."""
        with self._runner:
            self._runner.run(self.aclose())

    async def aclose(self) -> None:
        """Close the connections, for a caller that awaits `request` in its own event loop."""
        await self._transport.aclose()
