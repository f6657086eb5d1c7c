"""The operator delivers `halted` and `hours` in every state, and they decide no rollout."""

import copy
import random
from dataclasses import replace

import pytest

from gossip_price.spec.controls import CONTROLS_FILE
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.kube import RefusedError
from support.kube import faulty_cluster
from support.kube.checking_cluster import start
from support.kube.faulty_cluster import CRASHING, ENOUGH_MEMORY, NO_SOL
from support.kube.market_cluster import GOOD, NAMESAKE, PAIRS

SOL = "SOL-USD"
#: Closed whenever the tests run.
CLOSED = {
    "hours": {"zone": "UTC", "open": ["Mon-Sun"], "closed": ["2020-01-01 00:00-2099-01-01 00:00"]}
}
INVALID = {"consensus": {"minimumSigners": 9}}
HALTED = {"halted": True}
IDLE = pytest.mark.parametrize("gate", [HALTED, CLOSED], ids=["halted", "closed"])


def set_gate(cluster, gate, pairs=(SOL,), **more):
    entries = [{"name": pair, **gate} if gate and pair in pairs else pair for pair in PAIRS]
    cluster.edit(pairs=entries, **more)


def get_reason(cluster, condition):
    found = cluster.conditions[condition]
    return found["reason"] if found["status"] == "True" else None


def list_objects(cluster):
    """Return what the operator has written, apart from the controls."""
    kinds = (k.DEPLOYMENT, k.CONFIG_MAP, k.SERVICE, k.STATEFUL_SET)
    objects = {
        key: copy.deepcopy(one) for key, one in cluster.server.objects.items() if key[0] in kinds
    }
    del objects[k.CONFIG_MAP, "eth-network"]["data"][CONTROLS_FILE]
    return {key: (one.get("spec"), one.get("data")) for key, one in objects.items()}


@IDLE
@pytest.mark.parametrize(
    "more",
    [{}, {"paused": True, "nodes": {"count": 5}}, INVALID],
    ids=["alone", "paused", "invalid"],
)
async def test_setting_applies_and_ends_without_any_other_change(tmp_path, gate, more):
    cluster = await start(tmp_path)
    before = list_objects(cluster)
    set_gate(cluster, gate, **more)
    await cluster.run(1)
    assert cluster.next_round() == {SOL}
    set_gate(cluster, None)
    await cluster.run(1)
    assert not cluster.next_round()
    assert list_objects(cluster) == before


async def test_invalid_entry_does_not_resume(tmp_path):
    cluster = await start(tmp_path)
    set_gate(cluster, HALTED)
    await cluster.run(1)
    set_gate(cluster, {"minPrice": 5, "maxPrice": 1})
    await cluster.run(2)
    assert cluster.next_round() == {SOL}


async def test_removed_pair_stays_halted_until_it_has_left_the_network(tmp_path):
    cluster = await start(tmp_path)
    set_gate(cluster, HALTED)
    await cluster.run(2)
    cluster.edit(pairs=PAIRS[:2])
    while SOL in cluster.chain.get_current(cluster.now_s).pairs:
        assert SOL in cluster.server.objects[k.CONFIG_MAP, "eth-network"]["data"][CONTROLS_FILE]
        await cluster.run(1, 100)
    await cluster.complete()
    await cluster.run(2)
    assert SOL not in cluster.server.objects[k.CONFIG_MAP, "eth-network"]["data"][CONTROLS_FILE]


@IDLE
@pytest.mark.parametrize("edit", [NO_SOL, NAMESAKE], ids=["lost", "moved"])
async def test_idle_pair_ends_no_stop(tmp_path, gate, edit):
    cluster = await start(tmp_path)
    cluster.edit(edit)
    await cluster.run(6)
    assert get_reason(cluster, "Stalled") == "RolloutStopped"
    set_gate(cluster, gate)
    for _ in range(4):
        await cluster.run(3, 40)
        assert cluster.next_round() == {SOL}
    assert get_reason(cluster, "Stalled") == "RolloutStopped"
    assert cluster.list_edited() == [0]

    cluster.edit(
        price=GOOD["price"] | {"sources": [{**GOOD["price"]["sources"][0], "aliases": {}}]}
    )
    await cluster.complete()


