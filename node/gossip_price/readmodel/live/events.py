"""A ring buffer of recent server-sent events, and its subscribers.

A subscriber has only a position in the buffer, so more subscribers need no more event memory. One
that falls behind by the whole buffer cannot continue. Events are serialised on first read, with the
price of the requested pair, because most nodes have no subscribers.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Sequence
from functools import lru_cache, partial
from typing import Any, Final, NamedTuple

import msgspec

from gossip_price.formats.responses.rounds import Event

#: Number of events kept for clients that reconnect. At 15 s per round, this covers half an hour
#: with 4 members (14 events a round) and four minutes with 64. At about 300 bytes per event plus 12
#: per price, it takes 0.6 MB for one pair and 3 MB for 200.
EVENTS_MAX: Final = 2_048
#: Maximum size of the prices that the events refer to, which the recent rounds share. It applies
#: from about 2,700 pairs with 4 members, and leaves 66 rounds of 6,000 pairs.
BYTES_MAX: Final = 24_000_000
#: Maximum concurrent subscribers, enough for one dashboard per member of the largest network. Each
#: needs a task and a connection. Further clients receive a 503.
SUBSCRIBERS_MAX: Final = 256


class TooManySubscribersError(Exception):
    """The event buffer already has SUBSCRIBERS_MAX subscribers."""


class _Event(NamedTuple):
    encode: Callable[..., bytes]
    pairs: Sequence[str]
    held_bytes: int
    round: int


class Subscriber:
    """A client's position in the event buffer, for one `pair` or for all pairs if it is None.

    Wait for `wakeup`, then call `take`.
    """

    def __init__(self, ring: EventRing, pair: str | None, after: int) -> None:
        self._ring = ring
        self._pair = pair
        self._after = after
        self.wakeup = asyncio.Event()
        if after < ring.last:
            self.wakeup.set()

    def take(self, count_max: int = EVENTS_MAX) -> bytes | None:
        """Return up to `count_max` unread events, or None if some were already dropped.

        `wakeup` stays set while more are unread.
        """
        last = min(self._ring.last, self._after + count_max)
        found = self._ring.read(self._pair, self._after, last)
        self._after = last
        if last == self._ring.last:
            self.wakeup.clear()
        return found


class EventRing:
    """A bounded buffer of server-sent events.

    Event IDs start with `boot_ms`, so that IDs issued by another process are recognised.
    """

    def __init__(self, boot_ms: int, *, size: int = EVENTS_MAX, bytes_max: int = BYTES_MAX) -> None:
        self._boot_ms = boot_ms
        self._size = size
        self._bytes_left = bytes_max
        self._events: deque[_Event] = deque()
        #: Caches serialised events by number and pair, since most subscribers want the same pair.
        self._encode_cached = lru_cache(maxsize=size)(self._encode_event)
        self._subscribers: set[Subscriber] = set()
        self.last = 0
        self.is_closed = False

    @property
    def last_id(self) -> str:
        """The ID of the latest event. A client sends it as `Last-Event-ID` to resume after it."""
        return f"{self._boot_ms}-{self.last}"

    @property
    def first(self) -> int:
        """The number of the oldest event in the buffer."""
        return self.last - len(self._events) + 1

    def append(
        self,
        name: str,
        describe: Callable[..., Event],
        *values: Any,
        pairs: Sequence[str] = ("",),
        held_bytes: int = 0,
        round_: int = 0,
    ) -> None:
        """Add an event and wake all subscribers.

        The event's data is computed later as `describe(pair, *values)`, so `values` must not be
        modified. A subscriber to all pairs receives the event once for each of `pairs`.
        `held_bytes` is the size of any large value that no earlier event refers to. `round_` is the
        round that the event is about, if any.
        """
        self.last += 1
        self._events.append(
            _Event(partial(_encode, name, describe, *values), pairs, held_bytes, round_)
        )
        self._bytes_left -= held_bytes
        while len(self._events) > self._size or self._bytes_left < 0:
            self._bytes_left += self._events.popleft().held_bytes
        for subscriber in self._subscribers:
            subscriber.wakeup.set()

    def drop_after(self, last: int) -> None:
        """Stop sending the buffered events about rounds after `last`. Their IDs stay valid."""
        self._events = deque(
            one._replace(pairs=()) if one.round > last else one for one in self._events
        )
        self._encode_cached.cache_clear()

    def encode(self, name: str, data: Event) -> bytes:
        """Serialise an event with the latest event's ID, without adding it to the buffer."""
        return _encode(name, lambda _pair: data, event_id=self.last_id, pair="")

    def parse_event_id(self, last_event_id: str) -> int | None:
        """Return the event number in `last_event_id`, or None if resuming there would miss events.

        Raises ValueError if the ID is malformed.
        """
        boot, dash, number = last_event_id.partition("-")
        digits = (boot + number).isascii() and boot.isdigit() and number.isdigit()
        if not dash or not digits or len(last_event_id) > 40:
            raise ValueError("expected <boot>-<number>, the ID of an earlier event")
        after = int(number)
        known = int(boot) == self._boot_ms and self.first - 1 <= after <= self.last
        return after if known else None

    def join(self, pair: str | None, after: int | None = None) -> Subscriber:
        """Add a subscriber for the events after number `after`, or for new events by default.

        Raises TooManySubscribersError.
        """
        if len(self._subscribers) >= SUBSCRIBERS_MAX:
            raise TooManySubscribersError(
                f"the limit of {SUBSCRIBERS_MAX} event streams is reached; retry later"
            )
        subscriber = Subscriber(self, pair, self.last if after is None else after)
        self._subscribers.add(subscriber)
        return subscriber

    def leave(self, subscriber: Subscriber) -> None:
        """Remove a subscriber."""
        self._subscribers.discard(subscriber)

    def read(self, pair: str | None, after: int, last: int) -> bytes | None:
        """Return the events after number `after` up to `last`, or None if some were dropped."""
        if after < self.first - 1:
            return None
        return b"".join(
            [self._encode_cached(number, pair) for number in range(after + 1, last + 1)]
        )

    def _encode_event(self, number: int, pair: str | None) -> bytes:
        encode, pairs, *_ = self._events[number - self.first]
        if not pairs:
            return b""
        *leading, last = pairs if pair is None else (pair,)
        # Only the last copy advances the id, so a client that resumes between two misses none.
        copies = [encode(event_id=f"{self._boot_ms}-{number - 1}", pair=one) for one in leading]
        return b"".join([*copies, encode(event_id=f"{self._boot_ms}-{number}", pair=last)])

    def close(self) -> None:
        """Mark the buffer as closed and wake all subscribers, so that their streams end."""
        self.is_closed = True
        for subscriber in self._subscribers:
            subscriber.wakeup.set()


def _encode(
    name: str, describe: Callable[..., Event], *values: Any, event_id: str, pair: str
) -> bytes:
    head = f"id: {event_id}\nevent: {name}\ndata: ".encode()
    return head + msgspec.json.encode(describe(pair, *values)) + b"\n\n"
