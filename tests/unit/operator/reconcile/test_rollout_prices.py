"""A rollout stops at the first member whose price it moves, and a lost source is reported."""

from __future__ import annotations

from decimal import Decimal

import pytest

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.model.values import MemberProblem
from support.kube.market_cluster import CENTS, CORRECTED, GOOD, NAMESAKE, PAIRS, VOLUMES, start
from support.kube.operator_cases import make_health
from support.kube.pricing_cluster import make_source, make_spec

ONE_BY_ONE = [[0], [1], [2], [3]]
RESTART = {"restartedAt": "now"}


def make_edit(**fields):
    return make_spec(PAIRS, make_source(**fields))


async def stop(bad=NAMESAKE, **spec):
    cluster = await start(**spec)
    cluster.edit(bad)
    assert (await cluster.run(3)).is_stalled
    assert cluster.restarts == [[0]]
    cluster.restarts.clear()
    cluster.run_round()
    return cluster


@pytest.mark.parametrize(
    ("bad", "price"),
    [(VOLUMES, "98808"), (NAMESAKE, "1"), (make_edit(aliases={"SOL": "BTC"}), "60000")],
)
async def test_wrong_price_stops_at_one_member_and_its_revert_replaces_that_one(bad, price):
    cluster = await stop(bad)
    message = cluster.conditions["Stalled"]["message"]
    assert message.startswith(
        f"node 0 observes SOL-USD at {price}, but the last signed price is 150 and the outdated"
        " members observe 150"
    )
    assert ("also differ for BTC-USD, ETH-USD" in message) == (bad is VOLUMES)
    assert f"Stalled: {message}" in cluster.list_events("RolloutStopped")
    cluster.edit(GOOD)
    assert (await cluster.run(3)).is_ready
    assert (cluster.restarts, cluster.wrong, cluster.unsigned) == ([[0]], set(), set())


@pytest.mark.parametrize(
    ("limit", "scale", "count"),
    [(None, "1.05", 4), (None, "1.0501", 1), ("100%", "0.5", 4), ("100%", "0.49", 1)],
)
async def test_limit_is_on_the_ratio_of_the_higher_price_to_the_lower(limit, scale, count):
    cluster = await start(limit=limit)
    cluster.edit(make_edit(scale=scale))
    await cluster.run(5)
    assert cluster.restarts == ONE_BY_ONE[:count]
    is_named = f"maxRolloutChange ({limit or '5%'})" in cluster.conditions["Stalled"]["message"]
    assert is_named == (count == 1)


async def test_unfinished_rollout_stops_where_it_is_once_it_exceeds_the_limit():
    cluster = await start(limit="50%", nodes={"count": 7})
    cluster.edit(make_edit(scale="1.2"))
    await cluster.run(2)
    del cluster.server.objects[k.NETWORK, "eth"]["spec"]["price"]["maxRolloutChange"]
    assert (await cluster.run(3)).is_stalled
    assert cluster.restarts == [[0], [1]]
    cluster.edit(GOOD)
    assert (await cluster.run(4)).is_ready
    assert cluster.restarts == [[0], [1], [0, 1]]


async def test_operator_that_reaches_no_node_updates_only_one_without_the_override():
    cluster = await start()
    cluster.silent = {0, 1, 2, 3}
    cluster.edit(CENTS)
    await cluster.run(4, 600)
    assert cluster.restarts == [[0]]
    message = cluster.conditions["Reconciling"]["message"]
    assert "after a report of prices from node 0; to continue without one, run kubectl" in message
    name, _, value = message.partition("pn/eth ")[2].split()[0].rstrip(";").partition("=")
    cluster.server.objects[k.NETWORK, "eth"]["metadata"]["annotations"] = {name: value}
    await cluster.run(4)
    assert cluster.restarts == ONE_BY_ONE


async def test_changing_the_limit_restarts_no_node_and_starts_no_epoch():
    cluster = await start()
    for limit in ("5%", 2000):
        cluster.edit(price={"maxRolloutChange": limit})
        assert (await cluster.run(1)).is_ready
    assert (cluster.restarts, cluster.chain.newest.epoch) == ([], 1)


async def test_correction_of_a_signed_price_needs_the_override_until_a_quorum_has_it():
    cluster = await stop(GOOD, spec=CENTS, nodes={"count": 7})
    cluster.force()
    await cluster.run(3)
    cluster.server.objects[k.NETWORK, "eth"]["metadata"]["annotations"] = {}
    cluster.faults[6] = {"ETH-USD"}  # with most members updated, this resembles a revert
    assert (await cluster.run(2)).is_stalled
    assert cluster.restarts == [[1], [2], [3]]
    cluster.force()
    assert (await cluster.run(4)).is_ready


