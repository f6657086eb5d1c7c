"""Real commands whose terminal closes, whose reader exits or stalls, or whose disk is full."""

from __future__ import annotations

import json
import os
import select
import signal
import socket
import subprocess
import sys
import termios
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
#: A command that receives SIGHUP during its imports. The first argument is its process ID.
HUNG_UP_EARLY = """
import os, signal, sys
from gossip_price import __main__, cli

def load_command(*arguments, load=cli.load_command):
    signal.raise_signal(signal.SIGHUP)
    load(*arguments)

if sys.argv.pop(1) == "1":
    os.getpid = lambda: 1
    os.kill = lambda _, number: signal.raise_signal(number)
cli.load_command = load_command
__main__.main()
"""
#: A service that runs the statements in its argument.
SERVICE = """
import logging, os, signal, sys, time
from gossip_price.system import log_buffer, service
from gossip_price.system.log_format import configure_logs
from gossip_price.system.output import become_service, run_program

def count(lines, *streams):
    for number in range(lines):
        print(f"{number:999}", file=streams[number % len(streams)])

def command():
    become_service()
    exec(sys.argv[1])
    return 0

sys.exit(run_program("test", command))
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


def make_full_pipe() -> tuple[int, int]:
    """Return the two ends of a pipe that is full of empty lines."""
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    with suppress(BlockingIOError):
        while True:
            os.write(writer, b"\n" * select.PIPE_BUF)
    os.set_blocking(writer, True)
    return reader, writer


def read_lines(descriptor: int) -> list[str]:
    """Read a pipe to its end and close it. Empty lines are omitted."""
    text = "".join(iter(lambda: read(descriptor), ""))
    os.close(descriptor)
    return [line.strip() for line in text.splitlines() if line]


def start_service(start: Start, statements: str, **outputs: int) -> Process:
    return start(sys.executable, "-c", SERVICE, statements, **outputs)


@pytest.mark.parametrize("name", ["feed", "node", "push", "operator"])
def test_service_outlives_its_reader_and_fails_on_sighup(start: Start, services, name) -> None:
    command, variables = services[name]
    reader, writer = os.pipe()
    process = start(*command, stdout=writer, stderr=writer, **variables)
    read(reader)
    os.close(reader)
    with pytest.raises(subprocess.TimeoutExpired):
        process.wait(0.5)
    process.send_signal(signal.SIGHUP)
    assert finish(process) == (129, "")


def test_sighup_lets_a_service_clean_up(start: Start, services) -> None:
    command, variables = services["node"]
    reader, writer = os.pipe()
    process = start(*command, stdout=writer, **variables)
    read(reader)
    process.send_signal(signal.SIGHUP)
    assert finish(process) == (129, "")
    assert any("leaving" in line for line in read_lines(reader))


def test_sighup_stops_a_service_that_is_starting(start: Start) -> None:
    output = os.open(os.devnull, os.O_WRONLY)
    process = start(sys.executable, "-c", HUNG_UP_EARLY, "any", "feed", stdout=output)
    assert finish(process) == (129, "")


@pytest.mark.parametrize("sink", ["terminal", "journal", "full disk", "nohup", "container"])
def test_service_outlives_its_log_collector(start: Start, sink: str) -> None:
    command = COMMAND
    prefix = WITH_SIGHUP
    if sink == "terminal":
        window, writer = os.openpty()
        os.close(window)
    elif sink == "journal":
        ours, theirs = socket.socketpair()
        ours.close()
        writer = theirs.detach()
    elif sink == "full disk":
        writer = os.open("/dev/full", os.O_WRONLY)
    elif sink == "nohup":
        prefix = NOHUP
        writer = make_broken_pipe()
    else:
        command = (sys.executable, "-c", HUNG_UP_EARLY, "1")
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


@pytest.mark.parametrize("sink", ["pipe", "terminal"])
def test_service_works_and_exits_while_its_reader_stalls(start: Start, sink: str) -> None:
    if sink == "pipe":
        reader, writer = make_full_pipe()
    else:
        reader, writer = os.openpty()
        termios.tcflow(writer, termios.TCOOFF)  # as Ctrl-S does
    port = find_free_ports(1)
    process = start(*COMMAND, "feed", "--port", str(port), stdout=writer, stderr=writer)
    wait_until(lambda: is_serving(port))
    process.terminate()
    assert finish(process) == (0, "")
    os.close(reader)


def test_stalled_errors_do_not_hold_up_the_log(start: Start) -> None:
    stalled, errors = make_full_pipe()
    reader, writer = os.pipe()
    statements = "service.FLUSH_TIMEOUT_S = 0.1; count(4, sys.stderr, sys.stdout); 1 / 0"
    process = start_service(start, statements, stdout=writer, stderr=errors)
    assert read_lines(reader) == ["1", "3"]
    assert finish(process) == (1, "")
    os.close(stalled)
    os.close(errors)


@pytest.mark.parametrize("ending", ["os.kill(os.getpid(), signal.SIGKILL)", "1 / 0"])
def test_reader_that_keeps_up_loses_nothing_at_a_crash(start: Start, ending: str) -> None:
    reader, writer = os.pipe()
    # A busy host must not turn this reader into one that stalls.
    statements = f"log_buffer.STALL_S = 60; count(3000, sys.stdout, sys.stderr); {ending}"
    start_service(start, statements, stdout=writer, stderr=writer)
    lines = read_lines(reader)
    assert lines[:3000] == [str(number) for number in range(3000)]
    assert ending != "1 / 0" or lines[-1] == "ZeroDivisionError: division by zero"


@pytest.mark.parametrize("ending", ["pass", "signal.raise_signal(signal.SIGTERM)"])
def test_exit_flushes_the_buffer_and_reports_the_loss(start: Start, tmp_path, ending) -> None:
    reader, writer = make_full_pipe()
    statements = (
        "service.FLUSH_TIMEOUT_S = 60; configure_logs('json', 'error', sys.stdout);"
        f"count(3000, sys.stdout, sys.stderr); open('logged', 'w').close(); {ending}"
    )
    process = start_service(start, statements, stdout=writer, stderr=writer)
    wait_until((tmp_path / "logged").exists)
    with pytest.raises(subprocess.TimeoutExpired):
        process.wait(0.2)
    *kept, last = read_lines(reader)
    assert kept == [str(number) for number in range(len(kept))]
    loss = json.loads(last)
    del loss["ts"]
    assert loss == {"level": "warning", "event": "log_dropped", "lines": 3000 - len(kept)}


def test_traceback_reaches_a_reader_that_resumes_during_the_exit(start: Start, tmp_path) -> None:
    reader, writer = make_full_pipe()
    statements = "service.FLUSH_TIMEOUT_S = 60; print(1); open('logged', 'w').close(); 1 / 0"
    process = start_service(start, statements, stdout=writer, stderr=writer)
    wait_until((tmp_path / "logged").exists)
    with pytest.raises(subprocess.TimeoutExpired):
        process.wait(0.2)
    assert read_lines(reader)[-1] == "ZeroDivisionError: division by zero"


def test_forked_child_of_a_service_can_log(start: Start) -> None:
    reader, writer = os.pipe()
    statements = "print('parent' if os.fork() and os.wait() else 'child')"
    start_service(start, statements, stdout=writer)
    assert read_lines(reader) == ["child", "parent"]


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
