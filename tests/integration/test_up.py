"""`up` as a process, with real PostgreSQL and supervision but stub nodes."""

from __future__ import annotations

import contextlib
import json
import os
import re
import select
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from gossip_price.localnet.price_kind import read_kind
from gossip_price.localnet.variables import PROXIES, REMEDIES
from gossip_price.spec.parse import make_resource
from support.localnet.live_network import find_free_ports, make_environment
from support.localnet.process_state import is_gone
from support.localnet.sighup import NOHUP, WITH_SIGHUP

pytestmark = pytest.mark.slow

TESTS = Path(__file__).parents[1]
DEADLINE_S = 40.0


class Up:
    """A running `up --log-format json` and the events that it has logged."""

    def __init__(
        self, data: Path, port: int, *options: str, nohup: bool = False, **environment: str
    ) -> None:
        self.data = data
        self.events: list[dict[str, Any]] = []
        self.process = subprocess.Popen(
            [
                *(NOHUP if nohup else WITH_SIGHUP),
                *(sys.executable, TESTS / "support/localnet/stub_network.py"),
                *("--data", data, "--port", str(port), "--feed", "simulated"),
                *("--log-format", "json", *options),
            ],
            env=make_environment() | environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            # Unbuffered, because select cannot see data that a buffer has already read.
            bufsize=0,
            start_new_session=True,
        )

    def wait_for(self, event: str, count: int = 1) -> list[dict[str, Any]]:
        assert self.process.stdout is not None
        deadline = time.monotonic() + DEADLINE_S
        while len(found := [one for one in self.events if one["event"] == event]) < count:
            ready, _, _ = select.select([self.process.stdout], [], [], deadline - time.monotonic())
            line = self.process.stdout.readline() if ready else b""
            if not line:
                self.process.kill()
                assert self.process.stderr is not None
                raise AssertionError(f"no {event}: {self.events} {self.process.stderr.read()!r}")
            self.events.append(json.loads(line))
        return found

    def wait(self) -> tuple[int, str]:
        output, errors = self.process.communicate(timeout=DEADLINE_S)
        self.events += [json.loads(line) for line in output.splitlines()]
        return self.process.returncode, errors.decode()

    def find_pids(self) -> dict[str, int]:
        """Return the process IDs of the stubs and the embedded PostgreSQL server, by name."""
        pids = {one["node"]: one["pid"] for one in self.events if one["event"] == "stub"}
        with contextlib.suppress(FileNotFoundError):
            pidfile = self.data / "postgres" / "data" / "postmaster.pid"
            pids["postgres"] = int(pidfile.read_text().splitlines()[0])
        return pids


def wait_until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + DEADLINE_S
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.02)


@pytest.fixture
def port() -> int:
    return find_free_ports(5)


@pytest.fixture
def start(tmp_path: Path, port: int) -> Iterator[Callable[..., Up]]:
    started: list[Up] = []

    def start(*options: str, **settings: Any) -> Up:
        started.append(Up(tmp_path / "data", port, *options, **settings))
        return started[-1]

    yield start
    for up in started:
        if up.process.poll() is None:
            up.process.send_signal(signal.SIGTERM)
        with contextlib.suppress(ValueError):
            up.process.communicate(timeout=DEADLINE_S)


def test_interrupt_stops_all_processes_and_restart_reuses_the_network(
    start: Callable[..., Up], port: int
) -> None:
    first = start()
    first.wait_for("stub", count=6)
    pids = first.find_pids()
    assert sorted(pids) == ["bootstrap", "feed", "node-1", "node-2", "node-3", "node-4", "postgres"]
    network = (first.data / "network.json").read_bytes()
    first.process.send_signal(signal.SIGINT)
    assert first.wait() == (0, "")
    assert all(map(is_gone, pids.values()))

    second = start("--nodes", "4", "--for", "1s")
    (started,) = second.wait_for("started")
    assert [(node["http"], node["member"]) for node in started["nodes"]] == [
        (f"http://127.0.0.1:{port + number}", member)
        for number, member in enumerate([None, 0, 1, 2, 3])
    ]
    assert second.wait() == (0, "")
    assert (second.data / "network.json").read_bytes() == network


