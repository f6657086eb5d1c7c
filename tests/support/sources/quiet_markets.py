"""Generated markets that trade at any rate, from a few times a day to every second."""

from __future__ import annotations

import math
from bisect import bisect_right

from support.sources.preset_world import START_S
from support.sources.wire_formats import Ticker

#: The range of the mean time between two trades.
GAP_S_MIN = 1
GAP_S_MAX = 6 * 3_600


def draw_gap_s(rng, least_s=GAP_S_MIN):
    """Return a mean time between trades. Each order of magnitude is as likely as any other."""
    return math.exp(rng.uniform(math.log(least_s), math.log(GAP_S_MAX)))


class QuietMarkets:
    """One exchange's markets, with trades at random times and books that move all the time.

    `gaps_s` has each coin's mean time between trades, and `find_price` takes a coin and a time.
    """

    def __init__(self, rng, gaps_s, end_s, find_price=lambda _coin, time_s: 100 + time_s / 100):
        #: When each delisted coin disappears.
        self.delisted_s = {}
        self._find_price = find_price
        self._trades_s = {}
        for coin, gap_s in gaps_s.items():
            times_s = [-60 - rng.expovariate(1 / gap_s), -60 + rng.expovariate(1 / gap_s)]
            while times_s[-1] < end_s:
                times_s.append(times_s[-1] + rng.expovariate(1 / gap_s))
            self._trades_s[coin] = times_s

    def is_listed(self, coin, time_s):
        return coin in self._trades_s and time_s < self.delisted_s.get(coin, math.inf)

    def list_tickers(self, _name, time_s):
        tickers = {}
        for coin, times_s in self._trades_s.items():
            if self.is_listed(coin, time_s):
                count = bisect_right(times_s, time_s)
                traded_s = times_s[count - 1]
                last = self._find_price(coin, max(0, traded_s))
                middle = self._find_price(coin, time_s)
                bid = middle * 0.9999
                ask = middle * 1.0001
                tickers[coin] = Ticker(last, bid, ask, 10_000 + count, START_S + traded_s)
        return tickers
