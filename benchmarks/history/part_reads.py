"""The cost of read requests, and their effect on the time that a round takes to reach a quorum."""

from __future__ import annotations

import itertools
import math
import re
import statistics
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Final, NamedTuple

from generator import INTERVAL_S, SIGNERS
from processes import Cost, Nodes, request
from workspace import Sample, Workspace

_MEMBERS: Final = range(1, SIGNERS + 1)
_PHASE_ROUNDS: Final = 6
#: A reader sends its next request after this long if the last one was refused.
_RETRY_S: Final = 0.05
#: The metrics are read this long after a round starts, when they do not disturb it.
_READ_AFTER_S: Final = 3
_PROVEN: Final = re.compile(
    r"^gossip_price_proven_after_round_start_seconds_(count|sum) (\S+)$", re.MULTILINE
)
_PAGE: Final = "/api/v1/prices?limit=500&pair="


class _Phase(NamedTuple):
    """The median time to quorum at the slowest node, rounds that a node missed, and pages read."""

    quorum_ms: float
    missed: int
    pages_per_s: float


def run(space: Workspace) -> None:
    """Print the figures."""
    figures = space.figures
    samples = space.samples
    figures.start("Requests", *(sample.title for sample in samples))
    kept, charts, pages = zip(*map(_measure_requests, samples), strict=True)
    figures.add("a chart of 1-minute candles, CPU ms", *(one.cpu_ms for one in charts))
    figures.add("  candles in it", *(len(one.body["candles"]) for one in charts))
    figures.add("a page of one pair with proofs, CPU ms", *(one.cpu_ms for one in pages))
    figures.add("  prices in it", *(len(one.body["prices"]) for one in pages))
    figures.add(
        "/livez on a kept connection, median ms", *(one.wall_ms for one in kept), at_most=20
    )

    figures.start("Four greedy readers of 500 prices", "at one node", "one per node")
    idle, *loaded = _measure_quorum(space, samples[-1])
    figures.add("time to quorum when idle, ms", idle.quorum_ms, idle.quorum_ms)
    figures.add("time to quorum with the readers, ms", *(one.quorum_ms for one in loaded))
    figures.add("ratio", *(one.quorum_ms / idle.quorum_ms for one in loaded), at_most=2)
    figures.add("rounds missed", *(one.missed for one in loaded), at_most=0)
    figures.add("pages served per second", *(one.pages_per_s for one in loaded))
    figures.note("time to quorum is the median over the rounds, at the slowest node")


def _measure_requests(sample: Sample) -> tuple[Cost, Cost, Cost]:
    # Each request names another pair, so that no cache of responses can serve it.
    pairs = sample.history.document.pairs
    charts = [f"/api/v1/candles?resolution=1m&pair={pair}" for pair in pairs[:20]]
    with closing(Nodes(sample.history, sample.database.url)) as nodes:
        nodes.start(1)
        nodes.wait(1, lambda number: nodes.list_events(number, "audited"))
        # The pages come last, because a node delays the client that has made expensive requests.
        return (
            nodes.measure(1, ["/livez"] * 30),
            nodes.measure(1, charts),
            nodes.measure(1, [_PAGE + pair for pair in pairs[:3]]),
        )


def _measure_quorum(space: Workspace, sample: Sample) -> list[_Phase]:
    # The network signs new rounds, which must not enter the shared sample.
    history = sample.history.copy(space.directory / "readers")
    count = space.scale(_PHASE_ROUNDS, 3)
    with closing(Nodes(history, space.server.copy(sample.database).url)) as nodes:
        nodes.start_feed()
        nodes.start(0, *_MEMBERS)
        for member in _MEMBERS:
            nodes.wait(member, lambda number: nodes.list_events(number, "audited"))
            nodes.wait(member, lambda number: _read_proven(nodes, number)[0] > 1)
        return [
            _run_phase(nodes, history.document.pairs, targets, count)
            for targets in ((), (1, 1, 1, 1), _MEMBERS)
        ]


def _run_phase(nodes: Nodes, pairs: Sequence[str], targets: Sequence[int], count: int) -> _Phase:
    """Run a reader against each of the `targets` for `count` rounds."""
    began_s = time.time()
    first = math.ceil((began_s + 0.5) / INTERVAL_S) * INTERVAL_S
    rounds = range(first, first + count * INTERVAL_S, INTERVAL_S)
    end_s = rounds[-1] + _READ_AFTER_S
    with ThreadPoolExecutor() as pool:
        readers = [
            pool.submit(_read, nodes, number, _PAGE + pair, end_s)
            for number, pair in zip(targets, pairs, strict=False)
        ]
        readings = []
        for round_ in (first - INTERVAL_S, *rounds):
            time.sleep(max(0.0, round_ + _READ_AFTER_S - time.time()))
            readings.append([_read_proven(nodes, number) for number in _MEMBERS])
        pages = sum(reader.result() for reader in readers)
    medians = []
    missed = 0
    for node in zip(*readings, strict=True):
        steps = [(now[0] - was[0], now[1] - was[1]) for was, now in itertools.pairwise(node)]
        medians.append(statistics.median(1000 * s / n if n else math.inf for n, s in steps))
        missed = max(missed, count - round(node[-1][0] - node[0][0]))
    return _Phase(max(medians), missed, pages / (time.time() - began_s))


def _read_proven(nodes: Nodes, number: int) -> tuple[float, float]:
    """Return the reports that a node has seen proven, and the sum of their seconds to quorum."""
    with nodes.connect(number) as connection:
        found = dict(_PROVEN.findall(request(connection, "/metrics")[1].decode()))
    return float(found["count"]), float(found["sum"])


def _read(nodes: Nodes, number: int, path: str, end_s: float) -> int:
    """Repeat a request until a Unix time, and return how often it succeeded."""
    count = 0
    with nodes.connect(number) as connection:
        while time.time() < end_s:
            if request(connection, path)[0] == 200:
                count += 1
            else:
                time.sleep(_RETRY_S)
    return count
