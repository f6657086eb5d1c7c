"""Reconciliation scheduling: coalescing, backoff, leadership, priority and worker slots."""

from __future__ import annotations

import asyncio

import pytest

from gossip_price_operator.cluster.applying import Memory
from gossip_price_operator.cluster.kube import KubeError
from gossip_price_operator.model.values import Outcome
from gossip_price_operator.reconcile.work_queue import (
    RECONCILE_TIMEOUT_S,
    SLOTS,
    ResyncIntervals,
    Slot,
    SlotPool,
    Workers,
)

INTERVALS = ResyncIntervals(settled_s=3_600, moving_s=3_600)
STEADY = Outcome(exists=True, is_settled=True)


class FakeReconciler:
    """A fake reconciler. Each call blocks on `go`, then returns or raises the next outcome."""

    def __init__(self, *outcomes: Outcome | KubeError) -> None:
        self.outcomes = list(outcomes)
        self.begun: asyncio.Queue[str] = asyncio.Queue()
        self.go = asyncio.Semaphore(0)

    async def reconcile(self, _namespace: str, name: str, _memory: Memory, _slot: Slot) -> Outcome:
        self.begun.put_nowait(name)
        await self.go.acquire()
        outcome = self.outcomes.pop(0) if self.outcomes else STEADY
        if isinstance(outcome, KubeError):
            raise outcome
        return outcome

    async def wait_begun(self) -> str:
        async with asyncio.timeout(10):
            return await self.begun.get()


async def test_marks_during_reconciliation_cause_one_more_run() -> None:
    reconciler = FakeReconciler()
    workers = Workers(reconciler.reconcile, INTERVALS, rng=lambda: 0)
    workers.start()
    workers.mark("a", "eth")
    await reconciler.wait_begun()
    for _ in range(100):
        workers.mark("a", "eth")
    reconciler.go.release()
    await reconciler.wait_begun()
    reconciler.go.release()
    await asyncio.sleep(0)
    assert reconciler.begun.empty()
    await workers.stop()


async def test_standby_reconciles_nothing_until_started() -> None:
    reconciler = FakeReconciler()
    workers = Workers(reconciler.reconcile, INTERVALS, rng=lambda: 0)
    for name in ("eth", "btc"):
        workers.mark("a", name)
    await asyncio.sleep(0)
    assert reconciler.begun.empty()
    workers.start()
    assert {await reconciler.wait_begun(), await reconciler.wait_begun()} == {"eth", "btc"}
    await workers.stop()


@pytest.mark.parametrize(("namespace", "expected"), [("a", {"eth"}), ("", {"eth", "btc"})])
async def test_mark_all_queues_the_networks_of_a_namespace(
    namespace: str, expected: set[str]
) -> None:
    reconciler = FakeReconciler()
    reconciler.go = asyncio.Semaphore(100)
    workers = Workers(reconciler.reconcile, INTERVALS, rng=lambda: 0)
    workers.start()
    for network in (("b", "btc"), ("a", "eth")):
        workers.mark(*network)
        await reconciler.wait_begun()
    workers.mark_all(namespace)
    assert {await reconciler.wait_begun() for _ in expected} == expected
    await workers.stop()


async def test_failed_reconciliation_is_retried() -> None:
    reconciler = FakeReconciler(KubeError("get", 500, "internal error"))
    workers = Workers(reconciler.reconcile, INTERVALS, rng=lambda: 0)
    workers.start()
    workers.mark("a", "eth")
    await reconciler.wait_begun()
    reconciler.go.release()
    assert await reconciler.wait_begun() == "eth"
    await workers.stop()


@pytest.mark.slow
async def test_change_event_ends_backoff() -> None:
    reconciler = FakeReconciler(*[KubeError("apply", 500, "no such field")] * 8)
    workers = Workers(reconciler.reconcile, INTERVALS, rng=lambda: 0)
    workers.start()
    workers.mark("a", "eth")
    for _ in range(4):  # raises the next backoff to 8 s
        await reconciler.wait_begun()
        reconciler.go.release()
        workers.mark("a", "eth")
    await reconciler.wait_begun()
    reconciler.go.release()
    await asyncio.sleep(0.3)
    workers.mark("a", "eth", is_change=False)
    await asyncio.sleep(0.3)
    assert reconciler.begun.empty()
    workers.mark("a", "eth")
    async with asyncio.timeout(2):
        await reconciler.wait_begun()
    await workers.stop()


