"""Runs CPU-bound batches on several cores, and returns their results in order."""

from __future__ import annotations

import argparse
import math
import multiprocessing
import os
import signal
import threading
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator
from concurrent.futures import Future, ProcessPoolExecutor
from concurrent.futures.process import BrokenProcessPool
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from gossip_price.system import hangup

JOBS_MAX: Final = 256
#: The first batches run in this process, because they take about as long as starting a worker.
INLINE_BATCHES: Final = 8


class WorkerError(Exception):
    """A worker process could not start, or ended unexpectedly."""


def add_jobs_option(parser: argparse.ArgumentParser) -> None:
    """Add --jobs, which is None by default."""
    parser.add_argument(
        "--jobs",
        metavar="N",
        type=_parse_jobs,
        help="use up to this many processes (default: one per CPU, within the container's limit)",
    )


def _parse_jobs(text: str) -> int:
    if text not in map(str, range(1, JOBS_MAX + 1)):
        raise argparse.ArgumentTypeError(f"got {text!r}, expected a number from 1 to {JOBS_MAX}")
    return int(text)


def count_cpus(root: Path = Path("/")) -> int:
    """Return how many CPUs this process may use, given its affinity and its cgroup's quota."""
    get_affinity = getattr(os, "sched_getaffinity", None)
    cpus = len(get_affinity(0)) if get_affinity else os.cpu_count() or 1
    return min(cpus, JOBS_MAX, *_list_quotas(root))


def _list_quotas(root: Path) -> Iterator[int]:
    """Yield the CPU quota of this process's cgroup and of each ancestor that has one."""
    try:
        lines = (root / "proc/self/cgroup").read_text(errors="replace").splitlines()
    except OSError:
        return
    for line in lines:
        _, controllers, path = line.split(":", 2)
        if controllers and "cpu" not in controllers.split(","):
            continue
        names = ("cpu.cfs_quota_us", "cpu.cfs_period_us") if controllers else ("cpu.max",)
        group = Path(path.lstrip("/"))
        for directory in (group, *group.parents):
            base = root / "sys/fs/cgroup" / controllers / directory
            with suppress(OSError, ValueError):  # no such file, or "max"
                text = " ".join((base / name).read_text() for name in names)
                quota, period = map(int, text.split())
                if quota > 0:
                    yield math.ceil(quota / period)


def make_batches[In](
    items: Iterable[In], weigh: Callable[[In], int], weight: int
) -> Iterator[list[In]]:
    """Group items into batches of about `weight`. An error follows the items before it."""
    batch: list[In] = []
    total = 0
    try:
        for item in items:
            batch.append(item)
            total += weigh(item)
            if total >= weight:
                yield batch
                batch = []
                total = 0
    except Exception:
        yield batch
        raise
    if batch:
        yield batch


def map_in_order[In, Out](
    function: Callable[[In], Out],
    batches: Iterable[In],
    jobs: int,
    is_light: Callable[[Out], bool] = lambda _: False,
) -> Generator[Out]:
    """Yield `function(batch)` for each batch, using this process and up to `jobs` - 1 workers.

    At most two batches per process are read ahead. An error from `batches` is raised after the
    results before it, as in a single process. Closing the generator stops the workers.

    `is_light` tells from a result that its batch was too little work to be worth copying to a
    worker. Such batches do not count towards `INLINE_BATCHES`.
    """
    batches = iter(batches)
    count = 0
    for first in batches:
        if jobs > 1 and count >= INLINE_BATCHES:
            break
        result = function(first)
        count += not is_light(result)
        yield result
    else:
        return
    workers = jobs - 1
    try:
        # A forked worker would inherit the database connection and the locks of other threads.
        context = multiprocessing.get_context("spawn")
        with shielding_new_workers():  # this starts the process that tracks the semaphores
            pool = ProcessPoolExecutor(workers, context, exit_with_parent)
    except (OSError, NotImplementedError):  # no semaphores, as in a container without /dev/shm
        yield function(first)
        yield from map(function, batches)
        return
    try:
        pending = deque([_submit(pool, function, first)])
        while True:
            try:
                batch = next(batches)
            except Exception as error:  # includes the end of the input
                yield from (future.result() for future in pending)
                if isinstance(error, StopIteration):
                    return
                raise
            # Copying a batch costs time too, so this process keeps what the workers cannot take.
            is_full = sum(not one.done() for one in pending) >= 2 * workers
            pending.append(_run(function, batch) if is_full else _submit(pool, function, batch))
            if len(pending) >= 2 * jobs:
                yield pending.popleft().result()
    except BrokenProcessPool as error:
        raise WorkerError(
            "a worker process ended unexpectedly, possibly for lack of memory; lower --jobs"
        ) from error
    finally:
        _shut_down(pool)


def _shut_down(pool: ProcessPoolExecutor) -> None:
    try:
        pool.shutdown(cancel_futures=True)
    except (KeyboardInterrupt, SystemExit):  # Python would wait for the workers forever at exit
        _kill_workers()
        raise


def _kill_workers() -> None:
    for worker in multiprocessing.active_children():
        worker.kill()


def _run[In, Out](function: Callable[[In], Out], batch: In) -> Future[Out]:
    """Run a batch in this process. Its result or error waits for its turn, like a worker's."""
    future: Future[Out] = Future()
    try:
        future.set_result(function(batch))
    except Exception as error:  # noqa: BLE001  # raised by `future.result()`
        future.set_exception(error)
    return future


def _submit[In, Out](
    pool: ProcessPoolExecutor, function: Callable[[In], Out], batch: In
) -> Future[Out]:
    try:
        with shielding_new_workers():
            return pool.submit(function, batch)
    except OSError as error:
        raise WorkerError(f"cannot start a worker process: {error}; lower --jobs") from error


@contextmanager
def shielding_new_workers() -> Iterator[None]:
    """Keep Ctrl-C and SIGHUP from the processes that the block starts. Their parent stops them."""
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT, signal.SIGHUP})
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def exit_with_parent() -> None:
    """End this worker when its parent is killed."""

    def watch() -> None:
        if parent := multiprocessing.parent_process():
            parent.join()
            os._exit(1)

    threading.Thread(target=watch, daemon=True).start()


@contextmanager
def exiting_cleanly() -> Iterator[None]:
    """Raise SystemExit on SIGTERM or a hangup, so that workers and temporary files are removed.

    A hangup does not interrupt that cleanup, or the one after Ctrl-C, which causes a hangup when it
    ends the reader of a pipe.
    """
    is_leaving = False

    def leave(number: int, _: object) -> None:
        nonlocal is_leaving
        was_leaving = is_leaving
        is_leaving = True
        if number == signal.SIGINT:
            raise KeyboardInterrupt
        if not (was_leaving and hangup.has_happened()):
            raise SystemExit(hangup.get_exit_code())

    previous = {}
    if threading.current_thread() is threading.main_thread():
        for number in (signal.SIGTERM, signal.SIGINT):
            if signal.getsignal(number) != signal.SIG_IGN:  # as in a script's background job
                previous[number] = signal.signal(number, leave)
    try:
        yield
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)
