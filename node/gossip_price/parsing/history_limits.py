"""Parse the ages at which stored prices are compacted and deleted, and the size of the evidence.

The settings, the PriceNetwork spec and the command line share these parsers. Unlike other
durations, an age needs a unit: `365` read as seconds would delete almost everything.
"""

from __future__ import annotations

from typing import Final

from gossip_price.network.document import DAY_S
from gossip_price.parsing.durations import format_duration, parse_duration
from gossip_price.parsing.quantities import QUANTITY_PATTERN, parse_quantity

COMPACT_AFTER_MIN_S: Final = 3_600
#: Members restore any missing report of the last seven days from their journals.
RETENTION_MIN_S: Final = 8 * DAY_S
AGE_MAX_S: Final = 36_500 * DAY_S
EVIDENCE_MIN_BYTES: Final = 64 * 1024
EVIDENCE_SIZE_ALLOWED: Final = "a size of at least 64Ki, such as 64Mi, or 0 to keep no evidence"


def parse_compact_after(value: object) -> int:
    """Convert an age such as `6h` to seconds. Raises ValueError with the expected format."""
    return _parse_age(value, COMPACT_AFTER_MIN_S, "6h or 30d", "")


def parse_retention(value: object) -> int:
    """Convert an age such as `365d` to seconds. Raises ValueError with the expected format."""
    reason = ", because members restore prices of the last 7 days from their journals"
    return _parse_age(value, RETENTION_MIN_S, "30d or 365d", reason)


def _parse_age(value: object, minimum_s: int, examples: str, reason: str) -> int:
    text = value.strip() if isinstance(value, str) else ""
    try:
        seconds = parse_duration("" if text.isdecimal() else text)
    except ValueError:
        raise ValueError(
            f"a duration with a unit (d, h, m or s), such as {examples}, up to"
            f" {format_age(AGE_MAX_S)}; omit the setting to turn it off"
        ) from None
    if seconds < minimum_s:
        hint = "; m means minutes" if text.endswith("m") else ""
        raise ValueError(f"at least {format_age(minimum_s)}{reason}{hint}")
    if seconds > AGE_MAX_S:
        raise ValueError(f"at most {format_age(AGE_MAX_S)}; omit the setting to turn it off")
    return seconds


def format_age(seconds: int) -> str:
    """Format seconds as an age that the parsers accept: `365d`, `1d12h`, `6h`."""
    days, rest = divmod(seconds, DAY_S)
    if not days:
        return format_duration(rest)
    return f"{days}d{format_duration(rest) if rest else ''}"


def check_order(compact_after_s: int | None, retention_s: int | None) -> None:
    """Raise ValueError, with the expected retention, if prices would expire before compaction.

    Such values are probably swapped, which would delete prices that the user meant to keep.
    """
    if compact_after_s is not None and retention_s is not None and retention_s <= compact_after_s:
        raise ValueError(
            f"more than the compaction age ({format_age(compact_after_s)}); check whether the two"
            " values are swapped"
        )


def parse_evidence_size(value: object) -> int:
    """Convert a size such as `64Mi` to bytes. Raises ValueError with the expected format."""
    text = str(value).strip() if isinstance(value, str | int) else ""
    if not QUANTITY_PATTERN.fullmatch(text) or 0 < parse_quantity(text) < EVIDENCE_MIN_BYTES:
        raise ValueError(EVIDENCE_SIZE_ALLOWED)
    return parse_quantity(text)