def test_each_of_the_users_variables_is_passed_on_or_named(
    start: Callable[..., Up], tmp_path: Path, postgres_url: str
) -> None:
    passed = {"GP_CORSORIGINS": "http://a.example", "GP_RATELIMIT": "7", "GP_LOGLEVEL": "debug"}
    ignored = dict.fromkeys([*REMEDIES.keys() - {*passed, *PROXIES}, "GP_CORS"], "hunter2")
    ignored["GP_SOURCE_PROXY"] = "http://me:hunter2@127.0.0.1:9"
    manifest = tmp_path / "network.yaml"
    manifest.write_text(json.dumps(make_resource({"api": {"rateLimit": 5}})))
    up = start("-f", str(manifest), "--database", postgres_url, **passed, **ignored)
    by_name = {one["node"]: one["given"] for one in up.wait_for("stub", count=6)}
    (started,), (notice,) = up.wait_for("started"), up.wait_for("variable_ignored")
    assert set(started["variables"]) == passed.keys()
    assert set(re.findall(r"(GP_\w+)[,:]", notice["detail"])) == ignored.keys()
    assert "hunter2" not in json.dumps(up.events)
    assert all(passed.items() <= by_name[name].items() for name in by_name.keys() - {"feed"})
    assert by_name["feed"] == {}
    assert by_name["bootstrap"]["GP_BOOTSTRAP"] == "true"
    assert "GP_SIGNINGKEY_FILE" not in by_name["bootstrap"]
    node = by_name["node-3"]
    assert json.loads(node["GP_SOURCES"])[0]["simulated"] is True
    assert node["GP_BOOTSTRAPADDR"].startswith(by_name["bootstrap"]["GP_CONNECTIONADDR"] + "/p2p/")
    assert len({given["GP_CONNECTIONADDR"] for name, given in by_name.items() if given}) == 5


def test_invalid_variable_fails_before_anything_is_created(start: Callable[..., Up]) -> None:
    up = start(GP_RATELIMIT="hunter2")
    message = (
        "GP_RATELIMIT: expected a whole number\ncorrect or unset these environment variables\n"
    )
    assert up.wait() == (2, message)
    assert not up.data.exists()


def test_killed_node_is_restarted(start: Callable[..., Up]) -> None:
    up = start()
    up.wait_for("stub", count=6)
    os.kill(up.find_pids()["node-2"], signal.SIGKILL)
    (died,) = up.wait_for("child_died")
    assert (died["child"], died["how"]) == ("node-2", "killed by SIGKILL")
    up.wait_for("child_restarted")
    up.wait_for("stub", count=7)
    first, second = (one for one in up.events if one.get("role") and one["node"] == "node-2")
    assert first["given"] == second["given"]


def test_second_up_on_the_same_directory_fails(start: Callable[..., Up]) -> None:
    first = start()
    first.wait_for("started")
    code, errors = start().wait()
    assert code == 1
    assert f"is in use by another gossip-price (process {first.process.pid})" in errors


def test_no_process_survives_killed_supervisor(start: Callable[..., Up]) -> None:
    up = start()
    up.wait_for("stub", count=6)
    pids = up.find_pids()
    up.process.kill()
    wait_until(lambda: all(map(is_gone, pids.values())))


def test_first_interrupt_is_acknowledged_and_second_kills_all_processes(
    start: Callable[..., Up],
) -> None:
    up = start()
    up.wait_for("stub", count=6)
    pids = up.find_pids()
    os.kill(pids["node-1"], signal.SIGSTOP)  # prevents a graceful exit
    up.process.send_signal(signal.SIGINT)
    up.wait_for("stopping")
    wait_until(lambda: is_gone(pids["node-2"]))
    up.process.send_signal(signal.SIGINT)
    assert up.wait()[0] == 130
    assert all(map(is_gone, pids.values()))


