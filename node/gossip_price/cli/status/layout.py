"""Fits lines and tables to the width of a terminal without truncating a value."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from rich.cells import cell_len
from rich.console import Console
from rich.text import Text

#: The indentation of a line's continuations.
_INDENT: Final = 4


class Column(NamedTuple):
    """The heading and cells of a table's column."""

    heading: str
    cells: Sequence[Text]
    is_right_aligned: bool = True

    @property
    def width(self) -> int:
        """The width of the heading or the widest cell."""
        return max([cell_len(self.heading), *(cell.cell_len for cell in self.cells)])


def print_line(console: Console, line: Text) -> None:
    """Print a line, wrapped between words. A pipe gets it whole, unless COLUMNS is set."""
    if line.cell_len > console.width and (console.is_terminal or "COLUMNS" in os.environ):
        parts = line.wrap(console, max(console.width - _INDENT, _INDENT), overflow="fold")
        for part in parts:
            part.rstrip()
        line = Text("\n" + " " * _INDENT).join(parts)
    console.print(line, soft_wrap=True)


def print_table(console: Console, columns: Sequence[Column]) -> None:
    """Print a table. Columns that do not fit continue below, after a copy of the first one."""
    widths = [column.width for column in columns]
    gap = 2 if sum(widths) + 2 * (len(columns) - 1) <= console.width else 1
    for number, part in enumerate(_split(widths, gap, console.width)):
        if number:
            console.print()
        aligned = [_align(columns[index], widths[index]) for index in part]
        for cells in zip(*aligned, strict=True):
            row = Text(" " * gap).join(cells)
            row.rstrip()
            console.print(row, soft_wrap=True)


def _split(widths: Sequence[int], gap: int, available: int) -> Iterator[list[int]]:
    """Yield the column indices of each part of a table."""
    part = [0]
    used = widths[0]
    for index, width in enumerate(widths[1:], 1):
        if len(part) > 1 and used + gap + width > available:
            yield part
            part = [0]
            used = widths[0]
        part.append(index)
        used += gap + width
    yield part


def _align(column: Column, width: int) -> Iterator[Text]:
    for cell in (Text(column.heading, style="dim"), *column.cells):
        padding = " " * (width - cell.cell_len)
        yield Text.assemble(*((padding, cell) if column.is_right_aligned else (cell, padding)))