@pytest.mark.parametrize("fix", [GOOD, CORRECTED], ids=["revert", "correction"])
@pytest.mark.parametrize("count", [2, 3])
async def test_fix_needs_no_override_after_the_market_has_left_the_last_signed_price(fix, count):
    cluster = await stop(nodes={"count": count}, consensus={"minimumSigners": count})
    cluster.level /= 2
    cluster.run_round()
    assert cluster.signed["SOL-USD"] == 150
    cluster.edit(fix)
    assert (await cluster.run(4)).is_ready


async def test_revert_needs_no_override_if_the_edit_also_gave_a_pair_its_first_price():
    no_eth = make_edit(aliases={"ETH": "ETG"})
    cluster = await stop(spec=no_eth)
    cluster.edit(no_eth)
    await cluster.run(1)
    assert cluster.restarts == [[0]]


async def test_member_with_only_wrong_prices_does_not_wait_for_a_round_that_cannot_settle():
    cluster = await stop(CENTS, nodes={"count": 3})
    cluster.health = dict.fromkeys(range(3), make_health(cluster.now_s - 600))
    cluster.edit(GOOD)
    await cluster.run(1)
    assert cluster.restarts == [[0]]


@pytest.mark.parametrize("is_silent", [False, True])
async def test_second_wrong_edit_goes_to_the_member_that_has_the_first(is_silent):
    cluster = await start()
    cluster.set_down(2)
    cluster.edit(NAMESAKE)
    await cluster.run(1)
    cluster.set_down()
    cluster.edit(nodes=RESTART)
    cluster.silent = {2} if is_silent else set()
    await cluster.run(3)
    assert cluster.restarts == [[2], [2]]


async def test_earlier_mistake_does_not_confirm_its_repetition():
    cluster = await start(nodes={"count": 7})
    cluster.set_down(0, 1, 2, 3)
    cluster.edit(NAMESAKE)
    await cluster.run(1)
    cluster.set_down()
    cluster.edit(nodes=RESTART)
    assert (await cluster.run(3)).is_stalled
    assert cluster.restarts == [[0, 1, 2, 3], [0]]


@pytest.mark.parametrize("silent", [{0}, {1, 2, 3}, {0, 1, 2, 3}])
async def test_missed_responses_do_not_spread_the_edit(silent):
    cluster = await start()
    cluster.edit(NAMESAKE)
    await cluster.run(1)
    cluster.silent = silent
    await cluster.run(2)
    assert cluster.restarts == [[0]]


@pytest.mark.parametrize("trouble", ["outage", "unready"])
@pytest.mark.parametrize("nodes", [(0, 1), (1, 2, 3), (0, 1, 2, 3)])
async def test_stop_outlasts_a_loss_of_the_observations(trouble, nodes):
    cluster = await stop()
    if trouble == "outage":
        cluster.faults |= {number: set(PAIRS) for number in nodes}
    else:
        cluster.set_down(*nodes)
    assert (await cluster.run(3)).is_stalled
    assert cluster.restarts == []


async def test_stop_is_remembered_by_its_record_and_not_by_the_wording_of_a_condition():
    cluster = await stop()
    status = cluster.server.objects[k.NETWORK, "eth"]["status"]
    assert status["priceStop"]["pair"] in status["priceStop"]["message"]
    for condition in status["conditions"]:
        condition["message"] = "reworded"
    cluster.faults |= {number: set(PAIRS) for number in range(4)}
    assert (await cluster.run(3)).is_stalled
    assert cluster.restarts == []

    cluster.faults.clear()
    cluster.edit(GOOD)
    assert (await cluster.run(4)).is_ready
    assert "priceStop" not in cluster.server.objects[k.NETWORK, "eth"]["status"]


@pytest.mark.parametrize(("level", "count"), [("0.97", 4), ("0.7", 1)])
async def test_only_a_crash_pauses_a_healthy_rollout_and_only_for_a_round(level, count):
    cluster = await start()
    cluster.level = Decimal(level)
    cluster.edit(CORRECTED)
    await cluster.run(5)
    assert cluster.restarts == ONE_BY_ONE[:count]
    for number in range(4):
        cluster.query(number)  # the round need not have settled
    assert (await cluster.run(4)).is_ready


