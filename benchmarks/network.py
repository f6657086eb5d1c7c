"""Run a local network and measure its CPU, memory, time to quorum, messages and SQL statements.

    make bench                                         4 nodes, with 5 s and then 1-minute rounds
    make bench ARGS='--interval 60 --seconds 300'      only the second of those runs
    make bench ARGS=--alone                            5 s rounds, without the last release
    make bench ARGS='--nodes 20'
    make bench ARGS='--pairs 200 --seconds 600'        200 pairs for ten minutes
    make bench ARGS='--interval 600'                   idle nodes, measured between two rounds
    make bench ARGS='--transport builtin py-libp2p'    one network for each, side by side
    make bench ARGS='--nodes 10 --against ../before'   compare with another checkout

Counts are comparable between runs, but times and CPU use are noisy. Ratios are the least noisy,
because both versions run at the same time under the same background load.

The last release runs alongside unless `--alone`, `--against` or `--transport` is given. That needs
the git history. The two default runs fail above `RATIO_LIMITS`.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import math
import os
import re
import statistics
import sys
import tempfile
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final

import asyncpg
import psutil

sys.path[:0] = [str(Path(__file__).parents[1] / "tests")]

from compat.source_tree import LAST_RELEASE, extract_release
from gossip_price.localnet.postgres import EmbeddedPostgres
from support.localnet.live_network import ROOT, LiveNetwork, find_free_ports

SETTLE_S: Final = 30
#: Time allowed for the network to become idle after start-up, or to store a round's prices.
IDLE_AFTER_S: Final = 60
#: Connection timeout. Forty nodes take two minutes to start on two cores, and longer under load.
CONNECT_S: Final = 300
#: A node dials peers until it has at least this many connections, including bootstrap nodes.
CONNECTIONS_WANTED: Final = 16
DEFAULT_NODES: Final = 4
DEFAULT_PAIRS: Final = 1
DEFAULT_INTERVAL_S: Final = 5
DEFAULT_SECONDS: Final = 120
#: The seconds to measure by round interval, without options. Short rounds show what a round costs,
#: and long ones what an idle node costs.
DEFAULT_RUNS: Final = {DEFAULT_INTERVAL_S: DEFAULT_SECONDS, 60: 300}
PEAK_RSS_FIGURE: Final = "peak RSS of any node, MB"
CPU_FIGURE: Final = "CPU per node, % of a core"
#: Limits for the default runs, as ratios to the last release. What exceeds 1 allows for noise.
RATIO_LIMITS: Final = {PEAK_RSS_FIGURE: 1.05, CPU_FIGURE: 1.1}

_CPU: Final = "process_cpu_seconds_total"
_RSS: Final = "process_resident_memory_bytes"
_STARTED: Final = "process_start_time_seconds"
_MESSAGES: Final = "gossip_price_messages_published_total"
_REQUESTS: Final = "gossip_price_source_requests_total"
#: A member's votes are its own proposals plus its signatures on other members' proposals.
_VOTES: Final = ("gossip_price_reports_proposed_total", "gossip_price_signatures_given_total")

_SAMPLE: Final = re.compile(r"^(\w+)(?:\{[^}]*\})? ([0-9.e+-]+)$", re.MULTILINE)
_STATEMENT: Final = re.compile(
    r"LOG:  (?:statement|execute [^:]*):\s*(\w+)(?:\s+(?:INTO )?\"?(\w+))?", re.I
)
_PEAK_RSS: Final = re.compile(r"^VmHWM:\s*(\d+) kB$", re.MULTILINE)


@dataclass
class Trial:
    """A network that runs the code of one checkout, with its own database."""

    network: LiveNetwork
    server: EmbeddedPostgres
    members: range
    """The members' node numbers. Number 0 is the bootstrap node and is not included."""
    start_cpu_s: float = 0.0
    """The mean CPU time that a node had used when it reached its target number of connections."""


@dataclass(frozen=True)
class Reading:
    """A snapshot of the members' metrics, and of the log and CPU time of Postgres."""

    wall_s: float
    nodes: list[dict[str, float]]
    log: str
    postgres_cpu_s: float

    def add_up(self, name: str) -> float:
        """Return a metric's sum over the members."""
        return sum(metrics.get(name, 0.0) for metrics in self.nodes)


def start(
    code: Path, transport: str | None, port: int, options: argparse.Namespace, stack: ExitStack
) -> Trial:
    """Start a database and a network. Closing `stack` stops them."""
    directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gp-bench-")))
    settings = {"log_statement": "all", "log_parameter_max_length": "0"}
    server = EmbeddedPostgres(directory / "postgres", settings=settings)
    stack.callback(server.stop)
    arguments = (
        "--nodes", str(options.nodes),
        "--interval", f"{options.interval}s", "--settle", f"{SETTLE_S}s",
        "--database", server.start(), "--data", str(directory / "data"), "--port", str(port),
        "--pairs", str(options.pairs),
    )  # fmt: skip
    if transport:
        arguments += ("--transport", transport)
    network = stack.enter_context(LiveNetwork(*arguments, port=port, code=code))
    return Trial(network, server, range(1, options.nodes + 1))


