"""The Chainlink interface of PriceFeed, in a real EVM."""

from __future__ import annotations

import pytest

from gossip_price.cli.deploy_plan import parse_feed
from support.evm.deployed import NETWORK, Deployed
from support.evm.evm_chain import RevertedError
from support.protocol.networks import PAIR

DOLLAR = 10**8
LATEST_GETTERS = ("latestRound()", "latestAnswer()", "latestTimestamp()")
ROUND_GETTERS = ("getAnswer(uint256)", "getTimestamp(uint256)")


def read_older_getters(deployed: Deployed, round_id: int) -> list[int]:
    call = deployed.chain.call
    feed = deployed.feed
    latest = [call(feed, getter)[0] for getter in LATEST_GETTERS]
    return latest + [call(feed, getter, round_id)[0] for getter in ROUND_GETTERS]


def test_serves_the_latest_price() -> None:
    deployed = Deployed()
    call = deployed.chain.call
    feed = deployed.feed
    for index, price in enumerate((2_500_123_456_789 * 10**9, 2_400 * 10**18, 10**18)):
        deployed.update(*NETWORK.rows(NETWORK.signed(index, price)))
        round_ = NETWORK.round(index)
        answer = price // 10**10
        assert call(feed, "latestRoundData()") == [round_, answer, round_, round_, round_]
        assert deployed.read(round_) == (round_, answer)
        assert read_older_getters(deployed, round_) == [round_, answer, round_, answer, round_]
    assert call(feed, "decimals()") == [8]
    assert call(feed, "version()") == [1]
    assert call(feed, "description()")[1:] == [7, int.from_bytes(PAIR.encode().ljust(32, b"\0"))]


def test_without_a_price_round_data_reverts_and_older_getters_return_zero() -> None:
    deployed = Deployed()
    for round_id in (None, 0, NETWORK.round(0)):
        with pytest.raises(RevertedError, match="NoPrice"):
            deployed.read(round_id)
    assert read_older_getters(deployed, NETWORK.round(0)) == [0] * 5


@pytest.mark.slow
@pytest.mark.parametrize(("keeps_history", "kept"), [(False, 2), (True, 5)])
def test_round_id_minus_one_walks_back_through_the_kept_prices(
    keeps_history: bool, kept: int
) -> None:
    deployed = Deployed(keeps_history=keeps_history)
    stored = []
    for index in (0, 1, 5, 240, 241):
        deployed.push(NETWORK, index, 100 + index)
        stored.insert(0, (NETWORK.round(index), (100 + index) * DOLLAR))
        round_id = deployed.read()[0]
        for expected in stored[1:kept]:
            assert deployed.read(round_id - 1) == expected
            round_id = expected[0]
        for missing in (round_id - 1, NETWORK.round(index) + 1):
            with pytest.raises(RevertedError, match="NoPrice"):
                deployed.read(missing)
    assert read_older_getters(deployed, stored[0][0] - 1)[3:] == [stored[1][1], stored[1][0]]
    assert read_older_getters(deployed, stored[kept - 1][0] - 1)[3:] == [0, 0]


def test_update_time_is_never_ahead_of_the_chain() -> None:
    deployed = Deployed(time=NETWORK.round(0))
    stored_at = deployed.chain.time
    deployed.push(NETWORK, 40, 2_500)
    expected = [NETWORK.round(40), 2_500 * DOLLAR, stored_at, stored_at, NETWORK.round(40)]
    assert deployed.chain.call(deployed.feed, "latestRoundData()") == expected
    deployed.chain.set_time(NETWORK.round(100))
    assert deployed.chain.call(deployed.feed, "latestRoundData()") == expected


@pytest.mark.parametrize("decimals", [0, 8, 18])
def test_scales_the_price_to_its_decimals(decimals: int) -> None:
    deployed = Deployed(decimals=decimals)
    deployed.update(*NETWORK.rows(NETWORK.signed(0, 25 * 10**17)))
    assert deployed.read()[1] == 25 * 10**decimals // 10


def test_reverts_when_the_price_rounds_down_to_zero() -> None:
    deployed = Deployed()
    deployed.update(*NETWORK.rows(NETWORK.signed(0, 10**9)))
    with pytest.raises(RevertedError, match="NoPrice"):
        deployed.read()


def test_reads_a_network_contract_of_version_1() -> None:
    deployed = Deployed()
    deployed.address = deployed.chain.deploy_released_network(NETWORK.document)
    deployed.feed = deployed.chain.deploy_feed(deployed.address, PAIR, 8)
    for index in (0, 1):
        deployed.push(NETWORK, index, 2_500)
    round_ = NETWORK.round(1)
    assert deployed.read() == deployed.read(round_) == (round_, 2_500 * DOLLAR)
    assert read_older_getters(deployed, round_ - 1) == [round_, 2_500 * DOLLAR, round_, 0, 0]


@pytest.mark.parametrize(
    ("option", "decimals"),
    [
        ("ETH-USD", 8),
        ("ETH-BTC", 8),
        ("LINK-ETH", 18),
        ("LINK-WETH", 18),
        ("LINK-STETH", 8),
        ("LINK-ETH:8", 8),
        ("LINK-ETH:0", 0),
        ("SHIB-USD:18", 18),
    ],
)
def test_default_decimals_depend_on_the_quote(option: str, decimals: int) -> None:
    assert parse_feed(option) == (option.partition(":")[0], decimals, ":" not in option)
