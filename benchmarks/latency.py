"""Measure the time from the start of a round until consumers have its price.

    make bench-latency                         60 rounds of 2 s with one pair
    make bench-latency ARGS='--pairs 200 --rounds 30'
    make bench-latency ARGS='--absent dead --interval 1'

One local network with a simulated feed serves all consumers at once: the Python and JavaScript
clients, which stream from every node, and a pusher that updates a contract on anvil in each round.
With several pairs, a round counts when its last pair arrives. With `--absent`, one member fails
just before the first counted round. Absolute times depend on the host.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from pathlib import Path
from typing import Final

import httpx
import psutil
from websockets.sync.client import connect

ROOT: Final = Path(__file__).parents[1]
sys.path[:0] = [str(ROOT / "tests")]

from gossip_price.client import Client
from gossip_price.crypto import keccak256
from support.localnet.live_network import LiveNetwork, find_free_ports, run_command

_NODES: Final = 4
_SETTLE_S: Final = 30
_WARM_UP_S: Final = 10
_UNPRICED: Final = "ETH-NONE"
#: The first of anvil's funded accounts.
_KEY: Final = "ac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80"
_UPDATED: Final = "0x" + keccak256(b"Updated(bytes32,uint256,uint64)").hex()
_JAVASCRIPT: Final = """
const [module, trust, nodes, pairs] = process.argv.slice(1);
const { Client } = await import(module);
const client = new Client({ nodes: nodes.split(","), trust });
for await (const price of client.stream(...pairs.split(","))) console.log(price.round);
"""


class Arrivals:
    """Records in a thread when `rounds()` has yielded each round `count` times."""

    def __init__(self, rounds: Callable[[], Iterable[int]], count: int) -> None:
        self.delays_ms: dict[int, float] = {}
        self.error: Exception | None = None
        threading.Thread(target=self._record, args=(rounds, count), daemon=True).start()

    def _record(self, rounds: Callable[[], Iterable[int]], count: int) -> None:
        seen: Counter[int] = Counter()
        try:
            for round_ in rounds():
                seen[round_] += 1
                if seen[round_] == count:
                    self.delays_ms[round_] = (time.time() - round_) * 1000
        except Exception as error:  # noqa: BLE001  reported with the results
            self.error = error

    def describe(self, rounds: range) -> str:
        """Return the share of `rounds` that arrived, and their delays."""
        delays = sorted(self.delays_ms[one] for one in rounds if one in self.delays_ms)
        text = f"{len(delays)} of {len(rounds)} rounds"
        if delays:
            p50, p90 = (delays[int(len(delays) * share)] for share in (0.5, 0.9))
            text += f", p50 {p50:,.0f} ms, p90 {p90:,.0f} ms, maximum {delays[-1]:,.0f} ms"
            text += f", {sum(one > 1000 for one in delays)} over 1 s"
        return text if self.error is None else f"{text}; failed: {self.error!r}"


@contextlib.contextmanager
def start(*command: str | Path) -> Iterator[Iterator[str]]:
    """Run a process in the background and yield its lines of output."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:  # noqa: S603  our own commands
        try:
            yield iter(process.stdout or ())
        finally:
            process.terminate()


def discard(lines: Iterable[str]) -> None:
    """Read `lines` in a thread, so that their writer never blocks."""
    Arrivals(lambda: (0 for _ in lines), 0)


def read_settled(node: str, pair: str) -> Iterator[int]:
    """Yield each round when the node's default routes begin to serve it."""
    name = ""
    with httpx.stream("GET", f"{node}/api/v1/events?pair={pair}", timeout=60) as response:
        for line in response.iter_lines():
            if line.startswith("event: "):
                name = line[7:]
            elif line.startswith("data: ") and name == "settled":
                yield json.loads(line[6:])["round"]


def read_mined(address: str) -> Iterator[int]:
    """Yield the round of each price that is mined on the chain at `address`."""
    request = {"jsonrpc": "2.0", "id": 1, "method": "eth_subscribe"}
    with connect(f"ws://{address}", proxy=None) as socket:
        socket.send(json.dumps(request | {"params": ["logs", {"topics": [_UPDATED]}]}))
        socket.recv()
        for message in socket:
            yield int(json.loads(message)["params"]["result"]["data"][-64:], 16)


