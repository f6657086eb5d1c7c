"""Chooses the peers to which this node forwards a gossip message.

An author sends each message to all its connected subscribers, so most messages need no forwarding.
Each node announces its direct peers: those from which it receives messages directly. If the author
is not one of them, three of the direct peers forward the author's messages to that node. A hash
selects the three, so they need no coordination, and two Byzantine peers cannot block an author. An
announcement affects only what is sent to the node that made it.

The node's other direct peers advertise the message a second later (IHAVE), and the node requests it
if it is missing (IWANT). A message therefore reaches every node that has a path of honest peers to
its author.
"""

from __future__ import annotations

from collections.abc import Container
from typing import Final, NamedTuple
from zlib import crc32

#: Number of peers that forward a message to a node that does not receive it from the author.
FORWARDERS: Final = 3
#: Cache size limit. There is one plan per author and set of subscribers.
PLANS_MAX: Final = 1024


class Plan(NamedTuple):
    """The peers that get an author's full messages (`forward`) or only an IHAVE (`advertise`)."""

    forward: tuple[str, ...]
    advertise: tuple[str, ...]

    def exclude(self, pruned: Container[str]) -> Plan:
        """Return this plan with only an IHAVE for the peers that have left the mesh."""
        return Plan(
            tuple(peer for peer in self.forward if peer not in pruned),
            self.advertise + tuple(peer for peer in self.forward if peer in pruned),
        )


class Forwarding:
    """Tracks the direct peers that each connected peer announced, and plans forwarding."""

    def __init__(self, own: str) -> None:
        self._own = own
        self._direct_peers: dict[str, frozenset[str]] = {}
        #: Caches, by peer and author, whether this node is a forwarder, because ranking is slow.
        self._forwarder_cache: dict[str, dict[str, bool]] = {}
        self._plans: dict[tuple[str, frozenset[str]], Plan] = {}

    def learn(self, peer: str, authors: frozenset[str]) -> None:
        """Record the authors from which a connected peer says it receives messages directly."""
        if self._direct_peers.get(peer) != authors:
            self._direct_peers[peer] = authors
            self._forwarder_cache[peer] = {}
            self._plans.clear()

    def forget(self, peer: str) -> None:
        """Drop the state of a disconnected peer."""
        if self._direct_peers.pop(peer, None) is not None:
            del self._forwarder_cache[peer]
            self._plans.clear()

    def plan(self, author: str, subscribers: frozenset[str]) -> Plan:
        """Return the subscribers that need `author`'s messages forwarded or advertised to them."""
        plan = self._plans.get((author, subscribers))
        if plan is None:
            if len(self._plans) > PLANS_MAX:
                self._plans.clear()
            plan = self._plans[author, subscribers] = self._make_plan(author, subscribers)
        return plan

    def _make_plan(self, author: str, subscribers: frozenset[str]) -> Plan:
        forward: list[str] = []
        advertise: list[str] = []
        for peer in subscribers - {author}:
            direct_peers = self._direct_peers.get(peer)
            if direct_peers is None:
                forward.append(peer)  # No announcement yet, so risk a duplicate rather than a loss.
            elif author not in direct_peers:
                (forward if self._is_forwarder(peer, author) else advertise).append(peer)
        return Plan(tuple(forward), tuple(advertise))

    def _is_forwarder(self, peer: str, author: str) -> bool:
        cache = self._forwarder_cache[peer]
        if author not in cache:
            if len(cache) > PLANS_MAX:
                cache.clear()
            ranked = sorted(self._direct_peers[peer], key=lambda each: _rank(author, peer, each))
            cache[author] = self._own in ranked[:FORWARDERS]
        return cache[author]


def _rank(author: str, peer: str, forwarder: str) -> int:
    return crc32(f"{author}{peer}{forwarder}".encode())
