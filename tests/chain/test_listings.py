"""PullFeed across epochs that keep, replace or restore the signers, and with unlisted bands."""

from __future__ import annotations

import pytest

from chain.pull_feed import (
    BTC,
    ETH,
    LATEST,
    SOL,
    UNIT,
    Deployment,
    alter,
    list_names,
    make_update,
    reverts,
    sign_anything,
    split,
)
from gossip_price.parsing.pyth_feeds import make_pyth_feed
from gossip_price.proofs.merkle import pad_pair

UNTRUSTED = "InvalidUpdateDataSource"


def parse(pull, update: bytes) -> tuple:
    return pull.pyth.parsePriceFeedUpdates([update], [ETH.id], 0, LATEST).call()[0][1]


def advance_to(pull, index: int) -> None:
    pull.anvil.advance(pull.network.round(index) - pull.anvil.get_time_s())


def test_listing_fails_no_update_and_keeps_earlier_prices(pull) -> None:
    new = make_pyth_feed("NEW-USD")
    first = pull.network
    second = first.follow(start_index=3, pairs=list_names(ETH, new))
    pull.update(make_update(second, 0, names=list_names(ETH, new)))
    assert pull.read() == pull.read(new) == pull.describe(3)
    pull.follow(first, second)
    assert parse(pull, make_update(first, 2)) == pull.describe(2)
    pull.refuse(make_update(first, 3), UNTRUSTED)
    pull.update(make_update(second, 1))
    assert pull.read() == pull.describe(4)
    pull.follow(second, second.follow(start_index=3, seed="new keys"))
    for retired in (make_update(first, 2), make_update(second, 1)):
        pull.refuse(retired, UNTRUSTED)


def test_start_in_the_calldata_does_not_order_prices(pull) -> None:
    def forge(index: int) -> bytes:
        id_, _, *signers = split(update := make_update(pull.network, index))["epoch"]
        return alter(update, epoch=(id_, pull.network.round(index), *signers))

    pull.update(forge(1), make_update(pull.network, 3), forge(2))
    assert pull.read() == pull.describe(3)


def test_set_that_returns_before_its_successor_starts_has_two_periods(pull) -> None:
    first, second = pull.network, pull.rotate(start_index=100)
    third = pull.follow(second, second.follow(start_index=100))
    assert third.document.addresses == first.document.addresses
    pull.update(make_update(first, 9))
    pull.refuse(sign_anything(third, first.round(150)), UNTRUSTED)
    pull.update(make_update(second, 0))
    assert pull.update(make_update(first, 99)).logs == []
    assert pull.read() == pull.describe(100)
    for index in (100, 200):
        advance_to(pull, index)
        pull.refuse(make_update(first, 9), UNTRUSTED)
        pull.refuse(sign_anything(third, first.round(9)), UNTRUSTED)
    pull.refuse(make_update(second, 1), UNTRUSTED)
    pull.update(make_update(third, 0))
    assert pull.read() == pull.describe(200)


@pytest.mark.parametrize(
    ("price", "stored"),
    [
        (19 * UNIT // 10, None),
        (2 * UNIT, 2),
        (1_000 * UNIT * 100 // 999, 100),
        (1_000 * UNIT * 100 // 999 + 1, None),
        (1_000 * UNIT - 1, 999),
        (UNIT - 1, None),
        (2**63 * UNIT, None),
    ],
)
def test_unlisted_price_that_does_not_fit_is_skipped_alone(pull, price, stored) -> None:
    band = price, price - 1, price + 1
    update = sign_anything(pull.network, pull.network.round(1), band, list_names(SOL))
    pull.update(update, make_update(pull.network, 1))
    assert pull.read() == pull.describe(1)
    assert (pull.read(SOL)[0] if pull.own.priceFeedExists(SOL.id).call() else None) == stored


@pytest.mark.parametrize(
    "names",
    [
        ("SOL-USD", "ETH-USDLOW", "SOL-USDHIGH"),
        ("SOL-USD", "SOL-USDLOW", "ETH-USDHIGH"),
        (29 * "A", 29 * "A" + "LOW", 29 * "A" + "HIG"),
    ],
)
def test_unlisted_pair_needs_its_own_edges(pull, names) -> None:
    update = sign_anything(pull.network, pull.network.round(1), names=names)
    with reverts("PriceFeedNotFound"):
        pull.pyth.updatePriceFeeds([update]).call()


def test_listings_take_precedence(anvil) -> None:
    pull = Deployment(anvil, listed=[BTC._replace(id=SOL.id)])
    found = [pull.own.getFeed(pad_pair(one.pair)).call() for one in (BTC, SOL, ETH)]
    assert found == [(SOL.id, 2, True), (bytes(32), 8, False), (ETH.id, 8, False)]
    pull.update(make_update(pull.network, 1, names=list_names(SOL, BTC)))
    assert pull.read(SOL) == (250_000, 200, -2, pull.network.round(1))
    assert not pull.own.priceFeedExists(pad_pair(BTC.pair)).call()


def test_pusher_does_not_pay_for_an_id_that_only_the_nodes_know(pull) -> None:
    data = [make_update(pull.network, 1, names=list_names(SOL, ETH))]
    unknown = 32 * b"\xef"
    with reverts("PriceFeedNotFound"):
        pull.pyth.updatePriceFeedsIfNecessary(data, [unknown], [1]).call()
    pull.anvil.send(pull.pyth.updatePriceFeedsIfNecessary(data, [unknown, ETH.id], [1, 1]))
    assert pull.read() == pull.describe(1)


@pytest.mark.parametrize("released", [["PriceNetwork"], ["PriceNetwork", "PullFeed"]], ids=len)
def test_version_2_accepts_the_same_data_under_its_own_rules(anvil, released) -> None:
    pull = Deployment(anvil, released=released)
    first, second = pull.network, pull.network.follow(start_index=3)
    pull.update(make_update(first, 5, names=list_names(ETH, SOL)))
    assert pull.own.priceFeedExists(SOL.id).call() == ("PullFeed" not in released)
    pull.refuse(make_update(second, 0), UNTRUSTED)
    pull.follow(first, second)
    pull.follow(second, second.follow(start_index=100))
    for update in (
        make_update(first, 2),
        sign_anything(second, first.round(2)),
        make_update(second, 100),
    ):
        pull.refuse(update, UNTRUSTED)
    pull.update(make_update(second, 0))
    assert pull.read() == pull.describe(3)
