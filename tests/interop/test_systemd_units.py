"""The units in deploy/systemd. tests/compat/live/test_host_guide.py runs the member's."""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
import time
from contextlib import closing
from pathlib import Path

import pytest

from gossip_price.adapters.keyfiles import write_key
from gossip_price.crypto import get_address
from gossip_price.network.keys import generate_secret
from support.api.api_node import ApiNode
from support.evm.deployed import Deployed
from support.evm.evm_rpc import GWEI, RpcChain, serve
from support.localnet.guide import read_block
from support.localnet.live_network import DEADLINE_S, ROOT
from support.localnet.systemd_host import Host, read_directives
from support.protocol.networks import make_network

PUSHER = "gossip-price-pusher"


@pytest.fixture(params=["gossip-price-member", PUSHER])
def unit(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    """A copy of a unit whose program exists."""
    copy = tmp_path / f"{request.param}.service"
    text = (ROOT / "deploy/systemd" / copy.name).read_text()
    copy.write_text(text.replace("/opt/gossip-price/bin", str(Path(sys.executable).parent)))
    return copy


def analyze(*arguments: str | Path) -> subprocess.CompletedProcess[str]:
    done = subprocess.run(
        ["systemd-analyze", *arguments], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done


def test_systemd_accepts_every_directive(unit: Path) -> None:
    # An unknown directive is only a warning.
    assert unit.name not in analyze("verify", unit).stderr


def test_unit_restarts_after_every_exit_code_without_limit(unit: Path) -> None:
    directives = read_directives(unit.read_text())
    assert directives["Restart"] == ["always"]
    assert not [name for name in directives if name.startswith(("RestartPrevent", "StartLimit"))]
    assert int(*directives["RestartSec"]) > 2, "systemd gives up after five starts in 10 s"


def test_exposure_is_at_most_1_6_of_10(unit: Path) -> None:
    done = analyze("security", "--offline=true", "--threshold=16", "--json=short", unit)
    passed = {check["name"] for check in json.loads(done.stdout) if check["set"]}
    assert passed >= {"User=/DynamicUser=", "MemoryDenyWriteExecute=", "ProtectSystem="}


async def test_pusher_pays_for_a_price_and_shows_no_secret(tmp_path: Path) -> None:
    network = make_network(4, start=int(time.time()) // 15 * 15 - 15)
    node = ApiNode(network, tmp_path)
    chain = RpcChain()
    chain.base_fee = GWEI  # below the example's --fee-max
    key = generate_secret()
    deployed = Deployed(network, time=int(time.time()))
    chain.chain = deployed.chain
    chain.balances[f"0x{get_address(key).hex()}"] = 10**20
    host = Host("acme", tmp_path, {"CONTRACT": deployed.address})
    with closing(node.journal), serve(chain) as rpc_url, closing(host):
        write_key(host.directory / "wallet.key", key)
        (host.directory / "rpc-url").write_text(f"{rpc_url}/zqxj-api-key\n")
        async with node.serve() as url, asyncio.timeout(DEADLINE_S):
            node.prove(network.signed(0))
            edits = {"8453": "31337", "http://127.0.0.1:8080": url}
            host.run(read_block("consumers/pusher.md", "Run a pusher on a host", edits=edits))
            while " mined " not in host.read_log(PUSHER):
                assert host.services[PUSHER].poll() is None, host.read_log(PUSHER)
                await asyncio.sleep(0.2)
            shown = host.read_public(PUSHER) + host.read_log(PUSHER)
            await asyncio.to_thread(host.run, f"systemctl stop {PUSHER}\n")
    assert "--chain-file" in shown
    assert "--fee-max" in shown
    assert "zqxj" not in shown
    assert key.hex() not in shown
