"""`gossip-price push` with bad options and against endpoints that misbehave."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import closing
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from unittest.mock import Mock

import pytest

from gossip_price.adapters import rpc_errors
from gossip_price.cli import push, run
from gossip_price.evm import rpc
from gossip_price.evm.provider import BoundedProvider
from support.localnet.live_network import make_environment

KEY = "zqxjKey-withoutDigs"
Push = Callable[..., tuple[int, str]]


class Endpoint(HTTPServer):
    """Answers every request with `status`, and with `body` after inserting the request's path."""

    status = 200
    body = ""
    #: How many of the next requests get no response.
    disconnects = 0

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://me:{KEY}@127.0.0.1:{self.server_address[1]}/v2/{KEY}?apikey={KEY}"


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers.get("content-length", 0)))
        if self.server.disconnects:
            self.server.disconnects -= 1
            return
        self.send_response(self.server.status)
        self.send_header("location", self.path)
        self.end_headers()
        self.wfile.write(self.server.body.replace("PATH", self.path).encode())

    do_GET = do_POST  # noqa: N815  named by http.server

    def log_message(self, *_: object) -> None:
        pass


@pytest.fixture(scope="module")
def endpoint() -> Iterator[Endpoint]:
    with Endpoint() as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def dry_run(tmp_path: Path, endpoint: Endpoint, capsys, monkeypatch) -> Push:
    monkeypatch.setattr(push, "configure_logs", lambda *_: None)
    monkeypatch.setattr(rpc, "_PAUSES_S", ())
    (tmp_path / "key").write_text("01" * 32)
    options = ["--key", str(tmp_path / "key"), "--contract", "0x" + "12" * 20, "--dry-run"]

    def start(*more: str) -> tuple[int, str]:
        try:
            code = run(["push", *options, "--node", endpoint.url, *more])
        except SystemExit as exit_:
            code = exit_.code
        output = "".join(capsys.readouterr())
        assert "zqxj" not in output
        assert "no update is due" not in output
        return code, output

    return start


@pytest.mark.parametrize(
    ("status", "body", "cause"),
    [
        (200, "<html>PATH", "not JSON-RPC"),
        (200, '{"result": [7]}', "malformed response"),
        (200, "[" * 100_000, "not JSON-RPC"),
        (200, json.dumps({"error": {"message": "bad key in PATH"}}), "bad key in /***/***"),
        (400, json.dumps({"error": f"unknown key {KEY[:9]}..."}), "unknown key ***"),
        (401, "PATH", "status 401"),
        (429, "PATH", "rate limited"),
        (307, "PATH", "TooManyRedirects"),
    ],
    ids=lambda value: str(value)[:20],
)
def test_failing_endpoint_fails_a_dry_run_without_leaking_its_key(
    dry_run: Push, endpoint: Endpoint, tmp_path: Path, status: int, body: str, cause: str
) -> None:
    endpoint.status = status
    endpoint.body = body
    (tmp_path / "url").write_text(f"{endpoint.url}\n")
    code, output = dry_run("--chain-file", str(tmp_path / "url"))
    assert (code, cause in output) == (1, True), output


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--chain URL --chian URL", "unrecognized arguments"),
        (f"--chain URL --rpc rpc.example/v2/{KEY}", "unrecognized arguments: --rpc rpc.example/"),
        (f"--chain URL --rpc=localhost:8545/{KEY}", "unrecognized arguments"),
        ("--chain URL --chain-=URL", "unrecognized arguments"),
        ("--chain URL --chain-id URL", "invalid chain ID"),
        ("--chain URL --metrics 70000", "invalid port"),
        ("--chain URL --large-move-fee-max 100", "more than --fee-max (100 gwei)"),
        ("--chain URL --large-move-fee-max 500 --large-move 0", "above 0"),
        ("--chain URL --large-move 5", "no effect without --large-move-fee-max"),
        ("--chain URL --retired-pairs ETH-USD,", "expected pairs such as"),
        (
            "--chain URL --handovers-only --pair ETH-USD --deviation 0 --heartbeat 2h --standby 1m"
            " --large-move 5 --large-move-fee-max 500",
            "remove --pairs, --deviation, --heartbeat, --standby, --large-move, --large-move-fee",
        ),
        (
            "--chain URL --handovers-only --deviation ETH-USD=0.5 --heartbeat ETH-USD=1h",
            "remove --deviation, --heartbeat",
        ),
        ("--chain URL --deviation ETH-USD=1,BTC-USD=2", "repeat the option"),
        ("--chain URL --deviation ETH=1", "expected pairs such as"),
        ("--chain URL --deviation =1", "expected pairs such as"),
        ("--chain URL --deviation ETH-USD=", "invalid percentage"),
        ("--chain URL --heartbeat ETH-USD=1%", "--heartbeat: got '1%'"),
        ("--chain URL --contract URL", "expected an address"),
        ("--chain URL --key URL", "--key: No such file"),
        ("--chain-file URL", "--chain-file: No such file"),
        (f"--chain 127.0.0.1/{KEY}", "starts with http://"),
        (f"--chain http://127.0.0.1:{KEY}", "starts with http://"),
        (f"--chain URL --node ws://127.0.0.1/{KEY}", "--url: expected"),
    ],
)
def test_bad_option_is_a_usage_error_that_quotes_no_url(
    dry_run: Push, endpoint: Endpoint, options: str, message: str
) -> None:
    code, output = dry_run(*options.replace("URL", endpoint.url).split())
    assert (code, message in output) == (2, True), output


