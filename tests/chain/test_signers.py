"""`deploy` and `push` pay on anvil through slow and unreliable remote signers."""

from __future__ import annotations

import json
import time
from contextlib import closing
from pathlib import Path

import pytest

from chain.client import Contract
from chain.programs import KEY, start_anvil, start_pusher
from gossip_price.cli import run
from gossip_price.crypto import get_address
from gossip_price.evm.contracts import read_contracts
from gossip_price.network.keys import format_address
from gossip_price.proofs.merkle import pad_pair
from support.api.api_node import ApiNode
from support.protocol.networks import PAIR, PRICE, make_network
from support.signers.fake_web3signer import FakeWeb3Signer
from support.signers.moto_kms import MotoKms, use_dummy_credentials


@pytest.mark.parametrize(("kind", "is_legacy"), [(MotoKms, False), (FakeWeb3Signer, True)])
async def test_remote_signer_deploys_and_pushes(
    tmp_path: Path, monkeypatch, capsys, kind: type, is_legacy: bool
) -> None:
    use_dummy_credentials(monkeypatch)
    network = make_network(4, start=int(time.time()) // 15 * 15 - 45)
    file = tmp_path / "network.json"
    file.write_text(json.dumps({"epochs": [json.loads(network.document.canonical)]}))
    node = ApiNode(network, tmp_path)
    wallet = format_address(get_address(KEY))
    fork = ("--hardfork", "berlin") if is_legacy else ()
    with start_anvil(*fork) as anvil, kind(0.2, 0.05).serve() as service, closing(node.journal):
        options = ["--chain", anvil.url, "--signer", service.add_key(KEY)]
        deploy = ["deploy", *options, "--network", str(file), "--signer-address"]
        assert run([*deploy, "0x" + "1" * 40]) == 2
        assert f"its key has address {wallet}" in capsys.readouterr().err
        assert run([*deploy, wallet]) == 0
        address = capsys.readouterr().out.split()[1]
        contract = Contract(anvil, address, read_contracts()["PriceNetwork"].abi)
        options += ["--contract", address, "--every", "1s"]
        async with node.serve() as url, start_pusher(*options, "--node", url) as pusher:
            for index in range(2):
                service.scripted = [service.make_error()]
                node.prove(network.signed(index, (index + 1) * PRICE))
                hash_ = (await pusher.wait_for("mined"))["transaction"]
                mined = anvil.request("eth_getTransactionByHash", hash_)
                assert mined["from"] == wallet.lower()
                assert mined["type"] == ("0x0" if is_legacy else "0x2")
        assert contract.functions.latest(pad_pair(PAIR)).call() == (2 * PRICE, network.round(1))
    assert not {event["event"] for event in pusher.events} & {
        "signer_failed",
        "rejected",
        "crashed",
    }
