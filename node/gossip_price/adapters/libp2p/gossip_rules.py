"""Signing and validation of pubsub messages: sizes, signatures, duplicates, replays and rates.

These rules do no I/O and do not depend on a router, so both transports apply the same ones.
Signatures follow the `StrictSign` policy of libp2p's pubsub specification.
"""

from __future__ import annotations

import logging
import time
from collections import OrderedDict
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from gossip_price.adapters.libp2p.counters import Counters
from gossip_price.adapters.libp2p.identity import Identity, format_peer_id, verify_signature
from gossip_price.adapters.libp2p.schemas import PubsubMessage
from gossip_price.adapters.rate_limiter import LeakyBucket
from gossip_price.core.limits import MESSAGE_BYTES_MAX

log = logging.getLogger(__name__)

PROTOCOLS: Final = ("/meshsub/1.1.0", "/meshsub/1.0.0")
_SIGNATURE_PREFIX: Final = b"libp2p-pubsub:"
_SEQNO_BYTES: Final = 8
#: Size limit for a message's author, sequence number, topic, signature and key. Ours take about 250
#: bytes.
METADATA_BYTES_MAX: Final = 1024
#: The largest RPC frame that is parsed whole. It is 1 MiB, the most that go-libp2p sends.
FRAME_BYTES_MAX: Final = MESSAGE_BYTES_MAX + 64 * 1024
#: Rate limit per author, including forwarded messages. The burst covers a startup or a healed
#: partition, and the rate is per second. An honest member of a busy network sends one or two
#: messages a second.
AUTHOR_BURST: Final = 1024
AUTHOR_RATE: Final = 16
AUTHORS_MAX: Final = 1024
#: Lifetime and capacity of the seen cache, which holds message ids for deduplication.
SEEN_S: Final = 120.0
SEEN_MAX: Final = 16_384
#: Sequence numbers are timestamps. A forwarded message that is this much older than its author's
#: newest is ignored as a replay.
REPLAY_WINDOW_NS: Final = 60 * 10**9


@dataclass(frozen=True)
class Topic:
    """A topic's validator and delivery callback. Both take the author's peer ID and the data."""

    admit: Callable[[str, bytes], bool]
    deliver: Callable[[str, bytes], None]


@dataclass(eq=False, slots=True)
class _Author:
    """The newest sequence number and the rate limit of an author, which need not be connected."""

    newest: int = 0
    rate_limiter: LeakyBucket = field(
        default_factory=lambda: LeakyBucket(AUTHOR_RATE, AUTHOR_BURST)
    )


class MessageRules:
    """Signs this node's messages, and decides which received messages are delivered."""

    def __init__(self, identity: Identity, topics: Mapping[str, Topic], counters: Counters) -> None:
        self._identity = identity
        self._topics = topics
        self._counters = counters
        self._seqno = 0
        self._authors: OrderedDict[str, _Author] = OrderedDict()
        #: The time at which each recent message id was first received or published.
        self.seen: OrderedDict[bytes, float] = OrderedDict()

    def sign(self, topic: str, data: bytes) -> Any:
        """Return a new signed message from this node, and mark it as seen."""
        # A timestamp as the sequence number stays unique across a quick restart and exposes
        # replays.
        self._seqno = max(self._seqno + 1, time.time_ns())
        message = PubsubMessage(
            from_id=self._identity.id,
            data=data,
            seqno=self._seqno.to_bytes(_SEQNO_BYTES, "big"),
            topicIDs=[topic],
        )
        message.signature = self._identity.sign(_SIGNATURE_PREFIX + message.SerializeToString())
        self.mark_seen(compute_message_id(message))
        return message

    def validate(self, message: Any, forwarder: str) -> str | None:
        """Return the author of a message to deliver and forward, or None to drop the message.

        `forwarder` is the peer ID of the connection on which it arrived. An invalid message is
        counted but not penalized, because the forwarder may not be at fault.
        """
        try:
            author = self._authenticate(message, forwarder)
        except ValueError as error:
            self._counters.malformed += 1
            log.debug("rejected a message received from %s: %s", forwarder, error)
            return None
        if author is None:
            return None
        try:
            return author if self._topics[message.topicIDs[0]].admit(author, message.data) else None
        except Exception:  # A bug in the validator drops only this message.
            log.exception("validator_failed")
            self._counters.validator_errors += 1
            return None

    def _authenticate(self, message: Any, forwarder: str) -> str | None:
        """Return the author, or None to ignore the message. Raises ValueError to reject it."""
        # [ignore] The message was already received or published here. An unseen message with this
        # node's own peer ID passes, because it comes from a duplicate instance.
        from_id = message.from_id
        seqno = message.seqno
        id_ = from_id + seqno
        if id_ in self.seen:
            return None
        # [reject] The data is too large, or the author or a forwarder padded the metadata.
        size = len(message.data)
        metadata = message.ByteSize() - size
        if size > MESSAGE_BYTES_MAX or metadata > METADATA_BYTES_MAX:
            raise ValueError(f"oversized message: {size} bytes of data, {metadata} of metadata")
        # [reject] The author's peer ID does not contain a supported public key.
        author = format_peer_id(from_id)
        # [reject] The sequence number is not a 64-bit integer.
        if len(seqno) != _SEQNO_BYTES:
            raise ValueError(f"sequence number has {len(seqno)} bytes instead of {_SEQNO_BYTES}")
        # [reject] The message does not name exactly one topic to which this node subscribes.
        topics = message.topicIDs
        if len(topics) != 1 or topics[0] not in self._topics:
            raise ValueError("message does not name exactly one subscribed topic")
        # [reject] The signature is missing or invalid, even on the author's own connection.
        _verify_message(message)
        # [ignore] A forwarded message is a replay. Direct messages are exempt, because the author's
        # clock may have been set back.
        known = self._get_author(author)
        number = int.from_bytes(seqno, "big")
        is_direct = author == forwarder
        if not is_direct and number + REPLAY_WINDOW_NS < known.newest:
            return None
        known.newest = number if is_direct else max(number, known.newest)
        # [ignore] The author exceeded its rate limit.
        if not known.rate_limiter.take(1):
            self._counters.excess += 1
            return None
        self.mark_seen(id_)
        return author

    def _get_author(self, name: str) -> _Author:
        author = self._authors.get(name)
        if author is None:
            author = self._authors[name] = _Author()
            if len(self._authors) > AUTHORS_MAX:
                self._authors.popitem(last=False)
        self._authors.move_to_end(name)
        return author

    def mark_seen(self, id_: bytes) -> None:
        """Record a message id, and forget those beyond the lifetime or capacity."""
        now_s = self.seen[id_] = time.monotonic()
        while len(self.seen) > SEEN_MAX or next(iter(self.seen.values())) < now_s - SEEN_S:
            self.seen.popitem(last=False)


def compute_message_id(message: Any) -> bytes:
    """Return libp2p's default message id: the binary peer ID, then the sequence number."""
    id_: bytes = message.from_id + message.seqno
    return id_


def _verify_message(message: Any) -> None:
    """Raise ValueError unless the message has a valid signature from its author.

    The signature covers every other field except `key`, including unknown fields. A forwarder
    therefore cannot add anything for which the next peer would penalize this node.
    """
    from_id = message.from_id
    signed = PubsubMessage()
    signed.CopyFrom(message)
    signed.ClearField("signature")
    if signed.HasField("key"):
        if signed.key != from_id[2:]:
            raise ValueError("the attached public key does not match the author's peer ID")
        signed.ClearField("key")
    verify_signature(from_id, message.signature, _SIGNATURE_PREFIX + signed.SerializeToString())