@pytest.mark.parametrize("runs_briefly", [False, True])
async def test_pair_that_closes_after_a_crash_does_not_hold_the_repair(tmp_path, runs_briefly):
    cluster = await start(tmp_path)
    cluster.edit(nodes={"image": "node:next", **CRASHING["nodes"]})
    await cluster.run(6, 40)
    assert get_reason(cluster, "Stalled") == "RolloutStopped"
    if runs_briefly:
        cluster.crash_restarts[0] = cluster.now_s
        await cluster.run(2)
        cluster.crash_restarts.clear()
    set_gate(cluster, CLOSED)
    await cluster.run(2, 40)
    cluster.edit(ENOUGH_MEMORY)
    await cluster.complete()


@pytest.mark.parametrize(("more", "reason"), [({}, "Refused"), (INVALID, "InvalidSpec")])
async def test_refused_delivery_hides_no_status(tmp_path, more, reason):
    cluster = await start(tmp_path)
    refusal = RefusedError("patch", 403, "403 Forbidden")
    cluster.server.refuse = lambda _verb, _kind, name: refusal if name == "eth-network" else None
    set_gate(cluster, HALTED, **more)
    await cluster.run(2)
    assert cluster.conditions["Ready"]["reason"] == reason


@IDLE
@pytest.mark.parametrize("steps", range(4))
async def test_idle_pair_starts_no_stop(tmp_path, gate, steps):
    cluster = await start(tmp_path)
    cluster.edit(nodes={"resources": {"limits": {"memory": "1Gi"}}})
    await cluster.run(steps + 1)
    set_gate(cluster, gate)
    await cluster.run(1)
    cluster.delisted = {SOL}  # the vendor has no price outside the hours
    await cluster.complete()
    assert cluster.list_edited() == [0, 1, 2, 3]
    assert not cluster.list_events("RolloutStopped")


@IDLE
@pytest.mark.parametrize("seed", range(6))
async def test_wrong_edit_is_never_signed_whenever_its_pair_is_idle(tmp_path, gate, seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    cluster = await start(tmp_path, rng.choice([1, 3, 4]))
    edited_at = rng.randrange(6)
    is_idle = False
    for step in range(14):
        if rng.random() < 0.4:
            is_idle = not is_idle
            set_gate(cluster, gate if is_idle else None, rng.choice([PAIRS, [SOL]]))
        if step == edited_at:
            cluster.edit(price=NAMESAKE["price"])
        await cluster.run(rng.randint(1, 3), 40)
        assert SOL in cluster.next_round() or not is_idle
        assert not cluster.wrong


@IDLE
async def test_prices_flow_while_no_pair_is_due(tmp_path, gate):
    cluster = await start(tmp_path)
    set_gate(cluster, gate, PAIRS)
    await cluster.run(2)
    fetch = cluster.fetch

    async def fetch_without_prices(addresses):
        found = await fetch(addresses)
        return {n: replace(one, prices=(), settled_round=None) for n, one in found.items()}

    cluster.fetch = fetch_without_prices
    cluster.now_s += 3 * 86_400
    assert (await cluster.run(2)).is_ready
    assert get_reason(cluster, "PricesFlowing") == "Flowing"
    assert cluster.conditions["PricesFlowing"]["message"].endswith(": BTC-USD, ETH-USD, SOL-USD")
    assert get_reason(cluster, "Degraded") is None


@pytest.mark.parametrize(
    ("idle", "text"), [({}, "has not arrived yet"), (None, "image is too old")]
)
async def test_members_that_do_not_confirm_a_halt_are_reported(idle, text):
    cluster = await faulty_cluster.start()
    fetch = cluster.fetch

    async def fetch_with_idle(addresses):
        return {n: replace(one, idle=idle) for n, one in (await fetch(addresses)).items()}

    cluster.fetch = fetch_with_idle
    set_gate(cluster, HALTED)
    await cluster.run(2)
    assert get_reason(cluster, "Degraded") == "HaltUnconfirmed"
    assert text in cluster.conditions["Degraded"]["message"]
