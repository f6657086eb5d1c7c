"""The operator reports the edits that members withhold, and passes on the user's confirmation."""

import json
from decimal import Decimal

import pytest

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.model import names
from gossip_price_operator.model.override import Override
from support.kube.checking_cluster import start
from support.kube.market_cluster import CORRECTED, GOOD, PAIRS
from support.kube.pricing_cluster import make_source, make_spec

DOUBLED = make_spec(PAIRS, make_source(scale="2"))
GROWTH = {"nodes": {"count": 4}, "consensus": {"minimumSigners": 3}}


def get_stall(cluster):
    stalled = cluster.conditions["Stalled"]
    return stalled["reason"] if stalled["status"] == "True" else None


async def edit_in_outage(cluster, spec, **more):
    cluster.failed_vendors = {"a", "b"}
    cluster.next_round()
    cluster.edit(spec, **more)
    await cluster.run(16, 40)


async def end_outage(cluster):
    cluster.failed_vendors = set()
    unsigned = cluster.next_round()
    await cluster.run(2)
    return unsigned


@pytest.mark.parametrize("count", [1, 3, 4])
async def test_one_command_confirms_a_repair_at_every_member_without_a_restart(tmp_path, count):
    cluster = await start(tmp_path, count)
    await edit_in_outage(cluster, CORRECTED)
    cluster.level = Decimal("0.8")
    assert await end_outage(cluster) == set(PAIRS)
    assert get_stall(cluster) == "EditWithheld"
    message = cluster.conditions["Stalled"]["message"]
    assert "gave 48000, but the last proven price is 60000 (also withheld, and" in message
    assert cluster.list_events("EditWithheld")

    cluster.restarts.clear()
    cluster.force()
    await cluster.run(2)
    assert not cluster.next_round()
    assert not cluster.restarts
    assert get_stall(cluster) is None
    record = cluster.server.objects[k.CONFIG_MAP, "eth-epochs"]
    assert names.STOPPED_EDIT not in record["metadata"]["annotations"]


async def test_message_shows_the_pair_that_has_moved_furthest(tmp_path):
    cluster = await start(tmp_path, 1)
    await edit_in_outage(cluster, make_spec(PAIRS, make_source("b", aliases={"SOL": "TOK"})))
    cluster.level = Decimal("0.8")
    await end_outage(cluster)
    message = cluster.conditions["Stalled"]["message"]
    assert message.startswith("SOL-USD is withheld at node 0: the edited sources gave 0.8,")
    assert message.endswith(":BTC-USD,ETH-USD,SOL-USD")


async def test_last_newcomer_waits_while_the_only_member_with_a_price_is_down(tmp_path):
    cluster = await start(tmp_path, 1)
    cluster.edit(**GROWTH)
    while len(cluster.chain.newest.members) == 1:
        await cluster.run(1)
    await edit_in_outage(cluster, DOUBLED)
    cluster.restarting = cluster.list_members()
    await cluster.run(4, 100)
    assert len(cluster.chain.newest.members) == 3


async def test_command_of_a_price_stop_also_confirms_at_the_members_that_follow(tmp_path):
    cluster = await start(tmp_path)
    cluster.edit(DOUBLED)
    await cluster.run(4)
    assert get_stall(cluster) == "RolloutStopped"
    code = cluster.status["priceStop"]["rollout"]
    assert cluster.conditions["Stalled"]["message"].endswith(f"force-rollout={code}")
    cluster.force()
    await cluster.complete()
    assert not cluster.next_round()
    assert cluster.signed["ETH-USD"] == 4000


async def test_command_confirms_no_pair_whose_price_it_did_not_show(tmp_path):
    cluster = await start(tmp_path, 1)
    cluster.delisted = {"SOL-USD"}
    cluster.edit(DOUBLED)
    await cluster.run(4)
    cluster.force()
    await cluster.run(2)
    cluster.delisted = set()
    assert cluster.next_round() == {"SOL-USD"}
    await cluster.run(1)
    assert cluster.conditions["Stalled"]["message"].startswith("SOL-USD is withheld at node 0")
    cluster.force()
    await cluster.run(2)
    assert not cluster.next_round()


async def test_command_confirms_no_earlier_edit_at_an_outdated_member(tmp_path):
    cluster = await start(tmp_path)
    await edit_in_outage(cluster, DOUBLED)
    await end_outage(cluster)
    cluster.level = Decimal("0.8")
    cluster.edit(CORRECTED)
    await cluster.run(4)
    cluster.force()
    await cluster.run(1)
    cluster.next_round()
    assert not cluster.wrong
    assert cluster.pods[3].guard.list_waits().keys() == set(PAIRS)


