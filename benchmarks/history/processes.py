"""Run real nodes and commands on loopback, and measure them from outside. Needs Linux."""

from __future__ import annotations

import http.client
import json
import random
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing, suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

import psutil
from generator import History

from gossip_price.localnet.feed import SOURCE_NAME
from gossip_price.localnet.launch import COMMAND
from gossip_price.localnet.processes import Layout, make_feed_child, make_node_children
from gossip_price.localnet.supervisor import Child
from gossip_price.localnet.tcp_ports import HOST, choose_ports
from gossip_price.markets.presets import make_coinbase_like
from gossip_price.parsing.quantities import MIB
from gossip_price.spec.node_settings import make_price_variables
from gossip_price.spec.parts import PricePart
from support.localnet.live_network import find_free_ports, make_environment

_TIMEOUT_S: Final = 300
_POLL_S: Final = 0.1


class Cost(NamedTuple):
    """The median response time and the node's mean CPU time for a request, and the last body."""

    wall_ms: float
    cpu_ms: float
    raw: bytes

    @property
    def body(self) -> Any:
        """The last response as JSON."""
        return json.loads(self.raw)


class Nodes:
    """The processes of a generated network, with the simulated feed as their only source.

    Without a `database` URL, the nodes run as in an outage. The bootstrap node listens on `port`,
    and the members on the following ones. `settings` are further GP_* variables.
    """

    def __init__(
        self, history: History, database: str | None = None, port: int = 0, **settings: str
    ) -> None:
        size = len(history.network.nodes) + 1
        port = port or find_free_ports(size)
        feed_port, *p2p_ports = choose_ports(size + 1, random.SystemRandom())
        self._history = history
        self._layout = Layout(port, tuple(p2p_ports), feed_port)
        self._running: dict[str, subprocess.Popen[bytes]] = {}
        source = make_coinbase_like(SOURCE_NAME, f"http://{HOST}:{feed_port}", simulated=True)
        self._children = make_node_children(
            COMMAND,
            make_environment() | settings,
            history.network,
            self._layout,
            network_path=history.network_path,
            database=database or f"postgresql://postgres@/absent?host={history.directory}",
            prices=make_price_variables(PricePart(sources=(source,))),
            access="Private",
        )

    def close(self) -> None:
        """Stop all processes."""
        for process in self._running.values():
            process.terminate()
        for process in self._running.values():
            with suppress(subprocess.TimeoutExpired):
                process.wait(15)
            process.kill()
            process.wait()

    def start_feed(self) -> None:
        """Start the price source. Without it, the nodes sign nothing new."""
        network_path = self._history.network_path
        self._spawn(make_feed_child(COMMAND, make_environment(), self._layout, network_path))

    def start(self, *numbers: int) -> None:
        """Start nodes and wait until they respond. Number 0 is the bootstrap node."""
        for number in numbers:
            self._spawn(self._children[number])
        for number in numbers:
            self.wait(number, self._is_live)

    def wait(self, number: int, is_done: Callable[[int], object]) -> None:
        """Wait until `is_done(number)` is true. Exits with the node's log if that never happens."""
        name = self._children[number].name
        end = time.monotonic() + _TIMEOUT_S
        while not is_done(number):
            if self._running[name].poll() is not None or time.monotonic() > end:
                log = self._get_log(name).read_text()[-2_000:]
                raise SystemExit(f"{name} exited or timed out; its log ends with:\n{log}")
            time.sleep(_POLL_S)

    def connect(self, number: int) -> closing[http.client.HTTPConnection]:
        """Return a connection to a node's API."""
        address = self._layout.get_http(number)
        return closing(http.client.HTTPConnection(address, timeout=_TIMEOUT_S))

    def measure(self, number: int, paths: Sequence[str], status: int = 200) -> Cost:
        """Request the paths on one connection, slowly enough to stay within the rate limits."""
        times = []
        began_cpu_s = self.read_cpu_s(number)
        with self.connect(number) as connection:
            for path in paths:
                before_cpu_s = self.read_cpu_s(number)
                began_s = time.perf_counter()
                found, body = request(connection, path)
                times.append(time.perf_counter() - began_s)
                assert found == status, f"{path}: {found} {body[:300]!r}"
                time.sleep(_POLL_S + min(1.0, 3 * (self.read_cpu_s(number) - before_cpu_s)))
        cpu_s = (self.read_cpu_s(number) - began_cpu_s) / len(paths)
        return Cost(1000 * statistics.median(times), 1000 * cpu_s, body)

    def read_cpu_s(self, number: int) -> float:
        """Return the CPU time that a node has used."""
        return read_cpu_s(self.get_pid(number))

    def read_peak_mib(self, number: int) -> float:
        """Return a node's peak RSS."""
        status = Path(f"/proc/{self.get_pid(number)}/status").read_text()
        return int(status.partition("VmHWM:")[2].split()[0]) / 1024

    def list_events(self, number: int, name: str) -> list[dict[str, Any]]:
        """Return the events with this name that a node has logged."""
        lines = self._get_log(self._children[number].name).read_text().split("\n")[:-1]
        events = (json.loads(line) for line in lines if line.startswith("{"))
        return [event for event in events if event.get("event") == name]

    def get_environment(self, number: int) -> Mapping[str, str]:
        """Return the environment variables of a node."""
        return self._children[number].environment

    def get_pid(self, number: int) -> int:
        """Return the process id of a running node."""
        return self._running[self._children[number].name].pid

    def _spawn(self, child: Child) -> None:
        with self._get_log(child.name).open("w") as log:
            self._running[child.name] = subprocess.Popen(  # noqa: S603  # our own command
                child.command, env=child.environment, stdout=log, stderr=log
            )

    def _is_live(self, number: int) -> bool:
        with suppress(OSError), self.connect(number) as connection:
            return request(connection, "/livez")[0] == 200
        return False

    def _get_log(self, name: str) -> Path:
        return self._history.directory / f"{name}.log"


def read_cpu_s(pid: int) -> float:
    """Return the CPU time that a process has used."""
    times = psutil.Process(pid).cpu_times()
    return float(times.user + times.system)


def request(connection: http.client.HTTPConnection, path: str) -> tuple[int, bytes]:
    """Send a GET request, and return the status and the body."""
    connection.request("GET", path)
    response = connection.getresponse()
    return response.status, response.read()


class Run(NamedTuple):
    """A command's duration, the peak of the summed RSS of its processes, and its output."""

    wall_s: float
    peak_mib: float
    output: str


def run_command(*arguments: str | Path, python: str = sys.executable) -> Run:
    """Run the checkout's `gossip-price` with `python`. Exits with its output if it fails."""
    command = [python, "-m", "gossip_price", *arguments]
    with tempfile.TemporaryFile("w+") as output, tempfile.TemporaryFile("w+") as errors:
        began_s = time.monotonic()
        peak = 0
        with psutil.Popen(command, env=make_environment(), stdout=output, stderr=errors) as process:
            while process.poll() is None:
                with suppress(psutil.NoSuchProcess):
                    family = [process, *process.children(recursive=True)]
                    peak = max(peak, sum(one.memory_info().rss for one in family))
                time.sleep(_POLL_S)
        wall_s = time.monotonic() - began_s
        output.seek(0)
        errors.seek(0)
        if process.returncode:
            text = (output.read() + errors.read())[-2_000:]
            raise SystemExit(f"gossip-price {arguments[0]} failed:\n{text}")
        return Run(wall_s, peak / MIB, output.read())
