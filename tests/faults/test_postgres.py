"""Database failures, including connections that drop during a commit."""

from __future__ import annotations

import os
import signal
import time
from functools import partial
from pathlib import Path
from typing import Final

from faults.fault_network import filter_events
from faults.fault_table import report
from faults.postgres_proxy import CUTS
from faults.real_network import RealNetwork
from faults.recorder import Fact
from faults.table import execute
from gossip_price.localnet.postgres import EmbeddedPostgres
from gossip_price.network.transports import TransportChoice

#: How often to drop a connection at each point. One row settles every five seconds.
CUTS_EACH: Final = 2
_TERMINATE: Final = (
    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
    " WHERE application_name ^@ 'gossip-price' AND datname = current_database()"
)


def has_cut(network: RealNetwork, before: int, _facts: list[Fact]) -> bool:
    return len(network.proxy.cuts) > before


def test_every_proven_row_is_stored_once_despite_database_failures(
    work_dir: Path, postgres: EmbeddedPostgres, template: str, transport: TransportChoice
) -> None:
    """Drops connections during commits, terminates backends, and stops and kills the server."""
    network = RealNetwork(work_dir, postgres, template, transport)
    try:
        network.start()
        with network.disturbed("database"):
            for cut in CUTS * CUTS_EACH:
                before, done = network.mark(), len(network.proxy.cuts)
                network.proxy.cut_next(cut)
                network.wait_for(partial(has_cut, network, done), cut)
                network.wait_for_event("stored", after=before)
            for _ in range(3):
                _wait_until_connected(network)
                before = network.mark()
                execute(network.url, _TERMINATE)
                network.wait_for_event("store_down", 4, after=before)
                network.wait_for_event("stored", after=before)
            _restart(network, signal.SIGINT)
            _restart(network, signal.SIGQUIT)
        network.end_faults()
        cuts = len(network.proxy.cuts)
        report(
            "Postgres: dropped in COMMIT, terminated, stopped, killed",
            f"{cuts} + 3 + 1 + 1",
            network.finish(),
            transport,
        )
    finally:
        network.close()


def _restart(network: RealNetwork, how: signal.Signals) -> None:
    """Stop the server cleanly (SIGINT) or without a checkpoint (SIGQUIT), and restart it."""
    _wait_until_connected(network)
    before = network.mark()
    pid = network.server.pid
    assert pid is not None
    os.kill(pid, how)
    end = time.monotonic() + 30
    while network.server.pid is not None:
        assert time.monotonic() < end, "the server did not exit"
        time.sleep(0.05)
    network.wait_for_event("store_down", 4, after=before)
    down = network.mark()
    # Two rounds settle on each node, and no node may report them as stored.
    network.wait_for_event("settled", 8, after=down)
    assert not filter_events(network.facts.all[down:], "stored")
    network.server.stop()
    network.server.start()
    network.wait_for_event("stored", 2, after=before)


def _wait_until_connected(network: RealNetwork) -> None:
    """Wait until each node's latest database event is `store_up`."""

    def is_connected(_: list[Fact]) -> bool:
        last = {
            fact.node: fact.values[0]
            for fact in network.facts.all
            if fact.kind == "logged" and fact.values[0] in ("store_up", "store_down")
        }
        return set(last.values()) == {"store_up"}

    network.wait_for(is_connected, "all nodes to connect to Postgres")
