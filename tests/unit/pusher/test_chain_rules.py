"""Chains that show their minimum only in eth_gasPrice, and idle rollups that charge for L1 data."""

from __future__ import annotations

import math

import pytest

from gossip_price.evm.fees import ETHER, GWEI
from support.evm.evm_rpc import RpcError
from support.evm.push_world import LARGE_FEE_MAX, name_pairs

#: The gas limit of an update of one pair.
GAS = 74_900


@pytest.fixture
def make_due(make_world):
    def make(gas_price, *, pairs=1, base=0, tip=0, dollars=3030):
        world = make_world(name_pairs(pairs))
        world.chain.submit(world.prove(3000))
        world.chain.base_fee = base * GWEI
        world.chain.tip = tip * GWEI
        world.chain.overrides["eth_gasPrice"] = lambda _: hex(gas_price * GWEI)
        world.now += 15
        world.prove(dollars)
        return world

    return make


def list_tips(world):
    return [one.tip / GWEI for one in world.chain.list_mined(succeeded=True)]


@pytest.mark.parametrize(
    ("base", "tip", "gas_price", "offered"),
    [(0, 0, 5, 5), (0, 0, 100, 100), (0, 0, 101, 0), (10, 1, 21, 1), (10, 1, 22, 12), (0, 3, 2, 3)],
)
def test_gas_price_counts_between_the_first_fee_and_the_limit(
    make_due, base, tip, gas_price, offered
) -> None:
    world = make_due(gas_price, base=base, tip=tip)
    pusher = world.start()
    ((_, cost),) = pusher.plan()
    assert (world.run(pusher), list_tips(world)) == (set(), [offered])
    assert cost == GAS * world.chain.received[0].fee


@pytest.mark.parametrize("bound", ["balance", "fee_cap"])
@pytest.mark.parametrize(("missing", "offered"), [(0, 5), (1, 0), (GAS * 5 * GWEI, 0)])
def test_gas_price_counts_only_if_it_is_affordable(make_due, bound, missing, offered) -> None:
    world = make_due(5)
    setattr(world.chain, bound, GAS * 5 * GWEI - missing)
    assert (world.run(world.start()), list_tips(world)) == (set(), [offered])


def test_steps_below_a_fee_cap_do_not_skip_the_gas_price(make_due) -> None:
    world = make_due(50, base=1)
    world.chain.fee_cap = GAS * 50 * GWEI
    world.chain.block_tip_min = 49 * GWEI
    assert (world.run(world.start()), list_tips(world)) == (set(), [50])


@pytest.mark.parametrize(("missing", "tips"), [(0, [5] * 4), (1, [0])])
def test_batch_is_split_only_if_that_affords_the_gas_price(make_due, missing, tips) -> None:
    world = make_due(5, pairs=4)
    world.chain.balance = GAS * 5 * GWEI - missing
    assert (world.run(world.start(), 5), list_tips(world)) == (set(), tips)


@pytest.mark.parametrize(("balance", "tips"), [(0, [0]), (GAS * GWEI - 1, [0]), (ETHER, [1])])
def test_tip_on_a_free_chain_is_paid_only_if_it_is_affordable(make_due, balance, tips) -> None:
    world = make_due(0, tip=1, pairs=4)
    world.chain.balance = balance
    pusher = world.start()
    assert (world.run(pusher), world.run(pusher), list_tips(world)) == (set(), set(), tips)
    assert (pusher.count_updates(balance) == math.inf) == (tips == [0])


@pytest.mark.parametrize("rule", ["pool_tip_min", "block_tip_min"])
def test_empty_wallet_is_reported_if_that_tip_is_needed(make_due, rule) -> None:
    world = make_due(0, tip=1)
    world.chain.balance = 0
    setattr(world.chain, rule, GWEI)
    assert "insufficient_funds" in world.run(world.start(), 14)


@pytest.mark.parametrize("error", ["method not found", "too many requests", "502 Bad Gateway"])
def test_failing_gas_price_leaves_the_usual_offer(make_due, error) -> None:
    world = make_due(50, base=10, tip=1)
    world.chain.fail("eth_gasPrice", error)
    assert (world.run(world.start()), list_tips(world)) == (set(), [1])


@pytest.mark.parametrize(("dollars", "tips"), [(2000, [200]), (3030, [])])
def test_only_a_large_move_pays_a_minimum_above_the_normal_limit(make_due, dollars, tips) -> None:
    world = make_due(200, dollars=dollars)
    world.chain.block_tip_min = 200 * GWEI
    world.run(world.start(large_move_fee_max=LARGE_FEE_MAX))
    assert list_tips(world) == tips


