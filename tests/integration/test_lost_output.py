"""Real commands whose terminal closes, whose reader exits or whose output cannot be written."""

from __future__ import annotations

import json
import os
import select
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

import httpx
import psutil
import pytest

from gossip_price.adapters.keyfiles import write_key
from gossip_price.adapters.network_file import write_network
from gossip_price.network.document import NetworkFile
from support.localnet.live_network import find_free_ports, make_environment
from support.localnet.process_state import is_gone
from support.localnet.sighup import NOHUP, WITH_SIGHUP
from support.protocol.networks import make_network

pytestmark = pytest.mark.slow

DEADLINE_S = 60
COMMAND = (sys.executable, "-m", "gossip_price")
SIMULATE = (*COMMAND, "simulate", "--seeds", "1000000", "--jobs", "2")
#: `feed` as if it were a container's main process.
AS_PID_1 = """
import os
from gossip_price.__main__ import main
os.getpid = lambda: 1
main()
"""
#: Receives the signal in its argument, and then SIGHUP during the cleanup.
STOPPED_TWICE = """
import signal, sys
from gossip_price.cli.workers import exiting_cleanly
from gossip_price.system.output import run_program

def command():
    signal.signal(signal.SIGINT, signal.default_int_handler)
    with exiting_cleanly():
        try:
            signal.raise_signal(signal.Signals[sys.argv[1]])
        finally:
            signal.raise_signal(signal.SIGHUP)
            print("cleaned up", file=sys.stderr)

run_program("test", command)
"""
Process = subprocess.Popen[str]
Start = Callable[..., Process]


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Start]:
    """Start a command in its own process group. It takes over the descriptor `stdout`."""
    with ExitStack() as stack:

        def start(*command, stdout, stderr=subprocess.PIPE, prefix=WITH_SIGHUP, **variables):
            process = subprocess.Popen(
                [*prefix, *command],
                cwd=tmp_path,
                env=make_environment() | {"PYTHONUNBUFFERED": ""} | variables,
                stdin=subprocess.PIPE,
                stdout=stdout,
                stderr=stderr,
                text=True,
                start_new_session=True,
            )
            os.close(stdout)
            stack.enter_context(process)
            stack.callback(process.kill)
            return process

        yield start


@pytest.fixture
def services(tmp_path: Path) -> Iterator[dict[str, tuple[tuple[str, ...], dict[str, str]]]]:
    """The command and the variables of each service. Their servers refuse all connections."""
    network = make_network(1)
    write_network(tmp_path / "network.json", NetworkFile((network.document,)))
    write_key(tmp_path / "key", network.identity_secrets[0])
    address = f"127.0.0.1:{find_free_ports(1)}"
    node = {
        "GP_BOOTSTRAP": "true",
        "GP_NETWORK_FILE": "network.json",
        "GP_IDENTITYKEY_FILE": "key",
        "GP_CONNECTIONADDR": "/ip4/127.0.0.1/tcp/0",
        "GP_HTTPADDR": address,
    }
    with socket.socket() as offline:
        offline.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{offline.getsockname()[1]}"
        kubeconfig = {
            "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "clusters": [{"name": "test", "cluster": {"server": url}}],
            "users": [{"name": "test", "user": {"token": "test"}}],
        }
        (tmp_path / "kubeconfig").write_text(json.dumps(kubeconfig))
        operator = {"KUBECONFIG": "kubeconfig", "GPO_HTTPADDR": address, "GPO_NODE_IMAGE": "node"}
        push = ("--key", "key", "--contract", "0x" + "12" * 20, "--chain", url, "--node", url)
        yield {
            "feed": ((*COMMAND, "feed"), {}),
            "node": ((*COMMAND, "node"), node),
            "push": ((*COMMAND, "push", *push), {}),
            "operator": ((sys.executable, "-m", "gossip_price_operator"), operator),
        }


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + DEADLINE_S
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.02)


def read(descriptor: int) -> str:
    assert select.select([descriptor], [], [], DEADLINE_S)[0]
    return os.read(descriptor, 65_536).decode()


def finish(process: Process) -> tuple[int, str]:
    """Return the exit code and the error output, once no process has that output open."""
    _, errors = process.communicate(timeout=DEADLINE_S)
    return process.returncode, errors or ""


def is_serving(port: int) -> bool:
    with suppress(httpx.TransportError):
        url = f"http://127.0.0.1:{port}/v2/exchange-rates?currency=ETH"
        return httpx.get(url, trust_env=False, timeout=DEADLINE_S).is_success
    return False


def make_broken_pipe() -> int:
    reader, writer = os.pipe()
    os.close(reader)
    return writer


@pytest.mark.parametrize(
    ("name", "make_output"),
    [("feed", os.openpty), *((name, os.pipe) for name in ("feed", "node", "push", "operator"))],
)
def test_service_stops_when_its_output_closes(start: Start, services, name, make_output) -> None:
    command, variables = services[name]
    reader, writer = make_output()
    stderr = writer if name == "operator" else subprocess.PIPE
    process = start(*command, stdout=writer, stderr=stderr, **variables)
    read(reader)
    os.close(reader)
    assert finish(process) == (0, "")


