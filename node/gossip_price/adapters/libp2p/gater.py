"""Connection gating by peer ID.

Members and bootstrap nodes may connect, and in an open network so may any other peer. A banned peer
is always refused. Callers pass in the current time.
"""

from __future__ import annotations

from typing import Final

#: Maximum number of bans. The ban that expires first is evicted. Each ban costs an attacker one
#: handshake.
BANS_MAX: Final = 1024


class Gater:
    """Decides which peers may connect, from an allowlist of peer IDs and temporary bans."""

    def __init__(self, allowed: frozenset[str], trusted: frozenset[str], open_access: bool) -> None:
        self._members = allowed
        self._trusted = trusted
        self._open = open_access
        self._bans: dict[str, float] = {}

    def replace(self, members: frozenset[str]) -> None:
        """Replace the allowlist of members. Bootstrap nodes stay admitted."""
        self._members = members

    def is_member(self, peer: str) -> bool:
        """Return whether the peer is on the allowlist or is a bootstrap node."""
        return peer in self._members or peer in self._trusted

    def list_missing(self, connected: frozenset[str]) -> frozenset[str]:
        """Return the members that are not in `connected`."""
        return self._members - connected

    def is_banned(self, peer: str, now: float) -> bool:
        """Return whether the peer has an unexpired ban."""
        until = self._bans.get(peer)
        return until is not None and now < until

    def is_admitted(self, peer: str, now: float) -> bool:
        """Return whether the peer may connect: it is not banned, and is a member unless open."""
        return (self._open or self.is_member(peer)) and not self.is_banned(peer, now)

    def ban(self, peer: str, until: float, now: float) -> None:
        """Ban the peer until the time `until`, and drop expired bans."""
        for other in [other for other, end in self._bans.items() if end <= now]:
            del self._bans[other]
        if len(self._bans) >= BANS_MAX and peer not in self._bans:
            del self._bans[min(self._bans, key=self._bans.__getitem__)]
        self._bans[peer] = until
