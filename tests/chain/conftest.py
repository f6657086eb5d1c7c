"""An anvil chain on loopback. `make test-chain` installs anvil and the contracts."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from web3 import Web3

HERE = Path(__file__).parent


class Anvil:
    """Deploys and calls contracts with anvil's first account."""

    def __init__(self, url: str, compiled: dict) -> None:
        self.url = url
        self.web3 = Web3(Web3.HTTPProvider(url))
        self.web3.eth.default_account = self.web3.eth.accounts[0]
        self._compiled = compiled

    def connect(self, url: str) -> Anvil:
        """Return the same for another chain."""
        return Anvil(url, self._compiled)

    def send(self, call, value: int = 0):
        sent = call.transact({"gas": 25_000_000, "value": value})
        receipt = self.web3.eth.wait_for_transaction_receipt(sent, poll_latency=0.01)
        assert receipt.status == 1
        return receipt

    def deploy(self, name: str, *arguments: object):
        factory = self.web3.eth.contract(**self._compiled[name])
        return self.attach(name, self.send(factory.constructor(*arguments)).contractAddress)

    def attach(self, name: str, address: str):
        return self.web3.eth.contract(address, abi=self._compiled[name]["abi"])

    def get_time_s(self) -> int:
        return self.web3.eth.get_block("latest").timestamp

    def set_next_time(self, time_s: int) -> None:
        self.web3.provider.make_request("evm_setNextBlockTimestamp", [time_s])

    def advance(self, seconds: int) -> None:
        self.set_next_time(self.get_time_s() + seconds)
        self.web3.provider.make_request("evm_mine", [])


@pytest.fixture(scope="session")
def anvil() -> Iterator[Anvil]:
    programs = list(HERE.glob("node_modules/@foundry-rs/anvil-*/bin/anvil"))
    assert programs, "anvil is not installed; run `make test-chain`"
    compiled = json.loads(subprocess.check_output(["node", "compile.js"], cwd=HERE))
    with subprocess.Popen(
        [programs[0], "--host", "127.0.0.1", "--port", "0"], stdout=subprocess.PIPE, text=True
    ) as process:
        try:
            address = next(line for line in process.stdout if "Listening on" in line).split()[-1]
            chain = Anvil(f"http://{address}", compiled)
            # Nothing reads the pipe any more.
            chain.web3.provider.make_request("anvil_setLoggingEnabled", [False])
            yield chain
        finally:
            process.terminate()
