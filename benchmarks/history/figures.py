"""Print measured figures beside their targets, and remember which targets were missed."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

_NAME_WIDTH: Final = 62
_COLUMN_WIDTH: Final = 14


class Figures:
    """A table on standard output. Each row is printed as soon as it is measured."""

    def __init__(self) -> None:
        self.missed: list[str] = []
        self._title = ""

    def start(self, title: str, *columns: str) -> None:
        """Print the heading of a section."""
        self._title = title
        print()
        _print_row(title.upper(), columns, "target")

    def add(
        self,
        name: str,
        *values: float,
        at_most: float | None = None,
        at_least: float | None = None,
        is_extrapolated: bool = False,
    ) -> None:
        """Print a figure with one value per column. The target applies to every value."""
        remark = ""
        is_met = True
        if at_most is not None:
            remark = f"<= {at_most:g}"
            is_met = max(values) <= at_most
        elif at_least is not None:
            remark = f">= {at_least:g}"
            is_met = min(values) >= at_least
        if remark:
            remark = f"{remark:<8} {'met' if is_met else 'MISSED'}"
        if not is_met:
            self.missed.append(f"{self._title}: {name}")
        if is_extrapolated:
            remark = f"{remark:<15} EXTRAPOLATED"
        _print_row(f"  {name}", [format_number(value) for value in values], remark)

    def note(self, text: str) -> None:
        """Print a line that explains the figures above it."""
        print(f"  ({text})", flush=True)


def format_number(value: float) -> str:
    """Format a number with three significant digits, or all those before the decimal point."""
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def _print_row(name: str, cells: Sequence[str], remark: str) -> None:
    row = "".join(f"{cell:>{_COLUMN_WIDTH}}" for cell in cells)
    print(f"{name:<{_NAME_WIDTH}}{row:>{2 * _COLUMN_WIDTH}}  {remark}".rstrip(), flush=True)
