"""Detection of absent members, so that rounds need not wait for them (PROP-7).

Each node judges for itself, and the result only affects when it proposes and votes. A wrong result
can therefore cost a round, but cannot give it a wrong price or a second report.
"""

from __future__ import annotations

from gossip_price.core.limits import ABSENCE_MS, DUPLICATE_DETECTION_MS
from gossip_price.core.round_clock import Entered


class Attendance:
    """Tracks the rounds in which members take part, and their connections. Times are monotonic."""

    def __init__(self) -> None:
        #: The round in which a member is expected to have taken part, or 0 if there is none yet.
        self._reference = 0
        #: When each round that may become the reference was proven.
        self._proven_ms: dict[int, int] = {}
        #: By address: the newest round with an observation or a vote of the member.
        self._attended: dict[bytes, int] = {}
        #: By address: the newest round that began with a stable connection to the member.
        self._connected: dict[bytes, int] = {}
        #: By peer ID: when each current connection opened.
        self._opened_ms: dict[str, int] = {}

    def record(self, member: bytes, start: int) -> None:
        """Record an observation or a vote of a member in the round that starts at `start`."""
        self._attended[member] = max(start, self._attended.get(member, 0))

    def record_proof(self, start: int, mono_ms: int) -> None:
        """Record that a current round has been proven."""
        self._proven_ms[start] = mono_ms

    def take_peers(self, peers: frozenset[str], mono_ms: int) -> None:
        """Update the connected peer IDs."""
        self._opened_ms = {peer: self._opened_ms.get(peer, mono_ms) for peer in peers}

    def enter(self, entered: Entered, mono_ms: int) -> frozenset[bytes]:
        """Return the addresses of the members that are absent in a round that was just entered."""
        if entered.is_rewind:
            self._reference = 0
            self._proven_ms = {}
            self._attended = {}
            self._connected = {}
        for start, proven_ms in tuple(self._proven_ms.items()):
            if mono_ms - proven_ms >= ABSENCE_MS:
                self._reference = max(self._reference, start)
                del self._proven_ms[start]
        addresses = entered.document.addresses
        absent = {one for one in addresses if self._attended.get(one, 0) < self._reference}
        for address, member in zip(addresses, entered.document.members, strict=True):
            # A member with a newer connection may have restarted, and cannot vote yet (VOTE-5).
            if mono_ms - self._opened_ms.get(member.peer_id, mono_ms) >= DUPLICATE_DETECTION_MS:
                self._connected[address] = entered.start
            elif self._connected.get(address, -1) >= self._reference:
                absent.add(address)
        return frozenset(absent)
