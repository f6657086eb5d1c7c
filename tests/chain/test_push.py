"""The `push` command between a real node API and anvil."""

from __future__ import annotations

import time
from pathlib import Path

import pytest

from chain.client import Anvil, Contract
from chain.programs import KEY, start_anvil, start_pusher
from gossip_price.evm.contracts import make_network_code, read_contracts
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.merkle import pad_pair
from support.api.api_node import ApiNode
from support.evm.evm_chain import use_release
from support.evm.evm_rpc import serve
from support.protocol.crafted import hand_over
from support.protocol.networks import PAIR, PRICE, make_network


class ProofOfAuthority:
    """Gives anvil's blocks the long `extraData` of a proof-of-authority chain."""

    def __init__(self, anvil: Anvil) -> None:
        self._anvil = anvil

    def handle(self, method: str, params: list) -> object:
        result = self._anvil.request(method, *params)
        if method == "eth_getBlockByNumber":
            result["extraData"] = "0x" + "ab" * 97
        return result


@pytest.mark.parametrize(("version", "is_legacy"), [(1, False), (2, True), (3, False)])
async def test_handover_and_prices_are_mined(tmp_path: Path, version: int, is_legacy: bool) -> None:
    first = make_network(4, start=int(time.time()) // 15 * 15 - 45)
    second = first.follow(start_index=1)
    node = ApiNode(second, tmp_path, chain=EpochChain([first.document, second.document]))
    node.handovers[first.document.hash] = hand_over(first, second, range(3))
    (tmp_path / "key").write_text(KEY.hex())
    fork = ("--hardfork", "berlin") if is_legacy else ()
    with start_anvil(*fork) as anvil, serve(ProofOfAuthority(anvil)) as chain:
        code = make_network_code(first.document)
        if release := {1: "a0bdc29", 2: "8ddf1a7"}.get(version):
            code = use_release(release, code)
        address = anvil.transact(code, gasPrice=10**10).address
        contract = Contract(anvil, address, read_contracts()["PriceNetwork"].abi)
        options = ["--chain", chain, "--key", str(tmp_path / "key")]
        # Only the stream and the wait for a receipt can start a poll in time.
        options += ["--contract", contract.address, "--chain-id", "31337", "--every", "1h"]
        async with node.serve() as url, start_pusher(*options, "--node", url) as pusher:
            assert (await pusher.wait_for("mined"))["why"] == "handover to epoch 2"
            node.prove(second.signed(0))
            mined = await pusher.wait_for("mined")
            transaction = anvil.request("eth_getTransactionByHash", mined["transaction"])
            assert transaction["type"] == ("0x0" if is_legacy else "0x2")
            is_dropped = version == 1
            anvil.request("evm_setAutomine", not is_dropped)
            node.prove(second.signed(1, 2 * PRICE))
            await pusher.wait_for("sent")
            if is_dropped:
                anvil.request("anvil_dropAllTransactions")
                anvil.request("evm_setAutomine", True)
            await pusher.wait_for("mined")
        assert contract.functions.latest(pad_pair(PAIR)).call() == (2 * PRICE, second.round(1))
    events = {event["event"] for event in pusher.events}
    assert ("contract_outdated" in events) == (version == 1)
    assert not events & {"mined_in_vain", "refused", "rejected", "crashed"}
    node.journal.close()
