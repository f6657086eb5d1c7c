"""Load generators: wrk, stream subscribers and the two clients."""

from __future__ import annotations

import re
import selectors
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Final, NamedTuple

from rig import MEMBERS, Rig

from compat.source_tree import SourceTree

LATEST: Final = "/api/v1/prices/latest"
STREAM: Final = "/api/v1/prices/stream"
STREAMS: Final = 2_000

#: Each prints the round, the time and its CPU seconds whenever it has all prices of a round.
_PYTHON: Final = """
import collections, sys, time
from gossip_price.client import Client
trust, nodes, pairs = (one.split(",") for one in sys.argv[1:])
seen = collections.Counter()
for price in Client(nodes, *trust).stream(*pairs):
    seen[price.round] += 1
    if seen[price.round] == len(pairs):
        print(price.round, time.time(), time.process_time(), flush=True)
"""
_JAVASCRIPT: Final = """
import { Client } from "./client.js";
const [[trust], nodes, pairs] = process.argv.slice(1).map((one) => one.split(","));
const seen = {};
for await (const { round } of new Client({ nodes, trust }).stream(...pairs)) {
  seen[round] = (seen[round] ?? 0) + 1;
  if (seen[round] < pairs.length) continue;
  const { user, system } = process.cpuUsage();
  console.log(round, Date.now() / 1e3, (user + system) / 1e6);
}
"""
CLIENTS: Final = {
    "Python": (sys.executable, "-c", _PYTHON),
    "JavaScript": ("node", "--input-type=module", "--eval", _JAVASCRIPT),
}


class Responses(NamedTuple):
    """The successful responses of a run of wrk, and its error statuses and socket errors."""

    good: int
    failed: int


def run_wrk(
    url: str, seconds: int, *, delay_ms: int = 0, encoding: str = "identity", clients: int = 1_000
) -> Responses:
    """Request `url` on 16 connections, each of which pauses for `delay_ms` between requests."""
    script = Path(__file__).with_name("clients.lua")
    options = ("-t1", "-c16", f"-d{seconds}s", "--timeout=30s", f"-HAccept-Encoding: {encoding}")
    # Real clients would not compete with the nodes for the cores.
    command = ("nice", "-n19", "wrk", *options, f"-s{script}", url, str(delay_ms), str(clients))
    output = subprocess.check_output(command, text=True)  # noqa: S603  # our own command
    total, statuses, sockets = map(int, re.findall(r"\d+", output.splitlines()[-1]))
    return Responses(total - statuses, statuses + sockets)


@contextmanager
def run_process(*command: str | Path, tree: SourceTree) -> Iterator[subprocess.Popen[str]]:
    """Run a command that imports the Python or JavaScript code of `tree`."""
    with subprocess.Popen(  # noqa: S603  # our own command
        command,
        env=tree.environment(),
        cwd=tree.path / "verifier",
        stdout=subprocess.PIPE,
        text=True,
    ) as process:
        try:
            yield process
        finally:
            process.kill()


def make_client_command(rig: Rig, language: str) -> tuple[str, ...]:
    """Return the command of a client that streams all pairs from all members."""
    trust = f"0x{rig.history.document.hash.hex()}"
    nodes = ",".join(map(rig.get_url, MEMBERS))
    return (*CLIENTS[language], trust, nodes, ",".join(rig.pairs))


def list_stream_paths(rig: Rig) -> list[str]:
    """Return the paths of STREAMS subscribers, each of which wants one of the pairs."""
    return [f"{STREAM}?brief=true&pair={rig.pairs[n % len(rig.pairs)]}" for n in range(STREAMS)]


class Subscribers:
    """Opens a stream for each path, as a client of its own, and counts what arrives in a thread.

    The streams of the `unread` paths are never read. Call `close` at the end.
    """

    def __init__(self, port: int, paths: Sequence[str], unread: Sequence[str] = ()) -> None:
        self.events = self.size = 0
        #: The streams that have had an event and have not ended.
        self.open: set[int] = set()
        self._count = len(paths)
        self._is_closed = False
        self._stack = ExitStack()
        self._selector = self._stack.enter_context(selectors.DefaultSelector())
        for number, path in enumerate((*paths, *unread)):
            stream = self._stack.enter_context(socket.create_connection(("127.0.0.1", port)))
            headers = f"host: node\r\nx-forwarded-for: 10.1.{number // 256}.{number % 256}"
            stream.sendall(f"GET {path} HTTP/1.1\r\n{headers}\r\n\r\n".encode())
            if number < len(paths):
                self._selector.register(stream, selectors.EVENT_READ, stream)
        self._thread = threading.Thread(target=self._read)
        self._thread.start()

    def wait_until_open(self) -> None:
        """Wait until every stream has had an event, for at most 30 s."""
        end_s = time.monotonic() + 30
        while len(self.open) < self._count and time.monotonic() < end_s:
            time.sleep(0.1)

    def close(self) -> None:
        """Close all streams."""
        self._is_closed = True
        self._thread.join()
        self._stack.close()

    def _read(self) -> None:
        while not self._is_closed:
            for key, _ in self._selector.select(0.1):
                data = b""
                with suppress(ConnectionError):
                    data = key.data.recv(65_536)
                self.size += len(data)
                if count := data.count(b"event: prices"):
                    self.events += count
                    self.open.add(key.fd)
                elif not data:
                    self.open.discard(key.fd)
                    self._selector.unregister(key.fileobj)
