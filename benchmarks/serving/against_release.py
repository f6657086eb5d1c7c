"""The CPU time of exports, pages with proofs and the clients, relative to the last release."""

from __future__ import annotations

import filecmp
import itertools
import json
import resource
import statistics
import tempfile
import time
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from typing import Final

import httpx
from database import Database
from journals import write_journal
from load import CLIENTS, make_client_command, run_process
from processes import Nodes, read_cpu_s
from rig import REPLICAS, Rig

from compat.source_tree import LAST_RELEASE, SourceTree
from gossip_price.formats.rfc3339 import format_s

_PAGE: Final = 500
#: A node is left to read its journal for this long after it starts.
_START_S: Final = 3
#: A client's first rounds include its start-up.
_WARM_UP_ROUNDS: Final = 2
#: The regression limit on CPU time, as a multiple of the release's. Runs vary by a third.
_LIMIT: Final = 1.35


def measure_export(rig: Rig) -> None:
    """Print the cost of exporting compacted prices as CSV, and of verifying that file."""
    database = rig.make_database()
    rounds = rig.history.list_rounds(rig.scale(500))
    database.insert_packed(rig.history, rounds)
    network = ("--network", rig.history.network_path)
    files = [rig.directory / name for name in ("current.csv", "release.csv")]
    exports = []
    checks = []
    for tree, file in zip(rig.trees, files, strict=True):
        exports.append(_run(tree, "export", file, "--database", database.url, *network)[0])
        cpu_ms, output = _run(tree, "verify", file, "--json", *network)
        assert json.loads(output)["rows"] == len(rounds) * len(rig.pairs), output
        checks.append(cpu_ms)
    _compare(rig, "Export of compacted prices", exports, _LIMIT)
    is_same = filecmp.cmp(*files, shallow=False)
    rig.figures.add("Exports that differ from the release's", not is_same, at_most=0)
    _compare(rig, "verify of an export with whole reports", checks, _LIMIT)


def measure_proofs(rig: Rig) -> None:
    """Print the cost of a page from a member's journal, and from the database."""
    count = rig.scale(10)
    history = rig.history
    first, later = zip(*(_read_journal_pages(rig, tree, count) for tree in rig.trees), strict=True)
    _compare(rig, f"{_PAGE} prices of one pair with proofs", later, _LIMIT)
    _compare(rig, "The first such page after a start", first)

    # No two pages from the database share a report.
    database = rig.make_database()
    rounds = history.list_rounds(3 * (count + 1))
    database.insert(history, history.sign(rounds))
    queries = [f"to={format_s(round_ + 1)}" for round_ in rounds[2::3]]
    _compare(rig, f"{_PAGE} stored prices of all pairs", _read_pages(rig, database, queries))

    database = rig.make_database()
    rounds = history.list_rounds(_PAGE * (rig.scale(3, 1) + 1))
    database.insert_packed(history, rounds)
    ends = rounds[_PAGE - 1 :: _PAGE]
    queries = [f"pair={rig.pairs[0]}&to={format_s(round_ + 1)}" for round_ in ends]
    _compare(rig, f"{_PAGE} compacted prices of one pair", _read_pages(rig, database, queries))


def measure_clients(rig: Rig) -> None:
    """Print each client's cost of a round, and the time from its start to its last price."""
    count = rig.scale(15)
    rig.nodes  # noqa: B018  # starts the network
    for language in CLIENTS:
        costs = []
        delays = []
        for tree in rig.trees:
            with run_process(*make_client_command(rig, language), tree=tree) as client:
                lines = itertools.islice(client.stdout or (), _WARM_UP_ROUNDS + count)
                first, *rest = [[*map(float, one.split())] for one in lines][_WARM_UP_ROUNDS - 1 :]
            costs.append(1000 * (rest[-1][2] - first[2]) / count)
            delays.append(statistics.median(1000 * (at - round_) for round_, at, _ in rest))
        _compare(rig, f"{language} client, per round", costs, _LIMIT)
        rig.figures.add(f"{language} client, ms to the last price", delays[0], at_most=150)
        rig.figures.note(f"{delays[1]:,.0f} ms with {LAST_RELEASE}")


def _compare(rig: Rig, name: str, cpu_ms: Sequence[float], target: float | None = None) -> None:
    ours, theirs = cpu_ms
    rig.figures.add(f"{name}, × {LAST_RELEASE}", ours / theirs, at_most=target)
    rig.figures.note(f"{ours:,.0f} against {theirs:,.0f} ms")


def _run(tree: SourceTree, *arguments: str | Path) -> tuple[float, str]:
    """Return the CPU milliseconds of a command with its workers, and its output."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    output = tree.run(*arguments)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return 1000 * (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime), output


def _read_journal_pages(rig: Rig, tree: SourceTree, count: int) -> tuple[float, float]:
    """Return the CPU milliseconds for the first page, and for each of other pairs after it."""
    history = rig.history.copy(Path(tempfile.mkdtemp(dir=rig.directory)) / "network")
    rounds = history.list_rounds(_PAGE + 1)  # with one more, the node knows of a next page
    write_journal(history, 1, history.sign(rounds))
    # Without `to`, the node would need a database for the rounds since the journal's last.
    query = f"limit={_PAGE}&to={format_s(rounds[-1] + 1)}"
    paths = [f"/api/v1/prices?{query}&pair={pair}" for pair in rig.pairs[: count + 1]]
    with closing(Nodes(history, PYTHONPATH=tree.environment()["PYTHONPATH"])) as nodes:
        nodes.start(1)
        time.sleep(_START_S)
        first = nodes.measure(1, paths[:1])
        later = nodes.measure(1, paths[1:])
    assert len(first.body["prices"]) == len(later.body["prices"]) == _PAGE
    return first.cpu_ms, later.cpu_ms


def _read_pages(rig: Rig, database: Database, queries: Sequence[str]) -> list[float]:
    """Return each tree's CPU milliseconds for a page, not counting the first."""
    costs = []
    url = f"{rig.get_url(REPLICAS[0])}/api/v1/prices?limit={_PAGE}&"
    for tree in rig.trees:
        with (
            rig.run_replica(REPLICAS[0], tree, database) as pid,
            httpx.Client(
                headers={"accept-encoding": "identity"}, timeout=60, trust_env=False
            ) as http,
        ):
            used = []
            for query in queries:
                assert len(http.get(url + query).raise_for_status().json()["prices"]) == _PAGE
                used.append(read_cpu_s(pid))
        costs.append(1000 * (used[-1] - used[0]) / (len(used) - 1))
    return costs
