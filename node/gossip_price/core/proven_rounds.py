"""The rounds that a node knows to have a proven report, and must not repeat (VOTE-12).

They come from its journal and its peers, and from the database, which is all that a restored
network has left.
"""

from __future__ import annotations

from typing import Final

from gossip_price.core import events as ev
from gossip_price.core.round_clock import RoundClock
from gossip_price.core.storage.audit.rules import is_proven_digest, is_proven_packed
from gossip_price.network.document import DAY_S

#: Four times the journal's retention. A day takes 11 KB.
DAYS_MAX: Final = 28


class ProvenRounds:
    """A set of rounds, as a bitmap for each of the days nearest to the current round."""

    def __init__(self, clock: RoundClock) -> None:
        self._clock = clock
        self._days: dict[int, bytearray] = {}

    def __contains__(self, round_: int) -> bool:
        day, second = divmod(round_, DAY_S)
        return day in self._days and bool(self._days[day][second // 8] >> second % 8 & 1)

    def add(self, round_: int) -> None:
        """Add a round, and forget the most distant day if there are too many."""
        day, second = divmod(round_, DAY_S)
        if day not in self._days:
            self._days[day] = bytearray(DAY_S // 8)
        self._days[day][second // 8] |= 1 << second % 8
        if len(self._days) > DAYS_MAX:
            today = self._clock.highest // DAY_S
            del self._days[max(self._days, key=lambda one: abs(one - today))]

    def add_stored(self, read: ev.DigestsRead | ev.RowsRead) -> None:
        """Add the rounds that an audit's read proves. Known ones are not verified again."""
        chain = self._clock.chain
        protocols = self._clock.protocols
        for digest in read.digests if isinstance(read, ev.DigestsRead) else ():
            if digest.round not in self and is_proven_digest(digest, chain, protocols):
                self.add(digest.round)
        for found in read.packed:
            if found.report.round not in self and is_proven_packed(found, chain, protocols):
                self.add(found.report.round)
