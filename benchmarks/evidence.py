"""Measure the CPU time and disk space that the evidence takes: `make bench-evidence`.

Four members read seven local sources with books, volumes and times, of which three are converted
from USDT, as in examples/production.yaml. Two members keep evidence and two do not, in one run.
"""

from __future__ import annotations

import random
import sys
import tempfile
import time
from contextlib import closing
from pathlib import Path
from typing import Final

import psutil

sys.path[:0] = [str(Path(__file__).parents[1] / "tests")]

from gossip_price.network.pairs import make_sample_pairs
from gossip_price.parsing.quantities import MIB
from support.localnet.members import Members

NAMES: Final = ("coinbase-exchange", "kraken", "bitstamp", "cryptocom", "binance", "okx", "kucoin")
CONVERTED: Final = NAMES[4:]
#: The number of pairs, and the interval in seconds.
CASES: Final = ((3, 2), (200, 2), (200, 10))
DURATION_S: Final = 240
_RANDOM: Final = random.Random(1)


def make_ticker(price: float) -> dict[str, object]:
    """Return a market whose prices have seven digits, and whose volume has twelve."""
    price *= _RANDOM.gauss(1, 0.0005)
    prices = {"last": price, "bid": price * 0.9999, "ask": price * 1.0001}
    return {name: f"{value:.7g}" for name, value in prices.items()} | {
        "volume": f"{_RANDOM.uniform(1e7, 1e8):.4f}",
        "time": int(time.time() * 1000) - _RANDOM.randrange(5000),
    }


def make_source(feed: str, name: str) -> dict[str, object]:
    """Return a source that is read with one request."""
    paths = {f"{key}Path": ["{base}", key] for key in ("bid", "ask", "volume", "time")}
    source = {"name": f"{name}-0", "url": f"{feed}/{name}", "path": ["{base}", "last"], **paths}
    return {**source, "timeUnit": "ms", "quotes": {"USD": "USDT"} if name in CONVERTED else {}}


def measure(count: int, interval_s: int, folder: Path) -> None:
    """Run a network with `count` pairs, and print its figures."""
    pairs = make_sample_pairs(count)
    rounds = DURATION_S // interval_s
    prices = {pair[:-4]: 10 ** _RANDOM.uniform(0, 5) for pair in pairs} | {"USDT": 1}

    def reply(_name: str) -> tuple[int, object]:
        return 200, {base: make_ticker(price) for base, price in prices.items()}

    def read(index: int) -> tuple[float, int]:
        status = members.wait_for(index, "/api/v1/status", lambda one: len(one["prices"]) == count)
        cpu_s = sum(psutil.Process(members.processes[index].pid).cpu_times()[:2])
        return cpu_s, status["evidence"]["bytes"]

    options = "--interval", f"{interval_s}s", "--settle", "1s", "--pairs", ",".join(pairs)
    members = Members(folder, reply, *options)
    with closing(members):
        for index in range(4):
            sources = [make_source(members.feed, name) for name in NAMES]
            members.start(index, sources, GP_EVIDENCE_MAX_SIZE="64Mi" if index % 2 else "0")
        for _ in range(2):  # the first pass waits for all members
            before = list(map(read, range(4)))
        time.sleep(DURATION_S)
        after = list(map(read, range(4)))
    cpu_ms = [1000 * (end[0] - start[0]) / rounds for start, end in zip(before, after, strict=True)]
    without = sum(cpu_ms[::2]) / 2
    with_ = sum(cpu_ms[1::2]) / 2
    size = (after[1][1] - before[1][1]) / rounds
    print(
        f"{count} pairs every {interval_s} s: {size:,.0f} bytes per round,"
        f" {64 * MIB / size / 1440:.1f} days in 64Mi at"
        f" one round a minute; {with_:.1f} ms of CPU per round, and {without:.1f} ms without"
        f" evidence ({1 - without / with_:.1%} of the node's CPU)"
    )


if __name__ == "__main__":
    for case in CASES:
        with tempfile.TemporaryDirectory() as directory:
            measure(*case, Path(directory))
