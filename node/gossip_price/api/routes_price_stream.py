"""`/api/v1/prices/stream`: each price as a server-sent event, the moment that it is proven.

Events are not batched or queued. Subscribers that want the same prices share their encoding, and
those with few pairs go before other requests.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, TypeVar

from starlette.requests import Request
from starlette.types import Receive, Scope, Send

from gossip_price.api.pacing import set_priority
from gossip_price.api.parameters import Parameters
from gossip_price.api.price_list import (
    CALL_PRICES_MAX,
    PriceOptions,
    encode_list,
    encode_price,
    iter_updates,
    read_price_options,
)
from gossip_price.api.problems import ProblemError
from gossip_price.api.streaming import FULL_HEADERS, RETRY_FIELD, Stream, open_stream, send_head
from gossip_price.network.document import Document
from gossip_price.readmodel.archive import (
    Archive,
    FoundPrice,
    ProvenReport,
    ProvenSearch,
    Subscription,
    TooManyStreamsError,
)

#: Maximum signatures in an event, which shortens events in large networks.
EVENT_SIGNATURES_MAX: Final = 512
#: Maximum total size of the epoch documents in an event.
EVENT_DOCUMENT_BYTES_MAX: Final = 1024 * 1024
#: No further events are kept for sharing once they have this size, without epoch documents.
SHARED_BYTES_MAX: Final = 16 * 1024 * 1024
#: Streams of at most this many pairs have priority, for this long after a round is proven.
PRIORITY_PAIRS_MAX: Final = 100
PRIORITY_MS: Final = 100
_T = TypeVar("_T")


class _Event:
    """An event that is encoded in short steps, by whichever of its subscribers is running."""

    def __init__(self, prices: Iterable[FoundPrice], options: PriceOptions) -> None:
        self._parts: list[bytes] = []
        #: The size without epoch documents, which are not copied. It is 0 until encoding ends.
        self.size = 0
        self._steps = self._run(prices, options)

    async def encode(self) -> bytes:
        """Finish encoding the event, and return it."""
        for _ in self._steps:
            await asyncio.sleep(0)
        if not self._parts:
            raise RuntimeError("cannot send the event: encoding it failed for another subscriber")
        return b"".join(self._parts)

    def _run(self, prices: Iterable[FoundPrice], options: PriceOptions) -> Iterator[None]:
        found, encoded = [], []
        for price in prices:
            found.append(price)
            encoded.append(encode_price(price, is_brief=options.is_brief))
            yield
        rest = {"calldata": list(iter_updates(found))} if options.has_calldata else {}
        self._parts = [b"event: prices\ndata: ", *encode_list(encoded, rest), b"\n\n"]
        documents = 0 if options.is_brief else sum(len(one.document.canonical) for one in found)
        self.size = sum(map(len, self._parts)) - documents


class SharedEvents:
    """Encodes events, and keeps those of the last report to arrive for other subscribers."""

    def __init__(self) -> None:
        self._report: ProvenReport | None = None
        self._events: dict[tuple[object, ...], _Event] = {}
        self._size = 0

    async def encode(
        self, report: ProvenReport, pairs: Sequence[str], options: PriceOptions
    ) -> bytes:
        """Return the event with the prices of `pairs` in `report`."""
        if self._report is None or report.number > self._report.number:
            self._report, self._events, self._size = report, {}, 0
        progress = (report.is_settled, report.stored_ms)
        key = (report.number, progress, options.is_brief, options.has_calldata, *pairs)
        if key in self._events:
            return await self._events[key].encode()
        event = _Event(map(report.make_price, pairs), options)
        if report is self._report and self._size < SHARED_BYTES_MAX:
            self._events[key] = event
        data = await event.encode()
        if self._events.get(key) is event:
            self._size += event.size
        return data


class PriceStream:
    """An ASGI app that streams the proven prices of `archive`."""

    def __init__(self, archive: Archive) -> None:
        self._archive = archive
        self._proven = archive.proven
        self._shared = SharedEvents()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Stream prices until the client disconnects or the node shuts down."""
        request, proven = Request(scope), self._proven
        parameters = Parameters(request, ("pair", "encoding", "maxAge", "brief"))
        pairs = parameters.get_pairs(self._archive.list_pairs())
        options = read_price_options(parameters)
        if request.method == "HEAD":
            await send_head(send)
            return
        try:
            subscription = proven.join(pairs if "pair" in request.query_params else None)
        except TooManyStreamsError as error:
            raise ProblemError(503, str(error), headers=FULL_HEADERS) from error
        try:
            async with open_stream(scope, receive, send, subscription.wakeup) as stream:
                await stream.write(f"{RETRY_FIELD}\n".encode())
                await self._send_current(stream, subscription, pairs, options)
                set_priority(scope, lambda: self._get_priority_s(subscription))
                while stream.is_open and not proven.is_closed:
                    await stream.wait()
                    await self._send_reports(stream, await proven.take(subscription), options)
                    # Wait for a slow client before choosing its next prices, not after.
                    await stream.write(b"")
                await stream.write(b"", is_last=True)
        finally:
            proven.leave(subscription)

    def _get_priority_s(self, subscription: Subscription) -> float:
        elapsed_ms = self._proven.wall_ms() - self._proven.fresh_ms
        if elapsed_ms < 0 or self._proven.count_pairs(subscription) > PRIORITY_PAIRS_MAX:
            return 0
        return (PRIORITY_MS - elapsed_ms) / 1000

    async def _send_current(
        self, stream: Stream, subscription: Subscription, pairs: list[str], options: PriceOptions
    ) -> None:
        """Send the prices that are in memory, and then those that need a search."""
        due: dict[ProvenReport, list[str]] = {}
        for pair, report in (await self._proven.find_newest(pairs)).items():
            if self._proven.is_conclusive(report) and subscription.advance(pair, report.rank):
                due.setdefault(report, []).append(pair)
        await self._send_reports(stream, due.items(), options)
        others = [pair for pair in pairs if pair not in subscription.ranks]
        search = ProvenSearch(self._archive, others)
        await search.run()
        prices = [
            price
            for pair, price in search.prices.items()
            if subscription.advance(pair, price.rank)
            and not options.is_too_old(price.row.report.round, self._proven.wall_ms())
        ]
        for part in _split(prices, self._archive.get_documents(), options):
            if self._is_over(stream):
                return
            await stream.write(await _Event(part, options).encode())
            await asyncio.sleep(0)

    async def _send_reports(
        self, stream: Stream, due: Iterable[tuple[ProvenReport, list[str]]], options: PriceOptions
    ) -> None:
        for report, pairs in due:
            for part in _split(pairs, (report.document,), options):
                if self._is_over(stream):
                    return
                if not options.is_too_old(report.round, self._proven.wall_ms()):
                    await stream.write(await self._shared.encode(report, part, options))
                    await asyncio.sleep(0)

    def _is_over(self, stream: Stream) -> bool:
        return self._proven.is_closed or not stream.is_open


def _split(
    items: Sequence[_T], documents: Iterable[Document], options: PriceOptions
) -> Iterator[Sequence[_T]]:
    """Split prices of the epochs `documents` into groups that fit in one event."""
    size = CALL_PRICES_MAX
    for document in documents:
        size = min(size, EVENT_SIGNATURES_MAX // len(document.members))
        if not options.is_brief:
            size = min(size, max(1, EVENT_DOCUMENT_BYTES_MAX // len(document.canonical)))
    return (items[first : first + size] for first in range(0, len(items), size))
