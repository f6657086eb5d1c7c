"""The network, the database and the source trees that the parts share."""

from __future__ import annotations

import compileall
import itertools
import json
import math
import statistics
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from datetime import datetime
from functools import cached_property
from pathlib import Path
from typing import Final

from database import Database, Server
from figures import Figures
from generator import SIGNERS, History
from processes import Nodes, request

from compat.source_tree import CURRENT, LAST_RELEASE, SourceTree, extract_release
from support.localnet.replica import Replica

INTERVAL_S: Final = 2
MEMBERS: Final = range(1, SIGNERS + 1)
#: Offsets from the first port. The bootstrap node and the members come before them.
BARE, NGINX, REPLICAS, PORTS = 5, 6, (7, 8), 9
#: The load generators pose as a proxy, so that each simulated client has the default limits.
_SETTINGS: Final = {"GP_TRUSTEDPROXIES": "127.0.0.1"}


class Rig:
    """Starts what a part needs when it first asks for it. Closing `stack` stops everything."""

    def __init__(self, directory: Path, port: int, scale: float, stack: ExitStack) -> None:
        self.directory = directory
        self.port = port
        self.figures = Figures()
        self.history = History(directory / "network", interval_s=INTERVAL_S)
        self.pairs = self.history.document.pairs
        self._scale = scale
        self._stack = stack
        self._numbers = itertools.count()
        self._server = stack.enter_context(closing(Server(directory / "postgres")))
        self._live = self._server.create(self.history)
        nodes = Nodes(self.history, self._live.url, port, **_SETTINGS)
        self._nodes = stack.enter_context(closing(nodes))

    def scale(self, count: int, least: int = 2) -> int:
        """Return `count` multiplied by --scale."""
        return max(least, round(count * self._scale))

    def get_url(self, offset: int) -> str:
        """Return the URL of a member, or of one of the other servers."""
        return f"http://127.0.0.1:{self.port + offset}"

    @cached_property
    def trees(self) -> tuple[SourceTree, SourceTree]:
        """This checkout and the release, both with bytecode as when they are installed."""
        trees = CURRENT, extract_release(LAST_RELEASE, self.directory / LAST_RELEASE)
        for tree in trees:
            compileall.compile_dir(tree.path / "node", quiet=1)
            subprocess.run(["/bin/sh", "copy.sh"], cwd=tree.path / "verifier", check=True)
        return trees

    def make_database(self) -> Database:
        """Return an empty database that the members do not use."""
        return self._server.create(self.history)

    @cached_property
    def nodes(self) -> Nodes:
        """The running network, once every member has a settled price."""
        self._nodes.start_feed()
        self._nodes.start(0, *MEMBERS)
        for member in MEMBERS:
            self._nodes.wait(member, lambda number: self._nodes.list_events(number, "settled"))
        return self._nodes

    @cached_property
    def idle(self) -> tuple[float, float]:
        """The share of a core that member 1 uses without requests, and the ms to a quorum."""
        nodes = self.nodes
        seconds = self.scale(8) * INTERVAL_S
        began_s = time.time()
        cpu_s = nodes.read_cpu_s(1)
        time.sleep(seconds)
        return (nodes.read_cpu_s(1) - cpu_s) / seconds, self.read_quorum_ms(began_s)

    def read_quorum_ms(self, since_s: float) -> float:
        """Return the median time to quorum since a Unix time, at the slowest member.

        A round that a member has not seen proven counts as infinite.
        """
        first = self.history.document.get_round(int(since_s)) + INTERVAL_S
        rounds = range(first, int(time.time()) - 1, INTERVAL_S)
        medians = []
        for member in MEMBERS:
            with self.nodes.connect(member) as connection:
                body = request(connection, f"/api/v1/rounds?limit=100&pair={self.pairs[0]}")[1]
            proven = {
                one["round"]: datetime.fromisoformat(report["provenAt"]).timestamp()
                for one in json.loads(body)["rounds"]
                for report in one["reports"]
                if report["provenAt"]
            }
            medians.append(statistics.median(proven.get(one, math.inf) - one for one in rounds))
        return 1000 * max(medians)

    @contextmanager
    def run_replica(
        self, offset: int, tree: SourceTree = CURRENT, database: Database | None = None
    ) -> Iterator[int]:
        """Run a listener and yield its process id. With a `database`, it serves only from that."""
        member = self._nodes.get_environment(1)
        directory = self.directory / f"replica-{next(self._numbers)}"
        replica = Replica(member, directory, self.port + offset)
        settings = {"GP_DATABASEURL": (database or self._live).url}
        if database is None:
            replica.admit()
        settings |= _SETTINGS
        with replica.run(tree.path, **settings) as process:
            replica.wait_for("/readyz" if database is None else "/livez")
            yield process.pid
