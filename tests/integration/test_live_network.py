"""End-to-end tests of `gossip-price up` with real processes, libp2p and PostgreSQL.

Rounds last five seconds and settle after four. Prices come from the simulated feed.
"""

from __future__ import annotations

import asyncio
import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import asyncpg
import httpx
import psutil
import pytest

from gossip_price.adapters.network_file import read_network
from gossip_price.formats.rfc3339 import format_s
from gossip_price.localnet.postgres import EmbeddedPostgres
from gossip_price.network.keys import parse_address
from gossip_price.proofs.leaders import compute_slot_ms, order_leaders
from support.localnet.live_network import DEADLINE_S, LiveNetwork, find_free_ports, run_command
from support.localnet.process_state import is_gone

ROUND_S = 5
QUICK = ("--interval", f"{ROUND_S}s", "--settle", "4s")


def read_rows(url: str) -> list[dict[str, Any]]:
    async def read() -> list[dict[str, Any]]:
        connection = await asyncpg.connect(url)
        try:
            rows = await connection.fetch(
                "SELECT id, pair, round, price, jsonb_array_length(sign_data) AS signers,"
                " extract(epoch FROM created_time - lastsigned_time)::float8 AS waited"
                " FROM prices ORDER BY round"
            )
            return [dict(row) for row in rows]
        finally:
            await connection.close()

    return asyncio.run(read())


def start_postgres(directory: Path) -> tuple[EmbeddedPostgres, str]:
    server = EmbeddedPostgres(directory)
    return server, server.start()


@pytest.mark.slow
@pytest.mark.long
def test_prices_continue_after_kills_and_every_row_verifies(place: Path) -> None:
    """Kill a node and the bootstrap node, then stop the network and start it again."""
    server, url = start_postgres(place / "postgres")
    port = find_free_ports(5)
    options = (*QUICK, "--port", str(port), "--data", str(place / "data"), "--database", url)
    network_file = str(place / "data" / "network.json")
    try:
        with LiveNetwork(*options, port=port) as network:
            network.wait_for_stored(3)
            early = network.list_prices(3, limit=1)
            export = network.get(3, f"/api/v1/prices/{early[0]}").decode()
            proof = run_command("verify", "-", "--network", network_file, stdin=export)
            assert proof.returncode == 0, proof.stdout + proof.stderr
            reported = network.wait_until_healthy()
            assert [member["state"] for member in reported["network"]["members"]] == ["alive"] * 4
            assert reported["network"]["connections"]["members"] == 3
            assert reported["status"]["prices"]

            before = network.mark()
            network.find_node(2).send_signal(signal.SIGKILL)
            network.find_node(0).send_signal(signal.SIGKILL)
            network.wait_for_stored(3, after=before)
            # The killed node (member 1) restarts and signs a round that began after the kill.
            known = max(event.get("round", 0) for event in network.events[:before])
            network.wait_for(
                lambda events: any(
                    event["event"] == "settled"
                    and event["round"] > known
                    and 1 in event["signed_by"]
                    for event in events
                ),
                "signature of the node that was killed",
            )
            network.wait_until_healthy()

            children = network.get_children()
            assert network.stop() == 0
            assert [child for child in children if child.is_running()] == []

        rows = read_rows(url)
        assert len({row["id"] for row in rows}) == len(rows) >= 6
        assert all(row["signers"] >= 3 for row in rows)
        assert all(row["waited"] >= 4 for row in rows)
        rounds = [row["round"] for row in rows]
        assert len(set(rounds)) == len(rounds), "a round has two proven prices"
        proof = run_command("verify", "--database", url, "--network", network_file)
        assert proof.returncode == 0, proof.stdout + proof.stderr

        with LiveNetwork(*options, port=port) as network:
            # Nodes may log rounds from the previous run again, so wait for a newer one.
            network.wait_for(
                lambda events: max(network.get_rounds("stored", events), default=0) > rounds[-1],
                "newly stored round",
            )
            # Each node lists the previous run's prices exactly once.
            for index in (1, 2):
                listed = network.list_prices(index, limit=3)
                assert {row["id"] for row in rows} <= set(listed)
                assert len(set(listed)) == len(listed)
            assert network.stop(signal.SIGTERM) == 0
        assert len(read_rows(url)) > len(rows)
    finally:
        server.stop()


