"""Reconciliation queue with per-network scheduling and a concurrency limit.

Each network has one worker, which runs when the network is marked dirty, when its retry backoff
ends, or when a resync is due. A change event cuts the backoff short, since it may have fixed the
failure. Any number of marks during a reconciliation cause exactly one more.
"""

from __future__ import annotations

import asyncio
import logging
import random
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import Final, Protocol

from gossip_price_operator.cluster.applying import Memory
from gossip_price_operator.cluster.kube import ConflictError, KubeError
from gossip_price_operator.model.values import Outcome

log = logging.getLogger(__name__)


# --- Worker slots ---

# Slots limit concurrency, so that peak memory and concurrent API requests do not grow with the
# number of networks. Networks with a change event have priority. A worker lends its slot to others
# while it waits for nodes to respond.

Network = tuple[str, str]
"""A network's namespace and name."""

_Waiters = list[tuple[Network, asyncio.Future[None]]]

#: Every Nth slot goes to the longest-waiting network regardless of priority, to avoid starvation.
_FAIR_EVERY: Final = 8


class SlotPool:
    """A priority semaphore with `count` worker slots, of which holders may lend `lent_max`.

    `has_changed` gives a network priority. It is evaluated whenever a slot becomes free, because a
    change event may arrive while the network is waiting.
    """

    def __init__(self, count: int, lent_max: int, has_changed: Callable[[Network], bool]) -> None:
        self._free = count
        self._lendable = lent_max
        self._has_changed = has_changed
        self._waiting: _Waiters = []
        self._returning: _Waiters = []
        self._given = 0

    @asynccontextmanager
    async def take(self, network: Network) -> AsyncIterator[Slot]:
        """Wait for a slot and hold it for the duration of the context."""
        slot = Slot(self, network)
        await slot.acquire()
        try:
            yield slot
        finally:
            slot.release()

    async def acquire(self, network: Network, *, is_resuming: bool = False) -> None:
        """Wait for a slot. Workers resuming after a loan go first, as they already hold memory."""
        if self._free:
            self._free -= 1
            return
        given: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        waiters = self._returning if is_resuming else self._waiting
        waiters.append((network, given))
        try:
            await given
        except asyncio.CancelledError:
            if (network, given) in waiters:
                waiters.remove((network, given))
            elif not given.cancelled():
                self.release()  # the slot was granted just as the task was cancelled
            raise

    def release(self) -> None:
        """Pass a slot to the next waiter, or free it if none is waiting."""
        self._given += 1
        waiters = next(
            (waiters for waiters in (self._returning, self._waiting) if _drop_cancelled(waiters)),
            None,
        )
        if waiters is None:
            self._free += 1
            return
        chosen = waiters[0]
        if self._given % _FAIR_EVERY:
            chosen = next((entry for entry in waiters if self._has_changed(entry[0])), chosen)
        waiters.remove(chosen)
        chosen[1].set_result(None)

    def try_lend(self) -> bool:
        """Reserve a loan, and return False if `lent_max` slots are already lent."""
        if not self._lendable:
            return False
        self._lendable -= 1
        return True

    def end_lending(self) -> None:
        """Release a loan reserved by `try_lend`."""
        self._lendable += 1


class Slot:
    """One worker's handle on a slot."""

    def __init__(self, slots: SlotPool, network: Network) -> None:
        self._slots = slots
        self._network = network
        self._is_held = False

    async def acquire(self, *, is_resuming: bool = False) -> None:
        """Wait until the slot is granted."""
        await self._slots.acquire(self._network, is_resuming=is_resuming)
        self._is_held = True

    def release(self) -> None:
        """Release the slot if it is held."""
        if self._is_held:
            self._is_held = False
            self._slots.release()

    @asynccontextmanager
    async def lend(self) -> AsyncIterator[None]:
        """Release the slot during the context and reacquire it afterwards.

        The slot stays held if the limit of lent slots has been reached.
        """
        if not self._slots.try_lend():
            yield
            return
        self.release()
        try:
            yield
            await self.acquire(is_resuming=True)
        finally:
            self._slots.end_lending()


