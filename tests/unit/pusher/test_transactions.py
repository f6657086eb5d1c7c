"""The pusher against a chain that drops, rejects, reorganises and misreports transactions."""

from __future__ import annotations

import pytest

from gossip_price.evm.calldata import hash_terms
from gossip_price.evm.fees import GWEI
from gossip_price.evm.wallet import STUCK_S
from gossip_price.pusher.poll import IDLE_S
from support.evm.evm_rpc import RpcError
from support.evm.push_world import FEE_MAX, PushWorld, name_pairs


def test_stuck_transaction_is_replaced_with_newest_price_and_higher_fee(world: PushWorld) -> None:
    world.chain.auto_mine = False
    pusher = world.start()
    world.run(pusher)
    (first,) = world.chain.pool.values()
    world.now += 15
    world.prove(3100)
    assert not world.run(pusher)
    assert list(world.chain.pool.values()) == [first]
    assert world.run(pusher, seconds=STUCK_S) == {"stuck"}
    (second,) = world.chain.pool.values()
    assert (second.nonce, second.fee > first.fee) == (first.nonce, True)
    world.chain.mine()
    assert (world.run(pusher), world.dollars()) == (set(), 3100)


@pytest.mark.parametrize("seconds", [15, 3600])
def test_transaction_dropped_at_the_fee_limit_is_resent(world: PushWorld, seconds: int) -> None:
    chain = world.chain
    pusher = world.start()
    chain.auto_mine = False
    chain.base_fee = 95 * GWEI
    world.run(pusher)
    assert chain.pool.popitem()[1].fee == FEE_MAX
    chain.auto_mine = True
    chain.base_fee = GWEI
    world.run(pusher, seconds=seconds)
    assert world.dollars() == 3000


def test_transaction_stuck_at_the_fee_limit_is_reported_until_mined(world: PushWorld) -> None:
    chain = world.chain
    pusher = world.start()
    chain.auto_mine = False
    chain.base_fee = 95 * GWEI
    assert world.run(pusher, 20) == {"stuck", "fee_limit"}
    assert max(one.fee for one in chain.received) == FEE_MAX
    chain.mine()
    assert (world.run(pusher), pusher.sender.outcomes["succeeded"]) == (set(), 1)


def test_pending_price_does_not_count_as_delivered_after_a_restart(world: PushWorld) -> None:
    world.chain.auto_mine = False
    world.run(world.start())
    first = dict(world.chain.pool)
    world.run(world.start(), 3, STUCK_S)
    assert world.chain.pool != first
    (replacement,) = world.chain.pool.values()
    assert replacement.tip < 2 * GWEI, "outbidding must not overpay"
    world.chain.mine()
    assert world.dollars() == 3000


def test_replaced_transaction_may_be_the_one_mined(world: PushWorld) -> None:
    world.chain.auto_mine = False
    pusher = world.start()
    world.run(pusher)
    first = dict(world.chain.pool)
    world.run(pusher, seconds=STUCK_S)
    world.chain.pool = first
    world.chain.mine()
    assert (world.run(pusher), pusher.sender.outcomes["succeeded"]) == (set(), 1)


@pytest.mark.parametrize("has_arrived", [True, False])
def test_send_without_a_response_is_tracked_and_repeated(world: PushWorld, has_arrived) -> None:
    def lose(send, raw: str) -> None:
        world.chain.overrides.clear()
        if has_arrived:
            send(raw)
        raise TimeoutError

    world.chain.overrides["eth_sendRawTransaction"] = lose
    pusher = world.start()
    assert not world.run(pusher, 3, 1)
    assert len({one.hash for one in world.chain.received}) == 1
    assert pusher.sender.outcomes["succeeded"] == 1


def test_endpoint_that_takes_no_transactions_is_reported_and_raises_no_fee(world) -> None:
    chain = world.chain
    pusher = world.start()
    chain.fail("eth_sendRawTransaction", "service unavailable")
    assert world.run(pusher) == {"rpc_unavailable"}
    for _ in range(15):
        chain.mine()
        world.prove(3000)
        assert world.run(pusher, seconds=STUCK_S) == {"rpc_unavailable"}
    chain.overrides.clear()
    assert (world.run(pusher, 2), world.dollars()) == (set(), 3000)
    assert [one.tip for one in chain.received] == [GWEI]