def cache_bytecode(code: Path, transport: str | None) -> None:
    """Run the default network briefly, so that the measured nodes need not compile their modules.

    In a new checkout, compiling would add about 6 MB to their RSS.
    """
    shape = argparse.Namespace(
        nodes=DEFAULT_NODES, pairs=DEFAULT_PAIRS, interval=DEFAULT_INTERVAL_S
    )
    port = find_free_ports(DEFAULT_NODES + 1)
    with ExitStack() as stack:
        start(code, transport, port, shape, stack).network.wait_for_event("proven")


def wait_until_connected(trial: Trial) -> None:
    """Wait until every node is connected, and record the CPU time that start-up used."""
    wanted = min(len(trial.members), CONNECTIONS_WANTED)
    spent: dict[int, float] = {}
    end = time.monotonic() + CONNECT_S
    while len(spent) < len(trial.members):
        if time.monotonic() > end:
            raise SystemExit(
                f"only {len(spent)} of {len(trial.members)} nodes connected within {CONNECT_S} s"
            )
        trial.network.run_for(0.5)
        for number in trial.members:
            if number not in spent and count_connected(trial, number) >= wanted:
                spent[number] = scrape(trial, number)[_CPU]
    trial.start_cpu_s = statistics.mean(spent.values())


def count_connected(trial: Trial, number: int) -> int:
    """Return a node's number of connections, or 0 if its API does not respond yet."""
    try:
        return int(json.loads(trial.network.get(number, "/api/v1/status"))["peers"]["connected"])
    except OSError:
        return 0


def choose_start_time(now_s: float, interval: int, seconds: float) -> float:
    """Return the start time of the measurement.

    A measurement of at least one interval starts with the next round. A shorter one starts in the
    next idle period between rounds that is long enough for it.
    """
    start = now_s - now_s % interval
    if seconds >= interval:
        return start + interval
    begin = max(now_s, start + IDLE_AFTER_S)
    return begin if begin + seconds < start + interval else start + interval + IDLE_AFTER_S


def scrape(trial: Trial, number: int) -> dict[str, float]:
    """Return a node's metrics, summed over their labels."""
    sums: dict[str, float] = {}
    for name, value in _SAMPLE.findall(trial.network.get(number, "/metrics").decode()):
        sums[name] = sums.get(name, 0.0) + float(value)
    return sums


def read(trial: Trial) -> Reading:
    """Take a snapshot of the members' metrics and the Postgres log."""
    nodes = [scrape(trial, number) for number in trial.members]
    return Reading(time.time(), nodes, trial.server.log.read_text(), read_postgres_cpu_s(trial))


def read_postgres_cpu_s(trial: Trial) -> float:
    """Return the CPU time of all the server's processes, including those that have exited."""
    server = psutil.Process(trial.server.pid)
    total = sum(server.cpu_times()[:4])
    for child in server.children():
        with suppress(psutil.NoSuchProcess):
            total += sum(child.cpu_times()[:2])
    return total


def read_peak_rss(trial: Trial, number: int) -> int:
    """Return the most resident memory that a node has had since it started, in bytes."""
    status = Path(f"/proc/{trial.network.find_node(number).pid}/status").read_text()
    return 1024 * int(_PEAK_RSS.findall(status)[0])


async def read_rounds(url: str, rounds: range) -> list[asyncpg.Record]:
    """Return each stored round's row count, write time, signer count and write delay.

    The delay is the time in seconds from the last signature to the write. All rows of a round are
    written together.
    """
    connection = await asyncpg.connect(url)
    try:
        return await connection.fetch(
            "SELECT round, count(*) AS rows,"
            " extract(epoch FROM max(created_time))::float8 AS stored_s,"
            " min(jsonb_array_length(sign_data)) AS signers,"
            " extract(epoch FROM max(created_time - lastsigned_time))::float8 AS wait_s"
            " FROM prices WHERE round BETWEEN $1 AND $2 GROUP BY round",
            *(rounds[0], rounds[-1]),
        )
    finally:
        await connection.close()


def wait_until_stored(trial: Trial, rounds: range) -> None:
    """Wait until the nodes have logged every round as stored, or until they should have."""
    network = trial.network
    while rounds and time.time() < rounds[-1] + IDLE_AFTER_S:
        if network.get_rounds("stored").issuperset(rounds):
            return
        network.run_for(1)


