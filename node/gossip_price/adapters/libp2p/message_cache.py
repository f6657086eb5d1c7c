"""The state behind IHAVE and IWANT: recent messages, and the ids that this node has requested.

Both transports use it. Ids beyond a limit are ignored, because a conforming peer may send them.
"""

from __future__ import annotations

import time
from collections import OrderedDict
from collections.abc import Container, Hashable, Iterable, Iterator
from dataclasses import dataclass
from itertools import chain, islice
from typing import Any, Final

from gossip_price.adapters.libp2p.gossip_rules import METADATA_BYTES_MAX, SEEN_MAX

#: Lifetime and capacity of the message cache.
CACHE_S: Final = 6.0
CACHE_BYTES_MAX: Final = 16 * 1024 * 1024
#: A new subscriber receives this node's own messages of this period.
REPLAY_S: Final = 5.0
#: The delay before a message is advertised, and the period of `REQUESTS_PER_ID`.
IHAVE_INTERVAL_S: Final = 1.0
#: An id is requested from this many peers, so that two Byzantine peers cannot withhold a message by
#: advertising it first.
REQUESTS_PER_ID: Final = 3
#: Maximum ids in an IHAVE or IWANT that this node sends. It also limits the messages processed per
#: frame, so that a complete response to an IWANT fits.
IDS_MAX: Final = 512
#: Maximum ids read from the IHAVEs, and from the IWANTs, of one frame. This is the default limit of
#: the Go and JavaScript implementations.
IDS_READ_MAX: Final = 5000
#: Longer ids are not requested. The id of a valid message has at most 47 bytes.
_ID_BYTES_MAX: Final = 64


@dataclass(eq=False, slots=True)
class CachedMessage:
    """A validated message that peers can request."""

    at_s: float
    id: bytes
    topic: str
    author: str
    message: Any
    size: int
    is_advertised: bool = False
    #: Peers that have already received the message through IWANT. Each gets it only once.
    served_to: frozenset[Hashable] = frozenset()


class MessageCache:
    """Holds recent messages for IWANT responses, and chooses which advertised ids to request."""

    def __init__(self) -> None:
        self._messages: OrderedDict[bytes, CachedMessage] = OrderedDict()
        self._bytes = 0
        #: For each requested id, the time of the first request and the peers that were asked.
        self._requested: dict[bytes, tuple[float, tuple[str, ...]]] = {}

    def add(self, id_: bytes, topic: str, author: str, message: Any) -> None:
        """Add a message, and evict those beyond the lifetime or capacity."""
        if id_ in self._messages:
            return  # A flood can evict an id from the seen cache while its message is still here.
        now_s = time.monotonic()
        size = len(message.data) + METADATA_BYTES_MAX
        self._messages[id_] = CachedMessage(now_s, id_, topic, author, message, size)
        self._bytes += size
        while (
            self._bytes > CACHE_BYTES_MAX
            or next(iter(self._messages.values())).at_s < now_s - CACHE_S
        ):
            self._bytes -= self._messages.popitem(last=False)[1].size

    def list_recent(self, age_s: float) -> list[CachedMessage]:
        """Return the messages added in the last `age_s` seconds, oldest first."""
        since_s = time.monotonic() - age_s
        return [cached for cached in self._messages.values() if cached.at_s >= since_s]

    def serve(self, peer: Hashable, iwants: Iterable[Any]) -> Iterator[Any]:
        """Yield the cached messages that a frame's IWANTs name and `peer` has not yet requested."""
        for id_ in _read_ids(iwants):
            cached = self._messages.get(id_)
            if cached is not None and peer not in cached.served_to:
                cached.served_to |= {peer}
                yield cached.message

    def request(self, peer: str, ihaves: Iterable[Any], seen: Container[bytes]) -> list[bytes]:
        """Return the unseen ids of a frame's IHAVEs to request from `peer`, and record that."""
        if len(self._requested) > SEEN_MAX:
            self._requested.clear()
        unseen = (id_ for id_ in _read_ids(ihaves) if id_ not in seen and len(id_) <= _ID_BYTES_MAX)
        return list(islice((id_ for id_ in unseen if self._begin_request(id_, peer)), IDS_MAX))

    def _begin_request(self, id_: bytes, peer: str) -> bool:
        now_s = time.monotonic()
        since_s, asked = self._requested.get(id_, (now_s, ()))
        if since_s < now_s - IHAVE_INTERVAL_S:
            since_s = now_s
            asked = ()
        if peer in asked or len(asked) >= REQUESTS_PER_ID:
            return False
        self._requested[id_] = since_s, (*asked, peer)
        return True

    def finish_request(self, id_: bytes) -> bool:
        """Forget the request for a message that has arrived, and return whether there was one."""
        return self._requested.pop(id_, None) is not None


def _read_ids(lists: Iterable[Any]) -> Iterator[bytes]:
    ids = chain.from_iterable(each.messageIDs[:IDS_READ_MAX] for each in lists)
    return islice(ids, IDS_READ_MAX)
