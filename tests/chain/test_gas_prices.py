"""`deploy`, `push` and `check-deployment` with default flags, with free gas and with a minimum."""

from __future__ import annotations

import asyncio
import json
import time

import pytest

from chain.programs import KEY, start_anvil, start_pusher
from compat.source_tree import CURRENT
from gossip_price.crypto import get_address
from support.api.api_node import ApiNode
from support.evm.evm_rpc import GWEI, RpcError, decode_transaction, serve
from support.protocol.networks import PAIR, make_network

FREE_GAS = ("--base-fee", "0", "--gas-price", "0", "--disable-min-priority-fee")


class MinimumPrice:
    """A proxy that enforces a minimum price, and shows it only in eth_gasPrice."""

    def __init__(self, anvil, minimum):
        self.anvil = anvil
        self.minimum = minimum

    def handle(self, method, params):
        if method == "eth_gasPrice":
            return hex(self.minimum)
        if method == "eth_maxPriorityFeePerGas":
            return "0x0"
        is_transaction = method == "eth_sendRawTransaction"
        if is_transaction and decode_transaction(*params)["maxPriorityFeePerGas"] < self.minimum:
            raise RpcError("provided fee < minimum global fee: insufficient fee")
        return self.anvil.request(method, *params)


async def deploy_push_and_check(directory, chain):
    """Return the pusher's log, which ends with its first mined transaction."""
    network = make_network(4, start=int(time.time()) // 15 * 15 - 15)
    node = ApiNode(network, directory)
    node.prove(network.signed(0))
    network_file = directory / "network.json"
    network_file.write_text(json.dumps({"epochs": [json.loads(network.document.canonical)]}))
    (directory / "key").write_text(KEY.hex())
    key = "--key", str(directory / "key")
    async with node.serve() as url:
        common = "--chain", chain, "--url", url, "--record", str(directory / "record.json")
        contracts = "--network", network_file, "--feed", PAIR
        await asyncio.to_thread(CURRENT.run, "deploy", *common, *key, *contracts)
        async with start_pusher(*common, *key) as pusher:
            await pusher.wait_for("mined")
        trust = "--trust", network.document.hash.hex()
        assert "OK" in await asyncio.to_thread(CURRENT.run, "check-deployment", *common, *trust)
    node.journal.close()
    return pusher.events


@pytest.mark.parametrize(("minimum", "balance"), [(0, 0), (2 * GWEI, 5 * 10**16)])
async def test_default_flags_pay_what_the_chain_asks(tmp_path, minimum, balance) -> None:
    with start_anvil(*FREE_GAS) as anvil, serve(MinimumPrice(anvil, minimum)) as proxy:
        anvil.request("anvil_setBalance", f"0x{get_address(KEY).hex()}", hex(balance))
        events = await deploy_push_and_check(tmp_path, proxy if minimum else anvil.url)
        receipt = anvil.request("eth_getTransactionReceipt", events[-1]["transaction"])
    assert int(receipt["effectiveGasPrice"], 16) == minimum
    names = {event["event"] for event in events}
    assert ("costly_limit" in names) == (minimum > 0)
    assert not names & {"rejected", "insufficient_funds", "too_dear"}
