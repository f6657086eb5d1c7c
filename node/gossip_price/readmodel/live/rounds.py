"""A bounded in-memory record of recent rounds: observations, signatures and outcomes."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Final

from gossip_price.core.rounds import compute_close_ms
from gossip_price.formats.responses.rounds import RoundState
from gossip_price.network.document import Document
from gossip_price.proofs.types import PRICE_BYTES

#: Maximum rounds kept: two hours at a 15 s interval, or three days at 10 minutes.
ROUNDS_MAX: Final = 512
#: Maximum prices kept across all rounds (24 MB at 12 bytes each). That is about 512 rounds of 4
#: members and 780 pairs, or 40 rounds of the largest network.
PRICES_MAX: Final = 2_000_000
#: Maximum reports kept per round. A round normally has one, or a few if the vote was split.
REPORTS_MAX: Final = 16


@dataclass
class ReportSeen:
    """The progress of one report. Times are Unix milliseconds on this node's clock.

    `prices` are packed. `receipts` lists the members that claim to have stored the report. Their
    claims are not checked against the database here.
    """

    id: bytes
    prices: bytes = b""
    proposer: bytes = b""
    signers: dict[bytes, None] = field(default_factory=dict)
    receipts: dict[bytes, None] = field(default_factory=dict)
    last_signed_ms: int | None = None
    proven_ms: int | None = None
    settled_ms: int | None = None
    stored_ms: int | None = None

    def compute_settles_ms(self, document: Document) -> int | None:
        """Return when the report settles if no more signatures arrive, or None if unproven."""
        if self.proven_ms is None:
            return None
        signed_ms = self.proven_ms if self.last_signed_ms is None else self.last_signed_ms
        return min(signed_ms + document.settle * 1000, self.proven_ms + document.settle_cap * 1000)


@dataclass
class RoundSeen:
    """The progress of one round. `observations` has each member's packed prices in pair order."""

    document: Document
    start: int
    observations: dict[bytes, bytes] = field(default_factory=dict)
    reports: dict[bytes, ReportSeen] = field(default_factory=dict)
    lost_reason: str | None = None

    def get_state(self, now_ms: int) -> RoundState:
        """Return the round's state: observing, signing, proven, settled, stored or lost."""
        reports = self.reports.values()
        if any(one.stored_ms is not None for one in reports):
            return "stored"
        if any(one.settled_ms is not None for one in reports):
            return "settled"
        if any(one.proven_ms is not None for one in reports):
            return "proven"
        # The state machine reports a round as lost only if it took part from the start.
        if self.lost_reason is not None or now_ms >= compute_close_ms(self.document, self.start):
            return "lost"
        return "signing" if reports else "observing"


class RoundBook:
    """A bounded collection of the most recent rounds, keyed by start time."""

    def __init__(self, rounds_max: int = ROUNDS_MAX, prices_max: int = PRICES_MAX) -> None:
        self._rounds_max = rounds_max
        self._prices_max = prices_max
        self._rounds: dict[int, RoundSeen] = {}

    def find(self, start: int) -> RoundSeen | None:
        """Return the round that starts at `start`, or None if it is not kept."""
        return self._rounds.get(start)

    def add(self, document: Document, start: int) -> RoundSeen | None:
        """Return the round that starts at `start`, creating it and evicting old ones as needed.

        Returns None if the collection is full and the round is older than all kept rounds.
        """
        if start not in self._rounds:
            prices = len(document.pairs) * (len(document.members) + 1)
            capacity = max(1, min(self._rounds_max, self._prices_max // prices))
            while len(self._rounds) >= capacity:
                oldest = min(self._rounds)
                if start < oldest:
                    return None
                del self._rounds[oldest]
            self._rounds[start] = RoundSeen(document, start)
        return self._rounds[start]

    def drop_after(self, last: int) -> None:
        """Drop the rounds that start after `last`."""
        self._rounds = {start: seen for start, seen in self._rounds.items() if start <= last}

    def __iter__(self) -> Iterator[RoundSeen]:
        """Iterate over the rounds, newest first."""
        return iter([self._rounds[start] for start in sorted(self._rounds, reverse=True)])


def get_price(packed: bytes, index: int) -> int:
    """Return the price at pair `index` in packed prices, or 0 if there is none."""
    return int.from_bytes(packed[index * PRICE_BYTES : (index + 1) * PRICE_BYTES], "big")
