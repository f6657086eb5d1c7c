"""Deploys and updates one feed without a record, as docs/consumers/contracts.md does."""

from __future__ import annotations

import shlex
import subprocess
import sys
from pathlib import Path
from subprocess import PIPE

import httpx
import pytest

from gossip_price.crypto import get_address, keccak256
from support.evm.evm_rpc import RpcChain, serve
from support.localnet.live_network import (
    LiveNetwork,
    find_free_ports,
    make_environment,
    run_command,
)
from support.manual import read_block

pytestmark = pytest.mark.slow

KEY = (7).to_bytes(32)


def read_arguments(number: int, edits: dict[str, str]) -> list[str]:
    block = read_block("consumers/contracts.md", "Choose the feeds", number, edits)
    return shlex.split(block.replace("\\\n", ""))[1:]


@pytest.mark.long
def test_documented_commands_store_a_price_in_a_contract(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("wallet.key").write_text(KEY.hex())
    port = find_free_ports(5)
    chain = RpcChain()
    chain.balances["0x" + get_address(KEY).hex()] = 10**22
    options = ("--interval", "5s", "--settle", "1s", "--port", str(port))
    with serve(chain) as url, LiveNetwork(*options, port=port) as network:
        network.wait_for_stored(1)
        edits = {"http://127.0.0.1:8545": url, ":8081": f":{port + 1}"}
        done = run_command(*read_arguments(0, edits))
        assert done.returncode == 0, done.stderr
        deployed = dict(line.split() for line in done.stdout.splitlines())
        assert list(deployed) == ["PriceNetwork", "ETH-USD"]

        push = read_arguments(1, edits | {"$ADDRESS": deployed["PriceNetwork"]})
        command = [sys.executable, "-m", "gossip_price", *push]
        with subprocess.Popen(command, stdout=PIPE, text=True, env=make_environment()) as process:
            assert process.stdout is not None
            assert any("mined" in line for line in process.stdout)
            process.terminate()
            assert process.wait(20) == 0
        call = {"to": deployed["ETH-USD"], "data": f"0x{keccak256(b'latestAnswer()')[:4].hex()}"}
        request = {"jsonrpc": "2.0", "id": 1, "method": "eth_call", "params": [call, "latest"]}
        answer = httpx.post(url, json=request, trust_env=False, timeout=60).json()["result"]
    assert 100 * 10**8 < int(answer, 16) < 100_000 * 10**8
