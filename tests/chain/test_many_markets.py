"""32 contract markets on anvil, with and without the Multicall3 that viem provides."""

from __future__ import annotations

import time
from contextlib import aclosing, closing
from decimal import Decimal

import pytest

from chain.programs import start_anvil
from chain.uniswap import Pool
from gossip_price.adapters.clock import SystemClock
from gossip_price.markets.source_mapping import parse_source
from support.localnet.members import Members
from support.sources.price_observer import ONE, make_observer
from support.sources.rpc_provider import MULTICALL

RATES = {f"T{number}-ETH": ONE + number * ONE // 100 for number in range(31)}
PAIRS = [*RATES, "ETH-USDC"]


class Markets:
    """A pool, and a contract with all the rates, on a chain that has reached the present."""

    def __init__(self, chain):
        self.chain = chain
        self._pool = Pool(chain)
        self._rates = chain.deploy("Rates")

    def place(self, name):
        """Put a contract's code, or none, at Multicall3's address."""
        code = "0x"
        if name:
            code = self.chain.request("eth_getCode", self.chain.deploy(name).address, "latest")
        self.chain.request("anvil_setCode", MULTICALL, code)
        self.chain.request("evm_mine", max(int(time.time()), self.chain.get_time_s() + 1))

    def make_source(self, first_function="echo"):
        markets = []
        for pair, rate in RATES.items():
            function = "echo" if markets else first_function
            call = {"function": f"{function}(uint256)", "arguments": [str(rate)], "decimals": 18}
            markets.append({"pair": pair, "call": {"address": self._rates.address, **call}})
        chain = {"id": 31_337, "maxBlockAge": "10m", "markets": [*markets, self._pool.to_market()]}
        return {"name": "chain", "url": self.chain.url, "chain": chain}


@pytest.fixture(scope="module")
def markets(anvil):
    with start_anvil("--timestamp", str(int(time.time()) - 3_600)) as chain:
        chain.compiled = anvil.compiled
        yield Markets(chain)


@pytest.mark.parametrize(
    ("code", "function", "requests"),
    [
        ("Multicall3", "echo", 3),
        ("Multicall3", "onlyDirectly", 4),
        ("Multicall3", "burnGas", 4),
        ("Multicall3", "burnGasInBatch", 4),
        ("FalseMulticall", "echo", 35),
        (None, "echo", 35),
    ],
)
async def test_every_working_market_is_read_in_every_round(markets, code, function, requests):
    markets.place(code)
    source = parse_source(markets.make_source(function))
    expected = RATES | {"ETH-USDC": pytest.approx(2_000 * ONE, rel=1e-3)}
    if function == "burnGas":
        expected["T0-ETH"] = 0
    totals = []
    async with aclosing(make_observer(source, clock=SystemClock(), timeout_s=60)) as node:
        for _ in range(3):
            assert {one.pair: one.price for one in await node.probe(PAIRS, 60)} == expected
            totals.append(sum(node.get_counters().requests.values()))
    assert totals[2] - totals[1] == requests


@pytest.mark.long
@pytest.mark.parametrize("code", ["Multicall3", None])
def test_members_sign_every_market(markets, tmp_path, code):
    markets.place(code)
    options = ("--interval", "10", "--pairs", ",".join(PAIRS))
    with closing(Members(tmp_path, None, *options)) as members:
        for index in range(4):
            members.start(index, [markets.make_source("onlyDirectly")])
        latest = members.wait_for(
            0,
            "/api/v1/prices/latest?state=proven",
            lambda found: len(found["prices"]) == len(PAIRS),
        )
    prices = {one["pair"]: Decimal(one["price"]) * ONE for one in latest["prices"]}
    assert float(prices.pop("ETH-USDC")) == pytest.approx(2_000 * ONE, rel=1e-3)
    assert prices == RATES