async def test_deleted_network_can_be_recreated() -> None:
    reconciler = FakeReconciler(Outcome(exists=False))
    workers = Workers(reconciler.reconcile, INTERVALS, rng=lambda: 0)
    workers.start()
    workers.mark("a", "eth")
    await reconciler.wait_begun()
    reconciler.go.release()
    for _ in range(5):
        await asyncio.sleep(0)
    workers.mark("a", "eth")
    assert await reconciler.wait_begun() == "eth"
    await workers.stop()


async def test_stuck_reconciliation_fails_liveness() -> None:
    reconciler = FakeReconciler()
    workers = Workers(reconciler.reconcile, INTERVALS, rng=lambda: 0)
    workers.start()
    workers.mark("a", "eth")
    await reconciler.wait_begun()
    now_s = asyncio.get_running_loop().time()
    assert workers.find_stuck(now_s + RECONCILE_TIMEOUT_S) is None
    assert "a/eth" in (workers.find_stuck(now_s + 3 * RECONCILE_TIMEOUT_S) or "")
    await workers.stop()
    assert workers.find_stuck(now_s + 3 * RECONCILE_TIMEOUT_S) is None


async def test_changed_network_has_priority_over_initial_listing() -> None:
    reconciler = FakeReconciler()
    workers = Workers(reconciler.reconcile, INTERVALS, rng=lambda: 0)
    workers.start()
    known = [str(number) for number in range(SLOTS + 5)]
    for name in known:
        workers.mark("a", name, is_change=False)
    assert [await reconciler.wait_begun() for _ in range(SLOTS)] == known[:SLOTS]
    workers.mark("a", known[-1])  # a change event for a network that is already waiting
    reconciler.go.release()
    assert await reconciler.wait_begun() == known[-1]
    reconciler.go.release()
    assert await reconciler.wait_begun() == known[SLOTS]
    await workers.stop()


async def test_restart_begins_with_least_recently_reconciled_networks() -> None:
    reconciler = FakeReconciler()
    workers = Workers(reconciler.reconcile, INTERVALS, rng=lambda: 0)
    known = [str(number) for number in range(2 * SLOTS)]
    for name in known:
        workers.mark("a", name, is_change=False)
    workers.start()
    for _ in range(SLOTS):
        await reconciler.wait_begun()
        reconciler.go.release()
    await reconciler.wait_begun()  # one network of the second half starts but does not finish
    await workers.stop()
    reconciler.begun = asyncio.Queue()
    workers.start()
    assert [await reconciler.wait_begun() for _ in range(SLOTS)] == known[SLOTS:]
    await workers.stop()


def test_requeue_delay_grows_while_nothing_changes() -> None:
    workers = Workers(
        FakeReconciler().reconcile, ResyncIntervals(settled_s=60, moving_s=5), rng=lambda: 0
    )
    moving = Outcome(exists=True, is_settled=False)
    pauses_s = [workers._compute_pause(moving, idle_resyncs) for idle_resyncs in range(50)]
    assert pauses_s[:3] == [5, 7.5, 11.25]
    assert pauses_s[-1] == 60
    assert workers._compute_pause(Outcome(exists=True, recheck_s=3), 50) == 3


@pytest.mark.parametrize(("failures", "expected_s"), [(1, 0.5), (4, 4.0), (30, 60.0)])
def test_backoff_grows_to_a_limit(failures: int, expected_s: float) -> None:
    workers = Workers(FakeReconciler().reconcile, INTERVALS, rng=lambda: 0)
    error = KubeError("get", 500, "internal error")
    assert workers._compute_backoff(failures, error) == expected_s


def test_backoff_honours_retry_after() -> None:
    workers = Workers(FakeReconciler().reconcile, INTERVALS, rng=lambda: 0)
    assert workers._compute_backoff(1, KubeError("get", 429, "too many", retry_s=7)) == 7


