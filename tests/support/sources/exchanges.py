"""Run the real presets against responses from a function, without opening a socket."""

from __future__ import annotations

import json
from collections.abc import Callable

import httpx
import pytest

from gossip_price.adapters.sources import observer
from gossip_price.markets.source_mapping import parse_source
from gossip_price.proofs.types import SourcePrice
from support.sources.canned_server import ManualClock
from support.sources.price_observer import NOW_S, make_observer

Reply = Callable[[httpx.URL], object]
"""Returns a JSON body, or a (status, body) tuple."""


class Exchanges:
    """Answers all source requests with `reply`, and records their URLs."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.reply: Reply = lambda _url: (503, "no reply is set")
        self.urls: list[httpx.URL] = []
        self.clock = ManualClock(NOW_S * 1_000, 1_000_000)
        transport = httpx.MockTransport(self._handle)
        monkeypatch.setattr(
            observer, "make_client", lambda *_: httpx.AsyncClient(transport=transport)
        )

    def _handle(self, request: httpx.Request) -> httpx.Response:
        self.urls.append(request.url)
        reply = self.reply(request.url)
        status, body = reply if isinstance(reply, tuple) else (200, reply)
        return httpx.Response(status, stream=httpx.ByteStream(json.dumps(body).encode()))

    def advance(self, seconds: int) -> None:
        self.clock.wall_ms += seconds * 1_000
        self.clock.mono_ms += seconds * 1_000

    def start_node(self, *sources: object, **options: object) -> observer.HttpPriceSource:
        """Return an observer for sources in their configuration format."""
        parsed = map(parse_source, sources)
        return make_observer(*parsed, clock=self.clock, may_stream=False, **options)

    async def observe(self, source: object, body: object, *pairs: str) -> list[SourcePrice]:
        """Observe `pairs` once on a new node, answering every request with `body`."""
        self.reply = lambda _url: body
        return list(await self.start_node(source).observe(pairs, 20))
