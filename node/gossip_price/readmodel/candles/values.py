"""Value types of candles. Times are Unix seconds, and prices are integers in units of 10^-18."""

from __future__ import annotations

from typing import NamedTuple

from gossip_price.readmodel.candles.periods import Resolution


class Point(NamedTuple):
    """A pair's price in a round. Points are ordered by round, and within a round by price."""

    round: int
    price: int


class Candle(NamedTuple):
    """The first, highest, lowest and last price of the period that begins at `start`."""

    start: int
    open: int
    high: int
    low: int
    close: int
    rounds: int

    def join(self, later: Candle) -> Candle:
        """Return this candle extended by `later`, which covers later rounds of the same period."""
        high, low = max(self.high, later.high), min(self.low, later.low)
        return Candle(self.start, self.open, high, low, later.close, self.rounds + later.rounds)


class CandleQuery(NamedTuple):
    """A request for a pair's newest `limit` candles from `begin` until before `end`.

    `begin` is the start of a period. If `end` is not, the last candle omits the rounds from it on.
    """

    pair: str
    resolution: Resolution
    begin: int
    end: int
    limit: int


class StoredCandles(NamedTuple):
    """The database's response to a `CandleQuery`, oldest candle first.

    The database has none of the queried prices from round `stored_before` on. If the read reached
    its work limit, `cut_at` is the start of the oldest period that it covered completely.
    """

    candles: list[Candle]
    stored_before: int
    cut_at: int | None = None
