"""The record of how long each source's tickers, tables and prices have been unchanged.

A node has one record. It outlives the settings of an epoch and, in a file, the process. The rules
that read it are in `dead_markets` and `resting_prices`. All times are monotonic.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from decimal import Decimal
from typing import Any, Final

from msgspec import Struct

from gossip_price.parsing.fields import SOURCE_AGE_MAX_S
from gossip_price.pricing.quotes import Quote

#: A timer that nothing has read for this long is forgotten. It covers the longest `pollInterval`.
UNUSED_MS_MAX: Final = 2 * SOURCE_AGE_MAX_S * 1_000

TablePrices = tuple[int, ...]
"""Checksums of the prices in a response or stream."""


class Timer[T](Struct, array_like=True, gc=False):
    """A value, when it last changed, and when it was last seen."""

    value: T
    changed_ms: int
    seen_ms: int


class SourceTimers(Struct):
    """One source's timers. Tickers and prices are by pair, and tables by a name of the request."""

    tickers: dict[str, Timer[Quote]] = {}
    tables: dict[str, Timer[TablePrices]] = {}
    prices: dict[str, Timer[Decimal]] = {}

    def list_groups(self) -> tuple[dict[str, Timer[Any]], ...]:
        """Return the timers of each kind."""
        return self.tickers, self.tables, self.prices


def measure_age_ms[T](
    timers: dict[str, Timer[T]], name: str, value: T, is_change: Callable[[T, T], bool], now_ms: int
) -> int:
    """Record a current value, and return the time since its last change.

    `is_change` compares the old and the new value.
    """
    timer = timers.get(name)
    if timer is None:
        timers[name] = Timer(value, now_ms, now_ms)
        return 0
    if is_change(timer.value, value):
        timer.changed_ms = now_ms
    timer.value = value
    timer.seen_ms = now_ms
    return now_ms - timer.changed_ms


class Unchanged(Struct):
    """The timers of all sources, by the source's name."""

    sources: dict[str, SourceTimers] = {}

    def get_timers(self, source: str) -> SourceTimers:
        """Return a source's timers, which all clients of that source share."""
        return self.sources.setdefault(source, SourceTimers())

    def shift(self, offset_ms: int) -> None:
        """Convert all times to a clock that is `offset_ms` ahead of the one that gave them."""
        for group in self._list_groups():
            for timer in group.values():
                timer.changed_ms += offset_ms
                timer.seen_ms += offset_ms

    def forget_unused(self, now_ms: int) -> None:
        """Forget the timers of pairs and sources that were removed long ago."""
        oldest_ms = now_ms - UNUSED_MS_MAX
        for group in self._list_groups():
            unused = [name for name, timer in group.items() if timer.seen_ms < oldest_ms]
            for name in unused:
                del group[name]

    def omit_empty(self) -> Unchanged:
        """Return a view without the sources that have no timer."""
        return Unchanged(
            {name: timers for name, timers in self.sources.items() if any(timers.list_groups())}
        )

    def _list_groups(self) -> Iterator[dict[str, Timer[Any]]]:
        for timers in self.sources.values():
            yield from timers.list_groups()
