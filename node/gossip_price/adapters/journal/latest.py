"""An index of the newest round in which each pair had a price, kept in one row of `meta`.

Without it, finding the newest price of a delisted pair would read the whole journal. An older
release adds reports without updating the row. That is detected, and the index is then rebuilt from
a bounded number of the newest reports.
"""

from __future__ import annotations

import sqlite3
from contextlib import closing, suppress
from typing import Final

import msgspec

from gossip_price.proofs.types import PRICE_BYTES, SignedReport

#: A rebuild reads at most this much: three hours of 200 pairs at a 5 s interval.
REBUILD_BYTES_MAX: Final = 6 * 1024 * 1024
_EPOCHS_MAX: Final = 8
_NO_PRICE: Final = bytes(PRICE_BYTES)


class _Epoch(msgspec.Struct, array_like=True):
    newest_round: int = -1
    #: For each place without a price in `newest_round`, the last round that had one, or -1.
    unpriced: dict[int, int] = {}


class LatestIndex(msgspec.Struct, array_like=True):
    """The newest priced round for each epoch and place, among the rounds from `from_round` on."""

    #: The highest rowid and round of `proven` when the index was saved.
    mark: tuple[int, int] = (0, 0)
    from_round: int = 0
    epochs: dict[bytes, _Epoch] = {}

    def add(self, signed: SignedReport) -> None:
        """Index a report. Reports may arrive in any order, and more than once."""
        round_ = signed.report.round
        prices = signed.prices
        if round_ < self.from_round:
            return
        epoch = self.epochs.setdefault(signed.report.epoch, _Epoch())
        if round_ > epoch.newest_round:
            places = range(len(prices) // PRICE_BYTES) if _NO_PRICE in prices else ()
            epoch.unpriced = {
                place: epoch.unpriced.get(place, epoch.newest_round)
                for place in places
                if prices.startswith(_NO_PRICE, place * PRICE_BYTES)
            }
            epoch.newest_round = round_
        else:
            for place, last in epoch.unpriced.items():
                if last < round_ and has_price(signed, place):
                    epoch.unpriced[place] = round_
        if len(self.epochs) > _EPOCHS_MAX:
            oldest = min(self.epochs, key=lambda hash_: self.epochs[hash_].newest_round)
            self.from_round = max(self.from_round, self.epochs.pop(oldest).newest_round + 1)

    def find_round(self, epoch: bytes, place: int) -> int:
        """Return the newest round of `epoch` with a price at `place`, or -1 if none is known."""
        found = self.epochs.get(epoch, _Epoch())
        return found.unpriced.get(place, found.newest_round)


def has_price(signed: SignedReport, place: int) -> bool:
    """Return whether the report has a price for the pair with the index `place`."""
    return place >= 0 and any(signed.prices[place * PRICE_BYTES : (place + 1) * PRICE_BYTES])


def load_index(connection: sqlite3.Connection) -> LatestIndex:
    """Return the saved index, or a rebuilt one if that is missing, unreadable or outdated."""
    row = connection.execute("SELECT value FROM meta WHERE name = 'latest'").fetchone()
    if row is not None:
        with suppress(msgspec.MsgspecError, TypeError):
            index = msgspec.msgpack.decode(row[0], type=LatestIndex)
            rowid, round_ = _read_mark(connection)
            if rowid <= index.mark[0] and round_ <= index.mark[1]:
                return index
    return _rebuild(connection)


def save_index(connection: sqlite3.Connection, index: LatestIndex) -> None:
    """Save an index that covers all reports, inside the caller's transaction."""
    index.mark = _read_mark(connection)
    connection.execute(
        "INSERT OR REPLACE INTO meta VALUES ('latest', ?)", (msgspec.msgpack.encode(index),)
    )


def _read_mark(connection: sqlite3.Connection) -> tuple[int, int]:
    rowid, round_ = connection.execute(
        "SELECT (SELECT max(rowid) FROM proven), (SELECT max(round) FROM proven)"
    ).fetchone()
    return rowid or 0, round_ or 0


def _rebuild(connection: sqlite3.Connection) -> LatestIndex:
    index = LatestIndex()
    size = 0
    with closing(
        connection.execute("SELECT round, CAST(signed AS BLOB) FROM proven ORDER BY round DESC")
    ) as rows:
        for round_, raw in rows:
            size += len(raw)
            if size > REBUILD_BYTES_MAX:
                index.from_round = max(index.from_round, round_ + 1)
                break
            # A damaged report is dropped when it is requested.
            with suppress(msgspec.MsgspecError, TypeError):
                signed = msgspec.msgpack.decode(raw, type=SignedReport)
                if signed.report.round == round_:
                    index.add(signed)
    return index
