"""PullFeed, called through the interface and the consumers of Pyth's Solidity SDK."""

from __future__ import annotations

import pytest
from eth_abi import encode

from chain.client import RevertError
from chain.pull_feed import (
    BAND,
    BTC,
    ETH,
    GRID_S,
    INTERVAL_S,
    LATEST,
    ONE,
    SOL,
    TYPES,
    UNIT,
    Deployment,
    alter,
    list_names,
    make_update,
    reverts,
    sign_anything,
    split,
)
from gossip_price import crypto
from gossip_price.cli.deploy_plan import PULL_FEEDS_MAX
from gossip_price.evm.contracts import (
    get_code,
    make_pull_feed_code,
)
from gossip_price.evm.wallet import GAS_MARGIN
from gossip_price.parsing.pyth_feeds import PythFeed, make_pyth_feed
from gossip_price.proofs.merkle import pad_pair
from support.evm.evm_chain import make_released_network_code
from support.protocol.networks import make_network

# --- storing and reading ------------------------------------------------------------------------


def test_update_stores_each_listed_feed_once_and_never_goes_back(pull) -> None:
    assert not pull.own.priceFeedExists(ETH.id).call()
    for call in (pull.pyth.getPriceUnsafe, pull.own.queryPriceFeed, pull.own.getPrice):
        with reverts("PriceFeedNotFound"):
            call(ETH.id).call()
    update = make_update(pull.network, 2, names=list_names(ETH, BTC))
    round_ = pull.network.round(2)
    topic = f"0x{crypto.keccak256(b'PriceFeedUpdate(bytes32,uint64,int64,uint64)').hex()}"
    assert [(one["topics"], one["data"]) for one in pull.update(update).logs] == [
        ([topic, f"0x{id_.hex()}"], f"0x{encode(('uint64', 'int64', 'uint64'), values).hex()}")
        for id_, *values in [
            (ETH.id, round_, 2_500 * 10**8, 2 * 10**8),
            (BTC.id, round_, 250_000, 200),
        ]
    ]
    other = (ONE, ONE // 2, 2 * ONE)
    for ignored in ([update], [make_update(pull.network, i, other) for i in (1, 2)], []):
        assert pull.update(*ignored).logs == []
    assert pull.own.queryPriceFeed(ETH.id).call() == (ETH.id, pull.describe(2), (0, 0, 0, 0))
    assert pull.read(BTC) == (250_000, 200, -2, round_)
    exists = [pull.own.priceFeedExists(one).call() for one in (ETH.id, SOL.id, bytes(32))]
    assert exists == [True, False, False]
    unlisted = make_update(pull.network, 5, names=list_names(SOL))
    pull.update(make_update(pull.network, 4), make_update(pull.network, 3), unlisted)
    assert pull.read() == pull.describe(4)


def test_old_price_is_stale_and_needs_an_update(pull) -> None:
    index = (pull.anvil.get_time_s() - pull.network.round(0)) // INTERVAL_S + 1
    round_ = pull.network.round(index)
    update = make_update(pull.network, index)
    pull.anvil.send(pull.pyth.updatePriceFeedsIfNecessary([update], [ETH.id], [round_]))
    with reverts("NoFreshUpdate"):
        pull.pyth.updatePriceFeedsIfNecessary([update], [ETH.id], [round_]).call()
    with reverts("InvalidArgument"):
        pull.pyth.updatePriceFeedsIfNecessary([update], [ETH.id], []).call()
    pull.anvil.advance(round_ + 60 - pull.anvil.get_time_s())
    assert pull.own.getPrice(ETH.id).call() == pull.describe(index)
    pull.anvil.advance(1)
    assert pull.pyth.getPriceNoOlderThan(ETH.id, 61).call() == pull.describe(index)
    for call in (pull.own.getPrice(ETH.id), pull.pyth.getPriceNoOlderThan(ETH.id, 60)):
        with reverts("StalePrice"):
            call.call()


@pytest.mark.parametrize(
    ("band", "expected"),
    [
        ((2 * UNIT - 1, 2 * UNIT - 1, 2 * UNIT), (1, 1)),
        ((9 * UNIT, 6 * UNIT - 1, 10 * UNIT), (9, 4)),
        ((9 * UNIT, 11 * UNIT, 12 * UNIT), (9, 3)),
        ((9 * UNIT, 14 * UNIT, 8 * UNIT), (9, 5)),
        ((2**63 * UNIT - 1, 2**63 * UNIT, 2**63 * UNIT), (2**63 - 1, 1)),
        ((UNIT, UNIT, 2**64 * UNIT), (1, 2**64 - 1)),
        ((UNIT - 1, 1, UNIT), None),
        ((UNIT, UNIT, UNIT), None),
        ((UNIT, 0, UNIT), None),
        ((UNIT, UNIT, 0), None),
        ((2**63 * UNIT, 2**63 * UNIT - 1, 2**63 * UNIT), None),
        ((UNIT, UNIT, 2**64 * UNIT + 1), None),
        ((UNIT, UNIT, 2**256 - 1), None),
    ],
)
def test_price_rounds_down_and_confidence_up_unless_zero_or_too_large(pull, band, expected) -> None:
    update = sign_anything(pull.network, pull.network.round(0), band)
    if expected is None:
        pull.refuse(update)
    else:
        pull.update(update)
        assert pull.read()[:2] == expected


def test_averages_revert(pull) -> None:
    pull.update(update := make_update(pull.network, 0))
    for call in (
        pull.pyth.getEmaPriceUnsafe(ETH.id),
        pull.pyth.getEmaPriceNoOlderThan(ETH.id, LATEST),
        pull.own.getEmaPrice(ETH.id),
        pull.pyth.getTwapUpdateFee([update, update]),
        pull.pyth.parseTwapPriceFeedUpdates([update, update], [ETH.id]),
    ):
        with reverts("NoAverages"):
            call.call()


def test_there_is_no_fee_and_ether_returns_once(pull) -> None:
    data = [make_update(pull.network, 0)]
    round_ = pull.network.round(0)
    fees = pull.pyth.getUpdateFee(data), pull.own.getUpdateFee(1), pull.own.singleUpdateFeeInWei()
    assert [one.call() for one in fees] == [0, 0, 0]
    pull.anvil.request("anvil_setBalance", pull.contract.address, hex(100))
    for call in (
        pull.pyth.updatePriceFeedsIfNecessary(data, [ETH.id], [round_]),
        pull.pyth.updatePriceFeeds(data),
        pull.pyth.parsePriceFeedUpdates(data, [ETH.id], 0, round_),
        pull.pyth.parsePriceFeedUpdatesUnique(data, [ETH.id], round_, round_),
        pull.pyth.parsePriceFeedUpdatesWithConfig(data, [ETH.id], 0, round_, False, True, True),
    ):
        pull.anvil.send(call, value=1)
        assert pull.anvil.get_balance(pull.contract.address) == 100


def test_ether_that_a_consumer_cannot_take_back_goes_to_the_sender(pull) -> None:
    sender = pull.anvil.account
    index = (pull.anvil.get_time_s() - pull.network.round(0)) // INTERVAL_S
    data = [make_update(pull.network, index)]
    forwarder = pull.anvil.deploy("Forwarder", pull.contract.address)
    pull.anvil.send(forwarder.functions.update(data), value=7)
    assert pull.anvil.get_balance(forwarder.address) == 7
    call = pull.anvil.deploy("Till", pull.contract.address).functions.getPrice(data)
    before = pull.anvil.get_balance(sender)
    receipt = pull.anvil.send(call, value=7)
    assert before - pull.anvil.get_balance(sender) == receipt.cost
    # A sender with code gets too little gas to change any state.
    pull.anvil.request("anvil_setBalance", forwarder.address, hex(ONE))
    with reverts("RefundFailed"):
        call.call(value=7, **{"from": forwarder.address})


# --- refused updates ----------------------------------------------------------------------------


def test_only_the_pairs_own_band_from_the_same_report_counts(pull) -> None:
    update = make_update(pull.network, 1)
    mid, low, high = split(update)["prices"]
    _, *of_btc = split(make_update(pull.network, 1, names=list_names(BTC)))["prices"]
    _, *narrower = split(make_update(pull.network, 0, (BAND[0], BAND[0] - 1, BAND[0] + 1)))[
        "prices"
    ]
    cases = [[], [mid], [mid, low], [mid, low, high, mid], [mid, high, low], [mid, low, low]]
    cases += [[mid, mid, high], [mid, *of_btc], [mid, low, of_btc[1]], [mid, of_btc[0], high]]
    cases += [[mid, *narrower], [mid, low, narrower[1]], [mid, narrower[0], high]]
    for at in range(6):
        prices = [mid, low, high] * 2
        pair, price, proof = prices[at]
        prices[at] = (pair, price + 1, proof)
        cases.append(prices)
    for prices in cases:
        pull.refuse(alter(update, prices=prices))
    with reverts("PriceFeedNotFound"):
        pull.pyth.updatePriceFeeds([alter(update, prices=[low, mid, high])]).call()
    pull.update(alter(update, prices=[mid, low, high] * 2))


def test_signatures_must_be_a_quorum_of_distinct_members_over_this_report(pull) -> None:
    update = make_update(pull.network, 1)
    _, (a, b, c) = split(update)["signed"]
    for signed in [
        *((0, []), (0b11, [a, b]), (0b11, [a, b, c]), (0b111, [a, b]), (0b111, [a, a, a])),
        *((0b111, [b, a, c]), (0b1011, [a, b, c]), (0b10011, [a, b, c])),
        (0b111, [a, b, (bytes(32), bytes(32))]),
    ]:
        pull.refuse(alter(update, signed=signed))
    pull.refuse(alter(update, round=pull.network.round(2)))
    for other in (b"", b"PNAU" + update[4:]):
        pull.refuse(other)
    with pytest.raises(RevertError):
        pull.pyth.updatePriceFeeds([update[:-1]]).call()


def test_invalid_signature_is_not_that_of_a_member_with_the_zero_address(pull) -> None:
    update = make_update(pull.network, 1)
    epoch = (*split(update)["epoch"][:2], 1, ["0x" + 40 * "0"])
    code = get_code("PriceNetwork")
    address = pull.transact(code + encode(("bytes32", TYPES[0]), (bytes(32), epoch))).address
    address = pull.transact(pull.make_code(1, [ETH], address)).address
    update = alter(update, epoch=epoch, signed=(1, [(bytes(32), bytes(32))]))
    with reverts("InvalidUpdateData"):
        pull.anvil.attach("IPyth", address).functions.updatePriceFeeds([update]).call()


def test_another_network_or_threshold_is_refused(pull) -> None:
    document = pull.network.document
    update = make_update(pull.network, 1)
    other = make_network(
        4, interval=INTERVAL_S, pairs=document.pairs, start=document.start, seed="b"
    )
    pull.refuse(make_update(other, 1), "InvalidUpdateDataSource")
    id_, start, _, signers = split(update)["epoch"]
    pull.refuse(alter(update, epoch=(id_, start, 1, signers)), "InvalidUpdateDataSource")
    # The same keys sign the same report under another network's domain.
    code = make_pull_feed_code(bytes.fromhex(pull.address[2:]), other.document, GRID_S, [ETH])
    foreign = pull.anvil.attach("IPyth", pull.transact(code).address)
    with reverts("InvalidUpdateData"):
        foreign.functions.updatePriceFeeds([update]).call()


def test_round_must_be_in_the_epoch_and_at_most_an_hour_ahead(pull) -> None:
    pull.refuse(sign_anything(pull.network, pull.network.round(0) - 1), "InvalidUpdateDataSource")
    limit = pull.anvil.get_time_s() + 3_600
    pull.refuse(sign_anything(pull.network, limit + 1))
    pull.update(sign_anything(pull.network, limit))
    with reverts("StalePrice"):
        pull.pyth.getPriceNoOlderThan(ETH.id, 60).call()


def test_update_on_an_idle_chain_fails_in_simulation_but_is_mined(pull) -> None:
    now = pull.anvil.get_time_s() + 7200
    pull.refuse(update := sign_anything(pull.network, now))
    pull.anvil.set_next_time(now)
    pull.update(update)
    assert pull.read()[3] == now


def test_rotation_retires_the_keys_and_replaces_their_price(pull) -> None:
    pull.update(make_update(pull.network, 300))
    second = pull.rotate(start_index=100)
    pull.refuse(make_update(pull.network, 100), "InvalidUpdateDataSource")
    pull.update(make_update(second, 0))
    pull.anvil.advance(pull.network.round(100) - 1 - pull.anvil.get_time_s())
    last = make_update(pull.network, 99)
    pull.pyth.updatePriceFeeds([last]).call()
    pull.anvil.advance(1)
    pull.refuse(last, "InvalidUpdateDataSource")
    assert pull.read() == pull.describe(100)


def test_old_report_does_not_replace_the_current_price_after_late_handovers(pull) -> None:
    second = pull.network.follow(start_index=20, members=5)
    third = second.follow(start_index=20, members=4)
    pull.anvil.advance(86_400)
    pull.update(sign_anything(third, now := pull.anvil.get_time_s()))
    pull.follow(pull.follow(pull.network, second), third)
    pull.update(make_update(third, 0))
    assert pull.read()[3] == now


@pytest.mark.parametrize(
    ("false_age_s", "age_s", "is_replaced"),
    [(5, 10, True), (0, 3599, True), (0, 3600, False), (-1, 7200, True), (7200, 7200, True)],
)
def test_false_price_from_just_before_the_handover_is_corrected(
    pull, false_age_s, age_s, is_replaced
) -> None:
    pull.anvil.advance(86_400)
    now = pull.anvil.get_time_s() + 600
    pull.update(sign_anything(pull.network, now - false_age_s, (2 * ONE, ONE, 3 * ONE)))
    honest = sign_anything(pull.rotate(20), now - age_s)
    pull.anvil.set_next_time(now)
    pull.update(honest)
    assert pull.read()[0] == (2_500 if is_replaced else 2) * 10**8


def test_outgoing_epoch_cannot_replace_its_successors_price(pull) -> None:
    pull.update(make_update(pull.rotate(start_index=100), 0))
    assert pull.update(make_update(pull.network, 99)).logs == []


def test_round_that_two_epochs_signed_belongs_to_one_at_a_time(pull) -> None:
    second = pull.network.follow(start_index=3, seed="new keys")
    round_ = pull.network.round(3)
    old, new = make_update(pull.network, 3, (ONE, ONE, 2 * ONE)), make_update(second, 0)
    parse = pull.pyth.parsePriceFeedUpdatesUnique
    assert parse([old], [ETH.id], round_, LATEST).call()[0][1][0] == 10**8
    with reverts("InvalidUpdateDataSource"):
        parse([new], [ETH.id], round_, LATEST).call()
    pull.update(old)
    pull.rotate(start_index=3)
    assert parse([new], [ETH.id], round_, LATEST).call()[0][1] == pull.describe(3)
    with reverts("InvalidUpdateDataSource"):
        parse([old], [ETH.id], round_, LATEST).call()
    # As in PriceNetwork, the stored price remains until the new epoch replaces it.
    assert pull.read()[0] == 10**8
    pull.update(new)
    assert pull.read() == pull.describe(3)


def test_most_feeds_that_deploy_allows_fit_one_transaction(pull) -> None:
    names = (f"{'C' * 20}{number:03}-USDT" for number in range(PULL_FEEDS_MAX))
    feeds = [PythFeed(name, crypto.keccak256(name.encode()), 8) for name in names]
    pull.transact(pull.make_code(GRID_S, feeds), gas=2**24 - GAS_MARGIN)


def test_constructor_refuses_what_could_never_be_corrected(pull) -> None:
    for grid_s, feeds in [
        (0, [ETH]),
        (1, [ETH._replace(id=bytes(32))]),
        (1, [ETH._replace(decimals=19)]),
        (1, [ETH, BTC._replace(id=ETH.id)]),
        (1, [ETH, ETH._replace(id=BTC.id)]),
    ]:
        with reverts("InvalidArgument"):
            pull.anvil.call(pull.make_code(grid_s, feeds))
    with reverts("InvalidArgument"):
        pull.anvil.call(pull.make_code(1, [ETH]).replace(b"ETH-USDLOW", b"BTC-USDLOW"))
    pull.anvil.call(pull.make_code(1, [ETH._replace(decimals=18)]))
    old = pull.transact(make_released_network_code(pull.network.document)).address
    with pytest.raises(RevertError):
        pull.anvil.call(pull.make_code(1, [ETH], old))


# --- parsing ------------------------------------------------------------------------------------


def test_parsing_returns_the_first_price_in_the_range_and_stores_on_request(pull) -> None:
    at = pull.network.round
    parse = pull.pyth.parsePriceFeedUpdates
    data = [make_update(pull.network, i, names=list_names(ETH, SOL, BTC)) for i in (1, 4, 2, 3)]
    found = parse(data, [BTC.id, ETH.id], at(2), at(3)).call()
    assert found == (
        (BTC.id, (250_000, 200, -2, at(2)), (0, 0, 0, 0)),
        (ETH.id, pull.describe(2), (0, 0, 0, 0)),
    )
    assert parse(data, [ETH.id], at(3), at(3)).call()[0][1] == pull.describe(3)
    assert parse(data, [], 0, LATEST).call() == parse([], [], 0, 0).call() == ()
    for arguments in [
        *((data, ids, 0, LATEST) for ids in ([pad_pair(BTC.pair)], [bytes(32)], [ETH.id, ETH.id])),
        *((data, [ETH.id], at(2) + 1, at(3) - 1), (data, [ETH.id], at(3), at(2))),
        ([], [ETH.id], 0, LATEST),
    ]:
        with reverts("PriceFeedNotFoundWithinRange"):
            parse(*arguments).call()
    configured = pull.pyth.parsePriceFeedUpdatesWithConfig
    with reverts("InvalidArgument"):
        configured(data[:1], [ETH.id, BTC.id], 0, LATEST, False, True, False).call()
    assert pull.anvil.send(parse(data, [ETH.id], 0, LATEST)).logs == []
    assert (
        pull.anvil.send(pull.pyth.parsePriceFeedUpdatesUnique(data, [ETH.id], at(3), LATEST)).logs
        == []
    )
    storing = configured(data, [ETH.id], at(1), LATEST, True, False, True)
    assert storing.call()[1] == (at(3),)
    pull.anvil.send(storing)
    assert pull.read() == pull.describe(3)
    assert not pull.own.priceFeedExists(BTC.id).call()


def test_unique_price_is_that_of_the_first_multiple_of_the_grid(pull) -> None:
    at = pull.network.round
    parse = pull.pyth.parsePriceFeedUpdatesUnique
    data = {index: make_update(pull.network, index) for index in (6, 4, 2, 1, 3, 0)}
    for first, last, index in [(at(0), at(9), 0), (at(0) + 1, LATEST, 3), (at(3), at(3), 3)]:
        ((_, price, _),) = parse(list(data.values()), [ETH.id], first, last).call()
        assert price == pull.describe(index)
    for lost, first, last in [
        (3, at(1), LATEST),
        (0, at(1), at(3) - 1),
        (0, LATEST, LATEST),
        (0, 0, LATEST),
    ]:
        others = [update for index, update in data.items() if index != lost]
        with reverts("PriceFeedNotFoundWithinRange"):
            parse(others, [ETH.id], first, last).call()


# --- consumers and gas --------------------------------------------------------------------------


def test_consumers_of_the_sdk_work_unchanged(pull) -> None:
    feed = pull.anvil.deploy("PythAggregatorV3", pull.contract.address, ETH.id).functions
    utils = pull.anvil.deploy("PythUtils").functions
    retired = feed.updateFeeds([make_update(pull.network, 1)])
    pull.anvil.send(retired)
    assert feed.latestTimestamp().call() == pull.network.round(1)
    second = pull.rotate(start_index=2)
    with reverts("InvalidUpdateDataSource"):
        retired.call()
    pull.anvil.send(feed.updateFeeds([make_update(second, 0, names=list_names(ETH, BTC))]))
    round_ = pull.network.round(2)
    assert feed.latestRoundData().call() == (round_, 2_500 * 10**8, round_, round_, round_)
    assert feed.decimals().call() == 8
    (eth, _, eth_expo, _), (btc, _, btc_expo, _) = pull.read(), pull.read(BTC)
    assert utils.convertToUint(btc, btc_expo, 18).call() == BAND[0]
    assert utils.deriveCrossRate(eth, eth_expo, btc, btc_expo, -6).call() == 10**6


def test_documented_consumer_stops_when_the_band_is_wide(pull) -> None:
    till = pull.anvil.deploy("Till", pull.contract.address).functions
    index = (pull.anvil.get_time_s() - pull.network.round(0)) // INTERVAL_S
    calm = till.getPrice([make_update(pull.network, index)])
    assert calm.call() == 2_500 * 10**8
    with pytest.raises(RevertError, match="uncertain price"):
        till.getPrice([make_update(pull.network, index, (BAND[0], 2_000 * ONE, BAND[2]))]).call()


@pytest.mark.parametrize(
    ("members", "updated", "banded", "limit"),
    [(4, 1, 1, 90_000), (4, 1, 32, 95_000), (10, 1, 1, 120_000), (4, 10, 32, 480_000)],
)
def test_gas(anvil, members, updated, banded, limit) -> None:
    feeds = [make_pyth_feed(f"C{number}-USD") for number in range(banded)]
    pull = Deployment(anvil, members, feeds, feeds[:updated])
    names = list_names(*feeds[:updated])
    used = [pull.update(make_update(pull.network, i, names=names)).gas for i in range(2)]
    print(f"{members} members, {updated} of {banded} feeds: first {used[0]:,}, then {used[1]:,}")
    assert max(used) <= limit


def test_gas_of_an_unlisted_band(anvil) -> None:
    pull = Deployment(anvil, signed=[ETH], listed=[])
    first, later = (pull.update(make_update(pull.network, i)).gas for i in range(2))
    print(f"4 members, 1 unlisted feed: first {first:,}, then {later:,}")
    assert later <= 90_000


def test_documented_batch_fits_a_transaction_of_geth() -> None:
    feeds = [make_pyth_feed(f"C{number}-USD") for number in range(PULL_FEEDS_MAX)]
    network = make_network(10, pairs=list_names(*feeds))
    sizes = [len(make_update(network, 0, names=list_names(*feeds[:n]))) for n in (80, 100)]
    assert sizes[0] + 1024 < 128 * 1024 < sizes[1]
