"""Runs the commands of docs/guides/replace-an-oracle.md on anvil."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
import threading
from pathlib import Path

import httpx
import pytest
import yaml

from chain.own_token import list_anvil_options, mine_to_present
from chain.pools import UniswapV3
from chain.programs import find_program, start_anvil
from support.localnet.live_network import DEADLINE_S, LiveNetwork, find_free_ports, make_environment
from support.manual import read_block

GUIDE = "guides/replace-an-oracle.md"
START = "Start a network and a chain"
PUSH = "Push prices to Chainlink consumers"
PULL = "Pull prices for Pyth consumers"


class Terminal:
    """Runs the guide's blocks in the current directory, and keeps the variables that they set."""

    def __init__(self) -> None:
        path = f"{Path(sys.executable).parent}:{find_program('cast').parent}:{os.environ['PATH']}"
        # Otherwise cast may look up a revert's name on the internet.
        self.variables = make_environment() | {"PATH": path, "FOUNDRY_OFFLINE": "true"}

    def run(self, heading: str, number: int = 0, edits: dict[str, str] | None = None) -> str:
        script = f"exec 2>&1\n{read_block(GUIDE, heading, number, edits)}env -0 >variables"
        done = subprocess.run(
            ["bash", "-aeuo", "pipefail", "-c", script],
            env=self.variables,
            capture_output=True,
            text=True,
            timeout=DEADLINE_S,
            check=False,
        )
        assert done.returncode == 0, done.stdout
        entries = Path("variables").read_text().split("\0")[:-1]
        self.variables = dict(entry.split("=", 1) for entry in entries)
        return done.stdout

    def push_until_mined(self, pair: str) -> None:
        command = ["bash", "-c", "exec " + read_block(GUIDE, PUSH, 1, {" &": ""})]
        with subprocess.Popen(
            command, env=self.variables, stdout=subprocess.PIPE, text=True
        ) as pusher:
            timeout = threading.Timer(DEADLINE_S, pusher.kill)
            timeout.start()
            try:
                assert any(" mined " in line and pair in line for line in pusher.stdout)
            finally:
                pusher.terminate()
                pusher.communicate()
                timeout.cancel()
        assert pusher.returncode == 0


@pytest.fixture
def terminal(tmp_path, monkeypatch) -> Terminal:
    monkeypatch.chdir(tmp_path)
    Path("oracle.yaml").write_text(read_block(GUIDE, "Define the pairs", language="yaml"))
    return Terminal()


def assert_shown(output: str, heading: str, number: int = 0) -> None:
    """Check that `output` has each line that the guide shows, apart from numbers and addresses."""

    def mask(text: str) -> str:
        return " ".join(re.sub(r"0x[\w…]+|\d[\d,.]*", "#", text).split())

    for line in read_block(GUIDE, heading, number, language="text").splitlines():
        assert mask(line).removesuffix("…") in mask(output), output


def read_values(output: str, count: int) -> list[int]:
    """Return the last `count` values that `cast call` printed."""
    return [int(line.split()[0]) for line in output.splitlines()[-count:]]


def is_complete(event: dict) -> bool:
    return (event["event"], event.get("node"), event.get("prices")) == ("proven", "node-1", 3)


def sign_with_real_pool(manifest: dict) -> float:
    """Replace the exchanges with the guide's feed, and return the signed price of the pool."""
    port = find_free_ports(6)
    entry = read_block(GUIDE, "Rehearse with the real pool", 0, {"9000": str(port + 5)}, "yaml")
    manifest["spec"]["price"]["sources"][:-1] = yaml.safe_load(entry)
    manifest["spec"]["price"] |= {"minSources": 1, "interval": "2s"}
    Path("oracle.yaml").write_text(yaml.safe_dump(manifest))
    command = [sys.executable, "-m", "gossip_price", "feed", "--port", str(port + 5)]
    options = ("-f", "oracle.yaml", "--feed", "auto", "--port", str(port))
    with subprocess.Popen(command, env=make_environment()) as feed:
        try:
            with LiveNetwork(*options, port=port) as network:
                network.wait_for(lambda events: any(map(is_complete, events)), "complete round")
                url = (
                    f"http://127.0.0.1:{port + 1}/api/v1/prices/latest?pair=TOKEN-ETH&state=proven"
                )
                response = httpx.get(url, trust_env=False, timeout=DEADLINE_S)
                return float(response.json()["prices"][0]["price"])
        finally:
            feed.terminate()


@pytest.mark.long
def test_pool_is_priced_by_the_manifest(anvil, terminal) -> None:
    with start_anvil(*list_anvil_options()) as chain:
        chain.compiled = anvil.compiled
        pool = UniswapV3(
            chain, price=0.0005, decimals=(18, 18), symbols=("TOKEN", "WETH"), liquidity=10**22
        )
        mine_to_present(chain)
        manifest = yaml.safe_load(Path("oracle.yaml").read_text())
        *exchanges, source = sources = manifest["spec"]["price"]["sources"]
        # No exchange should be asked, but a mistake must not reach a real one.
        sources[:-1] = [
            {"name": f"local-{name}", "url": f"{chain.url}/{name}", "path": ["{pair}"]}
            for name in exchanges
        ]
        source["url"] = chain.url
        addresses = {"address": pool.address, "base": pool.base, "quote": pool.quote}
        source["chain"]["markets"][0]["pool"] |= addresses
        Path("oracle.yaml").write_text(yaml.safe_dump(manifest))
        assert_shown(terminal.run("Check the pool"), "Check the pool")
        assert sign_with_real_pool(manifest) == pytest.approx(0.0005, rel=0.001)


def test_rehearsal_serves_chainlink_and_pyth_consumers(terminal) -> None:
    port = find_free_ports(5)
    options = shlex.split(read_block(GUIDE, START, 0, {"gossip-price up": ""}))
    options += ["--port", str(port), "--interval", "2s"]
    with LiveNetwork(*options, port=port) as network, start_anvil() as chain:
        network.wait_for(lambda events: any(map(is_complete, events)), "round with every pair")
        terminal.run(START, 2, {"http://127.0.0.1:8545": chain.url, ":8081": f":{port + 1}"})
        assert_shown(terminal.run("Deploy the contracts"), "Deploy the contracts")

        assert_shown(terminal.run(PUSH), PUSH)
        terminal.push_until_mined("TOKEN-USD")
        round_s, price, *_ = read_values(terminal.run(PUSH, 2), 5)
        assert price > 0
        network.wait_for(lambda _: round_s in network.get_rounds("proven"), "the pushed round")

        terminal.run(PULL)
        price, confidence, exponent, _ = read_values(terminal.run(PULL, 1), 4)
        assert exponent == -8
        assert 0 < confidence < 1_000 * 10**8 < price < 10_000 * 10**8

        assert_shown(terminal.run("Check the deployment"), "Check the deployment")
