"""Hourly and daily hashes of the proven reports, which members compare to catch up.

An hour's hash covers its report ids, and a day's hash covers its 24 hour hashes. Members can thus
confirm agreement with 32 bytes per day and locate a difference in two requests. Only ids are kept
here; the reports are in `reports` or in the journal.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from gossip_price.core.key_list import KeyList
from gossip_price.core.limits import DAY_SLOT_S, DAYS_KEPT, HOUR_REPORTS_MAX
from gossip_price.core.wire import Days, encode_days
from gossip_price.crypto import keccak256
from gossip_price.network.document import DAY_S, Document

HOUR_S: Final = 3_600
HOURS: Final = DAY_S // HOUR_S
_ID_BYTES: Final = 32
#: With this many buckets, a lookup searches 1 KB for a week of 5 s rounds.
_BUCKETS: Final = 4_096


def compute_hour_hash(reports: Iterable[tuple[int, bytes]]) -> bytes:
    """Return keccak256 over an hour's sorted reports, each encoded as round (8 bytes) ‖ id."""
    return keccak256(b"".join([round_.to_bytes(8, "big") + id_ for round_, id_ in reports]))


def compute_day_hash(hours: Sequence[bytes]) -> bytes:
    """Return keccak256 over a day's 24 hour hashes."""
    return keccak256(b"".join(hours))


EMPTY_HOUR: Final = compute_hour_hash(())
_EMPTY_DAY: Final = compute_day_hash([EMPTY_HOUR] * HOURS)


def compute_cut(document: Document, unix_s: int) -> int:
    """Return the cut at time `unix_s`: rounds that start before it are closed.

    A round of the active epoch `document` can be signed until its end plus the skew, and settles
    within the settle cap after that. The result is rounded down to DAY_SLOT_S so that the hashes
    change only occasionally. Overtime is not added, because all releases must compute the same cut;
    a report that is proven later changes the hash like one that arrives late.
    """
    lag_s = document.interval + document.skew + document.settle_cap
    return max(0, unix_s - lag_s) // DAY_SLOT_S * DAY_SLOT_S


class _IdSet:
    """A set of 32-byte ids, concatenated in buckets to avoid one Python object per id."""

    def __init__(self) -> None:
        self._buckets: dict[int, bytearray] = {}

    def __contains__(self, id_: bytes) -> bool:
        return self._find(id_) >= 0

    def add(self, id_: bytes) -> None:
        self._buckets.setdefault(_get_bucket(id_), bytearray()).extend(id_)

    def remove(self, id_: bytes) -> None:
        at = self._find(id_)
        del self._buckets[_get_bucket(id_)][at : at + _ID_BYTES]

    def _find(self, id_: bytes) -> int:
        bucket = self._buckets.get(_get_bucket(id_), b"")
        at = bucket.find(id_) if len(id_) == _ID_BYTES else -1
        while at > 0 and at % _ID_BYTES:
            at = bucket.find(id_, at + 1)
        return at


def _get_bucket(id_: bytes) -> int:
    return int.from_bytes(id_[-2:], "big") % _BUCKETS


