"""Helpers that build an `HttpPriceSource` with a manual clock, fixed jitter and fake sleeps."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from typing import Any
from unittest.mock import patch

from gossip_price.adapters.http_client import make_tls
from gossip_price.adapters.sources import HttpPriceSource
from gossip_price.adapters.sources import observer as observer_module
from gossip_price.markets.sources import Source
from gossip_price.proofs.types import SourcePrice
from support.sources.canned_server import CannedServer, ManualClock, make_response

NOW_S = 1_700_000_000
PAIR = "ETH-USD"
ONE = 10**18
POOL_SEED = b"shared by the members"

#: Loading the CA bundle would take most of the time of these tests.
_make_tls = cache(make_tls)

Outcomes = dict[tuple[str, str], int]


class Pauses:
    """A fake `sleep` that records each delay and advances the clock."""

    def __init__(self, clock: ManualClock | None = None) -> None:
        self.taken: list[float] = []
        self._clock = clock or ManualClock(0)

    async def __call__(self, seconds: float) -> None:
        self.taken.append(seconds)
        self._clock.mono_ms += int(seconds * 1_000)


def make_observer(*sources: Source, min_sources: int = 1, **options: Any) -> HttpPriceSource:
    given: dict[str, Any] = {
        "max_age_s": 60,
        "timeout_s": 5,
        "clock": (clock := options.get("clock") or ManualClock(NOW_S * 1_000 + 999)),
        "jitter": lambda: 0.5,
        "sleep": Pauses(clock),
        "pool_seed": POOL_SEED,
    }
    with patch.object(observer_module, "make_tls", _make_tls):
        return HttpPriceSource(sources, min_sources=min_sources, **given | options)


async def observe_all(
    *sources: Source, pairs: Sequence[str], deadline_s: float = 20, **options: Any
) -> tuple[dict[str, SourcePrice], Outcomes, Outcomes]:
    """Observe once and return the prices by pair, the request counts and the result counts."""
    observer = make_observer(*sources, **options)
    try:
        prices = await observer.observe(pairs, deadline_s)
    finally:
        await observer.aclose()
    assert [price.pair for price in prices] == list(pairs), "expected one price per pair, in order"
    requests, answers = observer.get_counters()
    return {price.pair: price for price in prices}, dict(requests), dict(answers)


async def observe(*sources: Source, **options: Any) -> tuple[SourcePrice, Outcomes, Outcomes]:
    """Like `observe_all`, but for ETH-USD only."""
    prices, requests, answers = await observe_all(*sources, pairs=[PAIR], **options)
    return prices[PAIR], requests, answers


def at(server: CannedServer, name: str, *responses: object) -> Source:
    """Return a source that `server` serves with these responses."""
    return Source(name, server.serve(f"/{name}", *responses), ("price",))


def priced(text: str) -> bytes:
    return make_response(f'{{"price": {text}}}')
