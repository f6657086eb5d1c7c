"""Immutable configuration of the libp2p transport, built by the runtime from the node's
settings.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True)
class Tuning:
    """Intervals, timeouts and limits of the transport. Fields ending in `_s` are in seconds."""

    #: Minimum wait of the dial loop for a backoff to expire. A peer change wakes the loop after a
    #: tenth of this.
    tick_s: float = 1.0
    #: Timeout for a dial, including the handshake.
    dial_timeout_s: float = 8.0
    #: The node dials until this many peers are connected. That fully connects a typical network, so
    #: no message needs forwarding, and is enough for a larger one.
    connections_wanted: int = 32
    #: Maximum dial backoff for an ordinary peer. A new address resets the backoff.
    backoff_max_s: float = 60.0
    #: Maximum dial backoff for a bootstrap node. It is short so that isolated nodes reconnect soon
    #: after the bootstrap node restarts.
    bootstrap_backoff_max_s: float = 5.0
    #: Each connection is checked at this interval and pinged if it was idle. It is closed after
    #: `ping_strikes` consecutive unanswered pings.
    ping_interval_s: float = 5.0
    ping_strikes: int = 2
    #: The node announces its addresses periodically, and within `announce_soon_s` of a change in
    #: its addresses or direct peers.
    announce_interval_s: float = 60.0
    announce_soon_s: float = 2.0
    #: Interval of DHT lookups while members are missing. It doubles up to the maximum while the
    #: same members stay missing.
    lookup_interval_s: float = 5.0
    lookup_interval_max_s: float = 300.0
    #: Minimum interval between calls to the `learned` callback with a changed peer store.
    learned_interval_s: float = 5.0
    #: Duration of the ban on a penalized peer.
    ban_s: float = 300.0
    #: Timeout for the connection upgrade: the security handshake and multiplexer negotiation.
    upgrade_timeout_s: float = 5.0
    #: Maximum pending inbound handshakes, per IP address and in total. The oldest is evicted.
    pending_per_ip: int = 32
    pending_total: int = 512
    #: Non-members are refused once this many peers, or this many non-members, are connected.
    connections_max: int = 256
    non_members_max: int = 96


@dataclass(frozen=True)
class LibP2pConfig:
    """The identity, addresses and admission rules of one node in one network."""

    identity_secret: bytes = field(repr=False)
    """The 32-byte secp256k1 private key of the libp2p identity, distinct from the signing key."""
    listen: tuple[str, ...]
    """Multiaddresses to listen on, such as `/ip4/0.0.0.0/tcp/4001`. Port 0 picks a free port."""
    network_id: bytes
    """The 32-byte id in topic and protocol names, which keeps networks separate."""
    bootstrap: tuple[str, ...] = ()
    """Multiaddresses of bootstrap nodes, with `/p2p/` ids. They are admitted like members."""
    announce: tuple[str, ...] = ()
    """Addresses that peers should dial. If empty, they are derived from `listen`."""
    open_access: bool = False
    """Whether to admit any peer. If False, only `allowed` and the bootstrap nodes may connect."""
    allowed: frozenset[str] = frozenset()
    """Peer IDs of the members at startup. `LibP2pTransport.admit` replaces them."""
    is_bootstrap: bool = False
    """Whether this is a bootstrap node, which serves discovery but relays no oracle messages."""
    known_peers: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The persisted peer store: addresses by peer ID, in order of preference."""
    tuning: Tuning = Tuning()

    def __post_init__(self) -> None:
        if len(self.identity_secret) != 32:
            raise ValueError(
                f"identity_secret must be a 32-byte secp256k1 key, got {len(self.identity_secret)} "
                "bytes"
            )
        if len(self.network_id) != 32:
            raise ValueError(f"network_id must be 32 bytes, got {len(self.network_id)}")
        if not self.listen:
            raise ValueError("listen must contain an address, such as /ip4/0.0.0.0/tcp/4001")