def start_pusher(stack: contextlib.ExitStack, data: Path, nodes: list[str]) -> str:
    """Start anvil, deploy the contract and push every price to it. Return anvil's address."""
    anvil = next(ROOT.glob("tests/chain/node_modules/@foundry-rs/anvil-*/bin/anvil"))
    output = stack.enter_context(start(anvil, "--host", "127.0.0.1", "--port", "0"))
    address = next(line for line in output if "Listening on" in line).split()[-1]
    discard(output)
    (data / "wallet.key").write_text(_KEY)
    wallet = ("--chain", f"http://{address}", "--key", str(data / "wallet.key"))
    deployed = run_command("deploy", *wallet, "--network", str(data / "network.json"))
    if deployed.returncode != 0:
        raise SystemExit(deployed.stderr)
    options = ("--contract", deployed.stdout.split()[1], "--deviation", "0")
    push = (sys.executable, "-m", "gossip_price", "push", *wallet, *options)
    discard(stack.enter_context(start(*push, *(f"--node={node}" for node in nodes))))
    return address


def start_feed(stack: contextlib.ExitStack) -> str:
    """Start a simulated feed that has no price for `_UNPRICED`, and return its URL."""
    return next(stack.enter_context(start(sys.executable, "-m", "gossip_price", "feed"))).strip()


def kill_member(network: LiveNetwork) -> psutil.Process:
    """Kill the last member, and return the process with which `up` replaces it."""
    mark = network.mark()
    network.find_node(_NODES).kill()
    (pid,) = network.wait_for(
        lambda events: [one["pid"] for one in events[mark:] if one["event"] == "child_restarted"],
        "restart",
    )
    return psutil.Process(pid)


def disturb(stack: contextlib.ExitStack, network: LiveNetwork, how: str, until_s: int) -> None:
    """Keep restarting the last member until `until_s`, or remove it until `stack` is closed."""
    if how == "restarting":
        while time.time() < until_s:
            kill_member(network)
            network.run_for(_WARM_UP_S)
    else:
        # A replacement that is stopped before it has loaded its code opens no connection.
        process = kill_member(network) if how == "dead" else network.find_node(_NODES)
        process.suspend()
        stack.callback(process.kill)


def run(options: argparse.Namespace) -> None:
    """Run the network with all consumers and print their delays."""
    interval = options.interval
    pairs = ["ETH-USD", *(f"P{number:04}-USD" for number in range(1, options.pairs))]
    port = find_free_ports(_NODES + 1)
    nodes = [f"http://127.0.0.1:{port + number + 1}" for number in range(_NODES)]
    with contextlib.ExitStack() as stack:
        unpriced = ("--pairs", _UNPRICED, "--feed", start_feed(stack)) if options.unpriced else ()
        data = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gp-bench-"))) / "data"
        arguments = (
            "--nodes", str(_NODES), "--interval", f"{interval}s", "--settle", f"{_SETTLE_S}s",
            "--pairs", ",".join(pairs), "--data", str(data), "--port", str(port),
            "--transport", options.transport, *unpriced,
        )  # fmt: skip
        network = stack.enter_context(LiveNetwork(*arguments, port=port))
        network.wait_for_event("proven")
        trust = json.loads(network.get(1, "/api/v1/epochs"))["epochs"][0]["hash"]
        chain = start_pusher(stack, data, nodes)
        client = stack.enter_context(Client(nodes, trust))
        module = (ROOT / "verifier/client.js").as_uri()
        script = ("node", "--input-type=module", "--eval", _JAVASCRIPT, module, trust)
        printed = stack.enter_context(start(*script, ",".join(nodes), ",".join(pairs)))
        count = len(pairs)
        consumers = {
            "Python client": Arrivals(lambda: (one.round for one in client.stream(*pairs)), count),
            "JavaScript client": Arrivals(lambda: map(int, printed), count),
            "Mined on anvil": Arrivals(partial(read_mined, chain), count),
            "Settled": Arrivals(partial(read_settled, nodes[0], pairs[0]), 1),
        }
        network.run_for(_WARM_UP_S)
        first = (int(time.time()) // interval + 1) * interval
        rounds = range(first, first + options.rounds * interval, interval)
        if options.absent:
            disturb(stack, network, options.absent, rounds.stop)
        network.run_for(max(0, rounds.stop + _SETTLE_S + 2 - time.time()))
        print(f"{_NODES} nodes, {count} pairs, {interval} s rounds")
        for name, arrivals in consumers.items():
            print(f"{name:<18} {arrivals.describe(rounds)}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else "")
    parser.add_argument("--pairs", type=int, default=1)
    parser.add_argument("--interval", type=int, default=2)
    parser.add_argument("--rounds", type=int, default=60)
    parser.add_argument("--absent", choices=("dead", "frozen", "restarting"))
    parser.add_argument("--unpriced", action="store_true", help="add a pair that has no price")
    parser.add_argument("--transport", choices=("builtin", "py-libp2p"), default="builtin")
    run(parser.parse_args())
