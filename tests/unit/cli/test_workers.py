"""The number of worker processes, and how far they read ahead."""

import itertools
import multiprocessing
import os
from concurrent.futures import ProcessPoolExecutor
from contextlib import closing
from multiprocessing.connection import wait
from unittest.mock import Mock

import pytest

from gossip_price.cli.workers import INLINE_BATCHES, WorkerError, count_cpus, map_in_order

V1 = {"cpu,cpuacct/cpu.cfs_period_us": "100000\n"}


@pytest.mark.parametrize(
    ("cgroup", "limits", "expected"),
    [
        ("0::/", {}, 8),
        ("0::/", {"cpu.max": "max 100000"}, 8),
        ("0::/", {"cpu.max": "50000 100000"}, 1),
        ("0::/", {"cpu.max": "6400000 100000"}, 8),
        ("0::/a/b", {"a/cpu.max": "250000 100000", "a/b/cpu.max": "max 100000"}, 3),
        ("2:cpu,cpuacct:/docker/a", V1 | {"cpu,cpuacct/cpu.cfs_quota_us": "200000\n"}, 2),
        ("2:cpu,cpuacct:/", V1 | {"cpu,cpuacct/cpu.cfs_quota_us": "-1\n"}, 8),
    ],
)
def test_cpu_count_respects_affinity_and_quota(cgroup, limits, expected, tmp_path, monkeypatch):
    monkeypatch.setattr(os, "sched_getaffinity", lambda _: set(range(8)), raising=False)
    files = {f"sys/fs/cgroup/{name}": text for name, text in limits.items()}
    for name, text in (files | {"proc/self/cgroup": cgroup}).items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert count_cpus(tmp_path) == expected


def test_small_input_starts_no_process():
    batches = range(INLINE_BATCHES)
    assert set(map_in_order(lambda _: os.getpid(), batches, 4)) == {os.getpid()}


def test_light_batches_start_no_process():
    batches = range(10 * INLINE_BATCHES)
    assert set(map_in_order(lambda _: os.getpid(), batches, 4, lambda _: True)) == {os.getpid()}


def test_heavy_batches_after_light_ones_start_one_worker_fewer_than_jobs():
    before = set(multiprocessing.active_children())
    with closing(map_in_order(abs, itertools.count(), 2, lambda result: result < 50)) as results:
        assert list(itertools.islice(results, 100)) == list(range(100))
        assert len(set(multiprocessing.active_children()) - before) == 1


@pytest.mark.parametrize("count", range(INLINE_BATCHES, INLINE_BATCHES + 4))
def test_error_in_any_process_follows_the_results_before_it(count):
    results = map_in_order(int, [*map(str, range(count)), "x", "0", "0", "0"], 2)
    assert list(itertools.islice(results, count)) == list(range(count))
    with pytest.raises(ValueError, match="'x'"):
        next(results)


def test_reading_ahead_is_bounded_and_closing_stops_the_workers():
    source = itertools.count()
    before = set(multiprocessing.active_children())
    with closing(map_in_order(abs, source, 2)) as results:
        assert list(itertools.islice(results, 50)) == list(range(50))
        assert set(multiprocessing.active_children()) - before
    assert next(source) <= 54
    assert set(multiprocessing.active_children()) <= before


def test_killed_worker_is_an_error():
    before = set(multiprocessing.active_children())
    results = map_in_order(abs, itertools.count(), 2)
    list(itertools.islice(results, INLINE_BATCHES + 1))
    (set(multiprocessing.active_children()) - before).pop().kill()
    with pytest.raises(WorkerError, match="lower --jobs"):
        sum(results)


def test_interrupted_shutdown_kills_the_workers(monkeypatch):
    before = set(multiprocessing.active_children())
    results = map_in_order(abs, itertools.count(), 2)
    list(itertools.islice(results, INLINE_BATCHES + 1))
    (worker,) = set(multiprocessing.active_children()) - before
    monkeypatch.setattr(ProcessPoolExecutor, "shutdown", Mock(side_effect=SystemExit))
    with pytest.raises(SystemExit):
        results.close()
    assert wait([worker.sentinel], 60)
