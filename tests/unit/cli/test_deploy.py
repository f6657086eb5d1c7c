"""`gossip-price deploy` against an endpoint that fails."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from gossip_price.cli import deploy, run
from gossip_price.crypto import get_address
from support.evm.evm_rpc import RpcChain, RpcError, serve
from support.protocol.networks import make_network

KEY = 32 * b"\7"


class FailingChain(RpcChain):
    """Fails the first `failures` requests after a transaction is sent."""

    def __init__(self, failures: int) -> None:
        super().__init__()
        self.balances[f"0x{get_address(KEY).hex()}"] = 10**20
        self._failures = failures

    def handle(self, method: str, params: list) -> object:
        if self.receipts and self._failures:
            self._failures -= 1
            raise RpcError("upstream connect error")
        return super().handle(method, params)


@pytest.fixture
def run_deploy(tmp_path: Path, monkeypatch):
    monkeypatch.setattr(deploy, "_POLL_INTERVAL_S", 0)
    epochs = {"epochs": [json.loads(make_network(4).document.canonical)]}
    (tmp_path / "network.json").write_text(json.dumps(epochs))
    (tmp_path / "key").write_text(KEY.hex())
    files = ["--key", str(tmp_path / "key"), "--network", str(tmp_path / "network.json")]

    def run_on(chain: RpcChain, *options: str) -> int:
        with serve(chain) as url:
            return run(["deploy", "--chain", url, *files, *options])

    return run_on


def test_passing_failure_does_not_lose_the_address(run_deploy, capsys) -> None:
    chain = FailingChain(2)
    assert run_deploy(chain, "--history") == 0
    (receipt,) = chain.receipts.values()
    assert capsys.readouterr().out.lower() == f"pricenetwork {receipt['contractAddress']}\n"


def test_lasting_failure_names_the_transaction(run_deploy, capsys, monkeypatch) -> None:
    monkeypatch.setattr(deploy, "_FAILING_S", -1)
    chain = FailingChain(100)
    assert run_deploy(chain) == 1
    (transaction,) = chain.receipts
    assert f"check whether transaction {transaction} was mined" in capsys.readouterr().err
