"""Runs `gossip-price up` as a process and exposes its JSON log as events.

Every wait is for a specific condition and has a timeout.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from pathlib import Path
from types import TracebackType
from typing import Any, Final, Self

import psutil

from support.ports import reserve_ports

ROOT: Final = Path(__file__).parents[3]
#: Timeout for every wait. It is generous so that tests pass on a loaded machine.
DEADLINE_S: Final = 120.0

Event = dict[str, Any]


def make_environment(code: Path = ROOT) -> dict[str, str]:
    """Return the environment without GP_* variables and with PYTHONPATH set to the checkout."""
    clean = {name: value for name, value in os.environ.items() if not name.startswith("GP_")}
    return clean | {"PYTHONPATH": str(code / "node")}


def run_command(*arguments: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
    """Run `gossip-price` with these arguments and wait for it to exit."""
    return subprocess.run(
        [sys.executable, "-m", "gossip_price", *arguments],
        input=stdin,
        capture_output=True,
        text=True,
        timeout=DEADLINE_S,
        env=make_environment(),
        check=False,
    )


def find_free_ports(count: int) -> int:
    """Return the first of `count` consecutive free ports, which no other test process gets.

    The ports are below 20000, where the range from which `up` picks its own ports begins.
    """
    return next(
        first
        for first in range(15_000 + os.getpid() * 40 % 4_800, 20_000 - count, count)
        if reserve_ports(first, count)
    )


class LiveNetwork:
    """A running `gossip-price up --log-format json` and its output so far.

    `code` is the source checkout to run.
    """

    def __init__(self, *arguments: str, port: int, code: Path = ROOT) -> None:
        self.port = port
        self.events: list[Event] = []
        self.text: list[str] = []
        self._changed = threading.Condition()
        self.process = subprocess.Popen(
            # The default feed would contact a real exchange.
            [
                *(sys.executable, "-m", "gossip_price", "up"),
                *("--log-format", "json", "--feed", "simulated", *arguments),
            ],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            env=make_environment(code),
        )
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        if self.process.poll() is None:
            self.stop()
        self._reader.join(DEADLINE_S)
        if self.process.stdout is not None:
            self.process.stdout.close()
        if error is not None:
            error.add_note("last output of the network:\n" + "\n".join(self.text[-40:]))

    def _read(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            with self._changed:
                self.text.append(line.rstrip())
                try:
                    event = json.loads(line)
                except ValueError:
                    event = None
                if isinstance(event, dict):
                    self.events.append(event)
                self._changed.notify_all()
        with self._changed:
            self._changed.notify_all()

    def wait_for(self, found: Callable[[list[Event]], Any], what: str) -> Any:
        """Wait until `found(events)` is truthy and return it. `what` names it in errors."""
        end = time.monotonic() + DEADLINE_S
        with self._changed:
            while True:
                result = found(self.events)
                if result:
                    return result
                if self.process.poll() is not None:
                    raise AssertionError(f"`up` exited with {self.process.returncode}, no {what}")
                if not self._changed.wait(max(0.0, end - time.monotonic())):
                    raise AssertionError(f"no {what} within {DEADLINE_S:.0f} s")

    def wait_for_stored(self, count: int, *, after: int = 0) -> None:
        """Wait until `count` new rounds have been stored since event number `after`.

        A round that was stored earlier does not count, even if another node logs it later.
        """

        def is_enough(events: list[Event]) -> bool:
            early = events[:after]
            late = events[after:]
            return len(self.get_rounds("stored", late) - self.get_rounds("stored", early)) >= count

        self.wait_for(is_enough, f"{count} stored rounds")

    def wait_for_event(self, name: str) -> Event:
        """Wait for the first event with this name and return it."""
        found: Event = self.wait_for(
            lambda events: next((event for event in events if event["event"] == name), None), name
        )
        return found

    def get_rounds(self, name: str, events: list[Event] | None = None) -> set[int]:
        """Return the rounds of all events with this name."""
        chosen = self.events if events is None else events
        return {event["round"] for event in chosen if event["event"] == name}

    def get_member(self, index: int) -> str:
        """Return the address that node `index` signs with."""
        found: Event = self.wait_for(
            lambda events: next(
                (
                    event
                    for event in events
                    if event["event"] == "listening" and event["node"] == f"node-{index}"
                ),
                None,
            ),
            f"start of node {index}",
        )
        return str(found["address"])

    def wait_until_healthy(self) -> Any:
        """Poll `gossip-price status` on node 1 until it is healthy, and return its JSON output."""
        end = time.monotonic() + DEADLINE_S
        url = f"http://127.0.0.1:{self.port + 1}"
        while True:
            result = run_command("status", "--url", url, "--json")
            status = json.loads(result.stdout)
            assert (result.returncode == 0) == (status["health"] == "healthy"), result.stderr
            if result.returncode == 0:
                return status
            if time.monotonic() > end:
                raise AssertionError(f"not healthy within {DEADLINE_S:.0f} s: {status['reasons']}")
            self.run_for(1)

    def wait_for_reason(self, address: str, text: str) -> str:
        """Poll the status of the node at `address` until a reason contains `text`; return it."""
        end = time.monotonic() + DEADLINE_S
        while True:
            status = json.loads(run_command("status", "--url", address, "--json").stdout)
            found: list[str] = [reason for reason in status["reasons"] if text in reason]
            if found:
                return found[0]
            if time.monotonic() > end:
                raise AssertionError(f"not within {DEADLINE_S:.0f} s: {text}; {status['reasons']}")
            self.run_for(1)

    def run_for(self, seconds: float) -> None:
        """Let the network run for `seconds`. Raises AssertionError if it exits during that time."""
        try:
            code = self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            return
        raise AssertionError(f"`up` exited with {code}")

    def mark(self) -> int:
        """Return the number of events so far, for use as `after` in a later wait."""
        with self._changed:
            return len(self.events)

    def get_children(self) -> list[psutil.Process]:
        """Return every process that `up` has started, their children included."""
        return psutil.Process(self.process.pid).children(recursive=True)

    def find_node(self, index: int) -> psutil.Process:
        """Return node `index`'s process (0 is the bootstrap)."""
        for child in self.get_children():
            try:
                environment = child.environ()
            except psutil.Error:
                continue
            if environment.get("GP_HTTPADDR", "").endswith(f":{self.port + index}"):
                return child
        raise AssertionError(f"node {index} is not running")

    def get(self, index: int, path: str) -> bytes:
        """GET `path` from node `index` and return the body. Raises on an HTTP error status."""
        url = f"http://127.0.0.1:{self.port + index}{path}"
        try:
            with urllib.request.urlopen(url, timeout=DEADLINE_S) as response:
                return bytes(response.read())
        except urllib.error.HTTPError as error:
            error.close()
            raise

    def list_prices(self, index: int, limit: int) -> list[str]:
        """Return the IDs of all prices that node `index` serves, following pagination."""
        ids: list[str] = []
        cursor = ""
        while True:
            page = json.loads(self.get(index, f"/api/v1/prices?limit={limit}{cursor}"))
            ids += [price["id"] for price in page["prices"]]
            if page["next"] is None:
                return ids
            cursor = f"&cursor={page['next']}"

    def stop(self, number: signal.Signals = signal.SIGINT) -> int:
        """Send a stop signal (SIGINT by default), wait for `up` to exit and return its exit
        code.
        """
        self.process.send_signal(number)
        code = self.process.wait(DEADLINE_S)
        self._reader.join(DEADLINE_S)
        return code
