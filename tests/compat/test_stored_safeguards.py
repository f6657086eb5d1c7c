"""What a release withheld stays withheld. `record_safeguards.py` describes the recorded states."""

import json
import shutil

import pytest

from compat.source_tree import RELEASES, SINCE_EAC3A9E7
from gossip_price.adapters.sources.unchanged_file import UnchangedFile, locate_unchanged
from support.kube.faulty_cluster import FaultyCluster
from support.kube.market_cluster import GOOD
from support.sources.exchanges import Exchanges
from support.sources.guarded_member import ACME, ETH, GuardedMember, make_spec

DAY_S = 86_400


@pytest.fixture(params=SINCE_EAC3A9E7)
def recorded(request, tmp_path):
    return shutil.copytree(RELEASES / request.param / "safeguards", tmp_path / "safeguards")


async def test_edit_still_waits_and_the_accepted_jump_is_signed(recorded):
    member = GuardedMember(recorded)
    await member.start(json.loads((recorded / "manifest.json").read_text())["spec"])
    assert await member.run_round(ACME=100) == {ACME: 100}
    assert member.accept(ETH) == 0
    assert await member.run_round() == {ACME: 100, ETH: 4000}


async def test_settings_that_the_release_trusted_are_no_edit(recorded):
    member = GuardedMember(recorded)
    await member.start(make_spec())
    assert await member.run_round(ETH=3000) == {ACME: 1, ETH: 3000}


async def test_frozen_price_keeps_its_age(recorded, monkeypatch):
    servers = Exchanges(monkeypatch)
    servers.reply = lambda _: {"BUSY": servers.clock.wall_ms, "ACME": "0.42"}
    file = UnchangedFile(locate_unchanged(recorded / "journal.sqlite"), servers.clock)
    source = {"name": "table", "url": "https://table/", "path": ["{base}"]}
    node = servers.start_node(source, unchanged=file.record)
    is_priced = []
    for _ in range(4):
        (found,) = await node.observe([ACME], 20)
        is_priced.append(bool(found.price))
        servers.advance(DAY_S)
    # At first the whole table is as it was recorded. On the last day, the price's week is over.
    assert is_priced == [False, True, True, False]


async def test_recreated_network_gets_no_nodes_until_the_stopped_edit_is_reverted(recorded):
    cluster = FaultyCluster(GOOD)
    cluster.server.objects.clear()
    for one in json.loads((recorded / "stopped.json").read_text()):
        cluster.server.put(one, manager="kubectl")
    await cluster.reconcile(4)
    assert cluster.conditions["Stalled"]["reason"] == "RolloutStopped"
    assert cluster.list_nodes() == []

    cluster.edit(GOOD)
    await cluster.reconcile(4)
    assert cluster.list_nodes() == [0, 1, 2, 3]
