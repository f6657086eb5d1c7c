"""Four hosts follow the host guide and docs/run/organisations.md.

`pytest -s` prints a transcript.
"""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx
import pytest

from compat.hosts import API_KEY, INTERVAL_S, MEMBER, PASSWORD, Hosts, configure, read_json
from compat.source_tree import LAST_RELEASE, ROOT, extract_release
from gossip_price import __version__
from gossip_price.localnet.postgres import EmbeddedPostgres
from support.localnet.guide import (
    HOST,
    JOINT,
    NEWCOMER,
    introduce,
    read_block,
    run_everywhere,
)
from support.localnet.live_network import DEADLINE_S
from support.localnet.systemd_host import Host


def read_version(one: Host) -> str:
    url = f"http://127.0.0.1:{one.port + 1}/api/v1/network"
    members = httpx.get(url, trust_env=False, timeout=DEADLINE_S).json()["members"]
    return next(member["version"].partition("+")[0] for member in members if member["me"])


def add_pair_without_a_restart(hosts: Hosts) -> int:
    everyone = hosts.everyone
    processes = [one.services[MEMBER] for one in everyone]
    run_everywhere(everyone, read_block(JOINT, "Add a pair"))
    _, added = hosts.change(read_block(JOINT, "Add a pair", 1))
    hosts.wait_for_all_to_sign(added)
    assert processes == [one.services[MEMBER] for one in everyone]
    for one in everyone:
        assert re.findall("manifest_[a-z_]+", one.read_log(MEMBER)) == ["manifest_reloaded"]
    return added


def upgrade(hosts: Hosts, one: Host) -> None:
    """Upgrade a member in place. A change of PYTHONPATH replaces `pip install`."""
    one.variables |= {"CHECKOUT": str(ROOT), "PYTHONPATH": str(ROOT / "node")}
    one.run(read_block(HOST, "Upgrade the member", edits={"/opt/gossip-price/bin/pip": "true"}))
    hosts.start(one, read_block(HOST, "Start the member"))
    assert read_version(one) == __version__


def change_interval_and_upgrade(hosts: Hosts) -> None:
    """Double the interval, and meanwhile repeat a member's upgrade."""
    acme, *_ = everyone = hosts.everyone
    longer = {"30s": f"{2 * INTERVAL_S}s"}
    _, slowed = hosts.change(read_block(JOINT, "Change the interval", 0, longer))
    run_everywhere(everyone, read_block(JOINT, "Change the interval", 1, longer))
    upgrade(hosts, acme)
    assert hosts.wait_for_all_to_sign(slowed) % (2 * INTERVAL_S) == 0
    assert "manifest_differs" not in acme.read_log(MEMBER)


@pytest.fixture
def hosts(tmp_path: Path, postgres_server: EmbeddedPostgres) -> Iterator[Hosts]:
    with Hosts(tmp_path, postgres_server) as hosts:
        hosts.found()
        yield hosts


def test_upgrade_pair_changes_and_key_rotation_lose_no_round(hosts: Hosts, tmp_path: Path) -> None:
    acme, *others = everyone = hosts.everyone
    release = extract_release(LAST_RELEASE, tmp_path / "release")
    for one in others:
        one.variables |= {"CHECKOUT": str(release.path), "PYTHONPATH": str(release.path / "node")}
    for one in everyone:
        configure(one)
        one.run(read_block(HOST, "Start the member"))
    first = hosts.wait_for_all_to_sign(0)
    assert list(map(read_version, others)) == [release.run("--version").split()[-1]] * 3
    assert "manifest_" not in acme.read_log(MEMBER)

    hosts.start(acme, read_block(HOST, "Restart the member"))
    for one in others:
        hosts.wait_for_all_to_sign(time.time())
        upgrade(hosts, one)
    added = add_pair_without_a_restart(hosts)

    code, refusal = acme.attempt(read_block(JOINT, "Remove a pair", edits={" --allow-removal": ""}))
    assert (code, "would remove BTC-USD" in refusal) == (2, True)
    _, removed = hosts.change(read_block(JOINT, "Remove a pair"))
    hosts.wait_for_all_to_sign(removed)
    hosts.wait_for_log(others[0], "BTC-USD, ETH-USD requested")
    acme.send("proposed.yaml", others)
    run_everywhere(everyone, read_block(JOINT, "Remove a pair", 1))

    acme.run(read_block(JOINT, "Rotate a key"))
    acme.send("acme.json", others)
    output, both = hosts.change(
        read_block(JOINT, "Rotate a key", 1), spare_s=5 + 3 * hosts.startup_s
    )
    assert "remaining" in output
    hosts.start(acme, read_block(JOINT, "Rotate a key", 2))
    hosts.wait_for_all_to_sign(both)
    output, rotated = hosts.change(read_block(JOINT, "Rotate a key", 1))
    assert "remaining" not in output
    last = hosts.wait_for_all_to_sign(rotated)
    members = read_json(acme, "network.json")["epochs"][-1]["members"]
    assert read_json(acme, "old.json")["address"] not in {one["address"] for one in members}

    ether = {("ETH-USD", one) for one in range(first, last + 1, INTERVAL_S)}
    bitcoin = {("BTC-USD", one) for one in range(added, removed, INTERVAL_S)}
    stored = hosts.wait_for_prices(ether | bitcoin)
    assert stored & bitcoin
    assert {price for price in stored if price[0] == "BTC-USD"} <= bitcoin
    for one in everyone:
        keys = [path.read_text().strip() for path in one.directory.glob("keys/*.key")]
        public = one.read_public(MEMBER)
        url = (one.directory / "secrets/database-url").read_text().strip()
        assert not any(secret in public for secret in (*keys, PASSWORD, API_KEY, url))
    change_interval_and_upgrade(hosts)
    with ThreadPoolExecutor() as pool:
        list(pool.map(hosts.check, everyone))
    print(f"\n{len(ether & stored)} of {len(ether)} rounds are stored.")
    print(f"The machine stalled during {len(hosts.stalled_rounds)} rounds.")


@pytest.mark.long
def test_fifth_organisation_joins_without_a_restart(hosts: Hosts) -> None:
    founders = list(hosts.everyone)
    founders[1].variables["GP_TRANSPORT"] = "py-libp2p"
    for one in founders:
        configure(one)
        hosts.start(one, read_block(HOST, "Start the member"))
    hosts.wait_for_all_to_sign(0)
    newcomer = hosts.add(NEWCOMER)
    introduce(newcomer, founders)
    _, joined = hosts.change(read_block(JOINT, "Add a member"))
    founders[0].send("network.json", [newcomer])
    newcomer.run(read_block(HOST, "Review the network file"))
    configure(newcomer)
    hosts.start(newcomer, read_block(HOST, "Start the member"))
    hosts.wait_for_all_to_sign(joined)
    hosts.check(newcomer)
