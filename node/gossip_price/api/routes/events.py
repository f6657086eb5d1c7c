"""`/api/v1/events`: a stream of server-sent events.

New events are sent in batches, at most ten times a second. A client that reads too slowly is
disconnected and can resume with `Last-Event-ID`. Slow clients do not delay others.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from typing import Final

from starlette.requests import Request
from starlette.routing import BaseRoute, Route
from starlette.types import Receive, Scope, Send

from gossip_price.api.http.parameters import Parameters
from gossip_price.api.http.problems import ECHO_CHARS_MAX, ProblemError
from gossip_price.api.http.streaming import (
    FULL_HEADERS,
    RETRY_FIELD,
    Stream,
    TooSlowError,
    open_stream,
    send_head,
)
from gossip_price.api.routes.rounds import select_pair
from gossip_price.formats.responses.rounds import Event
from gossip_price.readmodel.live import EventRing, Subscriber, TooManySubscribersError

#: Delay for batching events. It is too short to notice, and cuts the work for 200 subscribers to a
#: tenth.
BATCH_S: Final = 0.1
#: Maximum events per write, counting each pair's copy, so that a replay proceeds in short steps.
WRITE_EVENTS_MAX: Final = 128


def make_event_routes(
    ring: EventRing, list_pairs: Callable[[], Collection[str]]
) -> list[BaseRoute]:
    """Return the route that streams the events in `ring`. `list_pairs` gives the valid pairs."""
    return [Route("/api/v1/events", EventStream(ring, list_pairs), methods=["GET"])]


class EventStream:
    """An ASGI app for the event stream."""

    def __init__(self, ring: EventRing, list_pairs: Callable[[], Collection[str]]) -> None:
        self._ring = ring
        self._list_pairs = list_pairs

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Stream events until the client disconnects or the node shuts down."""
        request = Request(scope)
        pair = select_pair(Parameters(request, ("pair",)), self._list_pairs())
        if pair is None and "text/event-stream" not in request.headers.get("accept", ""):
            # An endless response would block a client that expects a whole one.
            detail = (
                "pair: required because the network has several pairs; to receive all pairs, "
                "send the header Accept: text/event-stream"
            )
            raise ProblemError(400, detail, parameter="pair")
        after, opening = self._open(request)
        if request.method == "HEAD":
            await send_head(send)
            return
        try:
            subscriber = self._ring.join(pair, after)
        except TooManySubscribersError as error:
            raise ProblemError(503, str(error), headers=FULL_HEADERS) from error
        count = max(1, WRITE_EVENTS_MAX // (1 if pair else len(self._list_pairs())))
        try:
            async with open_stream(scope, receive, send, subscriber.wakeup) as stream:
                await self._serve(stream, subscriber, count, opening)
        finally:
            self._ring.leave(subscriber)

    def _open(self, request: Request) -> tuple[int | None, bytes]:
        """Return the event number to resume after, and the first bytes of the stream.

        The number is None if the client should receive only new events.
        """
        last_event_id = request.headers.get("last-event-id")
        if not last_event_id:
            # Send an ID now, so that a client that reconnects before its first event can resume.
            return None, f"{RETRY_FIELD}id: {self._ring.last_id}\n\n".encode()
        try:
            after = self._ring.parse_event_id(last_event_id)
        except ValueError as error:
            detail = f"Last-Event-ID: invalid value {last_event_id[:ECHO_CHARS_MAX]!r}; {error}"
            raise ProblemError(400, detail, parameter="Last-Event-ID") from error
        if after is None:
            detail = "some missed events are no longer buffered; reload your data"
            gap = self._ring.encode("gap", Event(detail=detail))
            return None, f"{RETRY_FIELD}\n".encode() + gap
        return after, f"{RETRY_FIELD}\n".encode()

    async def _serve(self, stream: Stream, subscriber: Subscriber, count: int, data: bytes) -> None:
        """Send `data` and then new events, until the client disconnects or the buffer closes.

        A write has at most `count` events. Raises TooSlowError if the client does not keep up.
        """
        is_behind = False
        while stream.is_open:
            await stream.write(data)
            await asyncio.sleep(0 if is_behind else BATCH_S)
            await stream.wait()
            if (unread := subscriber.take(count)) is None:
                raise TooSlowError
            data = unread
            is_behind = subscriber.wakeup.is_set()
            if self._ring.is_closed and not is_behind:
                await stream.write(data, is_last=True)
                return