def _drop_cancelled(waiters: _Waiters) -> _Waiters:
    """Remove cancelled waiters from the queue in place, and return the queue."""
    waiters[:] = [entry for entry in waiters if not entry[1].done()]
    return waiters


# --- Workers ---

#: Timeout of one reconciliation, including API and node requests. It is retried afterwards.
RECONCILE_TIMEOUT_S: Final = 120.0
#: Maximum concurrent reconciliations. Each holds a network's objects, about 0.5 MB.
SLOTS: Final = 4
#: Maximum reconciliations waiting for nodes without a slot. One failed Kubernetes node can affect
#: many networks.
LENT_MAX: Final = 16
#: Debounce delay. Events arrive in bursts: one Deployment update produces about three.
DEBOUNCE_S: Final = 0.1
BACKOFF_FIRST_S: Final = 0.5
BACKOFF_MAX_S: Final = 60.0
_JITTER: Final = 0.2
#: Growth factor of the requeue delay while a progressing network has no change events.
_REQUEUE_GROWTH: Final = 1.5

Reconcile = Callable[[str, str, Memory, Slot], Awaitable[Outcome]]


@dataclass(frozen=True)
class _Marks:
    """A network's queue flags: `dirty` requests a reconciliation, `changed` gives it priority."""

    dirty: asyncio.Event = field(default_factory=asyncio.Event)
    changed: asyncio.Event = field(default_factory=asyncio.Event)


class Watcher(Protocol):
    """Receives the result of each reconciliation. Its methods must not block or raise."""

    def count_reconciliation(
        self, namespace: str, name: str, seconds: float, outcome: Outcome
    ) -> None:
        """Record a completed reconciliation and its duration."""

    def count_error(self, namespace: str, name: str) -> None:
        """Record a failed reconciliation."""


@dataclass(frozen=True)
class ResyncIntervals:
    """Resync intervals: `settled_s` in steady state and `moving_s` while progressing.

    `moving_s` grows by half after each resync without a change event, up to `settled_s`.
    """

    settled_s: float = 60.0
    moving_s: float = 5.0


