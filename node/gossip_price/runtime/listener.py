"""The parts in which a node without a signing key differs from a member."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence

from gossip_price.core.heartbeats import compute_quiet_interval_ms
from gossip_price.core.limits import HEARTBEAT_MISSED
from gossip_price.network.epochs import EpochChain
from gossip_price.pricing.reasons import Reason
from gossip_price.proofs.types import Now, SourcePrice


class NoSources:
    """The `PriceSource` of a node that never observes, so it needs no settings or connections."""

    async def observe(
        self, pairs: Sequence[str], deadline_s: float, last_s: float, max_deviation_bp: int
    ) -> tuple[SourcePrice, ...]:
        """Return a failure for each pair, without waiting."""
        del deadline_s, last_s, max_deviation_bp
        return tuple(SourcePrice(pair, 0, reason=Reason.NO_SOURCE) for pair in pairs)


class Reception:
    """Tells whether the members' messages reach a listener, which decides its readiness.

    One member is enough, so that listeners keep serving while the network has no quorum. Other
    peers do not count: listeners that are cut off together still have each other.
    """

    def __init__(
        self,
        get_chain: Callable[[], EpochChain],
        get_peers: Callable[[], Collection[str]],
        now: Callable[[], Now],
    ) -> None:
        self._get_chain = get_chain
        self._get_peers = get_peers
        self._now = now
        #: The monotonic time of the latest message from a member.
        self._received_ms: int | None = None

    def watch(self, deliver: Callable[[str, bytes], None]) -> Callable[[str, bytes], None]:
        """Wrap the transport's callback for gossip, which takes a message's author and data."""

        def record(author: str, data: bytes) -> None:
            now = self._now()
            if self._is_member(author, now):
                self._received_ms = now.mono_ms
            deliver(author, data)

        return record

    def find_problem(self) -> str | None:
        """Return why this node is not receiving from the members, or None."""
        now = self._now()
        if not any(self._is_member(peer, now) for peer in self._get_peers()):
            return (
                "not connected to any member; check that the members admit this peer ID as a"
                " listener"
            )
        if self._received_ms is None:
            return "no message from a member has arrived yet"
        members = len(self._get_chain().get_current(now.wall_ms // 1000).members)
        silent_ms = now.mono_ms - self._received_ms
        if silent_ms > HEARTBEAT_MISSED * compute_quiet_interval_ms(members):
            return f"no message from a member has arrived for {silent_ms // 1000} s"
        return None

    def _is_member(self, peer: str, now: Now) -> bool:
        return self._get_chain().find_peer_address(peer, now.wall_ms // 1000) is not None