async def test_higher_limit_reaches_the_members_without_a_restart(tmp_path):
    cluster = await start(tmp_path, 1)
    cluster.edit(make_spec(PAIRS, make_source(scale="1.08")))
    await cluster.run(4)
    cluster.restarts.clear()
    cluster.edit(price={"maxRolloutChange": "10%"})
    await cluster.run(1)
    assert not cluster.next_round()
    assert not cluster.restarts


@pytest.mark.parametrize("has_outage", [False, True])
async def test_no_member_joins_until_the_edit_has_passed(tmp_path, has_outage):
    cluster = await start(tmp_path, 1)
    if has_outage:
        await edit_in_outage(cluster, DOUBLED, **GROWTH)
        assert "has checked a price of BTC-USD" in cluster.conditions["Reconciling"]["message"]
        await end_outage(cluster)
    else:
        cluster.edit(DOUBLED, **GROWTH)
    await cluster.run(12, 100)
    assert len(cluster.chain.newest.members) == 1
    cluster.edit(GOOD)
    await cluster.complete()
    assert len(cluster.chain.newest.members) == 4


async def test_pair_without_any_price_keeps_no_minority_from_joining(tmp_path):
    cluster = await start(tmp_path)
    cluster.delisted = {"SOL-USD"}
    cluster.next_round()
    cluster.edit(CORRECTED)
    await cluster.run(16, 40)
    cluster.edit(nodes={"count": 7})
    await cluster.run(16, 200)
    assert len(cluster.chain.newest.members) == 7


@pytest.mark.parametrize("ending", ["revert", "command"])
@pytest.mark.parametrize("count", [1, 4])
async def test_stall_outlasts_a_restart_and_a_restore_onto_new_disks(tmp_path, count, ending):
    cluster = await start(tmp_path, count)
    await edit_in_outage(cluster, DOUBLED)
    await end_outage(cluster)
    code = cluster.conditions["Stalled"]["message"].rpartition("=")[2].partition(":")[0]
    cluster.restarting = set(range(count))
    await cluster.run(2)
    cluster.restarting = set()
    cluster.recreate()
    cluster.lose_disks()
    # An override that confirms no price does not end this stop.
    cluster.server.objects[k.NETWORK, "eth"]["metadata"]["annotations"] = {
        names.FORCE_ROLLOUT: code
    }
    await cluster.run(4)
    assert not cluster.list_nodes()
    assert "remedy: revert that change;" in cluster.conditions["Stalled"]["message"]
    if ending == "revert":
        cluster.edit(GOOD)
    else:
        cluster.force()
    await cluster.run(4)
    assert not cluster.next_round()


async def test_new_key_keeps_the_wait_and_the_timers_and_may_join(tmp_path):
    cluster = await start(tmp_path)
    await edit_in_outage(cluster, DOUBLED)
    await end_outage(cluster)
    disk = cluster.pods[2].disk
    for suffix in ("", "-wal", ".unchanged"):
        (disk / f"journal.sqlite{suffix}").write_text("old")
    entry = cluster.add_keys(2, 50)
    cluster.set_keys(entry, nodes={"count": 5})
    await cluster.run(20, 200)
    assert cluster.list_members() == {0, 1, 2, 3}
    assert entry["address"] in {member.address for member in cluster.chain.newest.members}
    assert cluster.pods[2].guard.list_waits().keys() == set(PAIRS)
    journal = f"journal-{entry['address'].lower()}.sqlite"
    assert {path.name for path in disk.iterdir()} == {f"{journal}.waits", f"{journal}.unchanged"}


async def test_network_without_an_override_or_a_limit_has_empty_controls(tmp_path):
    cluster = await start(tmp_path, 1)
    mounted = cluster.server.objects[k.CONFIG_MAP, names.network_file("eth")]
    assert json.loads(mounted["data"]["controls.json"]) == {}


@pytest.mark.parametrize(
    ("count", "text"), [(0, "aa1de45c"), (2, "aa1de45c:A0-USD,A1-USD"), (21, "aa1de45c:all")]
)
def test_override_names_a_limited_number_of_pairs(count, text):
    pairs = frozenset(f"A{number}-USD" for number in range(count))
    assert Override("aa1de45c", pairs).format() == Override.parse(text).format() == text