@pytest.mark.parametrize(
    ("minimum", "balance", "reason"), [(200, ETHER, "fee_limit"), (5, 0, "insufficient_funds")]
)
def test_unreachable_minimum_is_reported_with_its_cause(make_due, minimum, balance, reason) -> None:
    world = make_due(minimum)
    world.chain.balance = balance
    world.chain.fail("eth_sendRawTransaction", "got: 0, minimum required: 9: insufficient fee")
    assert world.run(world.start()) == {reason}


@pytest.mark.parametrize(
    ("tip", "paid"), [(0, [20, 20, 9, 1, 0]), (2, [20, 20, 9, 2, 2]), (20, [20, 20, 20, 20, 20])]
)
def test_fallen_gas_price_is_not_paid_again_as_the_suggested_tip(make_due, tip, paid) -> None:
    world = make_due(0, tip=tip)
    pusher = world.start()
    for minute, gas_price in enumerate([20, 20, 9, 1, 0]):
        world.chain.overrides["eth_gasPrice"] = lambda _, gwei=gas_price: hex(gwei * GWEI)
        world.now += 60
        world.prove(3030 + 30 * minute)
        world.run(pusher)
        world.chain.tip = world.chain.received[-1].tip
    assert list_tips(world) == paid


@pytest.mark.parametrize("is_due", [False, True])
@pytest.mark.parametrize(
    ("gas_price", "tip", "is_warned"), [(500, 0, True), (0, 500, True), (100, 0, False)]
)
def test_dry_run_warns_of_a_price_above_the_limit(make_due, is_due, gas_price, tip, is_warned):
    world = make_due(gas_price, tip=tip, dollars=3030 if is_due else 3000)
    pusher = world.start()
    assert (len(pusher.plan()), pusher.status.problems) == (is_due, {})
    warning = pusher.status.warnings.get("low_limit", "")
    assert (bool(warning), "asks for 500 gwei" in warning) == (is_warned, is_warned)


def test_base_fee_above_the_limit_does_not_hide_a_higher_minimum(make_due) -> None:
    pusher = make_due(500, base=150).start()
    pusher.plan()
    detail = pusher.status.problems["fee_limit"]
    assert "required fee of 150 gwei" in detail
    assert "asks for 500 gwei" in detail


def test_stuck_names_the_price_and_the_funds_if_both_are_lacking(make_due) -> None:
    world = make_due(500)
    world.chain.block_tip_min = 500 * GWEI
    world.chain.balance = GAS * 50 * GWEI
    world.run(pusher := world.start(), 14)
    assert "asks for 500 gwei" in pusher.status.problems["stuck"]
    assert "raise --fee-max and fund the wallet" in pusher.status.problems["stuck"]


def test_asking_price_does_not_displace_the_advice_on_a_replacement(make_due) -> None:
    world = make_due(500, base=95)
    world.chain.auto_mine = False
    world.chain.balance = GAS * 100 * GWEI
    world.run(world.start())
    world.now += 60
    world.prove(3060)
    restarted = world.start()
    assert world.run(restarted) == {"fee_limit"}
    detail = restarted.status.problems["fee_limit"]
    for phrase in ("by over 10%", "earlier, higher limit", "fund the wallet", "if blocks need"):
        assert phrase in detail


def make_idle(make_due, pairs=1):
    world = make_due(0, pairs=pairs)
    world.now += 7200
    world.prove(3030)
    return world


def test_first_transaction_on_an_idle_rollup_covers_its_data(make_due) -> None:
    world = make_idle(make_due)
    world.chain.data_gas = 2_000_000
    assert (world.run(world.start()), len(list_tips(world))) == (set(), 1)


@pytest.mark.parametrize("error", ["execution reverted", "unknown block", "out of gas", None])
def test_idle_chain_needs_no_usable_pending_block(make_due, error) -> None:
    world = make_idle(make_due)
    world.chain.overrides["eth_estimateGas"] = lambda *_: hex(21_000)
    if error:
        world.chain.fail("eth_estimateGas", error)
    assert (world.run(world.start()), len(list_tips(world))) == (set(), 1)


def test_batch_that_is_too_large_to_estimate_on_an_idle_rollup_is_split(make_due) -> None:
    def estimate_one_pair(estimate, *call):
        gas = estimate(*call)
        if int(gas, 16) > 2_060_000:
            raise RpcError("gas required exceeds allowance")
        return gas

    world = make_idle(make_due, pairs=2)
    world.chain.data_gas = 2_000_000
    world.chain.overrides["eth_estimateGas"] = estimate_one_pair
    assert (world.run(world.start(), 2), len(list_tips(world))) == (set(), 2)