@pytest.mark.slow
@pytest.mark.long
def test_prices_proven_during_database_outage_are_stored_afterwards(
    place: Path,
) -> None:
    server, url = start_postgres(place / "postgres")
    port = find_free_ports(5)
    options = (*QUICK, "--port", str(port), "--data", str(place / "data"), "--database", url)
    try:
        with LiveNetwork(*options, "--pair", "BTC-USD", "--pair", "ETH-USD", port=port) as network:
            network.wait_for_stored(1)

            server.stop()
            network.wait_for_event("store_down")
            before = network.mark()
            network.wait_for(
                lambda events: len(network.get_rounds("settled", events[before:])) >= 4,
                "settled prices during the database outage",
            )
            waiting = network.get_rounds("settled", events=network.events[before:])
            # Each settled round must be served by at least one node during the outage. A longer
            # list would end at the first round that a slow host has lost.
            for round_ in waiting:
                path = f"/api/v1/prices?from={format_s(round_)}&to={format_s(round_ + 1)}"
                urls = (f"http://127.0.0.1:{port + n}{path}" for n in range(1, 5))
                pages = (httpx.get(one, timeout=DEADLINE_S, trust_env=False) for one in urls)
                assert any(page.json().get("prices") for page in pages)
            server.start()
            waiting = network.get_rounds("settled")
            network.wait_for(
                lambda events: waiting <= network.get_rounds("stored", events),
                "storage of the rounds settled during the outage",
            )
            downs = [event for event in network.events if event["event"] == "store_down"]
            assert len(downs) <= 2 * 4, "the outage must not be logged on every retry"
            # Wait for the settled rounds to be stored before stopping.
            settled = network.get_rounds("settled")
            network.wait_for(
                lambda events: settled <= network.get_rounds("stored", events), "everything stored"
            )
            network.stop()
        rows = read_rows(url)
        for pair in ("BTC-USD", "ETH-USD"):
            assert settled <= {row["round"] for row in rows if row["pair"] == pair}
        proof = run_command(
            "verify", "--database", url, "--network", str(place / "data/network.json")
        )
        assert proof.returncode == 0, proof.stdout + proof.stderr
    finally:
        server.stop()


@pytest.mark.slow
@pytest.mark.long
def test_duplicate_instance_reports_the_original_and_does_not_block_it(place: Path) -> None:
    """The original member restarts and signs again while the duplicate is still running."""
    port = find_free_ports(6)
    with LiveNetwork(*QUICK, "--port", str(port), "--data", str(place), port=port) as network:
        network.wait_for_stored(1)
        member = network.find_node(1)
        http = f"127.0.0.1:{port + 5}"
        changed = {
            "GP_JOURNAL_FILE": str(place / "copy.sqlite"),
            "GP_CONNECTIONADDR": "/ip4/127.0.0.1/tcp/0",
            "GP_HTTPADDR": http,
        }
        node = [sys.executable, "-m", "gossip_price", "node"]
        with subprocess.Popen(
            node, env=member.environ() | changed, stdout=subprocess.DEVNULL
        ) as duplicate:
            try:
                reported = network.wait_for_event("key_copied")
                assert reported["node"] == "node-1"
                reason = network.wait_for_reason(http, "has been using this member's key")
                assert "/tcp/" in reason
                member.terminate()
                before = network.mark()
                network.wait_for(
                    lambda events: any(
                        event["event"] == "settled"
                        and len(event["signed_by"]) == 4
                        and event["round"] > max(network.get_rounds("settled", events[:before]))
                        for event in events[before:]
                    ),
                    "signature of the member after its restart",
                )
                assert duplicate.poll() is None
            finally:
                duplicate.terminate()
        assert network.stop() == 0


@pytest.mark.slow
@pytest.mark.parametrize("transport", ["builtin", "py-libp2p"])
@pytest.mark.long
def test_round_of_a_frozen_leader_is_proven_before_any_fallback_slot(place, transport):
    port = find_free_ports(5)
    options = ("--transport", transport, "--interval", "1s", "--port", str(port))
    with LiveNetwork(*options, "--data", str(place), port=port) as network:
        network.wait_for_event("proven")
        (document,) = read_network(place / "network.json").epochs
        member = parse_address(network.get_member(4))
        process = network.find_node(4)
        process.suspend()
        frozen_s = time.time()

        def has_stand_in(event) -> bool:
            start = event["round"]
            after_ms = event.get("ms", 0)
            is_early = 0 < after_ms < compute_slot_ms(document, start, 1) - start * 1000
            return is_early and start > frozen_s and order_leaders(document, start)[0] == member

        try:
            network.wait_for(
                lambda events: any(x["event"] == "proven" and has_stand_in(x) for x in events),
                "round that a stand-in led",
            )
        finally:
            process.resume()


@pytest.mark.parametrize("transport", [(), ("--transport", "builtin")], ids=["as-is", "builtin"])
def test_example_stores_a_verified_price_and_leaves_no_process_after_sigkill(place, transport):
    """The example uses py-libp2p. This test is not marked slow, so that `make test` runs nodes."""
    example = Path(__file__).parents[2] / "examples" / "network.yaml"
    port = find_free_ports(5)
    data = place / "data"
    options = (*transport, "--interval", "3s", "--settle", "1s", "--port", str(port))
    with LiveNetwork("-f", str(example), *options, "--data", str(data), port=port) as network:
        network.wait_for_stored(1)
        url = network.wait_for_event("started")["database"]
        file = str(data / "network.json")
        proof = run_command("verify", "--database", url, "--network", file, "--json")
        assert proof.returncode == 0, proof.stdout + proof.stderr
        assert json.loads(proof.stdout)["rows"] >= 1
        children = network.get_children()
        assert len(children) >= 6
        os.kill(network.process.pid, signal.SIGKILL)
        network.process.wait()
        alive, deadline = children, time.monotonic() + 60
        while alive and time.monotonic() < deadline:
            psutil.wait_procs(alive, timeout=0.1)
            alive = [child for child in alive if not is_gone(child.pid)]
        assert not alive, f"outlived the supervisor: {alive}"
