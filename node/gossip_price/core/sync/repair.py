"""Repair: scheduling requests for the open reports and signatures that gossip lost.

Repair only pulls (docs/decisions/0005). A heartbeat advertises a peer's open reports and their
signers, and a vote implies that the voter has the report. Requests to a peer that fails to deliver
what it advertised back off exponentially (REQ-4 to REQ-6). This module handles only ids, signer
bitmaps and times; `reqresp` validates the responses.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Mapping
from typing import Final, NamedTuple

from gossip_price.core.limits import (
    HEARTBEAT_MS,
    OPEN_IDS_MAX,
    REPAIR_BACKOFF_MAX_MS,
    REPAIR_HEDGE_MS,
    REPAIR_REQUESTS_MAX,
    REPAIR_RETRY_MS,
)

FindMissing = Callable[[bytes, int], int]
"""Maps (report id, advertised signer bitmap) to the signers that this node still needs."""

#: Delay between a peer's response and the next request to it.
_NEXT_MS: Final = 100


class _Attempt(NamedTuple):
    """A request for one report, with the signers that the peer advertised and the time sent."""

    id: bytes
    bits: int
    sent_ms: int


class _Holder:
    """Repair state for a peer that has advertised data that this node lacked."""

    __slots__ = ("attempts", "claims", "due_ms", "failures", "ready_ms")

    def __init__(self) -> None:
        #: The advertised signer bitmaps, keyed by report id.
        self.claims: Mapping[bytes, int] = {}
        #: When to check the claims next, or None if no check is scheduled.
        self.due_ms: int | None = None
        #: Recently completed requests, keyed by report id.
        self.attempts: dict[bytes, _Attempt] = {}
        #: End of the backoff: no request is sent before this time.
        self.ready_ms = 0
        self.failures = 0


class Repair:
    """Decides which open report to request from which peer, and when.

    Peers are identified by libp2p peer ID. All times are monotonic.
    """

    def __init__(self) -> None:
        self._holders: dict[str, _Holder] = {}
        #: The in-flight request to each peer.
        self._in_flight: dict[str, _Attempt] = {}

    def add_claims(self, peer: str, claims: Mapping[bytes, int], due_ms: int) -> None:
        """Record signatures that a peer advertised and this node lacks, to request at `due_ms`.

        Gossip usually delivers them before then. Pending claims are merged with the new ones and
        are not postponed, because a heartbeat may be older than a vote that arrived with it.
        """
        holder = self._holders.setdefault(peer, _Holder())
        is_in_flight = peer in self._in_flight
        if is_in_flight or holder.due_ms is not None:
            both = {**holder.claims, **claims}
            claims = both if len(both) <= OPEN_IDS_MAX else claims
        holder.claims = claims
        if not is_in_flight:
            due_ms = due_ms if holder.due_ms is None else min(due_ms, holder.due_ms)
            holder.due_ms = max(due_ms, holder.ready_ms)

    def take_request(
        self, find_missing: FindMissing, mono_ms: int, busy: Container[str] = ()
    ) -> tuple[str, bytes] | None:
        """Return the next due (peer, report id) to request, or None.

        Each request is for one report, because a report with many pairs can fill a response. Peers
        in `busy`, which have another request in flight, are postponed.
        """
        if len(self._in_flight) >= REPAIR_REQUESTS_MAX:
            return None
        for peer, holder in self._holders.items():
            if holder.due_ms is None or holder.due_ms > mono_ms:
                continue
            if peer in busy:
                holder.due_ms = mono_ms + _NEXT_MS
                continue
            holder.due_ms = None
            attempt = self._choose(holder, find_missing, mono_ms)
            if attempt is not None:
                # Move the peer to the end, so that requests rotate among the peers.
                self._holders[peer] = self._holders.pop(peer)
                self._in_flight[peer] = attempt
                return peer, attempt.id
        return None

    def _choose(self, holder: _Holder, find_missing: FindMissing, mono_ms: int) -> _Attempt | None:
        """Choose a report to request from this peer, or return None and reschedule if needed."""
        sent_ms = {attempt.id: attempt.sent_ms for attempt in self._in_flight.values()}
        for id_, bits in holder.claims.items():
            before = holder.attempts.get(id_)
            if before and not bits & ~before.bits and mono_ms < before.sent_ms + REPAIR_RETRY_MS:
                continue
            if not find_missing(id_, bits):
                continue
            others_ms = sent_ms.get(id_, -REPAIR_HEDGE_MS) + REPAIR_HEDGE_MS
            if mono_ms >= others_ms:
                return _Attempt(id_, bits, mono_ms)
            holder.due_ms = min(others_ms, holder.due_ms or others_ms)
        return None

    def has_request_in_flight(self, peer: str) -> bool:
        """Return whether a repair request to this peer is in flight."""
        return peer in self._in_flight

    def handle_response(self, peer: str, bits: int, mono_ms: int) -> None:
        """Handle a response whose report has the signer bitmap `bits`, or 0 if it had no report.

        The peer is backed off unless it delivered every signature that it advertised.
        """
        attempt = self._in_flight.pop(peer)
        holder = self._holders[peer]
        holder.attempts = {
            id_: one
            for id_, one in holder.attempts.items()
            if mono_ms < one.sent_ms + REPAIR_RETRY_MS
        }
        holder.attempts[attempt.id] = attempt
        if attempt.bits & ~bits:
            self._back_off(holder, mono_ms)
        else:
            holder.failures = 0
            holder.due_ms = mono_ms + _NEXT_MS

    def take_failure(self, peer: str, mono_ms: int, *, is_peer_fault: bool) -> None:
        """Handle a failed request. If `is_peer_fault`, the peer is at fault and is backed off."""
        del self._in_flight[peer]
        holder = self._holders[peer]
        # The peer's next heartbeat will advertise its reports again.
        holder.claims = {}
        if is_peer_fault:
            self._back_off(holder, mono_ms)

    def _back_off(self, holder: _Holder, mono_ms: int) -> None:
        holder.claims = {}
        holder.ready_ms = mono_ms + min(
            REPAIR_BACKOFF_MAX_MS, HEARTBEAT_MS << min(holder.failures, 9)
        )
        holder.failures += 1

    def get_deadline_ms(self) -> int | None:
        """Return when the next peer's claims are due, or None if no request can be scheduled."""
        if len(self._in_flight) >= REPAIR_REQUESTS_MAX:
            return None
        due = [holder.due_ms for holder in self._holders.values() if holder.due_ms is not None]
        return min(due, default=None)

    def forget_all_but(self, peers: frozenset[str]) -> None:
        """Drop the state of peers that are not in `peers` and have no request in flight."""
        for peer in self._holders.keys() - peers - self._in_flight.keys():
            del self._holders[peer]