async def test_last_outdated_member_does_not_outweigh_the_signed_price():
    cluster = await start()
    cluster.observations[3]["ETH-USD"] *= 2
    cluster.edit(CORRECTED)
    assert (await cluster.run(5)).is_ready


@pytest.mark.parametrize(("was", "becomes", "count"), [(1, 0, 4), (1, 1, 1), (0, 1, 1)])
async def test_only_leaving_simulated_prices_is_exempt(was, becomes, count):
    cluster = await start(make_edit(scale="3", simulated=bool(was)))
    cluster.edit(make_edit(simulated=bool(becomes)))
    await cluster.run(5)
    assert cluster.restarts == ONE_BY_ONE[:count]


async def test_only_member_is_not_compared():
    cluster = await start(CENTS, nodes={"count": 1}, consensus={"minimumSigners": 1})
    cluster.edit(GOOD)
    assert (await cluster.run(2)).is_ready


async def test_pair_that_no_outdated_member_prices_is_not_compared():
    cluster = await start(make_edit(aliases={"SOL": "SLO"}))
    cluster.signed["SOL-USD"] = Decimal(20)
    cluster.edit(GOOD)
    assert (await cluster.run(5)).is_ready


async def test_pair_that_an_unfinished_rollout_has_repaired_is_compared():
    cluster = await start(make_edit(aliases={"SOL": "SLO"}))
    cluster.signed["SOL-USD"] = Decimal(20)
    cluster.edit(GOOD)
    await cluster.run(2)
    cluster.edit(NAMESAKE)
    assert (await cluster.run(3)).is_stalled
    assert cluster.restarts == [[0], [1], [0]]


async def test_edit_that_changes_neither_image_nor_rules_is_no_revert():
    cluster = await start()
    cluster.edit(nodes=RESTART)
    await cluster.run(1)
    cluster.query(0)
    cluster.observations[0]["ETH-USD"] *= 2
    assert (await cluster.run(2)).is_stalled


async def test_stop_does_not_carry_over_to_the_next_edit():
    cluster = await stop()
    cluster.edit(CORRECTED)
    assert (await cluster.run(5)).is_ready


async def test_new_members_wait():
    cluster = await start()
    cluster.edit(NAMESAKE, nodes={"count": 6})
    await cluster.run(4, 600)
    assert (cluster.restarts, cluster.chain.newest.epoch) == ([[0]], 1)


async def test_new_key_waits():
    cluster = await start(nodes={"count": 7})
    cluster.set_down(0, 1)
    cluster.set_keys(cluster.add_keys(0, 20), **NAMESAKE)
    await cluster.run(1)
    cluster.set_down()
    assert (await cluster.run(3, 600)).is_stalled
    assert cluster.chain.newest.epoch == 1


# --- Failing sources ---


def fail(cluster, source, *nodes):
    for number in nodes:
        cluster.failing[number][source] = "credential: no such file"


async def test_source_that_fails_at_every_member_is_a_lasting_warning_and_stops_nothing():
    cluster = await start()
    fail(cluster, "c", 0, 1, 2)
    await cluster.run(1)
    assert cluster.conditions["Degraded"]["status"] == "False"

    fail(cluster, "c", 3)
    cluster.edit(nodes=RESTART)
    assert (await cluster.run(5)).is_ready
    cluster.starting = {1}
    await cluster.run(1)
    text = "no member gets a price from c (c: credential: no such file)"
    assert text in cluster.conditions["Ready"]["message"]
    assert [text in event for event in cluster.list_events("SourceFailing")] == [True]

    cluster.failing[2].clear()
    await cluster.run(1)
    assert cluster.conditions["Degraded"]["status"] == "False"


async def test_one_response_does_not_speak_for_all_members():
    cluster = await start()
    fail(cluster, "c", 0)
    cluster.silent = {1, 2, 3}
    await cluster.run(1)
    assert cluster.conditions["Degraded"]["status"] == "False"


async def test_failing_source_hides_no_later_event():
    cluster = await start()
    for source in "bc":
        fail(cluster, source, 0, 1, 2, 3)
        await cluster.run(2)
    assert sorted("b, c" in event for event in cluster.list_events("SourceFailing")) == [0, 1]
    problem = MemberProblem(cluster.chain.newest.members[0].address, "is deaf")
    cluster.health = dict.fromkeys(range(4), make_health(cluster.now_s, degraded=(problem,)))
    await cluster.run(1)
    assert len(cluster.list_events("MembersDegraded")) == 1