# --- Worker slots ---


class Contenders:
    """Networks that queue for worker slots and hold them until the test releases them."""

    def __init__(self, *, count: int = 1, lent_max: int = 1) -> None:
        self.changed: set[tuple[str, str]] = set()
        self.slots = SlotPool(count, lent_max, self.changed.__contains__)
        self.order: list[str] = []
        self.go = asyncio.Semaphore(0)
        self.tasks: dict[str, asyncio.Task[None]] = {}

    async def enqueue(self, *names: str) -> None:
        for name in names:
            self.tasks[name] = asyncio.create_task(self._hold(name))
        await settle()

    async def _hold(self, name: str) -> None:
        async with self.slots.take(("a", name)):
            self.order.append(name)
            await self.go.acquire()

    async def release(self, count: int) -> None:
        for _ in range(count):
            self.go.release()
            await settle()


async def settle() -> None:
    """Run the event loop until all tasks are blocked."""
    for _ in range(10):
        await asyncio.sleep(0)


async def test_slots_are_granted_in_order_with_priority_for_changes() -> None:
    contenders = Contenders()
    await contenders.enqueue("1", "2", "3", "4")
    contenders.changed.add(("a", "4"))
    await contenders.release(4)
    assert contenders.order == ["1", "4", "2", "3"]


async def test_continuous_changes_do_not_starve_other_networks() -> None:
    contenders = Contenders()
    await contenders.enqueue("first", "old", *map(str, range(20)))
    contenders.changed |= {("a", str(number)) for number in range(20)}
    await contenders.release(9)
    assert "old" in contenders.order


async def test_lent_slot_is_reacquired_before_its_holder_continues() -> None:
    contenders = Contenders()
    response = asyncio.Event()
    done = []

    async def poll_nodes() -> None:
        async with contenders.slots.take(("a", "polling")) as slot:
            async with slot.lend():
                await response.wait()
            done.append(list(contenders.order))

    polling = asyncio.create_task(poll_nodes())
    await settle()
    await contenders.enqueue("other")
    assert contenders.order == ["other"]
    response.set()
    await settle()
    assert not done  # the other network holds the only slot
    await contenders.release(1)
    assert done == [["other"]]
    await polling


async def test_resuming_worker_has_priority_over_new_workers() -> None:
    contenders = Contenders()
    response = asyncio.Event()

    async def poll_nodes() -> None:
        async with contenders.slots.take(("a", "polling")) as slot:
            async with slot.lend():
                await response.wait()
            contenders.order.append("back")

    polling = asyncio.create_task(poll_nodes())
    await settle()
    await contenders.enqueue("1", "2", "3")
    contenders.changed |= {("a", "2"), ("a", "3")}
    response.set()
    await contenders.release(3)
    assert contenders.order[:2] == ["1", "back"]
    await polling


async def test_slot_is_kept_when_loan_limit_is_reached() -> None:
    contenders = Contenders(lent_max=0)

    async def poll_nodes() -> None:
        async with contenders.slots.take(("a", "polling")) as slot, slot.lend():
            await contenders.go.acquire()

    polling = asyncio.create_task(poll_nodes())
    await settle()
    await contenders.enqueue("other")
    assert contenders.order == []
    await contenders.release(1)
    assert contenders.order == ["other"]
    await contenders.release(1)
    await polling


async def test_cancellation_never_leaks_a_slot() -> None:
    contenders = Contenders()

    async def poll_nodes() -> None:
        async with contenders.slots.take(("a", "polling")) as slot, slot.lend():
            await asyncio.Event().wait()

    for steps in range(6):
        holder = asyncio.create_task(poll_nodes())
        for _ in range(steps):
            await asyncio.sleep(0)
        holder.cancel()
        await asyncio.gather(holder, return_exceptions=True)
    await contenders.enqueue("1", "2", "3")
    contenders.tasks["2"].cancel()
    contenders.go.release()  # release the slot just as the next waiter is cancelled
    await settle()
    assert contenders.order == ["1", "3"]
    await contenders.release(1)
    await contenders.enqueue("4")
    assert contenders.order == ["1", "3", "4"]
    await contenders.release(1)
