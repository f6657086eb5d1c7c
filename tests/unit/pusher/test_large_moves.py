"""The higher fee limit for large moves."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from gossip_price.evm.fees import GWEI
from gossip_price.evm.wallet import STUCK_S
from gossip_price.pusher.poll import Pusher
from support.evm.push_world import FEE_MAX, LARGE_FEE_MAX, PushWorld, name_pairs

PAIRS = name_pairs(2)
FALLEN = 2280  # 24% below 3000


@pytest.fixture
def world(make_world: Callable[..., PushWorld]) -> PushWorld:
    """A world whose contract has two prices of 3000, at a base fee of 200 gwei."""
    made = make_world(PAIRS)
    made.chain.submit(made.prove(3000))
    made.chain.base_fee = 200 * GWEI
    return made


def start(world: PushWorld, **policy: int) -> Pusher:
    return world.start(large_move_fee_max=LARGE_FEE_MAX, **policy)


def move(world: PushWorld, *dollars: int, seconds: int = 15) -> None:
    world.now += seconds
    world.prove(*dollars)


def read(world: PushWorld) -> list[int]:
    return [world.dollars(pair) for pair in PAIRS]


def test_24_percent_fall_at_200_gwei_needs_the_higher_limit(world: PushWorld) -> None:
    move(world, FALLEN)
    plain = world.start()
    assert (world.run(plain, 3), read(world)) == ({"fee_limit"}, [3000, 3000])
    assert plain.status.problems["fee_limit"].count("set --large-move-fee-max") == 1
    pusher = start(world)
    ((call, cost),) = pusher.plan()
    assert ("-24.00%" in call.why, cost) == (True, call.gas_limit * 401 * GWEI)
    assert (world.run(pusher), read(world)) == (set(), [FALLEN, FALLEN])


@pytest.mark.parametrize(
    ("dollars", "policy", "is_sent"),
    [
        (3000, {}, False),
        (2851, {}, False),
        (2850, {}, True),
        (3150, {}, True),
        (2970, {"large_move_bp": 100}, True),
        (2800, {"deviation_bp": 1000}, False),
    ],
)
def test_only_a_large_move_pays_more(
    world: PushWorld, dollars: int, policy: dict[str, int], is_sent: bool
) -> None:
    move(world, dollars, seconds=600)
    assert world.run(start(world, **policy)) == (set() if is_sent else {"fee_limit"})
    assert bool(world.chain.received) is is_sent


def test_first_price_is_not_a_large_move(make_world: Callable[..., PushWorld]) -> None:
    world = make_world()
    world.prove(3000)
    world.chain.base_fee, pusher = 200 * GWEI, world.start()
    assert world.run(start(world)) == world.run(pusher) == {"fee_limit"}
    assert "large" not in pusher.status.problems["fee_limit"]


@pytest.mark.parametrize(
    ("gwei", "problems", "other"), [(200, {"fee_limit"}, 3000), (95, set(), 3030)]
)
def test_ordinary_updates_join_a_large_move_only_at_the_normal_limit(
    world: PushWorld, gwei: int, problems: set[str], other: int
) -> None:
    world.chain.base_fee = gwei * GWEI
    move(world, 3030, FALLEN)
    assert (world.run(start(world)), read(world)) == (problems, [other, FALLEN])
    assert (world.chain.received[0].fee > FEE_MAX) is (gwei == 200)


def test_higher_limit_is_a_limit_too(world: PushWorld) -> None:
    world.chain.base_fee, pusher = LARGE_FEE_MAX, start(world)
    move(world, 3030, FALLEN)
    assert (world.run(pusher), world.chain.received) == ({"fee_limit"}, [])
    assert "limit of 1000; raise --large-move-fee-max" in pusher.status.problems["fee_limit"]


@pytest.mark.parametrize("waited_s", [0, STUCK_S], ids=["pending", "paused"])
def test_large_move_replaces_a_transaction_at_the_normal_limit_at_once(
    world: PushWorld, waited_s: int
) -> None:
    chain = world.chain
    pusher = start(world)
    chain.auto_mine = False
    chain.base_fee = 95 * GWEI
    move(world, 3030)
    world.run(pusher)
    assert ("fee_limit" in world.run(pusher, seconds=waited_s)) is bool(waited_s)
    chain.base_fee = 200 * GWEI
    move(world, FALLEN)
    world.run(pusher, 5, 1)
    assert len({one.hash for one in chain.received if one.fee > FEE_MAX}) == 1
    chain.mine()
    assert read(world) == [FALLEN, FALLEN]


def test_large_move_waits_for_the_receipt_of_a_mined_transaction(world: PushWorld) -> None:
    chain = world.chain
    pusher = start(world)
    chain.base_fee = 95 * GWEI
    move(world, 3030)
    world.run(pusher)
    chain.base_fee, chain.overrides["eth_getTransactionReceipt"] = 200 * GWEI, lambda *_: None
    move(world, FALLEN)
    world.run(pusher)
    chain.overrides.clear()
    world.run(pusher, 2)
    assert (read(world), pusher.sender.outcomes["succeeded"]) == ([FALLEN, FALLEN], 2)


def test_pool_that_refuses_the_normal_limit_is_offered_more(world: PushWorld) -> None:
    world.chain.base_fee = 10 * GWEI
    world.chain.pool_tip_min = 150 * GWEI
    move(world, FALLEN)
    assert (world.run(start(world), 2), read(world)) == (set(), [FALLEN, FALLEN])


def test_pool_that_refuses_both_limits_is_not_flooded(world: PushWorld) -> None:
    world.chain.pool_tip_min, pusher = 2 * LARGE_FEE_MAX, start(world)
    move(world, FALLEN)
    world.run(pusher)
    offers = len(world.chain.received)
    assert (world.run(pusher, 3), len(world.chain.received)) == ({"fee_limit"}, offers)
    assert "raise --large-move-fee-max" in pusher.status.problems["fee_limit"]


@pytest.mark.parametrize(("dollars", "is_repeated"), [(FALLEN, True), (2970, False)])
def test_dropped_transaction_is_repeated_only_while_the_move_lasts(
    world: PushWorld, dollars: int, is_repeated: bool
) -> None:
    chain = world.chain
    pusher = start(world)
    chain.auto_mine = False
    move(world, FALLEN)
    world.run(pusher)
    chain.pool.clear()
    move(world, dollars)
    world.run(pusher)
    assert bool(chain.pool) is is_repeated
    world.run(pusher, seconds=STUCK_S)
    assert bool(chain.pool) is is_repeated


@pytest.mark.parametrize(
    ("starts_in_s", "dollars", "mined"), [(0, FALLEN, 2), (0, 3030, 0), (600, FALLEN, 1)]
)
def test_handover_pays_more_only_if_a_large_move_needs_it(
    world: PushWorld, starts_in_s: int, dollars: int, mined: int
) -> None:
    world.hand_over(starts_in_s)
    move(world, dollars, seconds=30)
    world.run(start(world), 3)
    assert len(world.chain.list_mined(succeeded=True)) == mined
    assert read(world) == [FALLEN if mined else 3000] * 2


def test_wallet_that_cannot_pay_the_higher_limit_is_reported_early(world: PushWorld) -> None:
    world.chain.balance = 30_000 * LARGE_FEE_MAX
    plain = world.start()
    pusher = start(world)
    assert world.run(plain) == world.run(pusher) == set()
    assert (set(plain.status.warnings), set(pusher.status.warnings)) == (set(), {"low_balance"})


def test_large_move_pays_a_suggested_tip_that_only_its_limit_permits(world: PushWorld) -> None:
    chain = world.chain
    pusher = start(world)
    chain.base_fee = 7
    chain.tip = 500 * GWEI
    chain.block_tip_min = 500 * GWEI
    move(world, 3030)
    world.run(pusher)
    move(world, 3030, FALLEN)
    world.run(pusher)
    assert read(world) == [3000, FALLEN]


def test_low_tip_of_a_large_move_rises_each_minute_beyond_the_normal_limit(world) -> None:
    chain = world.chain
    pusher = start(world)
    chain.base_fee = 7
    chain.tip = 2 * LARGE_FEE_MAX
    chain.block_tip_min = 150 * GWEI
    move(world, FALLEN)
    world.run(pusher, 10, 1)
    assert len({one.hash for one in chain.received}) == 1
    world.run(pusher, 4, STUCK_S)
    assert pusher.status.problems["stuck"].endswith("raise --large-move-fee-max")
    assert read(world) == [FALLEN, FALLEN]
