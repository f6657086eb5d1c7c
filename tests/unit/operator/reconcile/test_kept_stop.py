"""A stop outlives its PriceNetwork, until the stopped settings change or the user overrides it."""

from __future__ import annotations

import json

import pytest

from gossip_price.backup.objects import clean
from gossip_price.spec.parse import make_network_file
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.kube import UnreachableError
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import MESSAGE_LENGTH_MAX
from gossip_price_operator.model.pair_rules import hash_limits, hash_settings, hash_sources
from gossip_price_operator.resources.network_file import FILE_KEY
from support.kube.faulty_cluster import CRASHING, MISTYPED, NO_SOL, FaultyCluster, start
from support.kube.market_cluster import CENTS, CORRECTED, GOOD, NAMESAKE, PAIRS
from support.kube.operator_cases import NETWORK_ID, START, make_identity, make_inputs
from support.kube.pricing_cluster import MARKETS, make_source, make_spec

ALL = [0, 1, 2, 3]
FILES = ["eth-epochs", "eth-network"]
TOO_HIGH = make_spec(["BTC-USD", "ETH-USD", {"name": "SOL-USD", "minPrice": 99999}])
BAD_IMAGE = {"nodes": {"image": "node:bad"}}


async def stop(bad, cluster=None):
    cluster = cluster or await start()
    cluster.unpriced_by_image = {"node:bad": {"SOL-USD"}}
    cluster.edit(bad)
    await cluster.reconcile(4)
    assert cluster.conditions["Stalled"]["reason"] == "RolloutStopped"
    return cluster


async def recreate(cluster, spec=()):
    """Recreate the network with an edit, and return the nodes that it gets."""
    cluster.recreate()
    cluster.edit(spec)
    await cluster.reconcile(4)
    return cluster.list_nodes()


def get_annotations(cluster, name):
    return cluster.server.objects[k.CONFIG_MAP, name]["metadata"]["annotations"]


def list_records(cluster):
    found = (get_annotations(cluster, name).get(names.STOPPED_EDIT) for name in FILES)
    return list(filter(None, found))


# --- What is held ---


@pytest.mark.parametrize(
    ("bad", "cause"),
    [
        (NAMESAKE, "moved a price too far after a change to the sources of SOL-USD,"),
        (MISTYPED, "lacked a price after a change to the sources of BTC-USD, ETH-USD, SOL-USD,"),
        (TOO_HIGH, "lacked a price after a change to the limits of SOL-USD,"),
        (BAD_IMAGE, "crashed or lacked a price after a change to the image node:bad,"),
    ],
    ids=["wrong", "missing", "limit", "image"],
)
async def test_recreated_network_says_why_it_has_no_nodes_until_it_is_forced(bad, cause):
    cluster = await stop(bad)
    command = cluster.conditions["Stalled"]["message"].rpartition("continue with ")[2]
    for _ in range(2):
        assert await recreate(cluster) == []
        stalled = cluster.conditions["Stalled"]
        assert (stalled["status"], stalled["reason"]) == ("True", "RolloutStopped")
        assert cause in stalled["message"]
        assert "remedy: revert that change;" in stalled["message"]
        assert stalled["message"].endswith(command)
        assert len(stalled["message"]) < MESSAGE_LENGTH_MAX
        assert cluster.conditions["Ready"]["status"] == "False"
        assert f"Stalled: {stalled['message']}" in cluster.list_events("RolloutStopped")

    cluster.force()
    await cluster.reconcile()
    assert cluster.list_nodes() == ALL
    assert await recreate(cluster) == ALL


@pytest.mark.parametrize(
    "unrelated",
    [
        {"nodes": {"resources": {"requests": {"cpu": "7m"}}}},
        {"nodes": {"count": 5}},
        {"nodes": {"image": "node:2"}},
        {"pairs": [*PAIRS, "OLD-USD"]},
        {"pairs": ["BTC-USD", "ETH-USD"]},  # SOL-USD is signed until the next epoch starts
        {"pairs": ["BTC-USD", "ETH-USD", {"name": "SOL-USD", "maxPrice": 99999}]},
        make_spec(PAIRS, make_source(aliases={"SOL": "TOK", "BTC": "OLD"})),
        make_spec(PAIRS, make_source(aliases={"SOL": "TOK"}, maxAge="90s")),
        {"pairs": ["BTC-USD", "ETH-USD", {"name": "SOL-USD", "sources": ["a"]}]},
    ],
    ids=["resources", "count", "image", "added", "removed", "limit", "alias", "age", "named"],
)
async def test_unrelated_edit_does_not_release_the_stop(unrelated):
    assert await recreate(await stop(NAMESAKE), unrelated) == []