def list_times_to_quorum(trial: Trial, rounds: range) -> list[int]:
    """Return, for each member and round, the milliseconds from its start until it saw a quorum."""
    return [
        event["proven_ms"]
        for event in trial.network.events
        if event["event"] == "settled" and event["round"] in rounds
    ]


def find_percentile(values: Sequence[int], percent: int) -> int:
    """Return a percentile by the nearest-rank method, so that it is one of the values."""
    return sorted(values)[math.ceil(len(values) * percent / 100) - 1]


def count_statements(log: str) -> tuple[int, int, int]:
    """Return (writes to prices, SELECTs, all statements) in the server's log."""
    found = [(verb.upper(), table) for verb, table in _STATEMENT.findall(log)]
    writes = sum(verb in {"INSERT", "COPY"} and table == "prices" for verb, table in found)
    return writes, sum(verb == "SELECT" for verb, _ in found), len(found)


def finish(trial: Trial, before: Reading, after: Reading, rounds: range) -> dict[str, float]:
    """Stop the nodes once the rounds are stored, and return the figures that need them running."""
    if [node[_STARTED] for node in before.nodes] != [node[_STARTED] for node in after.nodes]:
        raise SystemExit("a node restarted during the measurement, which reset its counters")
    wait_until_stored(trial, rounds)
    figures = {"RSS of the bootstrap node, MB": scrape(trial, 0)[_RSS] / 1e6}
    peak = max(read_peak_rss(trial, number) for number in trial.members)
    trial.network.stop()
    return {PEAK_RSS_FIGURE: peak / 1e6} | figures


def compute_figures(
    trial: Trial, before: Reading, after: Reading, rounds: range, pairs: int
) -> dict[str, float]:
    """Stop the nodes, and compute the results of the rounds that started between two snapshots."""

    def increase(*names: str) -> float:
        return sum(after.add_up(name) - before.add_up(name) for name in names)

    memory = finish(trial, before, after, rounds)
    nodes = len(trial.members)
    took_s = after.wall_s - before.wall_s
    figures: dict[str, float] = {}
    if rounds:
        expected = len(rounds) * pairs
        stored = asyncio.run(read_rounds(trial.server.get_url(), rounds))
        figures["prices expected"] = expected
        figures["prices stored, %"] = 100 * sum(round_["rows"] for round_ in stored) / expected
        each = len(rounds) * nodes
        writes, selects, statements = count_statements(after.log[len(before.log) :])
        figures |= {
            "CPU ms per node and round": 1000 * increase(_CPU) / each,
            "CPU ms of Postgres per round": (
                1000 * (after.postgres_cpu_s - before.postgres_cpu_s) / len(rounds)
            ),
            "source requests per node and round": increase(_REQUESTS) / each,
            "votes per member and round": increase(*_VOTES) / each,
            "messages per round, all nodes": increase(_MESSAGES) / len(rounds),
            "writes per round": writes / len(rounds),
            "SELECTs per round": selects / len(rounds),
            "statements per round": statements / len(rounds),
        }
        if times := list_times_to_quorum(trial, rounds):
            figures["time to quorum p50, ms"] = find_percentile(times, 50)
            figures["time to quorum p99, ms"] = find_percentile(times, 99)
        if stored:
            waits = [round_["wait_s"] for round_ in stored]
            figures["signers per price"] = statistics.mean(round_["signers"] for round_ in stored)
            figures["last signature to write, s"] = statistics.median(waits)
    return figures | {
        CPU_FIGURE: 100 * increase(_CPU) / nodes / took_s,
        "messages per second, all nodes": increase(_MESSAGES) / took_s,
        "RSS of the largest node, MB": max(node[_RSS] for node in after.nodes) / 1e6,
        **memory,
        "CPU s per node until connected": trial.start_cpu_s,
    }


def format_figure(value: float) -> str:
    """Return four significant digits, or all digits of a larger number."""
    return f"{value:,.0f}" if value >= 1000 else f"{value:.4g}"


def show(columns: Mapping[str, Mapping[str, float]]) -> None:
    """Print a table with one row for each figure in the first column."""
    figures = next(iter(columns.values()))
    width = max(map(len, figures))
    print(f"{'':<{width}}", *(f"{name:>12.12}" for name in columns))
    for figure in figures:
        values = [column.get(figure) for column in columns.values()]
        print(
            f"{figure:<{width}}",
            *(f"{'' if value is None else format_figure(value):>12}" for value in values),
        )


def choose_limits(options: argparse.Namespace) -> dict[str, float]:
    """Return the limits of a run. Only the default runs have any, because their noise is known."""
    is_default_network = (options.nodes, options.pairs) == (DEFAULT_NODES, DEFAULT_PAIRS)
    if not is_default_network or options.seconds < DEFAULT_RUNS.get(options.interval, math.inf):
        return {}
    return RATIO_LIMITS


