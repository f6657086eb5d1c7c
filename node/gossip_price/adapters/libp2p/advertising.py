"""Decides when this node advertises its cached messages with IHAVE, and to which peers.

Each message is advertised once to a random sample of subscribers, in case an author's link is dead
or the author sent to only some peers. Subscribers that are known to lack a link to the author, or
that have left the mesh, get the id every second for three seconds.
"""

from __future__ import annotations

import random
import time
from collections.abc import Callable, Container, Iterable
from typing import Any, Final

from gossip_price.adapters.libp2p.forwarding import Plan
from gossip_price.adapters.libp2p.message_cache import (
    CACHE_S,
    IDS_MAX,
    IHAVE_INTERVAL_S,
    MessageCache,
)
from gossip_price.adapters.libp2p.schemas import PubsubFrame

#: The size of the sample (GossipSub's `D_lazy`). If the other nodes have a message, a node that
#: lacks it is in none of their samples with a probability below 0.25%.
IHAVE_PEERS: Final = 6
#: How long a message is advertised to the peers that may lack it.
IHAVE_WINDOW_S: Final = 3.0
#: How long one author's messages may wait to share an IHAVE with others, because each IHAVE wakes
#: its recipients. A round is not delayed this long, since it has several authors.
IHAVE_LINGER_S: Final = 4.0


class Advertiser:
    """Builds the IHAVE frames of one node. The caller sends them at the monotonic time `due_s`."""

    def __init__(
        self,
        cache: MessageCache,
        *,
        plan: Callable[[str, str], Plan],
        get_subscribers: Callable[[str], Iterable[str]],
        unsampled: Container[str] = (),
    ) -> None:
        """Create an advertiser that calls `plan(author, topic)` and `get_subscribers(topic)`.

        The topics in `unsampled` are advertised only to peers that are known to lack a link. This
        suits messages that their authors repeat anyway.
        """
        self._unsampled = unsampled
        self._cache = cache
        self._plan = plan
        self._get_subscribers = get_subscribers
        self._first_author: str | None = None
        self.due_s: float | None = None

    def add(self, author: str, topic: str) -> bool:
        """Schedule the IHAVE for a newly cached message, and return whether `due_s` changed."""
        is_needed = bool(self._plan(author, topic).advertise)
        if topic in self._unsampled and not is_needed:
            return False
        self._first_author = self._first_author or author
        can_linger = author == self._first_author and not is_needed
        due_s = time.monotonic() + (IHAVE_LINGER_S if can_linger else IHAVE_INTERVAL_S)
        if self.due_s is not None and self.due_s <= due_s:
            return False
        self.due_s = due_s
        return True

    def take(self) -> list[tuple[set[str], Any]]:
        """Return the recipients and the RPC frame of each topic's IHAVE, and update `due_s`."""
        now_s = time.monotonic()
        self.due_s = self._first_author = None
        recent = [
            cached
            for cached in self._cache.list_recent(CACHE_S)
            if not cached.is_advertised or cached.at_s >= now_s - IHAVE_WINDOW_S
        ]
        frames = []
        for topic in {cached.topic for cached in recent}:
            messages = [cached for cached in recent if cached.topic == topic]
            authors = {cached.author for cached in messages}
            recipients = {name for each in authors for name in self._plan(each, topic).advertise}
            if recipients:
                self.due_s = now_s + IHAVE_INTERVAL_S
            if topic not in self._unsampled and not messages[-1].is_advertised:
                subscribers = list(self._get_subscribers(topic))
                recipients.update(random.sample(subscribers, min(IHAVE_PEERS, len(subscribers))))
            for cached in messages:
                cached.is_advertised = True
            frame = PubsubFrame()
            ids = [cached.id for cached in messages[-IDS_MAX:]]
            frame.control.ihave.add(topicID=topic, messageIDs=ids)
            frames.append((recipients, frame))
        return frames