class Workers:
    """Runs one reconciliation worker per known network while this replica is the leader."""

    def __init__(
        self,
        reconcile: Reconcile,
        intervals: ResyncIntervals,
        rng: Callable[[], float] = random.random,
        watcher: Watcher | None = None,
    ) -> None:
        self._reconcile = reconcile
        self._intervals = intervals
        self._watcher = watcher
        self._rng = rng
        #: All known networks, least recently reconciled first.
        self._marks: dict[Network, _Marks] = {}
        self._slots = SlotPool(
            SLOTS, LENT_MAX, lambda network: self._marks[network].changed.is_set()
        )
        self._tasks: dict[Network, asyncio.Task[None]] = {}
        self._is_active = False
        #: Event loop time at which each running reconciliation started, for the liveness probe.
        self._started_s: dict[Network, float] = {}

    def mark(self, namespace: str, name: str, *, is_change: bool = True) -> None:
        """Queue a network for reconciliation, which runs once this replica is the leader.

        `is_change` marks a change event, which has priority over an object's initial listing.
        """
        network = (namespace, name)
        marks = self._marks.setdefault(network, _Marks())
        marks.dirty.set()
        if is_change:
            marks.changed.set()
        if self._is_active and network not in self._tasks:
            self._tasks[network] = asyncio.create_task(self._work(network), name=f"{network}")

    def mark_all(self, namespace: str) -> None:
        """Queue every known network in `namespace`, or in all namespaces if it is empty."""
        for network in self._marks:
            if namespace in ("", network[0]):
                self.mark(*network)

    def start(self) -> None:
        """Start reconciling all known networks, least recently reconciled first.

        This order prevents starvation if leadership is repeatedly lost before a full pass.
        """
        self._is_active = True
        for namespace, name in list(self._marks):
            self.mark(namespace, name, is_change=False)

    async def stop(self) -> None:
        """Cancel all workers immediately. Known networks are kept for the next `start`."""
        self._is_active = False
        tasks = list(self._tasks.values())
        self._tasks.clear()
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        self._started_s.clear()

    def find_stuck(self, now_s: float) -> str | None:
        """Describe a reconciliation that has run for twice its timeout, or return None."""
        for network, started_s in self._started_s.items():
            if now_s - started_s > 2 * RECONCILE_TIMEOUT_S:
                return f"{'/'.join(network)}: reconciliation stuck for {now_s - started_s:.0f} s"
        return None

    async def _work(self, network: Network) -> None:
        memory = Memory()
        failures = 0
        idle_resyncs = 0
        marks = self._marks[network]
        while True:
            try:
                outcome = await self._reconcile_once(network, memory)
            except Exception as error:  # noqa: BLE001 - logged; must not affect other networks
                failures += 1
                self._move_to_end(network)
                if self._watcher is not None:
                    self._watcher.count_error(*network)
                await self._back_off(network, failures, error)
                continue
            failures = 0
            self._move_to_end(network)
            if not outcome.exists:
                if marks.dirty.is_set():
                    continue
                del self._marks[network], self._tasks[network]
                return
            if await _wait_for(marks.dirty, self._compute_pause(outcome, idle_resyncs)):
                idle_resyncs = 0
                await asyncio.sleep(DEBOUNCE_S)
            else:
                idle_resyncs += 1

    async def _back_off(self, network: Network, failures: int, error: Exception) -> None:
        """Log a failed reconciliation and wait for the backoff or an earlier change event."""
        known = error if isinstance(error, KubeError) else None
        pause_s = self._compute_backoff(failures, known)
        extra = {"network": "/".join(network)}
        if known is None:
            log.error("reconcile failed; retrying in %.1f s", pause_s, extra=extra, exc_info=error)
        else:
            log.warning("reconcile failed; retrying in %.1f s: %s", pause_s, error, extra=extra)
        # Always wait for Retry-After or a minimum delay, so that events cannot cause a hot loop.
        retry_after_s = None if known is None else known.retry_s
        least_s = min(pause_s, BACKOFF_FIRST_S if retry_after_s is None else retry_after_s)
        await asyncio.sleep(least_s)
        await _wait_for(self._marks[network].changed, pause_s - least_s)

    async def _reconcile_once(self, network: Network, memory: Memory) -> Outcome:
        async with self._slots.take(network) as slot:
            marks = self._marks[network]
            marks.dirty.clear()
            begun_s = self._started_s[network] = asyncio.get_running_loop().time()
            try:
                async with asyncio.timeout(RECONCILE_TIMEOUT_S):
                    outcome = await self._reconcile(*network, memory, slot)
            except TimeoutError as error:
                raise KubeError("/".join(network), 0, "reconciliation timed out") from error
            finally:
                self._started_s.pop(network, None)
                if not marks.dirty.is_set():
                    marks.changed.clear()
            if self._watcher is not None:
                seconds = asyncio.get_running_loop().time() - begun_s
                self._watcher.count_reconciliation(*network, seconds, outcome)
            return outcome

    def _move_to_end(self, network: Network) -> None:
        """Move the network to the end of the order that `start` uses."""
        self._marks[network] = self._marks.pop(network)

    def _compute_pause(self, outcome: Outcome, idle_resyncs: int) -> float:
        usual_s = self._intervals.settled_s
        if not outcome.is_settled:
            usual_s = min(
                usual_s, self._intervals.moving_s * _REQUEUE_GROWTH ** min(idle_resyncs, 20)
            )
        pause_s = min(usual_s, outcome.recheck_s if outcome.recheck_s is not None else usual_s)
        return max(DEBOUNCE_S, pause_s) * (1 + _JITTER * self._rng())

    def _compute_backoff(self, failures: int, error: KubeError | None) -> float:
        if isinstance(error, ConflictError) and failures == 1:
            return DEBOUNCE_S
        pause_s = min(BACKOFF_MAX_S, BACKOFF_FIRST_S * 2.0 ** min(failures - 1, 10))
        retry_after_s = error.retry_s if error is not None and error.retry_s is not None else 0.0
        return max(pause_s, retry_after_s) * (1 + _JITTER * self._rng())


async def _wait_for(event: asyncio.Event, seconds: float) -> bool:
    """Wait up to `seconds` for an event, and return whether it was set."""
    try:
        async with asyncio.timeout(seconds):
            return await event.wait()
    except TimeoutError:
        return False