def test_fee_rises_slowly_while_the_chain_is_halted(world: PushWorld) -> None:
    chain = world.chain
    pusher = world.start()
    chain.auto_mine = False
    world.run(pusher, 60, STUCK_S)
    assert max(one.tip for one in chain.received) < 4 * GWEI
    chain.pool.clear()
    chain.mine()
    chain.auto_mine = True
    world.prove(3100)
    assert (world.run(pusher, 2), world.dollars()) == (set(), 3100)


def test_continues_after_someone_else_used_the_nonce(world: PushWorld) -> None:
    chain = world.chain
    pusher = world.start()
    chain.auto_mine = False
    world.run(pusher)
    chain.pool.clear()
    chain.mine()
    chain.blocks[-1].nonces[pusher.wallet.address] = 1
    chain.auto_mine = True
    assert not world.run(pusher, 13)
    assert (world.dollars(), pusher.sender.outcomes["unknown"]) == (3000, 1)


def test_price_is_resent_after_a_reorganisation(world: PushWorld) -> None:
    pusher = world.start()
    world.run(pusher, 2)
    world.chain.reorganise(1, requeue=False)
    assert world.dollars() == 0
    world.run(pusher, seconds=IDLE_S)
    assert world.dollars() == 3000


@pytest.mark.parametrize(("lag", "problems"), [("call_lag", {"rpc_stale"}), ("lag", {"rejected"})])
def test_own_update_is_not_repeated_on_stale_state(world: PushWorld, lag: str, problems) -> None:
    pusher = world.start()
    world.run(pusher, 2)
    setattr(world.chain, lag, 100)
    assert world.run(pusher, 20) == problems
    assert not world.chain.list_mined(succeeded=False)


def test_pays_once_for_an_update_that_stale_state_hides(world: PushWorld) -> None:
    world.chain.submit(world.prove(3000))
    world.chain.call_lag = 100
    assert "reverted" in world.run(world.start(), 30, 600)
    assert len(world.chain.list_mined(succeeded=False)) == 1


def test_lasting_reverts_back_off_even_with_new_prices(world: PushWorld) -> None:
    world.chain.overrides["eth_estimateGas"] = lambda *_: hex(1)
    world.chain.gas_limit = 80_000  # too little for a first price
    pusher = world.start()
    for minute in range(60):
        world.prove(3000 + 100 * minute)
        world.run(pusher, seconds=60)
    assert len(world.chain.list_mined(succeeded=False)) <= 7


@pytest.mark.parametrize(
    ("block_gas", "accepted_gas"), [(10**10, 10**10), (42_005_000, 42_005_000), (30_000_000, 10**9)]
)
def test_single_call_gets_its_estimate_whatever_the_caps(
    make_world, block_gas, accepted_gas
) -> None:
    world = make_world(name_pairs(2))
    chain = world.chain
    following = world.hand_over(3600)
    chain.gas_limit = block_gas
    chain.transaction_gas_max = accepted_gas
    chain.overrides["eth_estimateGas"] = lambda *_: hex(42_000_000)
    world.prove(3000)
    assert not world.run(world.start(), 4)
    assert chain.contract.newest == hash_terms(following.document)
    assert [one.gas > 42_000_000 for one in chain.received] == 3 * [True], "one call per pair"


def test_gas_limit_rises_after_running_out_of_gas(world: PushWorld) -> None:
    world.chain.overrides["eth_estimateGas"] = lambda *_: hex(30_000)
    assert not world.run(world.start(), 10)
    assert (world.dollars(), len(world.chain.list_mined(succeeded=False))) == (3000, 1)


@pytest.mark.parametrize(
    "settings",
    [
        {"base_fee": None},
        {"base_fee": None, "pool_tip_min": 30 * GWEI},
        {"base_fee": 0, "tip": 0, "balance": 0},
        {"base_fee": 0, "tip": 0, "pool_tip_min": GWEI},
        {"tip": 0, "block_tip_min": 10**6},
        {"pool_tip_min": 25 * GWEI},
    ],
    ids=str,
)
def test_fee_rules_of_other_chains(world: PushWorld, settings: dict) -> None:
    vars(world.chain).update(settings)
    assert not world.run(world.start(), 3, STUCK_S)
    assert world.dollars() == 3000


def test_optional_parts_of_the_rpc_api_may_be_missing(world: PushWorld) -> None:
    def send_legacy_only(send, raw: str) -> str:
        if raw.startswith("0x02"):
            raise RpcError("transaction type not supported")
        return send(raw)

    world.chain.fail("eth_maxPriorityFeePerGas", "the method does not exist/is not available")
    world.chain.overrides |= {
        "eth_getTransactionReceipt": lambda read, one: read(one) | {"effectiveGasPrice": None},
        "eth_sendRawTransaction": send_legacy_only,
    }
    pusher = world.start()
    assert not world.run(pusher, 2)
    assert (world.dollars(), pusher.sender.spent) == (3000, 99_000 * 11 * GWEI)


