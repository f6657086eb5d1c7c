"""When a pusher with spare RPC endpoints switches, what it forgets, and what it reports."""

from __future__ import annotations

import logging
import math
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing

import pytest

from gossip_price.pusher.alerts import find_alerts
from gossip_price.pusher.poll import Pusher
from support.evm.evm_chain import RevertedError
from support.evm.evm_rpc import GWEI
from support.evm.push_world import FEE_MAX, name_pairs
from support.evm.spare_world import LOUD_FAULTS, SECRET, SEND, ModelEndpoint, SpareWorld

Start = Callable[..., tuple[SpareWorld, Pusher]]


@pytest.fixture
def start() -> Iterator[Start]:
    """Returns a world and its pusher, whose first update is mined."""
    with ExitStack() as stack:

        def make(*given: object, **named: object) -> tuple[SpareWorld, Pusher]:
            world = stack.enter_context(closing(SpareWorld(*given, **named)))
            pusher = world.add_pusher()
            assert world.move() < 30
            world.play(15)
            return world, pusher

        yield make


def describe(pusher: Pusher) -> str:
    return pusher.status.warnings.get("rpc_failing", "")


def lag_behind(world: SpareWorld, endpoint: ModelEndpoint, lag_s: int) -> None:
    """Let an endpoint get each block `lag_s` late."""
    chain = world.chain

    def respond(method: str, params: list) -> dict:
        chain.lag = sum(block.time > world.now - lag_s for block in chain.blocks[1:])
        try:
            return chain.make_request(method, params)
        finally:
            chain.lag = 0

    endpoint._respond = respond


def find_active(world: SpareWorld) -> int:
    """Return the index of the only endpoint that polls use in the next 35 s."""
    for endpoint in world.endpoints:
        endpoint.polled.clear()
    world.play(35)
    (index,) = (at for at, endpoint in enumerate(world.endpoints) if endpoint.polled)
    return index


def intercept(endpoint: ModelEndpoint, method: str, respond: Callable[..., dict | None]) -> None:
    """Let `respond` answer one endpoint's requests of a method, unless it returns None."""
    forward = endpoint.make_request
    endpoint.make_request = lambda name, params: (
        (name == method and respond(*params)) or forward(name, params)
    )


@pytest.mark.parametrize("fault", LOUD_FAULTS)
def test_spare_takes_over_at_once_and_the_failure_is_named_by_position(
    start: Start, fault: str, caplog
) -> None:
    caplog.set_level(logging.INFO)
    world, pusher = start()
    first, spare = world.endpoints
    first.fail(fault)
    assert world.move() <= {"hangs": 15, "slow": 23}.get(fault, 5)
    assert spare.polled[0] == "eth_chainId"
    assert pusher.status.problems == {}
    assert find_alerts(pusher, pusher.status)["rpc_failing"].startswith("endpoint 1 fail")
    logged = str([vars(record) for record in caplog.records])
    assert "using endpoint 2, because endpoint 1 failed" in logged
    assert "no_answer" not in logged
    assert SECRET not in logged
    assert "example" not in logged


def test_returns_to_the_first_endpoint_once_it_has_worked_for_a_minute(start: Start) -> None:
    world, pusher = start()
    world.endpoints[0].fail("down")
    world.move()
    world.play(600)
    world.endpoints[0].fail("")
    assert find_active(world) == 1
    assert 30 <= world.play(120, lambda: not describe(pusher)) < math.inf
    assert find_active(world) == 0


@pytest.mark.parametrize("block_s", [0, 2])
def test_does_not_return_to_a_frozen_endpoint(start: Start, block_s: int) -> None:
    world, pusher = start(2, block_s)
    first = world.endpoints[0]
    first.fail("frozen")
    world.move()
    assert world.move() <= 45
    first.polled.clear()
    world.play(600)
    assert first.polled == []
    assert "endpoint 1 fails (it lacks block" in describe(pusher)


def test_idle_pusher_leaves_a_frozen_endpoint(start: Start) -> None:
    world, _ = start(2, 2)
    world.endpoints[0].fail("frozen")
    world.play(100)
    assert find_active(world) == 1


def test_lagging_endpoint_is_left_for_the_one_that_has_the_block(start: Start) -> None:
    world, _ = start(3, 2)
    for endpoint in world.endpoints[:2]:
        endpoint.fail("frozen")
    world.play(100)
    assert world.endpoints[1].polled == []
    assert find_active(world) == 2


def test_endpoint_that_is_a_few_seconds_behind_does_not_lag(start: Start) -> None:
    world, pusher = start(2, 2)
    first = world.endpoints[0]
    behind = {"latest": lambda: hex(len(world.chain.blocks) - 4)}
    respond = lambda tag, full: world.chain.make_request(  # noqa: E731
        "eth_getBlockByNumber", [behind.get(tag, lambda: tag)(), full]
    )
    intercept(first, "eth_getBlockByNumber", respond)
    world.chain.block_tip_min = 2 * FEE_MAX
    world.move(200)
    assert (world.endpoints[1].polled, describe(pusher)) == ([], "")


