"""The growth of the packed tier over two days, and lookups in it.

The id index has a fixed overhead, because vacuum frees its rewritten rows only for reuse. Only the
second day therefore shows what each further day costs. Two days would take 19 GB in `prices`, so
the reports are written in packed form, in the batches that a running network produces.
"""

from __future__ import annotations

import random
import time
from contextlib import closing
from datetime import UTC, datetime
from typing import Final, NamedTuple

from database import Database
from generator import DAY_ROUNDS, PAIRS, History
from processes import Cost, Nodes
from workspace import Workspace

from gossip_price.adapters.postgres.maintenance import PERIOD_S
from gossip_price.network.document import DAY_S
from gossip_price.proofs.proof import make_rows

TABLES: Final = ("packed_reports", "packed_ids", "candles")
#: The thresholds of `packed_ids` make autovacuum run after about this many batches.
_VACUUM_BATCHES: Final = 4
_DAY_BATCHES: Final = DAY_S // PERIOD_S
_LOOKUPS: Final = 20


class Days(NamedTuple):
    """The bytes of each table after one and after two days, and the share of rounds written."""

    first: dict[str, int]
    second: dict[str, int]
    share: float

    def estimate_growth(self, table: str) -> float:
        """Return the bytes by which a table grows in a full day."""
        growth = self.second[table] - self.first[table]
        return growth if table == "candles" else growth / self.share

    def estimate_year(self, table: str) -> float:
        """Return a table's bytes after 365 days."""
        return self.first[table] + 364 * self.estimate_growth(table)


def run(space: Workspace) -> Days:
    """Print the figures and return the sizes. A --scale below 1 skips rounds, not days."""
    figures = space.figures
    history = space.make_history()
    database = space.server.create(history)
    every = min(_DAY_BATCHES, max(1, round(1 / space.options.scale)))
    whole = history.list_rounds(2 * DAY_ROUNDS, (time.time() // DAY_S - 1) * DAY_S)
    size = DAY_ROUNDS // _DAY_BATCHES
    written: list[int] = []
    sizes = []
    lookups = []
    titles = []
    for number in range(1, 2 * _DAY_BATCHES + 1):
        batch = whole[(number - 1) * size : number * size : every]
        database.insert_packed(history, batch)
        written += batch
        if number % _VACUUM_BATCHES == 0:
            database.maintain()
            database.query("VACUUM ANALYZE packed_reports, packed_ids, candles, stale_candles")
        if number % _DAY_BATCHES == 0:
            sizes.append({table: database.measure(table) for table in TABLES})
        if number in (2 * _DAY_BATCHES // 10, 2 * _DAY_BATCHES):
            database.maintain()
            lookups.append(_look_up(history, database, written))
            titles.append(f"{len(written) * PAIRS:,} rows")

    figures.start("Lookups in the packed tier", *titles)
    names = ("a price by id", "a price at a time", "500 prices of one pair")
    for name, costs in zip(names, zip(*lookups, strict=True), strict=True):
        figures.add(f"{name}, median ms", *(one.wall_ms for one in costs))
        figures.add(f"{name}, node CPU ms", *(one.cpu_ms for one in costs))
    days = Days(sizes[0], sizes[1], len(written) / len(whole))
    figures.start("The second packed day, 8-digit prices")
    for table in TABLES:
        per_price = days.estimate_growth(table) / (DAY_ROUNDS * PAIRS)
        figures.add(f"bytes per price in {table}", per_price, is_extrapolated=every > 1)
    return days


def _look_up(history: History, database: Database, rounds: list[int]) -> tuple[Cost, Cost, Cost]:
    document, rng = history.document, random.Random(1)  # must be reproducible
    rows = [
        rng.choice(make_rows(report, document, document.addresses[0]))
        for report in history.sign(rng.choices(rounds, k=_LOOKUPS), is_observed=False)
    ]
    times = [f"{datetime.fromtimestamp(row.report.round + 1, UTC):%FT%TZ}" for row in rows]
    at = [
        f"/api/v1/prices/at?pair={row.pair}&time={when}"
        for row, when in zip(rows, times, strict=True)
    ]
    with closing(Nodes(history, database.url)) as nodes:
        nodes.start(1)
        nodes.wait(1, lambda number: nodes.list_events(number, "store_up"))
        by_id = nodes.measure(1, [f"/api/v1/prices/0x{row.id.hex()}" for row in rows])
        by_time = nodes.measure(1, at)
        page = nodes.measure(1, [f"/api/v1/prices?limit=500&pair={row.pair}" for row in rows[:2]])
    assert by_id.body["id"] == by_time.body["id"] == f"0x{rows[-1].id.hex()}"
    return by_id, by_time, page