async def test_every_stopped_pair_must_change():
    cluster = await stop(make_spec(PAIRS, make_source(aliases={"SOL": "TOK", "BTC": "OLD"})))
    assert await recreate(cluster, NAMESAKE) == []
    assert "the sources of SOL-USD," in cluster.conditions["Stalled"]["message"]


async def test_earlier_edit_of_the_same_stop_is_held_too():
    cluster = await stop(MISTYPED, await stop(CENTS))
    assert await recreate(cluster, CENTS) == []


async def test_stop_is_kept_while_the_member_restarts_with_a_further_edit():
    cluster = await stop(CENTS)
    cluster.edit(nodes={"resources": {"requests": {"cpu": "7m"}}})
    await cluster.run(1)
    assert cluster.conditions["Stalled"]["status"] == "False"
    assert await recreate(cluster) == []


async def test_stopped_settings_are_found_although_an_outdated_member_has_them():
    cluster = await start()
    cluster.restarting = {2, 3}
    cluster.edit(CENTS)
    await cluster.run(1)
    cluster.restarting = set()
    await stop({}, cluster)
    await stop({"nodes": {"resources": {"requests": {"cpu": "7m"}}}}, cluster)
    assert await recreate(cluster) == []


async def test_default_image_that_has_stopped_is_held_after_a_further_edit():
    cluster = await start()
    cluster.upgrade_operator("node:bad")
    await stop(TOO_HIGH, await stop({}, cluster))
    assert await recreate(cluster, GOOD) == []


@pytest.mark.parametrize("lingering", [[0], [1, 2], ALL])
async def test_deployments_that_outlast_the_deletion_stay_as_they_are(lingering):
    cluster = await stop(CENTS)
    cluster.recreate(lingering)
    cluster.failed_vendors = {"a"}  # hides the wrong price
    cluster.next_round()
    await cluster.reconcile(6)
    assert cluster.list_nodes() == lingering
    assert set(filter(cluster.has_bad_settings, lingering)) <= {0}
    assert await recreate(cluster) == []


async def start_with_own_keys(is_supplied):
    spec = {"documentRef": {"name": "shared"}} if is_supplied else {}
    cluster = FaultyCluster(GOOD | spec)
    cluster.set_keys(*(cluster.add_keys(number, number) for number in ALL))
    members = [make_identity(number).member for number in ALL]
    file = make_network_file(make_inputs(GOOD).spec, members, network_id=NETWORK_ID, start=START)
    cluster.server.change(k.CONFIG_MAP, "shared", data={FILE_KEY: file.encode().decode()})
    await cluster.start()
    cluster.run_round()
    return cluster


@pytest.mark.parametrize("is_supplied", [False, True], ids=["spec", "documentRef"])
async def test_stop_is_kept_until_the_users_keys_arrive(is_supplied):
    cluster = await stop(CENTS, await start_with_own_keys(is_supplied))
    for number in ALL:
        del cluster.server.objects[k.SECRET, f"mine-{number}"]
    assert await recreate(cluster) == []
    for number in ALL:
        cluster.add_keys(number, number)
    await cluster.reconcile(2)
    assert cluster.list_nodes() == []
    assert cluster.conditions["Stalled"]["reason"] == "RolloutStopped"


@pytest.mark.parametrize("name", FILES)
async def test_either_config_map_of_a_backup_has_the_stop(name):
    cluster = await stop(CENTS)
    saved = {one: clean(cluster.server.objects.pop((k.CONFIG_MAP, one)), one) for one in FILES}
    cluster.server.put(saved[name], manager="kubectl-create")
    assert await recreate(cluster) == []
    assert len(list_records(cluster)) == len(FILES)


async def test_status_shows_a_stop_only_once_it_is_recorded():
    cluster = await start()
    crash = UnreachableError("patch", 0, "the operator is gone")
    cluster.server.refuse = lambda verb, kind, _: (
        crash if (verb, kind) == ("patch", "ConfigMap") else None
    )
    cluster.edit(CENTS)
    with pytest.raises(UnreachableError):
        await cluster.run(4)
    assert cluster.conditions["Stalled"]["status"] == "False"


# --- What is not ---


@pytest.mark.parametrize("spec", [GOOD, CORRECTED], ids=["revert", "correction"])
@pytest.mark.parametrize("bad", [CENTS, TOO_HIGH], ids=["sources", "limits"])
async def test_revert_or_correction_releases_a_held_network(bad, spec):
    cluster = await stop(bad)
    assert await recreate(cluster) == []
    cluster.edit(spec)
    assert (await cluster.reconcile(4)).is_ready
    assert list_records(cluster) == []


