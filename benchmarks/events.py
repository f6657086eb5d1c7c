"""Measure a local node's load and event latency with 0, 1 and many subscribers.

    make bench-events                          200 subscribers, 60 s per phase
    make bench-events ARGS='--listeners 50 --seconds 30'

Latency is the time from an event's `at` timestamp until a subscriber receives it, on the same
clock. Ratios are comparable between hosts, but absolute times are not.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import re
import sys
import tempfile
import time
import urllib.request
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Final

sys.path[:0] = [str(Path(__file__).parents[1] / "tests")]

from support.localnet.live_network import LiveNetwork, find_free_ports

_SAMPLE: Final = re.compile(r"^(process_\w+) ([0-9.e+-]+)$", re.MULTILINE)


@dataclass
class Deliveries:
    """The events that all subscribers received during one phase."""

    lags_ms: list[float] = field(default_factory=list)
    #: The number of subscribers that received each event, by event id.
    counts: dict[str, int] = field(default_factory=dict)


def scrape(port: int) -> dict[str, float]:
    """Return the node's `process_*` metrics."""
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=10) as response:
        return {name: float(value) for name, value in _SAMPLE.findall(response.read().decode())}


async def listen(port: int, received: Deliveries, ready: asyncio.Semaphore) -> None:
    """Record events until cancelled. Release `ready` when the first event id arrives."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(b"GET /api/v1/events HTTP/1.1\r\nhost: node\r\n\r\n")
    id_ = ""
    try:
        while line := await reader.readline():
            if line.startswith(b"id: "):
                if not id_:
                    ready.release()
                id_ = line[4:].strip().decode()
            elif line.startswith(b"data: "):
                at = datetime.fromisoformat(json.loads(line[6:])["at"]).timestamp()
                received.lags_ms.append((time.time() - at) * 1000)
                received.counts[id_] = received.counts.get(id_, 0) + 1
    finally:
        writer.close()


async def measure(port: int, count: int, seconds: float) -> tuple[Deliveries, float, float]:
    """Run `count` subscribers. Return their events, the node's CPU (% of a core) and RSS (MB)."""
    received = Deliveries()
    ready = asyncio.Semaphore(0)
    listeners = [asyncio.create_task(listen(port, received, ready)) for _ in range(count)]
    for _ in listeners:
        await ready.acquire()
    received.lags_ms.clear()
    before = scrape(port)
    began = time.monotonic()
    await asyncio.sleep(seconds)
    after = scrape(port)
    took = time.monotonic() - began
    for listener in listeners:
        if listener.done():
            raise SystemExit(f"a subscriber was disconnected: {listener.exception()}")
        listener.cancel()
    await asyncio.gather(*listeners, return_exceptions=True)
    cpu = after["process_cpu_seconds_total"] - before["process_cpu_seconds_total"]
    return received, 100 * cpu / took, after["process_resident_memory_bytes"] / 1e6


def get_lag(received: Deliveries, quantile: float) -> float:
    """Return a quantile of the delivery latency in ms, such as the median for 0.5."""
    lags = sorted(received.lags_ms)
    return lags[min(len(lags) - 1, int(len(lags) * quantile))]


def run(options: argparse.Namespace) -> None:
    """Run a network through the three phases and print the results."""
    with tempfile.TemporaryDirectory(prefix="gp-bench-") as directory:
        port = find_free_ports(options.nodes + 1)
        arguments = (
            "--nodes", str(options.nodes), "--interval", f"{options.interval}s",
            "--settle", "10s", "--data", str(Path(directory) / "data"), "--port", str(port),
        )  # fmt: skip
        with LiveNetwork(*arguments, port=port) as network:
            network.wait_for_stored(3)
            node_port = port + 1
            _, cpu_none, rss_none = asyncio.run(measure(node_port, 0, options.seconds))
            one, cpu_one, _ = asyncio.run(measure(node_port, 1, options.seconds))
            many, cpu_many, rss_many = asyncio.run(
                measure(node_port, options.listeners, options.seconds)
            )
            network.stop()
    count = options.listeners
    events = max(1, len(many.counts))
    missed = sum(count - received for received in many.counts.values())
    deliveries = len(many.lags_ms)
    extra_ms = (cpu_many - cpu_none) / 100 * options.seconds * 1000
    figures = {
        "nodes, interval, subscribers": f"{options.nodes}, {options.interval} s, {count}",
        "events, deliveries in the last phase": f"{events}, {deliveries}",
        "deliveries outstanding at the end": f"{missed} ({missed / (events * count):.2%})",
        "RSS without / with subscribers, MB": f"{rss_none:.0f} / {rss_many:.0f}",
        "RSS ratio": f"{rss_many / rss_none:.2f}",
        "KB per subscriber": f"{(rss_many - rss_none) * 1000 / count:.0f}",
        "CPU none / one / all, % of a core": f"{cpu_none:.1f} / {cpu_one:.1f} / {cpu_many:.1f}",
        "CPU µs per delivery": f"{extra_ms * 1000 / max(1, deliveries):.0f}",
        "latency with one, ms, p50 / p99": f"{get_lag(one, 0.5):.0f} / {get_lag(one, 0.99):.0f}",
        "latency with all, ms, p50 / p99": f"{get_lag(many, 0.5):.0f} / {get_lag(many, 0.99):.0f}",
        "latency ratio, p50 / p99": (
            f"{get_lag(many, 0.5) / get_lag(one, 0.5):.1f} / "
            f"{get_lag(many, 0.99) / get_lag(one, 0.99):.1f}"
        ),
    }
    width = max(map(len, figures))
    for name, value in figures.items():
        print(f"{name:<{width}}  {value}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else "")
    parser.add_argument("--nodes", type=int, default=4)
    parser.add_argument("--interval", type=int, default=5)
    parser.add_argument("--listeners", type=int, default=200)
    parser.add_argument("--seconds", type=float, default=60.0)
    run(parser.parse_args())
