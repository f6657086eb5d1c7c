"""Final offers, small wallets, fee caps, and the remedies that a blocked pusher names."""

from __future__ import annotations

import math
import re
from dataclasses import replace
from decimal import Decimal

import pytest

from gossip_price.evm.fees import ETHER, GWEI
from gossip_price.evm.wallet import STUCK_S
from support.evm.evm_rpc import RpcError
from support.evm.push_world import FEE_MAX, LARGE_FEE_MAX, name_pairs

#: The gas limit of an update of one pair.
GAS = 74_900


@pytest.fixture
def world(make_world):
    """A world in which an ordinary update to 3030 is due, and the pool forgets nothing."""
    return make_due(make_world())


def make_due(world):
    world.chain.submit(world.prove(3000))
    world.chain.evict_s = math.inf
    world.now += 15
    world.prove(3030)
    return world


def set_fees(world, base, suggested=1, needed=None):
    world.chain.base_fee = int(base * GWEI)
    world.chain.tip = int(suggested * GWEI)
    world.chain.block_tip_min = int((needed or suggested) * GWEI)


def leave_pending(world, fee, tip):
    """Put a transaction of an earlier process in the pool."""
    world.chain.auto_mine = False
    world.run(world.start())
    key, sent = world.chain.pool.popitem()
    world.chain.pool[key] = replace(sent, hash="old", fee=int(fee * GWEI), tip=int(tip * GWEI))
    world.chain.auto_mine = True


def wait(world, pusher, minutes, dollars=3030):
    for _ in range(minutes):
        world.now += STUCK_S
        world.prove(dollars)
        world.chain.mine()
        pusher.poll()
    return pusher.status.problems


def read_paid(world):
    """Return the gwei per gas of each mined transaction."""
    receipts = [receipt for block in world.chain.blocks for _, receipt in block.mined]
    return [int(receipt["effectiveGasPrice"], 16) / GWEI for receipt in receipts]


def read_amount(detail, before, unit):
    return int(Decimal(re.search(rf"{before} ([0-9.]+) ", detail)[1]) * unit)


@pytest.mark.parametrize(("base", "paid"), [(0, 1), (10, 11), (80, 81), (89, 90), (91, 100)])
def test_calm_market_costs_its_price_unless_that_is_near_the_limit(world, base, paid) -> None:
    set_fees(world, base)
    world.run(world.start())
    assert read_paid(world) == [paid]


def test_offer_from_just_under_the_limit_is_mined_after_the_spike(world) -> None:
    pusher = world.start()
    set_fees(world, 99.6)
    world.run(pusher)
    set_fees(world, 5)
    assert (wait(world, pusher, 1), read_paid(world)) == ({}, [100])


def test_offer_that_the_base_fee_overtakes_is_replaced_at_once(world) -> None:
    pusher = world.start()
    world.chain.auto_mine = False
    for base in (85, 95, 95):
        set_fees(world, base)
        world.chain.mine()
        world.run(pusher)
    assert world.dollars() == 3030


def test_overtaken_offer_is_replaced_once_if_that_block_is_undone(world) -> None:
    pusher = world.start()
    world.chain.auto_mine = False
    world.run(pusher)
    set_fees(world, 130)
    world.chain.mine()
    world.run(pusher)
    world.chain.blocks.pop()
    set_fees(world, 10)
    world.run(pusher, 12)
    assert {one.tip / GWEI for one in world.chain.received} == {1, 1.5}


def test_next_update_does_not_wait_once_a_final_offer_is_mined(world) -> None:
    pusher = world.start()
    set_fees(world, 99.6)
    assert "raise --fee-max to 111 gwei" in wait(world, pusher, 3)["fee_limit"]
    set_fees(world, 5)
    world.chain.mine()
    world.now += 15
    world.prove(3100)
    assert (world.run(pusher), read_paid(world)) == (set(), [100, 6])


def test_dropped_final_offer_is_followed_by_the_market_price(world) -> None:
    pusher = world.start()
    set_fees(world, 99.6)
    world.run(pusher)
    world.chain.pool.clear()
    set_fees(world, 5)
    wait(world, pusher, 1)
    assert read_paid(world) == [6]


@pytest.mark.parametrize(
    ("pending", "base", "needed", "paid_max"), [((3.4, 3.4), 0.01, 8, 10), ((75, 0.5), 10, 1, 14)]
)
def test_unknown_transaction_is_outbid_cheaply(world, pending, base, needed, paid_max) -> None:
    leave_pending(world, *pending)
    set_fees(world, base, needed=needed)
    wait(world, world.start(), 3)
    (paid,) = read_paid(world)
    assert paid < paid_max


def test_search_continues_after_a_rate_limit(world) -> None:
    def limit_rate(send, raw):
        if sum(one.time == world.now for one in world.chain.received) >= 3:
            raise RpcError("rate limit exceeded")
        return send(raw)

    leave_pending(world, 90, 60)
    set_fees(world, 10, needed=70)
    world.chain.overrides["eth_sendRawTransaction"] = limit_rate
    world.run(world.start(), 5)
    assert world.dollars() == 3030


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("affordable", [230, 400, 10**6])
def test_ordinary_update_follows_a_large_move_that_ended(world, restarts, affordable) -> None:
    world.chain.balance = GAS * affordable * GWEI
    pusher = world.start(large_move_fee_max=LARGE_FEE_MAX)
    set_fees(world, 200, needed=50)
    wait(world, pusher, 1, dollars=2000)
    assert world.chain.received.pop().fee > FEE_MAX
    set_fees(world, 10, suggested=2)
    if restarts:
        pusher = world.start(large_move_fee_max=LARGE_FEE_MAX)
    assert (wait(world, pusher, 3), world.dollars()) == ({}, 3030)
    assert max(one.tip for one in world.chain.received) <= FEE_MAX


