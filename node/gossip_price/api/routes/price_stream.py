"""`/api/v1/prices/stream`: each price as a server-sent event, the moment that it is proven.

This module opens a stream and sends the current prices. `price_fanout` sends the later ones.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Any

from starlette.requests import Request
from starlette.types import Receive, Scope, Send

from gossip_price.api.http.pacing import set_priority, start_paced
from gossip_price.api.http.parameters import Parameters
from gossip_price.api.http.problems import ProblemError
from gossip_price.api.http.streaming import (
    FULL_HEADERS,
    RETRY_FIELD,
    Stream,
    open_stream,
    send_head,
)
from gossip_price.api.routes.price_events import encode_event, split_events
from gossip_price.api.routes.price_fanout import Fanout, Subscriber, plan_events
from gossip_price.api.routes.price_list import PriceOptions, encode_price, read_price_options
from gossip_price.readmodel.archive import (
    Archive,
    FoundPrice,
    Position,
    ProvenReport,
    ProvenSearch,
    TooManyStreamsError,
)

#: Prices, each with the parts of its JSON.
_Encoded = list[tuple[FoundPrice, Sequence[bytes]]]


class PriceStream:
    """An ASGI app that streams the proven prices of `archive`."""

    def __init__(self, archive: Archive) -> None:
        self._archive = archive
        self._proven = archive.proven
        self._fanout = Fanout(archive.proven, lambda: len(archive.get_documents()[-1].listed_pairs))
        #: The searches in progress, at most one per subscriber.
        self._searches: dict[tuple[object, ...], asyncio.Task[Any]] = {}

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Stream prices until the client disconnects or the node shuts down."""
        request = Request(scope)
        proven = self._proven
        named, options = self._read_request(request)
        pairs = list(self._archive.list_pairs(has_edges=False)) if named is None else named
        if request.method == "HEAD":
            await send_head(send)
            return
        try:
            wakeup = proven.join()
        except TooManyStreamsError as error:
            raise ProblemError(503, str(error), headers=FULL_HEADERS) from error
        try:
            # Thousands of streams cannot wait for turns and still end within the grace time.
            set_priority(scope, lambda: math.inf if proven.is_closed else 0)
            async with open_stream(scope, receive, send, wakeup) as stream:
                await stream.write(f"{RETRY_FIELD}\n".encode())
                subscriber = await self._send_current(scope, stream, pairs, options)
                await self._fanout.follow(scope, subscriber, named)
                await stream.write(b"", is_last=True)
        finally:
            proven.leave(wakeup)

    def _read_request(self, request: Request) -> tuple[list[str] | None, PriceOptions]:
        """Return the pairs that a request names, if any, and its options. Raises ProblemError."""
        parameters = Parameters(request, ("pair", "encoding", "maxAge", "brief"))
        return parameters.get_pairs(self._archive.list_pairs()), read_price_options(parameters)

    async def _send_current(
        self, scope: Scope, stream: Stream, pairs: list[str], options: PriceOptions
    ) -> Subscriber:
        """Send the prices that are in memory, and then those that need a search."""
        proven = self._proven
        number = self._proven.number
        ranks = {}
        due: dict[ProvenReport, list[str]] = {}
        newest = await proven.find_newest(pairs)
        for pair, report in self._archive.select_conclusive(newest).items():
            ranks[pair] = report.rank
            due.setdefault(report, []).append(pair)
        events = plan_events(due, is_brief=options.is_brief)
        subscriber = Subscriber(stream, options, Position(number, ranks), events)
        await self._fanout.send_due(subscriber)
        others = [pair for pair in pairs if pair not in ranks]
        if others and not self._fanout.is_over(stream):
            search = partial(self._search, others, is_brief=options.is_brief)
            found = await self._share(scope, (options.is_brief, *others), search)
            searched = {price.row.pair: price.rank for price, _ in found}
            subscriber.position = Position(number, ranks | searched)
            await self._send_found(stream, found, options)
        return subscriber

    async def _search(self, pairs: list[str], *, is_brief: bool) -> _Encoded:
        search = ProvenSearch(self._archive, pairs)
        found = []
        await search.run()
        for price in search.prices.values():
            found.append((price, encode_price(price, is_brief=is_brief)))
            await asyncio.sleep(0)
        return found

    async def _share[T](
        self, scope: Scope, key: tuple[object, ...], search: Callable[[], Awaitable[T]]
    ) -> T:
        """Search once for the streams that open together, as all do after a restart."""
        key = (self._proven.number, *key)

        async def run() -> T:
            try:
                return await search()
            finally:
                del self._searches[key]

        if key not in self._searches:
            self._searches[key] = start_paced(scope, run)
        task: asyncio.Task[T] = self._searches[key]
        return await asyncio.shield(task)

    async def _send_found(self, stream: Stream, found: _Encoded, options: PriceOptions) -> None:
        now_ms = self._proven.wall_ms()
        documents = self._archive.get_documents()
        fresh = [one for one in found if not options.is_too_old(one[0].row.report.round, now_ms)]
        for part in split_events(fresh, documents, is_brief=options.is_brief):
            if self._fanout.is_over(stream):
                return
            prices, encoded = zip(*part, strict=True)
            await stream.write(encode_event(encoded, prices, options))
            await asyncio.sleep(0)
