"""Encodes the events of the price stream, once for all subscribers that want the same bytes."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from gossip_price.api.routes.price_list import (
    CALL_PRICES_MAX,
    PriceOptions,
    encode_list,
    encode_price,
    iter_updates,
)
from gossip_price.network.document import Document
from gossip_price.readmodel.archive import FoundPrice, ProvenReport

#: Maximum signatures in an event, which shortens events in large networks.
EVENT_SIGNATURES_MAX: Final = 512
#: Maximum total size of the epochs in an event.
EVENT_DOCUMENT_BYTES_MAX: Final = 1024 * 1024
#: No further events are kept for sharing once they have this size. The same limit applies to
#: single prices, without their epochs.
SHARED_BYTES_MAX: Final = 8 * 1024 * 1024


def split_events[T](
    items: Sequence[T], documents: Iterable[Document], *, is_brief: bool
) -> Iterator[Sequence[T]]:
    """Split prices of the epochs `documents` into groups that fit in one event."""
    size = CALL_PRICES_MAX
    for document in documents:
        size = min(size, EVENT_SIGNATURES_MAX // len(document.members))
        if not is_brief:
            size = min(size, max(1, EVENT_DOCUMENT_BYTES_MAX // len(document.canonical)))
    return (items[first : first + size] for first in range(0, len(items), size))


def encode_event(
    encoded: Iterable[Sequence[bytes]], prices: Iterable[FoundPrice], options: PriceOptions
) -> bytes:
    """Return an event with the `encoded` prices. `prices` are the same, read only for calldata."""
    rest = {"calldata": list(iter_updates(prices))} if options.has_calldata else {}
    return b"".join((b"event: prices\ndata: ", *encode_list(encoded, rest), b"\n\n"))


class SharedEvents:
    """Encodes events, and keeps those of the last report to arrive, and their prices, for reuse."""

    def __init__(self) -> None:
        self._kept: _ReportEvents | None = None

    async def encode(
        self, report: ProvenReport, pairs: Sequence[str], options: PriceOptions
    ) -> bytes:
        """Return the event with the prices of `pairs` in `report`."""
        kept = self._kept
        if kept is None or kept.version != (report.number, report.is_settled, report.stored_ms):
            kept = _ReportEvents(report)
            if self._kept is None or report.number >= self._kept.report.number:
                self._kept = kept
        key = (options.is_brief, options.has_calldata, options.hermes, *pairs)
        event = kept.events.get(key)
        return await kept.add(key, pairs, options) if event is None else event


class _ReportEvents:
    """The encoded events and prices of a report, until it settles or is stored."""

    def __init__(self, report: ProvenReport) -> None:
        self.report = report
        self.version = (report.number, report.is_settled, report.stored_ms)
        self.events: dict[tuple[object, ...], bytes] = {}
        self._prices: dict[tuple[str, bool], Sequence[bytes]] = {}
        self._event_bytes = self._price_bytes = 0

    async def add(
        self, key: tuple[object, ...], pairs: Sequence[str], options: PriceOptions
    ) -> bytes:
        """Encode an event, and keep it under `key` if there is room."""
        prices = map(self.report.make_price, pairs)
        if options.hermes:
            return self._keep(key, await options.hermes.encode(prices, is_event=True))
        encoded = []
        for pair in pairs:
            if (parts := self._prices.get((pair, options.is_brief))) is None:
                parts = self._add_price(pair, is_brief=options.is_brief)
                await asyncio.sleep(0)
            encoded.append(parts)
        if key in self.events:  # Another task was faster.
            return self.events[key]
        return self._keep(key, encode_event(encoded, prices, options))

    def _keep(self, key: tuple[object, ...], data: bytes) -> bytes:
        if self._event_bytes < SHARED_BYTES_MAX:
            self.events[key] = data
            self._event_bytes += len(data)
        return data

    def _add_price(self, pair: str, *, is_brief: bool) -> Sequence[bytes]:
        parts = encode_price(self.report.make_price(pair), is_brief=is_brief)
        if self._price_bytes < SHARED_BYTES_MAX:
            self._prices[pair, is_brief] = parts
            document = self.report.document.canonical
            self._price_bytes += sum(len(part) for part in parts if part is not document)
        return parts
