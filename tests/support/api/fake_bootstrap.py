"""A bootstrap node's real HTTP routes, with a fixed connection list in place of libp2p."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Self

from prometheus_client import CollectorRegistry

from gossip_price.api import (
    HttpServer,
    NetworkFacts,
    NetworkPage,
    make_absent_routes,
    make_docs_routes,
    make_network_routes,
    make_page_routes,
    make_status_routes,
)
from gossip_price.network.epochs import EpochChain
from gossip_price.ports import Connection
from gossip_price.proofs.types import Now
from gossip_price.readmodel.status import Self as Me
from gossip_price.readmodel.status import StatusBoard
from support.protocol.networks import START, make_network


class FakeBootstrap:
    """A bootstrap node for a four-member network in which one member is not connected."""

    def __init__(self) -> None:
        self.document = make_network(4).document
        self.connections = [
            Connection(member.peer_id, True, START * 1000, 2.4)
            for member in self.document.members[:3]
        ]
        status = StatusBoard(
            Me(True, "16Uiu2", None, "0.1.0"),
            get_chain=lambda: EpochChain([self.document]),
            get_peers=lambda: [one.peer for one in self.connections],
            find_problems=dict,
            wall_s=lambda: START + 60,
        )
        routes = (
            *make_status_routes(status.describe),
            *make_network_routes(NetworkPage(self._gather)),
            *make_absent_routes(),
            *make_docs_routes(),
            *make_page_routes(),
        )
        self._server = HttpServer("127.0.0.1:0", self, CollectorRegistry(), routes)

    async def start(self) -> Self:
        """Start the HTTP server."""
        await self._server.start()
        return self

    async def stop(self) -> None:
        """Stop the HTTP server."""
        await self._server.aclose()

    @property
    def url(self) -> str:
        """The dashboard's URL."""
        return f"{self._server.url}/"

    def find_live_problems(self) -> Mapping[str, str]:
        """Report no liveness problems."""
        return {}

    def find_ready_problems(self) -> Mapping[str, str]:
        """Report no readiness problems."""
        return {}

    def _gather(self) -> NetworkFacts:
        return NetworkFacts(
            now=Now(1000 * (START + 60), 60_000),
            document=self.document,
            me=None,
            is_bootstrap=True,
            is_simulated=None,
            connections=self.connections,
        )