async def test_correcting_the_stopped_pair_is_enough():
    cluster = await stop(make_spec(PAIRS, make_source("b", aliases={"SOL": "SLO"})))
    assert await recreate(cluster, CORRECTED) == ALL


async def test_correcting_the_sources_is_enough_if_the_edit_also_set_a_limit():
    pairs = [{"name": pair, "maxPrice": 10**9} for pair in PAIRS]
    cluster = await stop(CENTS | {"pairs": pairs})
    assert await recreate(cluster, GOOD | {"pairs": pairs}) == ALL


async def test_revert_is_enough_after_an_upgrade_of_the_operator():
    cluster = await stop(CENTS)
    cluster.upgrade_operator()
    await stop({}, cluster)
    assert await recreate(cluster) == []
    assert await recreate(cluster, GOOD) == ALL


@pytest.mark.parametrize("ending", ["revert", "override", "recovery"])
async def test_record_ends_with_the_stop_and_before_the_rollout(ending):
    cluster = await start()
    cluster.failed_vendors = {"b"}
    await stop(CORRECTED, cluster)
    assert list_records(cluster)
    if ending == "revert":
        cluster.edit(GOOD)
    elif ending == "override":
        cluster.force()
    else:
        cluster.failed_vendors = set()
        cluster.next_round()
    await cluster.run(3)
    assert cluster.get_vendor(3) == "a"
    assert list_records(cluster) == []
    assert await recreate(cluster, CORRECTED) == ALL


async def test_rollout_without_a_stop_records_nothing():
    cluster = await start()
    cluster.edit(CORRECTED)
    await cluster.run(2)
    assert not [write for write in cluster.server.writes if "ConfigMap" in write]
    assert await recreate(cluster) == ALL


async def test_stop_for_settings_that_decide_no_price_is_not_kept():
    assert await recreate(await stop(CRASHING)) == ALL


async def test_policy_delete_takes_the_stop_with_the_keys():
    cluster = await stop(CENTS, await start(deletionPolicy="Delete"))
    network_id = cluster.status["networkId"]
    assert await recreate(cluster) == ALL
    assert cluster.status["networkId"] != network_id


@pytest.mark.parametrize("text", ["", "{", "[]", '{"uid":"x","settings":[{"part":"other"}]}'])
async def test_malformed_record_is_removed(text):
    cluster = await start()
    get_annotations(cluster, "eth-epochs")[names.STOPPED_EDIT] = text
    assert await recreate(cluster) == ALL
    assert names.STOPPED_EDIT not in get_annotations(cluster, "eth-epochs")


# --- The record ---


async def test_lasting_stop_causes_no_further_writes():
    cluster = await stop(NO_SOL)
    for _ in range(2):
        cluster.server.writes.clear()
        await cluster.reconcile(2)
        assert cluster.server.writes == []
        await recreate(cluster)


async def test_record_is_bounded_and_has_no_values(monkeypatch):
    pairs = [f"T{number}-USD" for number in range(40)]
    for pair in pairs:
        monkeypatch.setitem(MARKETS, pair, 1)
    cluster = await start(make_spec(pairs))
    for scale in range(2, 7):
        source = make_source(url="http://127.0.0.1/hunter2/{pair}", scale=str(scale))
        await stop(make_spec(pairs, source), cluster)
    record, _ = list_records(cluster)
    assert len(json.loads(record)["settings"]) == 128
    assert "hunter2" not in record
    assert await recreate(cluster) == []


def test_hashes_stay_the_same_in_later_releases():
    """An upgrade of the operator would otherwise release the recorded stops."""
    call = {"address": "0x" + "11" * 20, "function": "latestAnswer()", "decimals": 8}
    contract = {"pair": "ETH-USD", "call": call}
    sources = [
        make_source(scale="100", quotes={"USD": "USDT"}),
        {"name": "kraken"},
        {"name": "base", "url": "http://127.0.0.1:1", "chain": {"id": 1, "markets": [contract]}},
    ]
    pricing = (
        ("GP_SOURCES", json.dumps(sources)),
        ("GP_MINSOURCES", "2"),
        ("GP_PRICE_BOUNDS", json.dumps({"ETH-USD": {"minPrice": "0.5"}})),
    )
    assert hash_sources(pricing, "ETH-USD") != hash_settings(pricing), "the rules are malformed"
    assert hash_sources(pricing, "ETH-USD") == "d78f7af72f284aee"
    assert hash_limits(pricing, "ETH-USD") == "70e705067ffa94ea"
