"""Let four members' price sources observe simulated exchanges for an hour."""

from __future__ import annotations

import asyncio
import json
import random
import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Final, NamedTuple
from unittest.mock import AsyncMock, patch

import httpx
from trades import HOUR_S, STEP_S

from gossip_price.adapters.sources import HttpPriceSource, observer
from gossip_price.adapters.sources.retries import Retries
from gossip_price.markets.price_policy import MAX_DEVIATION_BP, PriceBounds
from gossip_price.markets.sources import Source
from gossip_price.network.bands import add_edges

sys.path.insert(1, str(Path(__file__).parents[2] / "tests"))

from support.sources.simulated_loop import SimulatedLoop, simulate

QUORUM: Final = 3
#: The observation deadlines for intervals of 50 s or more (OBS-1).
DEADLINES_S: Final = (5, 18)
LATENCY_S: Final = (0.05, 0.6)

Observed = dict[str, list[list[int]]]
"""The members' prices in each round, by pair."""


class Scenario(NamedTuple):
    """The members' settings, and the fraction of their requests that fail."""

    name: str
    failing: float = 0
    retries: bool = True
    drop_outliers: bool = False
    has_bands: bool = False
    #: For each member, the position of the source that it lacks.
    lacking: tuple[int | None, ...] = (None, None, None, None)


class Exchanges(NamedTuple):
    """Sources whose URL ends in their position, and their response for a position and a time."""

    sources: Sequence[Source]
    respond: Callable[[int, float], object]
    coins: Sequence[str]
    start_s: int = 0


def replay(
    exchanges: Exchanges, scenario: Scenario, min_sources: int, deviation_bp: int = MAX_DEVIATION_BP
) -> Observed:
    """Return what the members observe in the hour from the exchanges' start."""
    rng, shift_s = random.Random(0), 0.0
    listed = [f"{coin}-USD" for coin in exchanges.coins]
    pairs = add_edges(listed, listed if scenario.has_bands else ())

    async def respond(request: httpx.Request) -> httpx.Response:
        await asyncio.sleep(rng.uniform(*LATENCY_S))
        time_s = asyncio.get_running_loop().time() + shift_s
        body = exchanges.respond(int(request.url.path[1:]), time_s)
        status = 503 if rng.random() < scenario.failing else 200
        return httpx.Response(status, stream=httpx.ByteStream(json.dumps(body).encode()))

    async def observe(loop: SimulatedLoop) -> Observed:
        nonlocal shift_s
        members = [
            HttpPriceSource(
                [one for at, one in enumerate(exchanges.sources) if at != lacking],
                min_sources=min_sources,
                bounds=dict.fromkeys(pairs, PriceBounds(drop_outliers=scenario.drop_outliers)),
                max_age_s=60,
                timeout_s=5,
                clock=loop,
                jitter=rng.random,
            )
            for lacking in scenario.lacking
        ]
        observed: Observed = {pair: [] for pair in pairs}
        for time_s in range(exchanges.start_s, exchanges.start_s + HOUR_S, STEP_S):
            shift_s = time_s - loop.time()
            seen = await asyncio.gather(
                *(one.observe(pairs, *DEADLINES_S, deviation_bp) for one in members)
            )
            for pair, *prices in zip(pairs, *seen, strict=True):
                observed[pair].append([one.price for one in prices if one.price])
        return observed

    client = httpx.AsyncClient(transport=httpx.MockTransport(respond))
    with ExitStack() as patches:
        patches.enter_context(patch.object(observer, "make_client", return_value=client))
        if not scenario.retries:
            patches.enter_context(patch.object(Retries, "wait", AsyncMock(return_value=False)))
        return simulate(observe)
