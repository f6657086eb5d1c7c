"""The `push` command between a real node API and anvil."""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from pathlib import Path

import pytest
from web3 import Web3

from gossip_price.core.merkle import pad_pair
from gossip_price.crypto import get_address
from gossip_price.evm.contracts import make_network_code, read_contracts
from gossip_price.network.epochs import EpochChain
from support.api.api_node import ApiNode
from support.evm.evm_chain import make_released_network_code
from support.evm.evm_rpc import RpcError, serve
from support.localnet.live_network import make_environment
from support.protocol.crafted import hand_over
from support.protocol.networks import PAIR, PRICE, make_network

KEY = (7).to_bytes(32)


@contextmanager
def start_anvil(*options: str) -> Iterator[Web3]:
    (program,) = Path(__file__).parent.glob("node_modules/@foundry-rs/anvil-*/bin/anvil")
    command = [program, "--host", "127.0.0.1", "--port", "0", *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            address = next(line for line in process.stdout if "Listening on" in line).split()[-1]
            web3 = Web3(Web3.HTTPProvider(f"http://{address}"))
            web3.provider.make_request("anvil_setLoggingEnabled", [False])
            wallet = f"0x{get_address(KEY).hex()}"
            web3.provider.make_request("anvil_setBalance", [wallet, hex(10**20)])
            yield web3
        finally:
            process.terminate()


class ProofOfAuthority:
    """Gives anvil's blocks the long `extraData` of a proof-of-authority chain."""

    def __init__(self, web3: Web3) -> None:
        self._provider = web3.provider

    def handle(self, method: str, params: list) -> object:
        response = self._provider.make_request(method, params)
        if "error" in response:
            raise RpcError(response["error"]["message"])
        if method == "eth_getBlockByNumber":
            response["result"]["extraData"] = "0x" + "ab" * 97
        return response["result"]


class Command:
    """A running pusher's log."""

    def __init__(self, output: asyncio.StreamReader) -> None:
        self._output, self.events = output, []

    async def wait_for(self, name: str) -> dict:
        async for line in self._output:
            self.events.append(event := json.loads(line))
            if event["event"] == name:
                return event
        raise AssertionError(f"the pusher exited: {self.events}")


@asynccontextmanager
async def start_pusher(*options: str) -> AsyncIterator[Command]:
    command = (sys.executable, "-m", "gossip_price", "push", "--log-format", "json", *options)
    process = await asyncio.create_subprocess_exec(
        *command, stdout=subprocess.PIPE, env=make_environment()
    )
    pusher = Command(process.stdout)
    try:
        async with asyncio.timeout(90):
            yield pusher
    finally:
        print(*pusher.events, sep="\n")
        process.terminate()
        await process.communicate()
    assert process.returncode == 0


@pytest.mark.parametrize(("version", "is_legacy"), [(1, False), (2, True)])
async def test_handover_and_prices_are_mined(tmp_path: Path, version: int, is_legacy: bool) -> None:
    first = make_network(4, start=int(time.time()) // 15 * 15 - 45)
    second = first.follow(start_index=1)
    node = ApiNode(second, tmp_path, chain=EpochChain([first.document, second.document]))
    node.handovers[first.document.hash] = hand_over(first, second, range(3))
    (tmp_path / "key").write_text(KEY.hex())
    fork = ("--hardfork", "berlin") if is_legacy else ()
    with start_anvil(*fork) as web3, serve(ProofOfAuthority(web3)) as chain:
        code = (make_network_code if version == 2 else make_released_network_code)(first.document)
        deployment = {"from": web3.eth.accounts[0], "data": code, "gasPrice": 10**10}
        receipt = web3.eth.wait_for_transaction_receipt(web3.eth.send_transaction(deployment))
        contract = web3.eth.contract(
            receipt.contractAddress, abi=read_contracts()["PriceNetwork"].abi
        )
        options = ["--chain", chain, "--key", str(tmp_path / "key")]
        # Only the stream and the wait for a receipt can start a poll in time.
        options += ["--contract", contract.address, "--chain-id", "31337", "--every", "1h"]
        async with node.serve() as url, start_pusher(*options, "--node", url) as pusher:
            assert (await pusher.wait_for("mined"))["why"] == "handover to epoch 2"
            node.prove(second.signed(0))
            mined = await pusher.wait_for("mined")
            assert web3.eth.get_transaction(mined["transaction"]).type == (0 if is_legacy else 2)
            is_dropped = not is_legacy
            web3.provider.make_request("evm_setAutomine", [not is_dropped])
            node.prove(second.signed(1, 2 * PRICE))
            await pusher.wait_for("sent")
            if is_dropped:
                web3.provider.make_request("anvil_dropAllTransactions", [])
                web3.provider.make_request("evm_setAutomine", [True])
            await pusher.wait_for("mined")
        assert contract.functions.latest(pad_pair(PAIR)).call() == [2 * PRICE, second.round(1)]
    events = {event["event"] for event in pusher.events}
    assert ("contract_outdated" in events) == (version == 1)
    assert not events & {"mined_in_vain", "refused", "rejected", "crashed"}
    node.journal.close()