def test_service_whose_reader_has_exited_does_not_start(start: Start, services) -> None:
    command, variables = services["node"]
    assert finish(start(*command, stdout=make_broken_pipe(), **variables)) == (129, "")


def test_sighup_stops_a_service_gracefully(start: Start) -> None:
    reader, writer = os.pipe()
    process = start(*COMMAND, "feed", stdout=writer)
    read(reader)
    process.send_signal(signal.SIGHUP)
    assert finish(process) == (0, "")
    os.close(reader)


@pytest.mark.parametrize("sink", ["journal", "named pipe", "full disk", "nohup", "container"])
def test_service_outlives_its_log_collector(start: Start, tmp_path: Path, sink: str) -> None:
    command = COMMAND
    prefix = WITH_SIGHUP
    if sink == "journal":
        ours, theirs = socket.socketpair()
        ours.close()
        writer = theirs.detach()
    elif sink == "named pipe":
        os.mkfifo(tmp_path / "log")
        reader = os.open(tmp_path / "log", os.O_RDONLY | os.O_NONBLOCK)
        writer = os.open(tmp_path / "log", os.O_WRONLY)
        os.close(reader)
    elif sink == "full disk":
        writer = os.open("/dev/full", os.O_WRONLY)
    elif sink == "nohup":
        prefix = NOHUP
        writer = make_broken_pipe()
    else:
        command = (sys.executable, "-c", AS_PID_1)
        writer = make_broken_pipe()
    port = find_free_ports(1)
    process = start(*command, "feed", "--port", str(port), stdout=writer, prefix=prefix)
    assert "log lines are dropped" in read(process.stderr.fileno())
    if sink in ("nohup", "container"):
        os.killpg(process.pid, signal.SIGHUP)
    assert is_serving(port)
    assert is_serving(port)  # a stopping server could still answer the first request
    process.terminate()
    assert finish(process) == (0, "")


@pytest.mark.parametrize(("make_output", "code"), [(os.openpty, 129), (os.pipe, 141)])
def test_simulation_stops_with_its_workers(start: Start, make_output, code: int) -> None:
    reader, writer = make_output()
    process = start(*SIMULATE, stdout=writer)
    list_children = psutil.Process(process.pid).children
    # A worker that is ready has a second thread, which waits for its parent's exit.
    wait_until(lambda: sum(child.num_threads() > 1 for child in list_children()) == 2)
    children = list_children()
    os.close(reader)
    if make_output is os.openpty:
        os.killpg(process.pid, signal.SIGHUP)
    assert finish(process) == (code, "")
    wait_until(lambda: all(is_gone(child.pid) for child in children))


def test_verification_stops_when_its_reader_exits(start: Start) -> None:
    process = start(*COMMAND, "verify", "-", stdout=make_broken_pipe())
    process.wait(DEADLINE_S)  # its input is still open
    assert finish(process) == (141, "")


@pytest.mark.parametrize("first", ["SIGINT", "SIGTERM", "SIGHUP"])
def test_hangup_does_not_interrupt_a_cleanup(start: Start, first: str) -> None:
    output = os.open(os.devnull, os.O_WRONLY)
    _, errors = finish(start(sys.executable, "-c", STOPPED_TWICE, first, stdout=output))
    assert errors.startswith("cleaned up")


def test_sighup_removes_an_incomplete_backup(start: Start, tmp_path: Path) -> None:
    kubectl = tmp_path / "kubectl"
    kubectl.write_text("#!/bin/sh\n: >started\nexec sleep 600\n")
    kubectl.chmod(0o755)
    output = os.open(os.devnull, os.O_WRONLY)
    path = f"{tmp_path}:{os.environ['PATH']}"
    process = start(*COMMAND, "backup", "eth", "-n", "prices", stdout=output, PATH=path)
    wait_until((tmp_path / "started").exists)
    assert list(tmp_path.glob(".*.part"))
    process.send_signal(signal.SIGHUP)
    assert finish(process) == (130, "gossip-price backup: interrupted; no file was written\n")
    assert not list(tmp_path.glob(".*.part"))


def test_command_with_other_work_finishes_it_without_a_terminal(start: Start, tmp_path) -> None:
    window, terminal = os.openpty()
    os.close(window)
    process = start(*COMMAND, "keys", "new", "--data", "keys", stdout=terminal)
    assert finish(process) == (129, "")
    assert (tmp_path / "keys" / "signing.key").exists()


@pytest.mark.parametrize("unbuffered", ["", "1"])
def test_lost_result_is_a_failure(start: Start, unbuffered: str) -> None:
    command = (*COMMAND, "keys", "new", "--data", "keys")
    unread = start(*command, stdout=make_broken_pipe(), PYTHONUNBUFFERED=unbuffered)
    assert finish(unread) == (141, "")
    full = os.open("/dev/full", os.O_WRONLY)
    code, errors = finish(start(*COMMAND, "--version", stdout=full, PYTHONUNBUFFERED=unbuffered))
    assert code == 2
    assert errors.startswith("gossip-price: cannot write the output: No space left on device")
