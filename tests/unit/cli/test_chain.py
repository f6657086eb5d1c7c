"""`gossip-price chain`, against an imitated endpoint."""

from __future__ import annotations

import pytest

from gossip_price.cli import run
from support.evm.evm_rpc import RpcChain, RpcError, serve


class Endpoint(RpcChain):
    def __init__(self, **results):
        super().__init__()
        self._results = results

    def handle(self, method, params):
        if method not in self._results:
            raise RpcError("not allowed for key 5ec2e7c0ffee")
        return hex(self._results[method])


@pytest.fixture
def check(capsys):
    def call(endpoint, *options):
        with serve(endpoint) as url:
            code = run(["chain", "--chain", f"{url}/?key=5ec2e7c0ffee", *options])
        output = "".join(capsys.readouterr())
        assert "5ec2e7c0ffee" not in output
        return code, output

    return call


@pytest.mark.parametrize(("wei", "gwei"), [(0, "0"), (12_000_001, "0.0121"), (5 * 10**11, "500")])
def test_prints_the_chain_and_a_sufficient_gas_price(check, wei, gwei):
    endpoint = Endpoint(eth_chainId=8453, eth_gasPrice=wei)
    assert check(endpoint) == (0, f"chain ID 8453\ngas price {gwei} gwei\n")


def test_only_the_chain_id_is_required(check):
    code, output = check(Endpoint(eth_chainId=8453))
    assert (code, "gas price unknown (eth_gasPrice" in output) == (0, True)
    assert check(Endpoint(eth_chainId=8453), "--chain-id=1")[0] == 1
    code, output = check(Endpoint())
    assert (code, "eth_chainId" in output) == (1, True)
