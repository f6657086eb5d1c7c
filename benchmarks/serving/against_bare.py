"""A member's CPU time for latest prices and stream events, relative to the server in `bare`."""

from __future__ import annotations

import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from pathlib import Path

import httpx
from load import LATEST, STREAMS, Subscribers, list_stream_paths, run_process, run_wrk
from processes import read_cpu_s
from rig import BARE, INTERVAL_S, Rig

from compat.source_tree import CURRENT


def measure_latest(rig: Rig) -> None:
    """Print the cost of a request for the latest prices."""
    seconds = rig.scale(4, 1) * INTERVAL_S
    idle = rig.idle[0]

    def measure_us(pid: int, url: str, encoding: str, idle: float = 0) -> float:
        began_s = read_cpu_s(pid)
        responses = run_wrk(url, seconds, encoding=encoding)
        assert not responses.failed, f"{url}: {responses}"
        return 1e6 * (read_cpu_s(pid) - began_s - idle * seconds) / responses.good

    with _run_bare(rig) as bare:
        for name, query, encoding, limit in (
            ("one pair", f"?pair={rig.pairs[0]}", "identity", 4),
            ("all pairs", "", "identity", 2),
            ("all pairs with gzip", "", "gzip", 4),
        ):
            url = rig.get_url(1) + LATEST + query
            response = httpx.get(url, headers={"accept-encoding": encoding}, trust_env=False)
            size = response.raise_for_status().num_bytes_downloaded
            ours = measure_us(rig.nodes.get_pid(1), url, encoding, idle)
            theirs = measure_us(bare, f"{rig.get_url(BARE)}/{size}", encoding)
            rig.figures.add(f"Latest, {name}, × bare", ours / theirs, at_most=limit)
            rig.figures.note(f"{ours:,.0f} against {theirs:,.0f} µs for {size:,} bytes")


def measure_streams(rig: Rig) -> None:
    """Print the cost of an event with thousands of open price streams."""
    idle = rig.idle[0]
    pid = rig.nodes.get_pid(1)
    paths = list_stream_paths(rig)
    _, _, same = _subscribe(rig, 1, pid, paths[:1] * STREAMS, idle)
    time.sleep(INTERVAL_S)  # until the node has noticed that those streams have ended
    count, size, mixed = _subscribe(rig, 1, pid, paths, idle)
    with _run_bare(rig) as bare:
        *_, theirs = _subscribe(rig, BARE, bare, [f"/stream/{size}"] * STREAMS, 0)
    rig.figures.add("Price streams on one node", count, at_least=STREAMS)
    for name, ours in (("all want one pair", same), ("200 different pairs", mixed)):
        rig.figures.add(f"Price stream event, {name}, × bare", ours / theirs, at_most=1)
        rig.figures.note(f"{ours:,.0f} against {theirs:,.0f} µs for {size:,} bytes")


def _subscribe(
    rig: Rig, offset: int, pid: int, paths: Sequence[str], idle: float
) -> tuple[int, int, float]:
    """Return the streams that stay open, and the bytes and CPU microseconds of an event."""
    seconds = rig.scale(8) * INTERVAL_S
    with closing(Subscribers(rig.port + offset, paths)) as streams:
        streams.wait_until_open()
        # Start and end when the events of a round have been sent.
        time.sleep(1.9 * INTERVAL_S - time.time() % INTERVAL_S)
        events, size, cpu_s = streams.events, streams.size, read_cpu_s(pid)
        time.sleep(seconds)
        events, cpu_s = streams.events - events, read_cpu_s(pid) - cpu_s - idle * seconds
        return len(streams.open), (streams.size - size) // events, 1e6 * cpu_s / events


@contextmanager
def _run_bare(rig: Rig) -> Iterator[int]:
    arguments = (Path(__file__).with_name("bare.py"), str(rig.port + BARE), str(INTERVAL_S))
    with run_process(sys.executable, *arguments, tree=CURRENT) as process:
        while process.poll() is None:
            with suppress(httpx.ConnectError):
                httpx.get(f"{rig.get_url(BARE)}/0", trust_env=False)
                break
            time.sleep(0.1)
        yield process.pid
