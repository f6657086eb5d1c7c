"""The space that prices take before and after compaction, and what that means for a year."""

from __future__ import annotations

import json
import time
from pathlib import Path
from typing import Final, NamedTuple

import packed_days
import yaml
from generator import DAY_ROUNDS, PAIRS
from processes import run_command
from workspace import Sample, Workspace

from gossip_price.network.document import DAY_S
from gossip_price.parsing.history_limits import parse_compact_after

_PRODUCTION: Final = Path(__file__).parents[2] / "examples" / "production.yaml"

_DAY_PRICES: Final = DAY_ROUNDS * PAIRS
#: By default, autovacuum frees deleted rows only when they are a fifth of the table.
_VACUUM_SLACK: Final = 1.25


class _Compaction(NamedTuple):
    """The bytes per price in each table, prices compacted per second, and the share verified."""

    row_bytes: float
    packed_bytes: dict[str, float]
    prices_per_s: float
    verified_before: float
    verified_after: float


def run(space: Workspace) -> None:
    """Print the figures."""
    figures = space.figures
    short = _show_compaction(space, "8-digit prices", space.samples)
    precise = _show_compaction(space, "18 decimals", space.make_samples(is_precise=True))
    days = packed_days.run(space)

    history = yaml.safe_load(_PRODUCTION.read_text())["spec"]["history"]
    recent_days = parse_compact_after(history["compactAfter"]) / DAY_S
    figures.start("A year of prices, GB", "8 digits", "18 decimals")
    parts = {
        table: [
            days.estimate_year(table) * one.packed_bytes[table] / short.packed_bytes[table] / 1e9
            for one in (short, precise)
        ]
        for table in packed_days.TABLES
    }
    parts[f"prices, with compactAfter: {history['compactAfter']}"] = [
        one.row_bytes * _DAY_PRICES * recent_days * _VACUUM_SLACK / 1e9 for one in (short, precise)
    ]
    for name, sizes in parts.items():
        figures.add(name, *sizes, is_extrapolated=True)
    total, precise_total = map(sum, zip(*parts.values(), strict=True))
    figures.add("total without the write-ahead log", total, precise_total, is_extrapolated=True)
    figures.add("total with 8-digit prices", total, at_most=25, is_extrapolated=True)
    figures.note("the first packed day plus 364 times the second; 18 decimals in proportion")


def _show_compaction(space: Workspace, kind: str, samples: list[Sample]) -> _Compaction:
    """Compact the samples, print their figures, and return those of the larger one."""
    figures = space.figures
    figures.start(f"Compaction, {kind}", *(sample.title for sample in samples))
    found = [_compact(space, sample) for sample in samples]
    figures.add("bytes per price in prices", *(one.row_bytes for one in found))
    totals = (sum(one.packed_bytes.values()) for one in found)
    figures.add("bytes per price after compaction", *totals, at_most=400)
    for table in packed_days.TABLES:
        figures.add(f"  in {table}", *(one.packed_bytes[table] for one in found))
    figures.add("prices compacted per second, without pauses", *(one.prices_per_s for one in found))
    before, after = [one.verified_before for one in found], [one.verified_after for one in found]
    figures.add("proven by verify --database before, %", *before, at_least=100)
    figures.add("proven by verify --database after, %", *after, at_least=100)
    return found[-1]


def _compact(space: Workspace, shared: Sample) -> _Compaction:
    database = space.server.copy(shared.database)
    sample = shared._replace(database=database)
    row_bytes = database.measure("prices")
    before = _verify(sample)
    vacuum_s = 0.0

    def vacuum() -> None:
        nonlocal vacuum_s
        paused_s = time.monotonic()
        database.query("VACUUM packed_ids, candles")
        vacuum_s += time.monotonic() - paused_s

    began_s = time.monotonic()
    moved = database.maintain(compacts=True, on_step=vacuum)
    took_s = time.monotonic() - began_s - vacuum_s
    assert moved == sample.rows, f"only {moved} of {sample.rows} prices were compacted"
    packed = {table: database.measure(table) / moved for table in packed_days.TABLES}
    return _Compaction(row_bytes / moved, packed, moved / took_s, before, _verify(sample))


def _verify(sample: Sample) -> float:
    """Return the percentage of the sample's prices that `verify` proves."""
    source = ("--database", sample.database.url, "--network", sample.history.network_path)
    result = json.loads(run_command("verify", *source, "--json").output)
    return 100 * int(result["rows"]) / sample.rows if result["proven"] else 0