class ProvenDays:
    """The ids of the reports proven in the last DAYS_KEPT days, up to HOUR_REPORTS_MAX per hour.

    The hashes cover only rounds before `cut`, because later reports may not have reached every
    member yet.
    """

    def __init__(self) -> None:
        self._ids = _IdSet()
        #: Report keys in arrival order, keyed by hour (Unix seconds div 3600).
        self._hours: dict[int, KeyList] = {}
        #: Cache of hour hashes. An entry is removed when its hour changes.
        self._hashes: dict[int, bytes] = {}
        self._encoded: bytes | None = None
        self._oldest_day = 0
        #: Ids before this day have been dropped.
        self._dropped_day = 0
        #: The newest proven round. Unlike the local clock, it rests on the clocks of a quorum.
        self.newest_round = 0
        #: Rounds that start before this time are closed.
        self.cut = 0

    def __len__(self) -> int:
        return sum(map(len, self._hours.values()))

    def __contains__(self, id_: bytes) -> bool:
        return id_ in self._ids

    def add(self, round_: int, id_: bytes) -> None:
        """Add a proven report, unless it predates the oldest day kept or its hour is full."""
        if id_ in self._ids or round_ // DAY_S < self._dropped_day:
            return
        self.newest_round = max(self.newest_round, round_)
        keys = self._hours.setdefault(round_ // HOUR_S, KeyList())
        if len(keys) >= HOUR_REPORTS_MAX:
            return
        keys.append((round_, id_))
        self._ids.add(id_)
        if round_ < self.cut:
            self._hashes.pop(round_ // HOUR_S, None)
            self._encoded = None

    def remove(self, round_: int, id_: bytes) -> None:
        """Remove a report that this node no longer has, if it is listed."""
        hour = round_ // HOUR_S
        keys = self._hours.get(hour, KeyList())
        kept = KeyList(key for key in keys if key[1] != id_)
        if len(kept) < len(keys):
            self._hours[hour] = kept
            self._ids.remove(id_)
            self._hashes.pop(hour, None)
            self._encoded = None

    def close(self, document: Document, wall_s: int) -> None:
        """Advance the cut to the wall time `wall_s` and drop days that are too old.

        `document` is the active epoch.
        """
        # One clock that is ahead must not drop ids, which catch-up would have to fetch again.
        self._drop_before(min(wall_s, self.newest_round) // DAY_S - DAYS_KEPT + 1)
        cut = compute_cut(document, wall_s)
        if cut == self.cut:
            return
        changed = range(min(cut, self.cut) // HOUR_S, max(cut, self.cut) // HOUR_S + 1)
        self._hashes = {hour: one for hour, one in self._hashes.items() if hour not in changed}
        self._encoded = None
        self.cut = cut
        self._oldest_day = wall_s // DAY_S - DAYS_KEPT + 1

    def _drop_before(self, day: int) -> None:
        if day == self._dropped_day:
            return
        self._dropped_day = day
        for hour in [hour for hour in self._hours if hour // HOURS < day]:
            self._hashes.pop(hour, None)
            for _, id_ in self._hours.pop(hour):
                self._ids.remove(id_)

    def keeps(self, day: int) -> bool:
        """Return whether a day (Unix seconds div 86400) is between the oldest kept and the cut."""
        return self._oldest_day <= day <= self.cut // DAY_S

    def find_recent_start(self) -> int | None:
        """Return the first round of the newest two hours that have reports, if any has."""
        hours = sorted(self._hours)[-2:]
        return min((round_ for hour in hours for round_, _ in self._hours[hour]), default=None)

    def list_rounds_from(self, start: int) -> list[int]:
        """Return the sorted rounds of the proven reports from `start` on."""
        hours = [keys for hour, keys in self._hours.items() if hour >= start // HOUR_S]
        return sorted(round_ for keys in hours for round_, _ in keys if round_ >= start)

    def list_reports(self, hour: int) -> tuple[tuple[int, bytes], ...]:
        """Return the sorted (round, id) keys of an hour's proven reports before the cut."""
        return tuple(sorted([key for key in self._hours.get(hour, ()) if key[0] < self.cut]))

    def list_all_reports(self, hour: int) -> tuple[tuple[int, bytes], ...]:
        """Return the sorted (round, id) keys of an hour's proven reports, closed or not."""
        return tuple(sorted(self._hours.get(hour, ())))

    def list_hours(self, day: int) -> tuple[bytes, ...]:
        """Return the 24 hour hashes of a day."""
        for hour in self._hours.keys() - self._hashes.keys():
            self._hashes[hour] = compute_hour_hash(self.list_reports(hour))
        hours = range(day * HOURS, (day + 1) * HOURS)
        return tuple([self._hashes.get(hour, EMPTY_HOUR) for hour in hours])

    def encode(self) -> bytes:
        """Encode the day hashes for a heartbeat, omitting days without reports."""
        if self._encoded is None:
            kept = [day for day in {hour // HOURS for hour in self._hours} if self.keeps(day)]
            hashes = {day: compute_day_hash(self.list_hours(day)) for day in kept}
            non_empty = {day: hash_ for day, hash_ in hashes.items() if hash_ != _EMPTY_DAY}
            self._encoded = encode_days(Days(self.cut, non_empty))
        return self._encoded