def test_idle_chain_and_low_fee_cause_no_switch(start: Start) -> None:
    world, pusher = start()
    world.play(600)
    world.chain.auto_mine = False
    world.move(200)
    assert "stuck" in pusher.status.problems
    assert (world.endpoints[1].polled, describe(pusher)) == ([], "")


@pytest.mark.parametrize("cause", ["revert", "fees", "funds"])
def test_what_is_not_the_endpoints_fault_causes_no_switch(start: Start, cause: str) -> None:
    def revert(*_: object) -> None:
        raise RevertedError("NoPrice")

    world, pusher = start()
    if cause == "revert":
        world.chain.overrides["eth_estimateGas"] = revert
    elif cause == "fees":
        world.chain.base_fee = 2 * FEE_MAX
    else:
        world.chain.balance = 0
    world.move(60)
    assert pusher.status.problems
    assert (world.endpoints[1].polled, describe(pusher)) == ([], "")


def test_waiting_transaction_goes_to_every_endpoint_and_keeps_its_age(start: Start) -> None:
    world, pusher = start(3)
    first, *spares = world.endpoints
    world.chain.auto_mine = False
    world.move(5)
    sent = pusher.wallet.sent
    assert world.play(30, lambda: bool(spares[0].sent)) < math.inf
    assert 15 <= world.now - sent.sent_at <= 18
    assert [spare.sent for spare in spares] == 2 * [first.sent[-1:]]
    assert [spare.polled for spare in spares] == [[], []]
    first.fail("down")
    world.play(60, lambda: pusher.wallet.sent is not sent)
    assert 60 <= world.now - sent.sent_at <= 62


def test_transaction_that_is_no_longer_wanted_is_not_shared(start: Start) -> None:
    world, _ = start()
    world.endpoints[0].fail("drops")
    price = world.price
    world.move(6)
    world.price = price
    world.prove(price)
    world.play(100)
    assert world.endpoints[1].sent == []


def test_transaction_is_not_shared_with_another_chain(start: Start) -> None:
    world, _ = start()
    world.endpoints[0].fail("drops")
    world.endpoints[1].fail("other_chain")
    world.move(50)
    assert world.endpoints[1].sent == []


@pytest.mark.parametrize("fault", ["expired", "other_chain", "frozen"])
def test_spare_is_checked_hourly(start: Start, fault: str) -> None:
    world, pusher = start(2, 12)
    spare = world.endpoints[1]
    assert spare.checked == ["eth_chainId", "eth_getBlockByNumber"]
    spare.fail(fault)
    assert 3500 < world.play(3700, lambda: bool(describe(pusher))) < math.inf
    assert describe(pusher).startswith("endpoint 2 fails")
    assert SECRET not in describe(pusher)
    assert (pusher.status.problems, spare.polled) == ({}, [])


def test_working_spares_change_no_request_to_the_first_endpoint() -> None:
    requests = []
    for count in (1, 4):
        with closing(SpareWorld(count, 2)) as world:
            world.add_pusher()
            for _ in range(3):
                world.move()
                world.play(100)
            requests.append(world.endpoints[0].polled + world.endpoints[0].checked)
    assert requests[0] == requests[1]


@pytest.mark.parametrize("extra_blocks", [0, 50])
def test_height_of_another_branch_causes_only_a_warning(start: Start, extra_blocks: int) -> None:
    world, pusher = start()
    spare = world.endpoints[1]
    branch = spare.fork()
    for _ in range(extra_blocks):
        branch.mine()
    for _ in range(3):
        world.move()
        world.play(100)
    assert describe(pusher).startswith("endpoint 2 is on another branch than endpoint 1")
    assert (spare.polled, spare.sent) == ([], [])


@pytest.mark.parametrize("extra_blocks", [0, 50])
def test_branch_without_blocks_is_left_while_a_transaction_waits(
    start: Start, extra_blocks: int
) -> None:
    world, _ = start(2, 2)
    first = world.endpoints[0]
    branch = first.fork()
    for _ in range(extra_blocks):
        branch.mine()
    world.play(40)
    assert find_active(world) == 0
    world.move()
    assert world.move() <= 90
    first.polled.clear()
    world.play(300)
    assert first.polled == []


def test_one_failure_does_not_leave_the_pusher_on_a_fork(start: Start) -> None:
    world, _ = start()
    first, spare = world.endpoints
    spare.fork()
    first.fail("down")
    world.move(10)
    first.fail("")
    assert world.move() <= 120


def test_spare_on_the_same_branch_is_preferred(start: Start) -> None:
    world, _ = start(3)
    world.endpoints[1].fork()
    world.move()
    world.play(70)
    world.endpoints[0].fail("down")
    assert world.move() <= 5
    assert find_active(world) == 2


def test_lagging_endpoint_stays_in_use_if_the_other_has_failed(start: Start) -> None:
    world, pusher = start(2, 2)
    first, spare = world.endpoints
    first.fail("frozen")
    spare.checked.clear()
    world.play(100, lambda: bool(spare.checked))
    spare.fail("down")
    world.play(100)
    assert "rpc_unavailable" not in pusher.status.problems
    assert find_active(world) == 0


