"""A network of real processes on loopback, each of any version, driven only through public
interfaces: commands, GP_* variables, JSON logs and HTTP.
"""

from __future__ import annotations

import json
import re
import subprocess
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Final

import httpx

from compat.database import query
from compat.source_tree import SourceTree

PAIRS: Final = ("BTC-USD", "ETH-USD")
_TIMEOUT_S: Final = 120
_READ_LATEST: Final = """
import sys
from gossip_price.client import Client

with Client(sys.argv[1], sys.argv[2], state=sys.argv[3], timeout=30) as client:
    print(client.latest("ETH-USD").epoch, next(client.stream("ETH-USD")).epoch)
"""


class Network(ExitStack):
    """Processes that share a `network new` directory and a database. Exiting stops them."""

    def __init__(self, directory: Path, database: str) -> None:
        super().__init__()
        self.directory = directory
        self.database = database
        self.file = directory / "network.json"
        #: HTTP clients of the running nodes, in the order of their numbers.
        self.nodes: list[httpx.Client] = []
        self._processes: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, versions: Sequence[SourceTree], *, last_transport: str | None = None) -> None:
        """Start one node per version, with the first version's simulated feed and bootstrap.

        `last_transport` is the last node's GP_TRANSPORT.
        """
        self._spawn("feed", versions[0], "feed")
        variables = {"GP_DATABASEURL": self.database}
        if len(versions) > 1:
            self._spawn_node("bootstrap", versions[0], GP_BOOTSTRAP="true")
            variables["GP_BOOTSTRAPADDR"] = self._wait_listening("bootstrap")["addresses"][0]
        source = {
            "name": "simulated",
            "url": self._wait_for_line("feed", "http://.*") + "/v2/exchange-rates?currency={base}",
            "path": ["data", "rates", "{quote}"],
            "simulated": True,
        }
        names = [f"node-{number + 1}" for number in range(len(versions))]
        for name, version in zip(names, versions, strict=True):
            if name == names[-1] and last_transport is not None:
                variables["GP_TRANSPORT"] = last_transport
            self._spawn_node(
                name,
                version,
                GP_SOURCES=json.dumps([source]),
                GP_SIGNINGKEY_FILE=str(self.directory / name / "signing.key"),
                GP_JOURNAL_FILE=str(self.directory / name / "journal.sqlite"),
                **variables,
            )
        for name in names:
            url = "http://" + self._wait_listening(name)["http"]
            client = httpx.Client(base_url=url, trust_env=False, timeout=_TIMEOUT_S)
            self.nodes.append(self.enter_context(client))

    def get(self, path: str, node: int = 0) -> Any:
        """Return a node's JSON response to `/api/v1/PATH`."""
        return self.nodes[node].get(f"/api/v1/{path}").raise_for_status().json()

    def run_client(self, version: SourceTree, node: int, state: Path) -> list[str]:
        """Run a Python client that trusts the first epoch. Return the epochs of its two prices."""
        url = str(self.nodes[node].base_url)
        trust = self.get("epochs")["epochs"][0]["hash"]
        return version.python("-c", _READ_LATEST, url, trust, state).split()

    def wait_for_price(self, epoch: int) -> None:
        """Wait until the table `prices` has a row of this epoch."""
        rows = f"SELECT 1 FROM prices p JOIN epochs e ON e.hash = p.epoch WHERE e.epoch = {epoch}"  # noqa: S608  # an integer
        self.wait_for(f"a price of epoch {epoch}", lambda: query(self.database, rows))

    def hand_over(self, version: SourceTree) -> None:
        """Store prices in the first epoch, append a second, and store prices in that too."""
        self.wait_for_price(1)
        version.run("network", "next", self.file, "--interval", "3s", "--lead", "8s", "--proven")
        self.wait_for_price(2)
        handovers = "SELECT 1 FROM epochs WHERE handover IS NOT NULL"
        self.wait_for("the handover", lambda: query(self.database, handovers))

    def wait_for[T](self, what: str, find: Callable[[], T | None]) -> T:
        """Poll until `find` returns a true value. Fails with the logs if a process exits."""
        deadline = time.monotonic() + _TIMEOUT_S
        while not (found := find()):
            exited = [name for name, one in self._processes.items() if one.poll() is not None]
            if exited or time.monotonic() > deadline:
                logs = (self._log(name).read_text()[-3000:] for name in exited or self._processes)
                raise AssertionError("\n".join([f"waiting for {what}; exited: {exited}", *logs]))
            time.sleep(0.25)
        return found

    def _spawn_node(self, name: str, version: SourceTree, **variables: str) -> None:
        self._spawn(
            name,
            version,
            "node",
            GP_NETWORK_FILE=str(self.file),
            GP_IDENTITYKEY_FILE=str(self.directory / name / "identity.key"),
            GP_CONNECTIONADDR="/ip4/127.0.0.1/tcp/0",
            GP_HTTPADDR="127.0.0.1:0",
            GP_LOGFORMAT="json",
            **variables,
        )

    def _spawn(self, name: str, version: SourceTree, command: str, **variables: str) -> None:
        self._log(name).unlink(missing_ok=True)
        self._processes[name] = version.start(command, log=self._log(name), **variables)
        self.callback(_stop, self._processes[name])

    def _wait_listening(self, name: str) -> Any:
        return json.loads(self._wait_for_line(name, '.*"listening".*'))

    def _wait_for_line(self, name: str, pattern: str) -> str:
        line = re.compile(f"^({pattern})\n", re.MULTILINE)
        return self.wait_for(name, lambda: line.search(self._log(name).read_text()))[1]

    def _log(self, name: str) -> Path:
        return self.directory / f"{name}.log"


def create_network(version: SourceTree, directory: Path, *, settle: str) -> None:
    """Write the keys and network file of four members with short rounds."""
    options = "--pairs", ",".join(PAIRS), "--interval", "6s", "--settle", settle
    version.run("network", "new", "--folder", directory, *options)


def _stop(process: subprocess.Popen[bytes]) -> None:
    process.terminate()
    try:
        process.wait(30)
    finally:
        process.kill()
        process.wait()