def run_beside_last_release(runs: Sequence[argparse.Namespace]) -> None:
    """Run both versions with each set of options, and fail if a ratio exceeds its limit."""
    with tempfile.TemporaryDirectory(prefix="gp-bench-") as directory:
        release = extract_release(LAST_RELEASE, Path(directory) / LAST_RELEASE)
        results = [(options, run(options, against=release.path)["here ×"]) for options in runs]
    is_regression = False
    for options, ratios in results:
        for figure, limit in choose_limits(options).items():
            is_over = ratios[figure] > limit
            is_regression |= is_over
            print(
                f"{'regression' if is_over else 'ok'}: with {options.interval} s rounds, {figure}"
                f" is {ratios[figure]:.3f} times that of the last release; the limit is {limit}"
            )
    if is_regression:
        raise SystemExit(1)


def run(options: argparse.Namespace, against: Path | None) -> dict[str, dict[str, float]]:
    """Run the networks side by side, print their figures and return them by column."""
    names = options.transport or ["here"]
    variants = [(ROOT, transport) for transport in options.transport or [None]]
    if against:
        variants.append((against.resolve(), None))
    for code, transport in variants:
        cache_bytecode(code, transport)
    interval = options.interval
    size = options.nodes + 1
    seconds = options.seconds - options.seconds % interval or options.seconds
    with ExitStack() as stack, ThreadPoolExecutor() as pool:
        port = find_free_ports(size * len(variants))
        trials = [
            start(code, transport, port + number * size, options, stack)
            for number, (code, transport) in enumerate(variants)
        ]
        list(pool.map(wait_until_connected, trials))
        begin = choose_start_time(time.time() + options.warmup, interval, seconds)
        rounds = range(int(begin), int(begin) + seconds - seconds % interval, interval)
        trials[0].network.run_for(begin - time.time())
        before = list(pool.map(read, trials))
        trials[0].network.run_for(begin + seconds - time.time())
        after = list(pool.map(read, trials))
        compute = partial(compute_figures, rounds=rounds, pairs=options.pairs)
        columns = list(pool.map(compute, trials, before, after))
    shown = list(zip(names, columns, strict=False))
    if against:
        theirs = columns.pop()
        shown.append((against.name, theirs))
        shown += [
            (f"{name} ×", {key: ours[key] / theirs[key] for key in ours if theirs.get(key)})
            for name, ours in zip(names, columns, strict=True)
        ]
    period = f"{len(rounds)} rounds" if rounds else "between two rounds"
    setup = f"{options.nodes} nodes, {options.pairs} pair{'s' * (options.pairs > 1)}"
    print(f"{setup}, every {interval} s; {period}, {seconds} s")
    show(dict(shown))
    print(flush=True)
    return dict(shown)


def main() -> None:
    """Parse the arguments and run the benchmark."""
    parser = argparse.ArgumentParser(description="Measure the resource use of a local network.")
    for flag, default, effect in (
        ("--nodes", DEFAULT_NODES, "number of members"),
        ("--pairs", DEFAULT_PAIRS, "number of pairs"),
        ("--interval", DEFAULT_INTERVAL_S, "round interval in seconds"),
    ):
        parser.add_argument(flag, type=int, default=default, help=f"{effect} (default: {default})")
    parser.add_argument(
        "--seconds",
        type=int,
        default=DEFAULT_SECONDS,
        help=f"measurement duration (default: {DEFAULT_SECONDS})",
    )
    parser.add_argument(
        "--warmup",
        type=int,
        default=IDLE_AFTER_S,
        help=f"seconds between connecting and measuring (default: {IDLE_AFTER_S});"
        f" nothing is stored in the first {SETTLE_S}",
    )
    parser.add_argument(
        "--transport",
        nargs="+",
        choices=("builtin", "py-libp2p", "mixed"),
        help="run this checkout once with each of these transports",
    )
    parser.add_argument(
        "--against",
        type=Path,
        metavar="DIR",
        help="another checkout to run alongside for comparison",
    )
    parser.add_argument(
        "--alone",
        action="store_true",
        help="do not compare with the last release",
    )
    options = parser.parse_args()
    # A checkout that has no bytecode needs more memory, which would distort a comparison.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    if options.seconds < options.interval < options.seconds + IDLE_AFTER_S:
        parser.error(
            "--seconds must cover a whole round, or be at least"
            f" {IDLE_AFTER_S} less than --interval to fit between two rounds"
        )
    if options.alone or options.against or options.transport:
        run(options, options.against)
    elif sys.argv[1:]:
        run_beside_last_release([options])
    else:
        runs = [
            parser.parse_args([f"--interval={interval}", f"--seconds={seconds}"])
            for interval, seconds in DEFAULT_RUNS.items()
        ]
        run_beside_last_release(runs)


if __name__ == "__main__":
    main()
