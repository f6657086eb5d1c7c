"""What the pusher says about its balance and its fee limit."""

from __future__ import annotations

import math

import pytest

from gossip_price.evm.fees import ETHER, GWEI
from support.evm.push_world import FEE_MAX, LARGE_FEE_MAX, name_pairs

#: The gas of a pair's first price.
GAS = 99_000


def set_fees(world, base_fee, gas_price, balance):
    world.chain.base_fee = base_fee
    world.chain.tip = 0
    world.chain.overrides["eth_gasPrice"] = lambda _: hex(gas_price)
    world.chain.balance = balance


def run_minutes(world, pusher, minutes):
    """Publish a due price each minute, and return the updates that are said to be left."""
    for _ in range(minutes):
        world.now += 50
        world.prove(world.dollars() + 30)
        world.chain.mine()
        world.run(pusher, 2)
    return pusher.count_updates(pusher.balance)


def list_limit_warnings(caplog):
    return [one.detail for one in caplog.records if one.message == "costly_limit"]


@pytest.mark.parametrize("base_fee", [0, None])
@pytest.mark.parametrize("balance", [0, ETHER // 100, ETHER // 2])
@pytest.mark.parametrize("standby_s", [0, 3600])
def test_free_gas_needs_no_funds(world, caplog, base_fee, balance, standby_s) -> None:
    set_fees(world, base_fee, 0, balance)
    pusher = world.start(large_move_fee_max=LARGE_FEE_MAX, standby_s=standby_s)
    pusher.plan()
    assert set(pusher.status.warnings) == {"never_pushed"}
    assert run_minutes(world, pusher, 2) == math.inf
    assert not caplog.records


def test_gas_price_counts_until_an_update_was_free(world) -> None:
    set_fees(world, 0, GWEI, 0)
    assert run_minutes(world, world.start(standby_s=3600), 1) == 0
    assert run_minutes(world, world.start(), 1) == math.inf


@pytest.mark.parametrize("sign", ["base_fee", "tip", "block_tip_min", "pool_tip_min"])
@pytest.mark.parametrize("balance", [0, ETHER // 100])
def test_funds_count_again_once_the_chain_charges(world, sign, balance) -> None:
    set_fees(world, 0, 0, balance)
    pusher = world.start()
    assert run_minutes(world, pusher, 1) == math.inf
    set_fees(world, 0, GWEI, balance)
    setattr(world.chain, sign, GWEI)
    assert run_minutes(world, pusher, 3) < 2


def test_data_fee_is_not_free(world) -> None:
    set_fees(world, 0, 0, ETHER // 100)
    world.chain.overrides["eth_getTransactionReceipt"] = lambda read, one: read(one) | {"l1Fee": 9}
    assert run_minutes(world, world.start(), 1) < 2


def test_unknown_fees_are_not_free(world) -> None:
    set_fees(world, 0, 0, 0)
    world.chain.fail("eth_gasPrice", "502 Bad Gateway")
    assert run_minutes(world, world.start(standby_s=3600), 1) == 0


def test_costly_limit_is_logged_once_and_shown_in_a_dry_run(world, caplog) -> None:
    set_fees(world, GWEI // 100, GWEI // 100, ETHER // 100)
    dry = world.start()
    dry.plan()
    detail = dry.status.warnings["costly_limit"]
    assert "usually costs 0.00000099 ether, but up to 0.0099 ether" in detail
    assert "a lower limit stops updates" in detail
    assert not dry.status.problems

    pusher = world.start()
    for _ in range(3):
        run_minutes(world, pusher, 1)
        world.now += 3600
    assert list_limit_warnings(caplog) == [detail]
    assert not pusher.status.warnings


@pytest.mark.parametrize(("pairs", "warnings"), [(1, set()), (50, {"costly_limit"})])
def test_dry_run_with_nothing_due_assumes_all_pairs(make_world, pairs, warnings) -> None:
    world = make_world(name_pairs(pairs))
    world.chain.submit(world.prove(3000))
    world.chain.balance = ETHER // 10
    dry = world.start()
    assert (dry.plan(), set(dry.status.warnings)) == ([], warnings)


def test_limit_becomes_costly_below_ten_updates(world, caplog) -> None:
    pusher = world.start()
    for missing in (0, 1):
        world.chain.balance = 10 * GAS * FEE_MAX - missing
        world.run(pusher, seconds=30)
        assert len(list_limit_warnings(caplog)) == missing


@pytest.mark.parametrize("balance", [ETHER, ETHER // 1000])
def test_ignored_offer_far_above_the_market_asks_for_no_higher_limit(world, balance) -> None:
    set_fees(world, GWEI // 100, GWEI // 100, balance)
    world.chain.block_tip_min = world.chain.evict_s = math.inf
    pusher = world.start()
    for _ in range(35):
        run_minutes(world, pusher, 1)
        assert "--fee-max" not in str(pusher.status.problems)
    assert "where the endpoint suggests 0.01," in pusher.status.problems["stuck"]


def test_ignored_offer_of_an_empty_wallet_asks_for_funds(world) -> None:
    set_fees(world, 0, 0, 0)
    world.chain.block_tip_min = 1000
    pusher = world.start()
    run_minutes(world, pusher, 3)
    assert "fund the wallet" in pusher.status.problems["stuck"]


@pytest.mark.parametrize(("base", "gas_price"), [(95, 95), (0, 200)])
def test_ignored_offer_near_or_below_the_market_asks_for_one(world, base, gas_price) -> None:
    set_fees(world, base * GWEI, gas_price * GWEI, ETHER)
    world.chain.block_tip_min = math.inf
    pusher = world.start()
    run_minutes(world, pusher, 3)
    assert "raise --fee-max" in pusher.status.problems["stuck"]
