"""The `push` command between a real node API and anvil."""

from __future__ import annotations

import json
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from chain.client import Anvil, Contract
from chain.programs import KEY, start_anvil, start_pusher
from gossip_price.cli import run
from gossip_price.evm.contracts import make_network_code, read_contracts
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.merkle import pad_pair
from support.api.api_node import ApiNode
from support.evm.evm_chain import use_release
from support.evm.evm_rpc import serve
from support.evm.rate_limit import TokenBucket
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


@pytest.mark.long
async def test_deployment_and_update_pass_a_small_rate_limit(tmp_path: Path, capsys) -> None:
    network = make_network(4, start=int(time.time()) // 15 * 15)
    node = ApiNode(network, tmp_path)
    node.prove(network.signed(0))
    (tmp_path / "key").write_text(KEY.hex())
    epochs = {"epochs": [json.loads(network.document.canonical)]}
    (tmp_path / "network.json").write_text(json.dumps(epochs))
    bucket = TokenBucket(5, 2, time.monotonic)
    with start_anvil() as anvil:
        proxy = SimpleNamespace(handle=lambda method, params: anvil.request(method, *params))
        with serve(proxy, bucket.admit) as chain:
            options = ["--chain", chain, "--key", str(tmp_path / "key")]
            assert run(["deploy", *options, "--network", str(tmp_path / "network.json")]) == 0
            _, address = capsys.readouterr().out.split()
            options += ["--contract", address]
            async with node.serve() as url, start_pusher(*options, "--url", url) as pusher:
                await pusher.wait_for("mined")
        contract = Contract(anvil, address, read_contracts()["PriceNetwork"].abi)
        assert contract.functions.latest(pad_pair(PAIR)).call() == (PRICE, network.round(0))
        assert anvil.request("eth_blockNumber") == "0x2"  # a block for each transaction
    assert "rpc_unavailable" not in {event.get("reason") for event in pusher.events}
    node.journal.close()


async def test_five_pairs_with_four_settings_share_one_wallet(tmp_path: Path) -> None:
    pairs = ("ACME-USD", "BTC-USD", "ETH-USD", "USDC-USD", "USDT-USD")
    thresholds = (
        "--deviation 0.5 --heartbeat 2m --deviation ACME-USD=2 --heartbeat BTC-USD=45s"
        " --deviation USDC-USD,USDT-USD=0.1 --heartbeat USDC-USD,USDT-USD,USCD-USD=24h"
    )
    # The number of a round of 15 s, its prices, and the pairs that are then due.
    rounds = [
        (0, (10_000, 10_000, 10_000, 10_000, 10_000), pairs),
        (1, (10_100, 10_030, 10_030, 9_985, 9_995), ("USDC-USD",)),
        (2, (10_100, 10_030, 10_060, 9_985, 9_990), ("ETH-USD", "USDT-USD")),
        (3, (10_100, 10_030, 10_060, 9_985, 9_990), ("BTC-USD",)),
        (4, (10_200, 10_030, 10_060, 9_985, 9_990), ("ACME-USD",)),
        (12, (10_200, 10_030, 10_060, 9_985, 9_990), ("ACME-USD", "BTC-USD", "ETH-USD")),
    ]
    network = make_network(4, pairs=pairs, start=int(time.time()) // 15 * 15 - 12 * 15)
    node = ApiNode(network, tmp_path)
    (tmp_path / "key").write_text(KEY.hex())
    with start_anvil() as anvil:
        address = anvil.transact(make_network_code(network.document)).address
        contract = Contract(anvil, address, read_contracts()["PriceNetwork"].abi)
        options = ["--chain", anvil.url, "--key", str(tmp_path / "key"), "--contract", address]
        options += thresholds.split()
        expected = {}
        async with node.serve() as url, start_pusher(*options, "--url", url) as pusher:
            for index, units, due in rounds:
                prices = tuple(one * 10**14 for one in units)
                node.prove(network.signed(index, prices=prices))
                await pusher.wait_for("mined")
                for pair in due:
                    expected[pair] = (prices[pairs.index(pair)], network.round(index))
                stored = {pair: contract.functions.latest(pad_pair(pair)).call() for pair in pairs}
                assert stored == expected, index
    (warning,) = (event for event in pusher.events if event["event"] == "unused_threshold")
    assert "set for USCD-USD, which" in warning["detail"]
    node.journal.close()