def test_handovers_only_and_retired_pairs_reach_the_pusher(
    dry_run: Push, endpoint: Endpoint, monkeypatch
) -> None:
    endpoint.status = 401
    endpoint.body = ""
    monkeypatch.setattr(push, "Pusher", spy := Mock(wraps=push.Pusher))
    dry_run("--chain", endpoint.url, "--handovers-only", "--retired-pairs", "btc-usd,SOL-USD")
    assert spy.call_args.args[3].handovers_only
    assert spy.call_args.kwargs["retired_pairs"] == ["BTC-USD", "SOL-USD"]


def test_threshold_without_pairs_is_the_default_wherever_it_stands(
    dry_run: Push, endpoint: Endpoint, monkeypatch
) -> None:
    endpoint.status = 401
    monkeypatch.setattr(push, "Pusher", spy := Mock(wraps=push.Pusher))
    deviations = (
        "--deviation 9 --deviation=usdc-usd,DAI-USD=0.1% --deviation 2 --deviation DAI-USD=0"
    )
    dry_run("--chain", endpoint.url, *deviations.split(), "--heartbeat", "NAV-USD=2d")
    policy = spy.call_args.args[3]
    assert (policy.deviation_bp, policy.pair_deviations_bp) == (200, {"USDC-USD": 10, "DAI-USD": 0})
    assert (policy.heartbeat_s, policy.pair_heartbeats_s) == (3600, {"NAV-USD": 172_800})


def test_request_is_repeated_once_after_a_disconnect(endpoint: Endpoint) -> None:
    endpoint.status = 200
    endpoint.body = '{"result": "0x1"}'
    endpoint.disconnects = 3
    with closing(BoundedProvider(endpoint.url)) as provider:
        with pytest.raises(rpc_errors.RpcError):
            provider.make_request("eth_chainId", [])
        assert provider.make_request("eth_chainId", []) == {"result": "0x1"}


def test_sigterm_ends_a_hung_request(tmp_path: Path, endpoint: Endpoint, monkeypatch) -> None:
    finished = []

    def hang(*_: object) -> None:
        signal.raise_signal(signal.SIGTERM)
        finished.append(True)

    monkeypatch.setattr(push, "configure_logs", lambda *_: None)
    monkeypatch.setattr(BoundedProvider, "_post", hang)
    (tmp_path / "key").write_text("01" * 32)
    options = ["--key", str(tmp_path / "key"), "--contract", "0x" + "12" * 20]
    handlers = {number: signal.getsignal(number) for number in (signal.SIGTERM, signal.SIGINT)}
    try:
        code = run(["push", *options, "--chain", endpoint.url, "--node", endpoint.url])
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)
    assert (code, finished) == (0, [])


STOPPED_BADLY = """
import signal, sys, threading, time, weakref
from gossip_price.cli import run
from gossip_price.evm import rpc
from gossip_price.evm.provider import BoundedProvider
from gossip_price.pusher import shutdown
from gossip_price.system import hangup

def leave_lock_held(provider, _):
    lock = threading.Lock()
    provider.close = lock.acquire
    lock.acquire()
    signal.raise_signal(signal.SIGTERM)

def leave_thread_unstarted(provider, _):
    provider.close = threading.Thread().join
    signal.raise_signal(signal.SIGTERM)

def discard_interrupt(*_):
    weakref.finalize(set(), signal.raise_signal, signal.SIGINT)
    time.sleep(600)

def miss_signal(*_):
    threading.Timer(0.1, signal.raise_signal, [signal.SIGTERM]).start()
    time.sleep(600)

def miss_hangup(*_):
    signal.signal(signal.SIGHUP, lambda *_: hangup.hang_up())
    threading.Timer(0.1, signal.raise_signal, [signal.SIGHUP]).start()
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    time.sleep(600)

shutdown.DEADLINE_S = 0.1
BoundedProvider._post = globals()[sys.argv[1]]
run(sys.argv[2:])
sys.exit("the pusher stopped without the deadline")
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    "fault",
    [
        "leave_lock_held",
        "leave_thread_unstarted",
        "discard_interrupt",
        "miss_signal",
        "miss_hangup",
    ],
)
def test_signal_stops_the_pusher_wherever_it_arrives(tmp_path: Path, endpoint, fault) -> None:
    (tmp_path / "key").write_text("01" * 32)
    command = [sys.executable, "-c", STOPPED_BADLY, fault, "push", "--key", tmp_path / "key"]
    command += ["--contract", "0x" + "12" * 20, "--chain", endpoint.url, "--node", endpoint.url]
    done = subprocess.run(command, env=make_environment(), timeout=60, check=False)
    assert done.returncode == (129 if fault == "miss_hangup" else 0)
