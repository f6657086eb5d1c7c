"""The transport with py-libp2p in place of the built-in protocol implementations."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping

from gossip_price.adapters.libp2p.gossip_rules import Topic
from gossip_price.adapters.libp2p.identity import Identity
from gossip_price.adapters.libp2p.library import library_import  # noqa: F401  # before the library
from gossip_price.adapters.libp2p.library.dht import Dht
from gossip_price.adapters.libp2p.library.gossip import Gossip
from gossip_price.adapters.libp2p.library.host import Host
from gossip_price.adapters.libp2p.stack import Stack
from gossip_price.adapters.libp2p.transport import LibP2pTransport


class PyLibp2pTransport(LibP2pTransport):
    """A node's peer-to-peer transport on py-libp2p."""

    def _make_stack(self, topics: Mapping[str, Topic]) -> Stack:
        host = Host(
            Identity(self._config.identity_secret),
            self._config.identity_secret,
            tuning=self._tuning,
            counters=self._counters,
            may_connect=self._may_connect,
            on_connection=self._on_connection,
            on_addresses=self._peerstore.hint,
        )
        self._pubsub = Gossip(
            host,
            topics,
            self._counters,
            penalize=self.penalize,
            on_direct_peers_changed=self._announcement_due.set,
        )
        dht = Dht(host, self._config.network_id, get_addresses=self._peerstore.get_addresses)
        return Stack(host, self._pubsub, dht)

    def _has_unsent(self) -> bool:
        return self._pubsub.is_publishing or super()._has_unsent()

    async def _run(self) -> None:
        async with asyncio.TaskGroup() as group:
            group.create_task(self._pubsub.run())
            group.create_task(super()._run())
