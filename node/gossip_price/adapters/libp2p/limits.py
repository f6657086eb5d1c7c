"""The limits, errors and DHT protocol id that both libp2p implementations share."""

from __future__ import annotations

from typing import Final


class ProtocolError(ConnectionError):
    """The remote peer violated a wire protocol."""


class UnsupportedProtocolError(ConnectionError):
    """The peer supports none of the proposed protocols."""


class WrongPeerError(ConnectionError):
    """The node at a dialed address has another peer ID than the expected one."""


class NotAdmittedError(ConnectionError):
    """The dialed peer disconnected once it knew this node's peer ID, which is how it refuses."""


# --- connections ----------------------------------------------------------------------------------

#: Time allowed at shutdown for connections to flush their write buffers.
CLOSE_TIMEOUT_S: Final = 0.5
#: Two peers that dial each other simultaneously get two connections. Beyond that the oldest is
#: closed, because a peer that reconnects may leave dead connections behind.
CONNECTIONS_PER_PEER_MAX: Final = 2
#: Rate limit for inbound handshakes per IP address. The burst lets a whole network start behind one
#: address, and the rate is per second. A handshake costs about 3 ms, even if the peer is refused.
HANDSHAKES_BURST: Final = 512
HANDSHAKES_RATE: Final = 4
#: Before the multiplexer is attached, the size of one socket read and the buffered amount at which
#: reading pauses. A multistream-select message takes at most 1 KiB, and a handshake message a few
#: hundred bytes.
UNAUTHENTICATED_BYTES_MAX: Final = 8 * 1024
#: Limit of the socket's write buffer. It holds several of the largest messages.
UNSENT_MAX: Final = 8 * 1024 * 1024
#: CPU time limit per member, across its connections: a burst in seconds and a sustained
#: fraction of one core. An honest member of a busy network uses about 0.1%.
MEMBER_CPU_BURST_S: Final = 1.0
MEMBER_CPU_SHARE: Final = 0.05
#: The same limit per non-member connection. A hundred of them together can use one core.
NON_MEMBER_CPU_BURST_S: Final = 0.25
NON_MEMBER_CPU_SHARE: Final = 0.01
PAUSE_MAX_S: Final = 5.0

# --- protocol negotiation -------------------------------------------------------------------------

#: Timeouts for negotiating a stream's protocol, and for an idle ping or DHT stream.
NEGOTIATION_S: Final = 5.0
IDLE_S: Final = 60.0
#: Maximum message length. The longest protocol id that this node uses has 41 characters.
LINE_BYTES_MAX: Final = 1024
#: Maximum number of protocols that a peer may propose before the negotiation fails. The
#: specification sets no limit, and other implementations propose up to about six.
PROPOSALS_MAX: Final = 32

# --- Yamux ----------------------------------------------------------------------------------------

#: Initial window: the bytes that either side may send on a stream before a window update.
WINDOW_BYTES: Final = 256 * 1024
#: Maximum unread bytes across a connection's streams. Two windows suffice, because every protocol
#: here either reads immediately or has one request in flight.
UNREAD_BYTES_MAX: Final = 2 * WINDOW_BYTES
#: Maximum concurrent inbound streams. A peer needs one for gossip and a few short-lived ones.
STREAMS_MAX: Final = 64
#: An active connection is pinged once in this many liveness checks, to update its round-trip time.
ACTIVE_PING_CHECKS: Final = 12
#: Time for the peer to close its side of a half-closed stream before the stream is reset.
HALF_CLOSE_TIMEOUT_S: Final = 5.0
#: Maximum bytes queued for one stream's send window. Further messages are dropped.
SEND_QUEUE_MAX: Final = 8 * 1024 * 1024

# --- DHT ------------------------------------------------------------------------------------------

#: Kademlia's replication parameter k (peers per response) and concurrency parameter alpha (peers
#: queried per lookup).
K_CLOSEST: Final = 20
ALPHA: Final = 3
DHT_TIMEOUT_S: Final = 5.0
#: Size limit of a request.
DHT_REQUEST_BYTES_MAX: Final = 32 * 1024
#: Size limit of a response. go-libp2p lists up to 21 peers with up to 8 KiB each.
DHT_RESPONSE_BYTES_MAX: Final = 192 * 1024
#: Entries read from a response: the closest servers, and the peer whose id is the key.
DHT_ENTRIES_MAX: Final = K_CLOSEST + 1


def make_dht_protocol_id(network_id: bytes) -> str:
    """Return a network's DHT protocol id, which separates it from other and public DHTs."""
    return f"/gossip-price/{network_id.hex()[:16]}/kad/1.0.0"
