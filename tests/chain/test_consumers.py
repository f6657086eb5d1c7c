"""Protocols read the feeds that `gossip-price deploy` creates.

Aave's oracle and Chainlink's interface come from their published packages.
"""

from __future__ import annotations

import argparse
import contextlib
import io
import json
from collections.abc import Iterator

import pytest

from chain.client import RevertError
from chain.programs import KEY
from gossip_price.cli import push, run
from gossip_price.evm.calldata import encode_update
from support.protocol.networks import make_network

ETHER = 10**18
NOBODY = "0x" + 40 * "0"
WETH, LINK = ("0x" + 40 * digit for digit in "12")
INTERVAL_S = 600


class Oracle:
    """Feeds for ETH-USD and LINK-ETH on anvil. Round 6 starts at about the chain's time."""

    def __init__(self, anvil, folder) -> None:
        self._anvil = anvil
        start = (anvil.get_time_s() // INTERVAL_S - 6) * INTERVAL_S
        self.network = make_network(
            4, interval=INTERVAL_S, pairs=("ETH-USD", "LINK-ETH"), start=start
        )
        epochs = {"epochs": [json.loads(self.network.document.canonical)]}
        (folder / "network.json").write_text(json.dumps(epochs))
        (folder / "key").write_text(KEY.hex())
        files = ["--key", str(folder / "key"), "--network", str(folder / "network.json")]
        feeds = ["--feed", "ETH-USD:8", "--feed", "LINK-ETH"]
        with contextlib.redirect_stdout(io.StringIO()) as output:
            assert run(["deploy", "--chain", anvil.url, *files, *feeds]) == 0
        self.addresses = dict(line.split() for line in output.getvalue().splitlines())

    def push(self, index: int, dollars: int) -> None:
        """Store `dollars` for ETH-USD and 0.005 for LINK-ETH."""
        rows = self.network.rows(self.network.signed(index, prices=(dollars * ETHER, ETHER // 200)))
        call = encode_update(self.network.document, rows, dict(rows[0].signatures))
        self._anvil.transact(call, to=self.addresses["PriceNetwork"])


@pytest.fixture
def oracle(anvil, tmp_path) -> Iterator[Oracle]:
    snapshot = anvil.request("evm_snapshot")
    yield Oracle(anvil, tmp_path)
    anvil.request("evm_revert", snapshot)  # also restores the time


def test_feed_answers_every_function_of_chainlinks_interface(anvil, oracle) -> None:
    oracle.push(5, 2_500)
    feed = anvil.attach("AggregatorV2V3Interface", oracle.addresses["LINK-ETH"])
    round_ = oracle.network.round(5)
    answer = ETHER // 200
    data = (round_, answer, round_, round_, round_)
    found = {
        one["name"]: getattr(feed.functions, one["name"])(*[round_] * len(one["inputs"])).call()
        for one in feed.abi
        if one["type"] == "function"
    }
    assert found == {
        "decimals": 18,
        "description": "LINK-ETH",
        "version": 1,
        "latestRoundData": data,
        "getRoundData": data,
        "latestAnswer": answer,
        "getAnswer": answer,
        "latestTimestamp": round_,
        "getTimestamp": round_,
        "latestRound": round_,
    }


def test_aave_reads_a_usd_market_and_an_ether_market(anvil, oracle) -> None:
    def deploy(asset: str, pair: str, fallback: str = NOBODY):
        return anvil.deploy(
            "AaveOracle", NOBODY, [asset], [oracle.addresses[pair]], fallback, NOBODY, 10**8
        )

    # Aave prices its base currency at a fixed unit, which makes a constant fallback oracle.
    fallback = anvil.deploy("AaveOracle", NOBODY, [], [], NOBODY, WETH, 7)
    in_usd = deploy(WETH, "ETH-USD", fallback.address)
    in_ether = deploy(LINK, "LINK-ETH")
    assert in_usd.functions.getAssetPrice(WETH).call() == 7
    oracle.push(5, 2_500)
    assert in_usd.functions.getAssetPrice(WETH).call() == 2_500 * 10**8
    assert in_ether.functions.getAssetPrice(LINK).call() == ETHER // 200


def test_previous_round_and_age_are_readable_while_the_chain_lags(anvil, oracle) -> None:
    reader = anvil.deploy("Reader", oracle.addresses["ETH-USD"]).functions
    oracle.push(0, 2_400)
    oracle.push(9, 2_500)  # at least 20 minutes ahead of the chain
    assert reader.readTwoRounds().call() == (2_500 * 10**8, 2_400 * 10**8)
    assert reader.readAge().call() == 0


def test_documented_shop_outlasts_the_default_heartbeat(anvil, oracle) -> None:
    parser = argparse.ArgumentParser()
    push.configure(parser)
    shop = anvil.deploy("Shop", oracle.addresses["ETH-USD"]).functions
    oracle.push(5, 2_500)
    mining_s = 300
    oldest = oracle.network.round(5) + parser.get_default("heartbeat") + INTERVAL_S + mining_s
    anvil.advance(oldest - anvil.get_time_s())
    assert shop.getWei(5_000).call() == 2 * ETHER
    anvil.advance(3_600)
    with pytest.raises(RevertError, match="stale price"):
        shop.getWei(5_000).call()
