"""The summary table that `make faults` prints, with one row per injected fault."""

from __future__ import annotations

import json
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Final, NamedTuple

from faults.history import Verdict
from gossip_price.network.transports import TransportChoice

#: Environment variable that names the file in which parallel test processes collect their rows.
LINES_FILE: Final = "FAULT_LINES_FILE"


class Line(NamedTuple):
    """One row of the summary table."""

    fault: str
    injected: str
    evidence: str
    checkers: str = ""


LINES: list[Line] = []


def report(
    fault: str, injected: str, verdict: Verdict, transport: TransportChoice | None = None
) -> None:
    """Fail if the checkers found a violation or no price was stored. Otherwise add a table row."""
    assert not verdict.violations, f"{fault}: invariants violated\n{verdict}"
    assert verdict.rows, f"{fault}: no price was stored, so the checks are vacuous"
    line = Line(
        fault if transport is None else f"{fault} ({transport.value})",
        injected,
        f"{verdict.rows} rows, {verdict.signed} votes, {verdict.messages} messages,"
        f" {verdict.statements} statements, {verdict.process_count} processes;"
        f" {verdict.liveness.required} of {verdict.liveness.rounds} rounds checked for liveness",
        ", ".join(verdict.checkers),
    )
    path = os.environ.get(LINES_FILE)
    if path is None:
        LINES.append(line)
        return
    with Path(path).open("a") as file:
        file.write(json.dumps(line) + "\n")


def read_lines(path: Path) -> list[Line]:
    """Return the sorted rows that all test processes have written to the file."""
    if not path.exists():
        return []
    return sorted(Line(*json.loads(text)) for text in path.read_text().splitlines())


def format_table(lines: Sequence[Line]) -> str:
    rows = (Line("fault", "injected", "evidence checked"), *lines)
    widths = [max(len(row[column]) for row in rows) for column in (0, 1)]
    table = [
        f"{row.fault:<{widths[0]}}  {row.injected:<{widths[1]}}  {row.evidence}" for row in rows
    ]
    checker_lists = sorted({line.checkers for line in lines})
    return "\n".join((*table, *(f"checkers: {names}" for names in checker_lists)))
