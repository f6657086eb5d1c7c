"""Requests per second through nginx and from replicas, and a member's rounds under all loads."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from typing import Final

import psutil
from load import (
    CLIENTS,
    LATEST,
    STREAM,
    STREAMS,
    Subscribers,
    list_stream_paths,
    make_client_command,
    run_process,
    run_wrk,
)
from rig import INTERVAL_S, NGINX, REPLICAS, Rig

from support.api.nginx import run_nginx

#: Subscribers to all pairs that never read. With STREAMS and the clients, they fit in the default.
_UNREAD: Final = 40
#: This pause on each of wrk's connections gives at most 2,000 requests a second.
_DELAY_MS: Final = 8


def measure_nginx(rig: Rig) -> None:
    """Print the requests for one pair that examples/nginx.conf serves from one member."""
    rig.nodes  # noqa: B018  # starts the network
    with run_nginx(rig.port + NGINX, rig.port + 1) as url:
        responses = run_wrk(f"{url}{LATEST}?pair={rig.pairs[0]}", 10, clients=1)
    rig.figures.add("Latest prices through nginx in 10 s", responses.good, at_least=20_000)
    rig.figures.add("Of those requests, refused or failed", responses.failed, at_most=0)


def measure_quorum(rig: Rig) -> None:
    """Print the time to quorum and the memory of member 1 while it has every load at once."""
    idle_ms = rig.idle[1]
    seconds = rig.scale(10) * INTERVAL_S
    member = psutil.Process(rig.nodes.get_pid(1))
    before = member.memory_info().rss
    with ExitStack() as stack, ThreadPoolExecutor() as pool:
        proxy = stack.enter_context(run_nginx(rig.port + NGINX, rig.port + 1))
        for language in CLIENTS:
            command = make_client_command(rig, language)
            stack.enter_context(run_process("nice", "-n19", *command, tree=rig.trees[0]))
        streams = Subscribers(rig.port + 1, list_stream_paths(rig), [STREAM] * _UNREAD)
        stack.enter_context(closing(streams)).wait_until_open()
        # Start and end when the events of a round have been sent.
        time.sleep(1.9 * INTERVAL_S - time.time() % INTERVAL_S)
        began_s = time.time()
        events = streams.events
        sizes = []
        runs = [
            pool.submit(run_wrk, url, seconds, delay_ms=delay_ms, encoding="gzip")
            for url, delay_ms in (
                (f"{proxy}{LATEST}?pair={rig.pairs[0]}", _DELAY_MS),
                (rig.get_url(1) + LATEST, 0),
                (f"{rig.get_url(1)}/api/v1/prices?limit=4NN", 0),
            )
        ]
        for _ in range(seconds):
            time.sleep(1)
            sizes.append(member.memory_info().rss)
        events = streams.events - events
        loaded_ms = rig.read_quorum_ms(began_s)
        rates = " + ".join(f"{run.result().good // seconds:,}" for run in runs)
        failed = sum(run.result().failed for run in runs)
        count = len(streams.open)
    rig.figures.add("Time to quorum under all loads, × idle", loaded_ms / idle_ms, at_most=2)
    rig.figures.note(f"{loaded_ms:,.0f} against {idle_ms:,.0f} ms")
    rig.figures.note(f"{rates} requests per second, {failed} failed")
    rig.figures.add("Stream events delivered, %", 100 * events / (STREAMS * seconds / INTERVAL_S))
    rig.figures.add(f"Streams still open beside {_UNREAD} unread ones", count, at_least=STREAMS)
    rig.figures.add("Peak RSS of that member, MB", max(sizes) / 1e6)
    rig.figures.note(f"{before / 1e6:,.0f} MB before, {sizes[-1] / 1e6:,.0f} MB at the end")


def measure_replicas(rig: Rig) -> None:
    """Print the requests for one pair that one and two replicas serve without a cache."""
    rig.nodes  # noqa: B018  # starts the network
    seconds = rig.scale(8)
    urls = []
    with ExitStack() as stack, ThreadPoolExecutor() as pool:
        for offset, name in zip(REPLICAS, ("one replica", "two replicas"), strict=True):
            stack.enter_context(rig.run_replica(offset))
            urls.append(f"{rig.get_url(offset)}{LATEST}?state=proven&pair={rig.pairs[0]}")
            time.sleep(INTERVAL_S)
            runs = list(pool.map(lambda url: run_wrk(url, seconds), urls))
            assert not any(run.failed for run in runs), runs
            total = sum(run.good for run in runs)
            rig.figures.add(f"Latest prices per second from {name}", total / seconds)
