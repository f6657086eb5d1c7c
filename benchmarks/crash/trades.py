"""The trades of a crash, read from a file or generated."""

from __future__ import annotations

import csv
import gzip
import math
import random
import statistics
from bisect import bisect
from pathlib import Path
from typing import Final

HOUR_S: Final = 3_600

Trades = dict[str, dict[str, tuple[list[float], list[float]]]]
"""The times in seconds and the prices of the trades, by exchange and coin."""


def read_trades(path: Path) -> Trades:
    """Read a CSV file, optionally gzipped, with the columns venue, coin, ms and price."""
    trades: Trades = {}
    with (gzip.open if path.suffix == ".gz" else open)(path, "rt", encoding="utf-8-sig") as file:
        rows = [
            (int(row["ms"]) / 1_000, row["venue"], row["coin"].upper(), float(row["price"]))
            for row in csv.DictReader(file, restval="")
        ]
    for time_s, venue, coin, price in sorted(rows, key=lambda row: row[0]):
        times, prices = trades.setdefault(venue, {}).setdefault(coin, ([], []))
        times.append(time_s)
        prices.append(price)
    if len(trades) < 3 or max(rows)[0] - min(rows)[0] < HOUR_S:
        raise ValueError("it needs at least three exchanges and an hour of trades")
    return trades


def compute_stress(time_s: float) -> float:
    """Return the depth of the crash, 0 to 1: a fall of ten minutes and a slow, partial recovery."""
    return math.exp(-(((time_s - 900) / (300 if time_s < 900 else 1_800)) ** 2))


def generate_trades(exchanges: int, coins: int = 10, *, is_calm: bool = False) -> Trades:
    """Return a calm hour, or one in which the coins fall by 40 to 70% and exchanges drift apart."""
    trades: Trades = {}
    for coin in range(coins):
        rng = random.Random(coin)
        depth = rng.uniform(0.5, 1.2)
        walk = 0.0
        market = []
        for second in range(HOUR_S + 1):
            stress = 0 if is_calm else compute_stress(second)
            walk += rng.gauss(0, 0.0002 + 0.002 * stress)
            market.append((stress, walk - depth * stress))
        for exchange in range(exchanges):
            rng = random.Random(f"{coin} {exchange}")
            times, prices = trades.setdefault(f"x{exchange}", {}).setdefault(f"C{coin}", ([], []))
            offset = 0.0
            activity = rng.uniform(0.2, 1)
            for second, (stress, level) in enumerate(market):
                offset = 0.997 * offset + rng.gauss(0, 0.0001 + 0.012 * stress)
                if not second or rng.random() < activity:
                    times.append(second + rng.random() * bool(second))
                    prices.append(float(f"{math.exp(level + offset):.6g}"))
    return trades


def repeat_coins(trades: Trades, count: int) -> Trades:
    """Return the trades of `count` coins, which repeat the given ones under new names."""
    coins = sorted(set().union(*trades.values()))
    originals = {f"C{number}": coins[number % len(coins)] for number in range(count)}
    return {
        venue: {name: listed[coin] for name, coin in originals.items() if coin in listed}
        for venue, listed in trades.items()
    }


def list_trades(trades: Trades, venue: str, time_s: float) -> dict[str, tuple[float, float]]:
    """Return the price and time of an exchange's last trade in each coin, or else of its first."""
    last = {}
    for coin, (times, prices) in trades[venue].items():
        at = max(0, bisect(times, time_s) - 1)
        last[coin] = prices[at], min(times[at], time_s)
    return last


def list_last(trades: Trades, venue: str, time_s: float) -> dict[str, float]:
    """Return an exchange's last price of each coin."""
    return {coin: price for coin, (price, _) in list_trades(trades, venue, time_s).items()}


def list_medians(trades: Trades, start_s: int, step_s: int) -> dict[str, list[float]]:
    """Return the exchanges' median of each coin at every step of an hour."""
    rounds = [
        [list_last(trades, venue, time_s) for venue in trades]
        for time_s in range(start_s, start_s + HOUR_S, step_s)
    ]
    return {
        coin: [statistics.median(one[coin] for one in last if coin in one) for last in rounds]
        for coin in sorted(set().union(*rounds[0]))
    }