@pytest.mark.parametrize("fault", ["hangs", "rate_limited", "refuses_estimates"])
@pytest.mark.parametrize("index", range(4))
def test_any_endpoint_that_recovers_ends_an_outage(start: Start, fault: str, index: int) -> None:
    world, pusher = start(4)
    for endpoint in world.endpoints:
        endpoint.fail(fault)
    world.move(400)
    assert pusher.status.problems
    assert sum(len(endpoint.polled) for endpoint in world.endpoints) < 3 * 400
    world.endpoints[index].fail("")
    assert world.move() <= 60


def test_poll_may_be_slow_if_no_other_endpoint_works(start: Start) -> None:
    world, _ = start()
    for endpoint in world.endpoints:
        endpoint.fail("slow")
    assert world.move() < math.inf


def test_switch_forgets_legacy_mode_and_fees(start: Start) -> None:
    world, _ = start()
    first, spare = world.endpoints
    refusal = {"error": {"message": "transaction type not supported"}}
    intercept(first, SEND, lambda raw: refusal if raw.startswith("0x02") else None)
    world.move()
    assert not first.sent[-1].startswith("0x02")
    world.play(5)
    first.fail("down")
    world.move()
    assert spare.sent[-1].startswith("0x02")
    assert world.chain.received[-1].tip == GWEI


def test_switch_forgets_a_size_limit(start: Start) -> None:
    world, _ = start(pairs=name_pairs(8))
    intercept(world.endpoints[0], SEND, lambda _: {"error": {"message": "oversized data"}})
    assert world.move() <= 5
    assert len(world.chain.list_mined(succeeded=True)) == 2


def test_size_limit_of_the_whole_chain_is_still_found(start: Start) -> None:
    world, _ = start(pairs=name_pairs(64))
    world.chain.bytes_max = 2500
    assert world.move() < math.inf


def test_fee_cap_of_one_endpoint_causes_a_switch(start: Start) -> None:
    world, _ = start()
    refusal = {"error": {"message": "tx fee exceeds the configured cap"}}
    intercept(world.endpoints[0], SEND, lambda _: refusal)
    assert world.move() <= 5


def test_stale_state_causes_a_switch(start: Start) -> None:
    world, pusher = start()
    block = hex(len(world.chain.blocks) - 1)
    stale = lambda call, _: world.chain.make_request("eth_call", [call, block])  # noqa: E731
    intercept(world.endpoints[0], "eth_call", stale)
    world.move()
    world.play(40)
    assert "it shows the state before a mined transaction" in describe(pusher)
    assert len(world.chain.received) == 2


def test_unacknowledged_transaction_moves_on_until_an_endpoint_takes_it(start: Start) -> None:
    world, _ = start(3)
    for endpoint in world.endpoints[:2]:
        intercept(endpoint, SEND, lambda _: {"error": {"message": "service unavailable"}})
    assert world.move() <= 5


def test_branch_without_blocks_stays_in_use_if_the_other_has_failed(start: Start) -> None:
    world, pusher = start(2, 2)
    first, spare = world.endpoints
    first.fork()
    world.move(25)
    spare.fail("down")
    world.play(100)
    assert set(pusher.status.problems) == {"stuck"}


def test_branches_are_compared_again_after_a_switch(start: Start) -> None:
    world, pusher = start(3, 2)
    world.endpoints[2].fork()
    world.endpoints[0].fail("down")
    world.move()
    world.play(10)
    assert "endpoint 3 is on another branch than endpoint 2" in describe(pusher)


def test_old_block_that_a_switch_reveals_says_nothing_about_the_chains_clock(start: Start) -> None:
    world, _ = start()
    first, spare = world.endpoints
    first.fail("frozen")
    spare.fail("down")
    world.chain.mine()
    world.now += 7200
    world.play(40)
    spare.fail("")
    world.play(100)
    assert world.move() <= 5


def test_pusher_that_polls_rarely_does_not_return_to_a_lagging_endpoint(
    start: Start, caplog
) -> None:
    caplog.set_level(logging.INFO)
    world, pusher = start(2, 12)
    for loop in world._next_polls:
        loop._every_s = 60
    world.play(200)
    lag_behind(world, world.endpoints[0], 100)
    world.play(900)
    assert caplog.messages.count("switched") == 1
    assert describe(pusher).startswith("endpoint 1 fail")


@pytest.mark.parametrize(("block_s", "lag_s"), [(2, 20), (2, 28), (12, 24)])
def test_pusher_does_not_return_to_an_endpoint_that_stays_equally_far_behind(
    start: Start, caplog, block_s: int, lag_s: int
) -> None:
    caplog.set_level(logging.INFO)
    world, pusher = start(2, block_s)
    lag_behind(world, world.endpoints[0], lag_s)
    world.play(100)
    world.move()
    world.play(600)
    assert caplog.messages.count("switched") == 1
    assert describe(pusher).startswith("endpoint 1 fail")
