"""Sends each new report to the open price streams.

Waking a task per stream would cost more than the write, so one paced task, a lane, writes to all
streams of a similar size that are up to date. A lane never waits for a client. It returns a blocked
stream to the task of its request, which rejoins the lane once it has caught up.
"""

from __future__ import annotations

import asyncio
from bisect import bisect_left
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final
from weakref import WeakValueDictionary

from starlette.types import Scope

from gossip_price.api.http.pacer import STREAMS
from gossip_price.api.http.pacing import start_paced
from gossip_price.api.http.streaming import Stream
from gossip_price.api.routes.price_events import SharedEvents, split_events
from gossip_price.api.routes.price_list import PriceOptions
from gossip_price.readmodel.archive import Position, ProvenPrices, ProvenReport

#: Streams of at most this many pairs have priority, for this long after a round is proven.
PRIORITY_PAIRS_MAX: Final = 100
PRIORITY_MS: Final = 100
#: The most pairs of a stream in each lane. Two more lanes serve longer lists, and all pairs.
_LANE_PAIRS: Final = (1, 10, PRIORITY_PAIRS_MAX)

#: The report and the pairs of each event that a subscriber has yet to receive.
_Due = tuple[tuple[ProvenReport, Sequence[str]], ...]


def plan_events(pairs: Mapping[ProvenReport, Sequence[str]], *, is_brief: bool) -> _Due:
    """Divide the pairs that are due from each report into events."""
    return tuple(
        (report, part)
        for report, due in pairs.items()
        for part in split_events(due, (report.document,), is_brief=is_brief)
    )


@dataclass
class _Group:
    """The subscribers to the same pairs, with the last step from one position to the next."""

    pairs: tuple[str, ...] | None
    last: tuple[Position, Position, _Due] | None = None


@dataclass(eq=False, slots=True)
class Subscriber:
    """An open price stream. It is at `position` once it has received `due`."""

    stream: Stream
    options: PriceOptions
    position: Position
    due: _Due = ()


class Fanout:
    """Delivers the reports of `proven`. `count_pairs` returns the network's number of pairs."""

    def __init__(self, proven: ProvenPrices, count_pairs: Callable[[], int]) -> None:
        self._proven = proven
        self._events = SharedEvents()
        self._groups: WeakValueDictionary[tuple[object, ...], _Group] = WeakValueDictionary()
        counts: list[Callable[[], int]] = [
            *(partial(int, one) for one in (*_LANE_PAIRS, PRIORITY_PAIRS_MAX + 1)),
            count_pairs,
        ]
        self._lanes = [_Lane(proven, self._send_new, count) for count in counts]

    async def follow(
        self, scope: Scope, subscriber: Subscriber, pairs: Sequence[str] | None
    ) -> None:
        """Send new prices of `pairs`, or of all present and future pairs, until the stream ends."""
        stream = subscriber.stream
        named = None if pairs is None else tuple(pairs)
        group = self._groups.setdefault((named, subscriber.options.is_brief), _Group(named))
        lane = self._lanes[-1 if named is None else bisect_left(_LANE_PAIRS, len(named))]
        while not self.is_over(stream):
            await self.send_due(subscriber)
            # Wait for a slow client before choosing its next prices, not after.
            await stream.write(b"")
            self._proven.follow_clock()
            if subscriber.position.number < self._proven.number:
                await self._advance(subscriber, group)
            else:
                await lane.hold(scope, subscriber, group)

    async def send_due(self, subscriber: Subscriber) -> None:
        """Send the events that are due, waiting for the client if necessary."""
        while subscriber.due and not self.is_over(subscriber.stream):
            if data := await self._encode_next(subscriber):
                await subscriber.stream.write(data)
            subscriber.due = subscriber.due[1:]
            await asyncio.sleep(0)

    def is_over(self, stream: Stream) -> bool:
        """Return whether the client has left or the node is stopping."""
        return self._proven.is_closed or not stream.is_open

    async def _send_new(self, subscriber: Subscriber, group: _Group) -> bool:
        """Send new prices without waiting for the client. Return whether it can take more."""
        stream = subscriber.stream
        await self._advance(subscriber, group)
        while subscriber.due:
            data = await self._encode_next(subscriber)
            if stream.is_blocked() or self.is_over(stream):
                return False
            if data:
                stream.write_now(data)
            subscriber.due = subscriber.due[1:]
            await asyncio.sleep(0)
        return not stream.is_blocked()

    async def _advance(self, subscriber: Subscriber, group: _Group) -> None:
        """Move a subscriber to the newest reports, reusing its group's last step if that fits."""
        start = subscriber.position
        last = group.last
        if last is None or last[1].number != self._proven.number or last[0] != start:
            pairs, end = await self._proven.find_due(group.pairs, start)
            if last is not None and last[1] == end:
                end = last[1]  # A shared position saves memory, and is compared by identity.
            last = group.last = start, end, plan_events(pairs, is_brief=subscriber.options.is_brief)
        _, subscriber.position, subscriber.due = last

    async def _encode_next(self, subscriber: Subscriber) -> bytes:
        """Return the first event that is due, or nothing if its prices are too old."""
        report, pairs = subscriber.due[0]
        options = subscriber.options
        if options.max_age_s and options.is_too_old(report.round, self._proven.wall_ms()):
            return b""
        if options.hermes and self._proven.has_ended(report.document):
            return b""
        return await self._events.encode(report, pairs, options)


class _Lane:
    """Calls `send_new` for its members after each report. They want up to `count_pairs` pairs."""

    def __init__(
        self,
        proven: ProvenPrices,
        send_new: Callable[[Subscriber, _Group], Awaitable[bool]],
        count_pairs: Callable[[], int],
    ) -> None:
        self._proven = proven
        self._send_new = send_new
        self._count_pairs = count_pairs
        self._wakeup = proven.watch()
        self._members: dict[Subscriber, _Group] = {}
        self._task: asyncio.Task[None] | None = None

    async def hold(self, scope: Scope, subscriber: Subscriber, group: _Group) -> None:
        """Keep a subscriber in the lane until it is blocked or its stream is over."""
        stream = subscriber.stream
        members = self._members
        members[subscriber] = group
        if self._task is None or self._task.done():
            self._task = start_paced(
                scope, self._run, client=STREAMS, get_priority_s=self._get_priority_s
            )
        try:
            while subscriber in members and stream.is_open and not self._proven.is_closed:
                stream.wakeup.clear()
                await stream.wait()
        finally:
            members.pop(subscriber, None)
            if not members and self._task is not None:
                self._task.cancel()
                self._task = None

    async def _run(self) -> None:
        try:
            while True:
                await self._wakeup.wait()
                self._wakeup.clear()
                for subscriber, group in self._members.copy().items():
                    if subscriber in self._members and not await self._send_new(subscriber, group):
                        self._release(subscriber)
                    await asyncio.sleep(0)
        except Exception:
            # The members would otherwise get nothing but keepalives.
            for subscriber in tuple(self._members):
                self._release(subscriber)
            raise

    def _release(self, subscriber: Subscriber) -> None:
        self._members.pop(subscriber, None)
        subscriber.stream.wakeup.set()

    def _get_priority_s(self) -> float:
        elapsed_ms = self._proven.wall_ms() - self._proven.fresh_ms
        if elapsed_ms < 0 or self._count_pairs() > PRIORITY_PAIRS_MAX:
            return 0
        return (PRIORITY_MS - elapsed_ms) / 1000
