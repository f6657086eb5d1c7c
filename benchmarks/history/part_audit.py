"""The CPU time of a real node's audit, against verifying the same rows one by one."""

from __future__ import annotations

import asyncio
import time
from contextlib import closing
from typing import Final

from generator import PAIRS
from processes import Nodes
from workspace import Sample, Workspace

from gossip_price.adapters.postgres.audit import read_rows
from gossip_price.adapters.postgres.connection import open_connection
from gossip_price.core.storage.audit.rules import RowStatus, classify_known
from gossip_price.proofs.proof import make_rows

#: The node starts its first audit later than this after start-up.
_QUIET_S: Final = 2
#: The idle CPU use is measured over two rounds.
_IDLE_S: Final = 10
_ROW_REPORTS_MAX: Final = 200
#: Two hourly and seven daily scans cover each report.
_AUDITS: Final = 9
_DISCONNECT: Final = """
SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
WHERE datname = current_database() AND pid <> pg_backend_pid()
"""


def run(space: Workspace) -> None:
    """Print the figures."""
    figures = space.figures
    sample = space.samples[-1]
    figures.start("Audit", sample.title)
    first, repeated, rows = _audit(sample)
    by_row = asyncio.run(_verify_rows(sample))
    figures.add("rows that the audit covered", rows, at_least=sample.rows)
    figures.add("a node's first audit by digest, CPU ms per report", first)
    figures.add("a repeated audit, CPU ms per report", repeated)
    figures.add("reading and verifying each row, CPU ms per report", by_row)
    figures.add("ratio for the first audit", by_row / first)
    mean = (first + (_AUDITS - 1) * repeated) / _AUDITS
    figures.add(
        f"ratio over a report's {_AUDITS} audits", by_row / mean, at_least=10, is_extrapolated=True
    )
    figures.note("the node's idle CPU use is subtracted; PostgreSQL's CPU is in neither figure")


def _audit(sample: Sample) -> tuple[float, float, int]:
    """Return the CPU ms per report of a node's first and second audit, and the rows covered."""
    with closing(Nodes(sample.history, sample.database.url)) as nodes:
        nodes.start(1)
        first_ms, rows = _measure(nodes, 1)
        # A node audits again after it reconnects.
        sample.database.query(_DISCONNECT)
        return first_ms, _measure(nodes, 2)[0], rows


def _measure(nodes: Nodes, count: int) -> tuple[float, int]:
    """Wait for the node's audit number `count`. Return its CPU ms per report, and its rows."""

    def has_ended(number: int) -> bool:
        return len(nodes.list_events(number, "audited")) >= count

    time.sleep(_QUIET_S)
    assert not has_ended(1), "the audit ended before it could be measured"
    began_s = time.monotonic()
    began_cpu_s = nodes.read_cpu_s(1)
    nodes.wait(1, has_ended)
    took_s = time.monotonic() - began_s
    ended_cpu_s = nodes.read_cpu_s(1)
    time.sleep(_IDLE_S)
    idle_cpu_s = (nodes.read_cpu_s(1) - ended_cpu_s) * took_s / _IDLE_S
    rows = nodes.list_events(1, "audited")[count - 1]["rows"]
    return 1000 * (ended_cpu_s - began_cpu_s - idle_cpu_s) / (rows / PAIRS), rows


async def _verify_rows(sample: Sample) -> float:
    """Return the CPU ms per report of the work that the audit does after a digest mismatch."""
    document = sample.history.document
    reports = list(sample.history.sign(sample.rounds[-_ROW_REPORTS_MAX:], is_observed=False))
    connection = await open_connection(sample.database.url)
    try:
        began_s = time.process_time()
        for report in reports:
            expected = {row.id: row for row in make_rows(report, document, document.addresses[0])}
            for found in await read_rows(connection, list(expected), 60):
                result = classify_known(found.claim, expected.pop(found.id), document)
                assert result.status is RowStatus.VALID, result
            assert not expected
        return 1000 * (time.process_time() - began_s) / len(reports)
    finally:
        await connection.close()
