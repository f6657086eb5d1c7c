"""Warn about disks that a network will fill, and name the fix. Shared by `up` and the operator."""

from __future__ import annotations

from typing import Final

from gossip_price.parsing.history_limits import format_age
from gossip_price.parsing.quantities import GIB, format_quantity, parse_quantity
from gossip_price.spec.history import HistoryPart
from gossip_price.spec.parts import NetworkSpec
from gossip_price.spec.postgres_parameters import read_wal_bytes
from gossip_price.spec.sizing import (
    JOURNAL_DAYS,
    Shape,
    estimate_database_volume,
    estimate_journal_days,
    estimate_journal_volume,
    find_days_until_full,
)

WARNING_DAYS: Final = 30
SUGGESTED_COMPACT_AFTER_S: Final = 6 * 3_600
_YEAR_DAYS: Final = 365


def find_volume_warnings(spec: NetworkSpec, shape: Shape) -> list[str]:
    """Return a warning for each kind of volume in `spec` that is too small for `shape`.

    The size of an external database is not known, so it gets no warning.
    """
    warnings = []
    if (managed := spec.postgres.managed) is not None:
        size = managed.storage.size
        volume = parse_quantity(size)
        wal = read_wal_bytes(managed.parameters)
        days = find_days_until_full(shape, spec.history, volume, WARNING_DAYS, wal)
        if days is not None:
            warnings.append(
                f"the database volume of {size} fills in about {format_days(days)} from empty;"
                f" remedy: {_format_database_remedy(spec.history, shape, volume, wal)}"
            )
    size = spec.nodes.storage.size
    if (days := estimate_journal_days(shape, parse_quantity(size))) < JOURNAL_DAYS:
        warnings.append(
            f"a journal volume of {size} fills in about {format_days(days)} instead of holding"
            f" {JOURNAL_DAYS} days, so a longer database outage loses prices; remedy: set"
            f" spec.nodes.storage.size to {_format_volume(estimate_journal_volume(shape))}"
        )
    return warnings


def _format_database_remedy(
    history: HistoryPart | None, shape: Shape, volume: int, wal: int
) -> str:
    def resize(history: HistoryPart | None) -> str:
        needed = _format_volume(estimate_database_volume(shape, history, _YEAR_DAYS, wal))
        return f"spec.postgres.managed.storage.size to {needed}, which lasts a year"

    compacted = _compact_sooner(history)
    if compacted is None:
        return f"set {resize(history)}"
    compact = f"set spec.history.compactAfter to {format_age(SUGGESTED_COMPACT_AFTER_S)}"
    if find_days_until_full(shape, compacted, volume, _YEAR_DAYS, wal) is None:
        return compact
    return f"{compact} and {resize(compacted)}"


def find_disk_warning(
    shape: Shape, history: HistoryPart | None, space: int, *, journals: int, has_database: bool
) -> str | None:
    """Return a warning if `up` will use more than `space` bytes of its disk within 30 days.

    `journals` is the number of local nodes, and `has_database` whether the database is embedded.
    """
    week = journals * estimate_journal_volume(shape)

    def is_full(days: float) -> bool:
        database = estimate_database_volume(shape, history, days)
        return week * min(1, days / JOURNAL_DAYS) + (database if has_database else 0) > space

    hours = next((h for h in range(WARNING_DAYS * 24 + 1) if is_full(h / 24)), None)
    if hours is None:
        return None
    remedy = "put --data on a larger disk, or use fewer pairs or longer rounds"
    if has_database and _compact_sooner(history) is not None:
        remedy = f"pass --compact-after {format_age(SUGGESTED_COMPACT_AFTER_S)}, {remedy}"
    return f"this network will fill its disk in about {format_days(hours / 24)}; {remedy}"


def _compact_sooner(history: HistoryPart | None) -> HistoryPart | None:
    """Return `history` with the suggested compaction age, or None if it compacts that early."""
    history = history or HistoryPart()
    if history.compact_after is not None and history.compact_after <= SUGGESTED_COMPACT_AFTER_S:
        return None
    return history.model_copy(update={"compact_after": SUGGESTED_COMPACT_AFTER_S})


def _format_volume(size: float) -> str:
    return format_quantity(max(GIB, size))


def format_days(days: float) -> str:
    """Format a period in days or, if it is shorter than two days, in hours. Rounds down."""
    if days >= 2:
        return f"{int(days)} days"
    hours = int(days * 24)
    return f"{hours} hours" if hours > 1 else "an hour"
