"""Runs trio, which py-libp2p needs, as a guest of the asyncio event loop.

Both run on one thread, so either side may call the other's synchronous functions without a lock.
The CPU time of each trio task is charged to the group that started it, normally a connection.
"""

from __future__ import annotations

import asyncio
import time
from collections import deque
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from typing import Any, Final

import trio

from gossip_price.adapters.libp2p.limits import PAUSE_MAX_S
from gossip_price.adapters.rate_limiter import LeakyBucket

#: trio takes many short steps. It may take them for this long before asyncio runs again.
TIME_SLICE_S: Final = 0.002

_GROUP: Final[ContextVar[Tasks | None]] = ContextVar("group", default=None)


class Guest(trio.abc.Instrument):
    """A thread's single trio run. It starts with its first user and ends with its last."""

    def __init__(self) -> None:
        self._users = 0
        self._steps: deque[Callable[[], object]] = deque()
        self._ended: asyncio.Future[Any] | None = None
        self._charged_s = 0.0  # the thread's CPU time when the last task step ended

    async def enter(self) -> None:
        """Start trio unless it is running. Each call needs a matching `leave`."""
        while not self._users and self._ended is not None and not self._ended.done():
            await asyncio.shield(self._ended)
        self._users += 1
        if self._users == 1:
            loop = self._loop = asyncio.get_running_loop()
            self._ready = asyncio.Event()
            self._ended = loop.create_future()
            trio.lowlevel.start_guest_run(
                self._run,
                run_sync_soon_threadsafe=self._schedule_from_thread,
                run_sync_soon_not_threadsafe=self._schedule,
                done_callback=self._ended.set_result,
                host_uses_signal_set_wakeup_fd=True,
                instruments=[self],
            )
        await self._ready.wait()

    async def leave(self) -> None:
        """End trio if it has no other user."""
        self._users -= 1
        if not self._users and self._ended is not None:
            self.nursery.cancel_scope.cancel()
            (await asyncio.shield(self._ended)).unwrap()

    async def _run(self) -> None:
        async with trio.open_nursery() as self.nursery:
            self._ready.set()
            await trio.sleep_forever()

    def _schedule_from_thread(self, step: Callable[[], object]) -> None:
        self._loop.call_soon_threadsafe(self._schedule, step)

    def _schedule(self, step: Callable[[], object]) -> None:
        if not self._steps:
            self._loop.call_soon(self._run_steps)
        self._steps.append(step)

    def _run_steps(self) -> None:
        end_s = time.monotonic() + TIME_SLICE_S
        self._charged_s = time.thread_time()
        while self._steps:
            self._steps[0]()
            self._steps.popleft()
            if self._steps and time.monotonic() > end_s:
                self._loop.call_soon(self._run_steps)
                return

    def after_task_step(self, task: trio.lowlevel.Task) -> None:
        """Charge a step's CPU time, including that of scheduling it, to the task's group."""
        before_s = self._charged_s
        self._charged_s = time.thread_time()
        group = task.context.get(_GROUP)
        if group is not None and group.cpu_limiter is not None:
            # A guest system can count a pause of its virtual machine as CPU time.
            group.cpu_limiter.spend(min(self._charged_s - before_s, group.cpu_limiter.burst))


GUEST: Final = Guest()


class Tasks:
    """A group of trio tasks that share a CPU limit and are cancelled together."""

    def __init__(
        self, on_error: Callable[[Exception], None], cpu_limiter: LeakyBucket | None = None
    ) -> None:
        """Create a group that calls `on_error` for a task that fails. Other tasks continue."""
        self.cpu_limiter = cpu_limiter
        self._on_error = on_error
        self._scopes: set[trio.CancelScope] = set()
        self._is_cancelled = False

    def __len__(self) -> int:
        return len(self._scopes)

    def spawn(self, work: Callable[..., Awaitable[object]], *args: object) -> trio.CancelScope:
        """Start `work(*args)` unless the group was cancelled, and return its cancel scope."""
        scope = trio.CancelScope()

        async def run() -> None:
            _GROUP.set(self)
            try:
                with scope:
                    await work(*args)
            except Exception as error:  # noqa: BLE001  # It is passed on.
                self._on_error(error)
            finally:
                self._scopes.discard(scope)

        if not self._is_cancelled:
            self._scopes.add(scope)
            GUEST.nursery.start_soon(run)
        return scope

    async def call[T](
        self,
        work: Callable[..., Awaitable[T]],
        *args: object,
        discard: Callable[[T], None] = lambda _result: None,
    ) -> T:
        """Await `work(*args)` from asyncio. Raises ConnectionError if the group is cancelled.

        If the caller is cancelled, so is the work, and a result is passed to `discard`.
        """
        if self._is_cancelled:
            raise ConnectionError("the connection has closed")
        future: asyncio.Future[T] = asyncio.get_running_loop().create_future()

        async def run() -> None:
            failure: Exception = ConnectionError("the connection has closed")
            try:
                result = await work(*args)
                if future.cancelled():
                    discard(result)
                else:
                    future.set_result(result)
            except Exception as error:  # noqa: BLE001  # It is raised in the caller.
                failure = error
            finally:
                if not future.done():
                    future.set_exception(failure)
                    future.exception()  # The caller may be cancelled before it resumes.

        scope = self.spawn(run)
        try:
            return await future
        except asyncio.CancelledError:
            scope.cancel()
            if not future.cancelled() and future.exception() is None:
                discard(future.result())
            raise

    def get_delay_s(self) -> float:
        """Return the time until the group is within its CPU limit again."""
        return 0 if self.cpu_limiter is None else self.cpu_limiter.get_delay_s(0)

    async def throttle(self) -> None:
        """Wait while the group is over its CPU limit."""
        if delay_s := self.get_delay_s():
            await trio.sleep(min(delay_s, PAUSE_MAX_S))

    def cancel(self) -> None:
        """Cancel all tasks and start no more."""
        self._is_cancelled = True
        for scope in self._scopes:
            scope.cancel()


class Service:
    """A mixin that starts a library service's tasks in the group of the task that calls it.

    The library's own manager stops a whole service if the task of one peer fails, and wakes ten
    times a second.
    """

    is_running = True

    @property
    def manager(self) -> Service:
        """The object through which the service starts tasks."""
        return self

    def run_task(self, work: Callable[..., Awaitable[object]], *args: object) -> None:
        """Start a task."""
        group = _GROUP.get()
        assert group is not None  # noqa: S101  # `Tasks` starts every task.
        group.spawn(work, *args)
