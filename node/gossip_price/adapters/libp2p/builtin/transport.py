"""The transport on the built-in asyncio implementation of the libp2p protocols."""

from __future__ import annotations

from collections.abc import Mapping

from gossip_price.adapters.libp2p.builtin.dht import Dht
from gossip_price.adapters.libp2p.builtin.gossip import Gossip
from gossip_price.adapters.libp2p.builtin.host import Host
from gossip_price.adapters.libp2p.gossip_rules import Topic
from gossip_price.adapters.libp2p.identity import Identity
from gossip_price.adapters.libp2p.stack import Stack
from gossip_price.adapters.libp2p.transport import LibP2pTransport


class BuiltinTransport(LibP2pTransport):
    """A node's peer-to-peer transport on the built-in stack."""

    def _make_stack(self, topics: Mapping[str, Topic]) -> Stack:
        host = Host(
            Identity(self._config.identity_secret),
            tuning=self._tuning,
            counters=self._counters,
            may_connect=self._may_connect,
            on_connection=self._on_connection,
            on_addresses=self._peerstore.hint,
        )
        router = Gossip(
            host,
            topics,
            self._counters,
            penalize=self.penalize,
            on_direct_peers_changed=self._announcement_due.set,
        )
        dht = Dht(host, self._config.network_id, get_addresses=self._peerstore.get_addresses)
        return Stack(host, router, dht)
