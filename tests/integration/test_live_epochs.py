"""Scales a running network of real processes from 4 to 5 members and back.

Rounds last five seconds and settle after four. The test follows the manual procedure: generate
keys, then run `gossip-price network next` once per epoch.
"""

from __future__ import annotations

import asyncio
import json
import time
import urllib.error
import urllib.request
from pathlib import Path

import asyncpg
import pytest

from gossip_price.localnet.postgres import EmbeddedPostgres
from support.localnet.fifth_member import run_fifth, wait_until_entered
from support.localnet.live_network import (
    DEADLINE_S,
    LiveNetwork,
    find_free_ports,
    run_command,
)

pytestmark = pytest.mark.slow

ROUND_S = 5


def wait_until_disconnected(port: int) -> None:
    """Wait until the node's /readyz reports that it has no peers."""
    end = time.monotonic() + DEADLINE_S
    while time.monotonic() < end:
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/readyz", timeout=5):
                pass
        except urllib.error.HTTPError as error:
            with error:
                if b"not connected to any peer" in error.read():
                    return
        time.sleep(0.2)
    pytest.fail("the removed member still has connections")


def read_rounds(url: str) -> list[tuple[int, str, list[str]]]:
    """Return (round, epoch, signers) of each row, by round."""

    async def read() -> list[tuple[int, str, list[str]]]:
        connection = await asyncpg.connect(url)
        try:
            rows = await connection.fetch("SELECT round, epoch, sign_data FROM prices ORDER BY 1")
        finally:
            await connection.close()
        return [
            (row["round"], row["epoch"], [one["signer"] for one in json.loads(row["sign_data"])])
            for row in rows
        ]

    return asyncio.run(read())


@pytest.mark.long
def test_scales_from_4_to_5_members_and_back_without_losing_a_round(place: Path) -> None:
    server = EmbeddedPostgres(place / "postgres")
    try:
        grow_and_shrink(place, server.start())
    finally:
        server.stop()


def grow_and_shrink(place: Path, url: str) -> None:
    keys = place / "fifth"
    data = place / "data"
    made = run_command("keys", "new", "--folder", str(keys), "--json")
    assert made.returncode == 0, made.stderr
    member = json.loads(made.stdout)
    port = find_free_ports(6)
    file = str(data / "network.json")
    options = ("--interval", f"{ROUND_S}s", "--settle", "4s", "--port", str(port))
    with LiveNetwork(*options, "--data", str(data), "--database", url, port=port) as network:
        network.wait_for_stored(2)
        change = ("network", "next", file, "--proven", "--lead", "12s")
        grown = run_command(*change, "--add", f"{member['address']},{member['peerId']}")
        assert grown.returncode == 0, grown.stdout + grown.stderr
        with run_fifth(network, keys, port + 5):
            first = wait_until_entered(network, 2)
            network.wait_for(
                lambda events: any(
                    event["event"] == "settled" and len(event["signed_by"]) == 5 for event in events
                ),
                "signature of the fifth member",
            )
            shrunk = run_command(*change, "--remove", member["address"])
            assert shrunk.returncode == 0, shrunk.stdout + shrunk.stderr
            last = wait_until_entered(network, 3)
            wait_until_disconnected(port + 5)
            before = network.mark()
            network.wait_for_stored(2, after=before)
        assert not [event for event in network.events if event["event"] == "rejected"]
        assert network.stop() == 0

    rows = read_rounds(url)
    rounds = [round_ for round_, _, _ in rows]
    assert rounds == list(range(rounds[0], rounds[-1] + 1, ROUND_S)), "a round is missing"
    epochs = {round_: epoch for round_, epoch, _ in rows}
    assert [len(set(epochs.values())), first < last] == [3, True]
    for round_, _, signers in rows:
        is_of_five = first <= round_ < last
        assert len(set(signers)) >= (4 if is_of_five else 3)
        assert is_of_five or member["address"] not in signers
    assert any(member["address"] in signers for _, _, signers in rows)
    proof = run_command("verify", "--database", url, "--network", file)
    assert proof.returncode == 0, proof.stdout + proof.stderr