@pytest.mark.parametrize("is_interrupted", [False, True])
def test_hangups_neither_force_nor_disturb_the_shutdown(
    start: Callable[..., Up], is_interrupted: bool
) -> None:
    """Ctrl-C on `up | tee` also closes the pipe, and a closing terminal sends SIGHUP twice."""
    up = start()
    up.wait_for("stub", count=6)
    pids = up.find_pids()
    os.kill(pids["node-1"], signal.SIGSTOP)  # prolongs the shutdown
    if is_interrupted:
        up.process.send_signal(signal.SIGINT)
        up.wait_for("stopping")
    assert up.process.stdout is not None
    up.process.stdout.close()
    wait_until(lambda: is_gone(pids["node-2"]))
    up.process.send_signal(signal.SIGHUP)
    with contextlib.suppress(ProcessLookupError):  # its grace period has ended
        os.kill(pids["node-1"], signal.SIGCONT)
    assert up.wait() == (0, "")
    assert all(map(is_gone, pids.values()))


def test_nohup_protects_every_process_from_the_start(start: Callable[..., Up]) -> None:
    """initdb installs its own handler for SIGHUP."""
    up = start(nohup=True)
    wait_until((up.data / "postgres").exists)

    def hang_up_until_started() -> bool:
        os.killpg(up.process.pid, signal.SIGHUP)
        return bool(select.select([up.process.stdout], [], [], 0)[0])

    wait_until(hang_up_until_started)
    up.wait_for("stub", count=6)
    pids = up.find_pids()
    assert not any(map(is_gone, pids.values()))
    up.process.terminate()
    assert up.wait() == (0, "")
    assert all(map(is_gone, pids.values()))


def test_node_configuration_error_stops_network_and_shows_node_output(
    start: Callable[..., Up],
) -> None:
    up = start(STUB_REJECTS_CONFIG="yes")
    code, errors = up.wait()
    assert code == 2
    assert "rejected its configuration:\nGP_SOURCES: got 'x'" in errors
    assert all(map(is_gone, up.find_pids().values()))


@pytest.fixture
def offline(tmp_path: Path, postgres_url: str) -> Iterator[tuple[str, tuple[str, ...]]]:
    """A URL that refuses connections, and the options of a short run with it as the source."""
    manifest = tmp_path / "network.yaml"
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{closed.getsockname()[1]}/"
        source = {"name": "exchange", "url": url, "path": ["price"]}
        manifest.write_text(json.dumps(make_resource({"price": {"sources": [source]}})))
        yield url, ("-f", str(manifest), "--database", postgres_url, "--for", "1s")


def assert_refused(up: Up, code: int, cause: str, kind: str | None) -> None:
    """Check that `up` starts no process, and leaves the directory with this kind."""
    actual_code, errors = up.wait()
    assert (actual_code, up.events, read_kind(up.data)) == (code, [], kind)
    assert cause in errors
    assert "another --data directory" in errors


def test_manifest_gets_simulated_prices_only_on_request(
    start: Callable[..., Up], offline: tuple[str, tuple[str, ...]]
) -> None:
    url, options = offline
    assert_refused(start(*options, "--feed", "auto"), 1, "no live prices from exchange", None)
    assert start(*options, "--feed", "simulated").wait() == (0, "")
    for feed in ("auto", url):
        assert_refused(start(*options, "--feed", feed), 2, "holds simulated prices", "simulated")


def test_keys_of_real_prices_sign_no_simulated_ones(
    start: Callable[..., Up], offline: tuple[str, tuple[str, ...]]
) -> None:
    url, options = offline
    assert start(*options, "--feed", url).wait() == (0, "")
    assert_refused(start(*options, "--feed", "auto"), 1, "holds real prices", "real")
    assert_refused(start(*options, "--feed", "simulated"), 2, "holds real prices", "real")