def test_price_lands_on_a_chain_that_was_idle_for_hours(world: PushWorld) -> None:
    world.now += 5 * 3600
    world.prove(3000)
    assert not world.run(world.start(), 2)
    assert world.dollars() == 3000


def test_pays_once_on_a_chain_whose_clock_is_hours_behind(world: PushWorld) -> None:
    world.now += 5 * 3600
    world.chain.now_s = lambda: world.now - 5 * 3600
    pusher = world.start()
    for _ in range(10):
        world.prove(3000)
        world.run(pusher, seconds=60)
    assert "clock" in pusher.status.problems["refused"]
    assert len(world.chain.list_mined(succeeded=False)) == 1


def test_two_pushers_do_not_send_the_same_update(world: PushWorld) -> None:
    world.chain.auto_mine = False
    world.run(world.start(1))
    world.run(world.start(2))
    assert len(world.chain.pool) == 1


def test_pusher_that_lost_a_race_lets_the_other_go_first(world: PushWorld) -> None:
    world.chain.auto_mine = world.chain.has_mempool = False
    pushers = world.start(1), world.start(2)
    for index in range(6):
        world.prove(3000 + 100 * index)
        for _ in range(3):
            for pusher in pushers:
                pusher.poll()
            world.chain.mine()
            world.now += 5
        assert world.dollars() == 3000 + 100 * index
    assert len(world.chain.list_mined(succeeded=False)) == 1


def test_standby_pusher_pays_only_when_the_primary_stops(world: PushWorld) -> None:
    primary = world.start(1)
    standby = world.start(2, standby_s=30)
    for index in range(6):
        world.prove(3000 + 100 * index)
        standby.poll()
        world.run(primary, 2, 10)
    assert {one.sender for one in world.chain.received} == {primary.wallet.address}
    world.prove(9000)
    assert not world.run(standby, 2, 30)
    assert world.dollars() == 9000


def test_submitting_old_prices_does_not_hold_off_a_standby_pusher(world: PushWorld) -> None:
    old = []
    for _ in range(3):
        old.append(world.prove(3000))
        world.now += 15
    world.prove(9000)
    standby = world.start(standby_s=30)
    for call in old:
        world.chain.submit(call)
        world.run(standby, seconds=15)
    assert world.dollars() == 9000


@pytest.mark.parametrize("base_fee", [None, 0, 7, 50 * GWEI])
def test_suggestion_above_the_limit_is_replaced_by_a_low_tip(world: PushWorld, base_fee) -> None:
    chain = world.chain
    chain.base_fee = base_fee
    chain.tip = 500 * GWEI
    chain.balance = 200_000 * ((base_fee or 0) + 4 * GWEI)
    assert (world.run(world.start(), 2), world.dollars()) == (set(), 3000)
    assert [0 < one.tip < 4 * GWEI for one in chain.received] == [True]


@pytest.mark.parametrize("base_fee", [None, 7, 20 * GWEI, 50 * GWEI, 95 * GWEI])
@pytest.mark.parametrize("excess", [0, 1])
def test_low_tip_rises_to_the_limit_and_is_reported_until_mined(world, base_fee, excess) -> None:
    chain = world.chain
    pusher = world.start(heartbeat_s=3600)
    chain.base_fee = base_fee
    chain.tip = 500 * GWEI
    chain.block_tip_min = FEE_MAX - (base_fee or 0) + excess
    for minute in range(11):
        is_waiting = minute > 0 and not world.dollars()
        world.prove(3000)
        assert ("stuck" in world.run(pusher, seconds=STUCK_S)) is is_waiting
    assert max(one.fee for one in chain.received) == FEE_MAX
    assert world.dollars() == (0 if excess else 3000)


def test_backend_that_is_one_block_behind_delays_no_update(world: PushWorld) -> None:
    def alternate(handle, *params: object) -> object:
        world.chain.lag ^= 1
        return handle(*params)

    world.chain.overrides["*"], pusher = alternate, world.start()
    for dollars in range(3000, 4000, 100):
        world.prove(dollars)
        world.chain.mine()
        assert (world.run(pusher, seconds=15), world.dollars()) == (set(), dollars)
