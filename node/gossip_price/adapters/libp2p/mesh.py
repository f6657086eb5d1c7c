"""GossipSub's GRAFT, PRUNE and backoff rules.

The node grafts every subscriber and never prunes one, so a subscriber is in the mesh until it sends
PRUNE. It then gets only this node's own messages (flood publishing) and IHAVEs, until either side
grafts again after the backoff. Callers pass in the current time in seconds.
"""

from __future__ import annotations

from typing import Final

#: The backoff after a PRUNE that names none, which is GossipSub's default, and the longest backoff.
BACKOFF_S: Final = 60
BACKOFF_MAX_S: Final = 3600
#: Added to a backoff before this node grafts, because a peer penalizes a GRAFT that arrives early.
BACKOFF_SLACK_S: Final = 2.0
#: The node grafts peers that pruned it only while its mesh is smaller than this (`D_lo`).
MESH_LOW: Final = 4
#: Maximum pruned peers per topic. The oldest is forgotten. A backoff outlasts a connection.
PRUNED_MAX: Final = 1024


class Mesh:
    """Tracks the peers that have left this node's mesh of one topic."""

    def __init__(self) -> None:
        #: The end of the backoff of each peer that is outside the mesh.
        self.pruned: dict[str, float] = {}

    def handle_prune(self, peer: str, backoff_s: int, now_s: float) -> None:
        """Remove a peer from the mesh. A backoff of 0 selects the default, and never shortens."""
        until_s = now_s + min(backoff_s or BACKOFF_S, BACKOFF_MAX_S)
        self.pruned[peer] = max(until_s, self.pruned.pop(peer, until_s))
        if len(self.pruned) > PRUNED_MAX:
            del self.pruned[next(iter(self.pruned))]

    def handle_graft(self, peer: str, now_s: float) -> bool:
        """Add a peer to the mesh, or return False if the GRAFT must be answered with PRUNE.

        A GRAFT during the backoff is refused and restarts the backoff.
        """
        if now_s < self.pruned.get(peer, now_s):
            self.handle_prune(peer, BACKOFF_S, now_s)
            return False
        self.pruned.pop(peer, None)
        return True

    def graft(self, peer: str, now_s: float) -> bool:
        """Add a peer to the mesh unless it is backing off, and return whether to send GRAFT."""
        if peer in self.pruned and now_s < self.pruned[peer] + BACKOFF_SLACK_S:
            return False
        self.pruned.pop(peer, None)
        return True

    def refill(self, subscribers: frozenset[str], now_s: float) -> list[str]:
        """Add pruned subscribers until the mesh has `MESH_LOW` peers; return those to graft."""
        outside = [peer for peer in self.pruned if peer in subscribers]
        wanted = MESH_LOW - (len(subscribers) - len(outside))
        grafted: list[str] = []
        for peer in outside:
            if len(grafted) < wanted and self.graft(peer, now_s):
                grafted.append(peer)
        return grafted