@pytest.mark.parametrize("bound", ["balance", "fee_cap"])
@pytest.mark.parametrize(("base", "affordable"), [(10, 11), (10, 15), (80, 95), (92, 95)])
def test_affordable_offer_is_sent(world, bound, base, affordable) -> None:
    set_fees(world, base)
    setattr(world.chain, bound, GAS * affordable * GWEI)
    pusher = world.start()
    assert (len(pusher.plan()), pusher.status.problems) == (1, {})
    assert (world.run(pusher), world.dollars()) == (set(), 3030)


@pytest.mark.parametrize("bound", ["balance", "fee_cap"])
def test_affordable_replacement_is_sent(world, bound) -> None:
    pusher = world.start()
    set_fees(world, 74, needed=2)
    world.run(pusher)
    setattr(world.chain, bound, GAS * 95 * GWEI)
    wait(world, pusher, 1)
    assert world.dollars() == 3030


@pytest.mark.parametrize("bound", ["balance", "fee_cap"])
def test_replacement_below_the_market_does_not_displace_an_affordable_one(world, bound) -> None:
    pusher = world.start()
    setattr(world.chain, bound, GAS * 95 * GWEI)
    set_fees(world, 30, needed=2)
    world.run(pusher)
    set_fees(world, 92)
    wait(world, pusher, 1)
    assert world.dollars() == 3030


def test_small_wallet_leaves_room_for_when_it_is_funded(world) -> None:
    pusher = world.start()
    world.chain.balance = GAS * 95 * GWEI
    set_fees(world, 50, needed=49)
    wait(world, pusher, 10)
    world.chain.balance = ETHER
    wait(world, pusher, 1)
    assert world.dollars() == 3030


@pytest.mark.parametrize("bound", ["balance", "fee_cap"])
def test_batch_is_split_to_afford_the_limit(make_world, bound) -> None:
    world = make_due(make_world(name_pairs(4)))
    setattr(world.chain, bound, GAS * FEE_MAX)
    set_fees(world, 20, needed=80)
    wait(world, world.start(), 20)
    assert read_paid(world)[0] == 100


@pytest.mark.parametrize(("tip_min", "affordable"), [(2, 13), (2, 25), (14, 25)])
def test_rejected_tips_do_not_exhaust_a_small_wallet(world, tip_min, affordable) -> None:
    world.chain.pool_tip_min = tip_min * GWEI
    world.chain.balance = GAS * affordable * GWEI
    assert (world.run(world.start()), world.dollars()) == (set(), 3030)


def test_data_fee_of_a_rollup_leaves_an_affordable_offer(world) -> None:
    world.chain.balance = GAS * 12 * GWEI
    world.chain.overrides["eth_getBalance"] = lambda *_: hex(GAS * 30 * GWEI)
    assert (world.run(world.start()), world.dollars()) == (set(), 3030)


def test_named_limit_frees_a_wallet_that_another_program_blocked(world) -> None:
    leave_pending(world, 100, 0.4)
    set_fees(world, 5)
    limit = read_amount(wait(world, world.start(), 2)["fee_limit"], "--fee-max to", GWEI)
    wait(world, world.start(fee_max=limit), 1)
    assert (limit, world.dollars()) == (111 * GWEI, 3030)


def test_named_limits_free_a_wallet_after_the_large_move_limit_was_lowered(world) -> None:
    # The highest fee that a large move offers with a low tip, under a limit that was 10% higher.
    leave_pending(world, 909, 95)
    set_fees(world, 1, needed=98)
    detail = wait(world, world.start(large_move_fee_max=LARGE_FEE_MAX), 2)["fee_limit"]
    normal = read_amount(detail, "--fee-max to", GWEI)
    large = read_amount(detail, "--large-move-fee-max to", GWEI)
    wait(world, world.start(fee_max=normal, large_move_fee_max=large), 1)
    assert world.dollars() == 3030


@pytest.mark.parametrize(
    ("bound", "reason", "before"),
    [("balance", "insufficient_funds", "fund it to"), ("fee_cap", "rejected", r"txfeecap\) to")],
)
@pytest.mark.parametrize(("pending", "affordable"), [(None, 1), (60, 1), (60, 62)])
def test_named_amount_frees_the_wallet(world, bound, reason, before, pending, affordable) -> None:
    pusher = world.start()
    if pending:
        leave_pending(world, pending, 0.4)
    set_fees(world, 5)
    setattr(world.chain, bound, GAS * affordable * GWEI)
    detail = wait(world, pusher, 2)[reason]
    setattr(world.chain, bound, read_amount(detail, before, ETHER))
    assert (wait(world, pusher, 2), world.dollars()) == ({}, 3030)
