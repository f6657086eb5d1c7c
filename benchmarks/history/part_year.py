"""The response time for a year of daily candles."""

from __future__ import annotations

import time
from contextlib import closing
from typing import Final

from generator import PAIRS
from processes import Cost, Nodes
from workspace import Workspace

from gossip_price.network.document import DAY_S

_DAYS: Final = 365
_REQUESTS: Final = 20


def run(space: Workspace) -> None:
    """Print the figures. --scale reduces the pairs, so that the history still spans a year."""
    figures = space.figures
    pairs = space.scale(PAIRS)
    daily = (1, 10)
    figures.start("A year of daily candles", *(f"{_DAYS * one * pairs:,} rows" for one in daily))
    costs = [_measure(space, pairs, one) for one in daily]
    figures.add("median ms", *(one.wall_ms for one in costs), at_most=50)
    figures.add("node CPU ms", *(one.cpu_ms for one in costs))
    figures.add("candles", *(len(one.body["candles"]) for one in costs), at_least=_DAYS)
    figures.note(f"{pairs} pairs with 1 and 10 rounds a day, rolled up by the maintenance job")


def _measure(space: Workspace, pairs: int, daily: int) -> Cost:
    history = space.make_history(pairs=pairs)
    database = space.server.create(history)
    end = int(time.time() // DAY_S - 1) * DAY_S
    database.insert_packed(history, range(end - _DAYS * DAY_S, end, DAY_S // daily))
    database.query("ANALYZE")
    database.maintain()
    database.query("VACUUM ANALYZE")
    names = (history.document.pairs * _REQUESTS)[:_REQUESTS]
    with closing(Nodes(history, database.url)) as nodes:
        nodes.start(1)
        nodes.wait(1, lambda number: nodes.list_events(number, "store_up"))
        cost = nodes.measure(1, [f"/api/v1/candles?resolution=1d&pair={pair}" for pair in names])
    assert cost.body["complete"]
    assert {candle["count"] for candle in cost.body["candles"]} == {daily}
    return cost
