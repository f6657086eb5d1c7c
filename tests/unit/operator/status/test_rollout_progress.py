"""`kubectl get pn -o wide` tells a healthy rollout from a failed node, and hides no failure."""

from __future__ import annotations

import random
from dataclasses import replace

import pytest

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.kube import RefusedError, UnreachableError
from gossip_price_operator.cluster.workloads import get_number
from gossip_price_operator.model import names
from support.kube.pricing_cluster import PricingCluster, make_source, make_spec

#: The documented time after which a restart is a failure, and a report is overdue.
LIMIT_S = 300
RESTART = {"nodes": {"restartedAt": "now"}}
IMAGE = {"nodes": {"image": "node:next"}, "bootstrap": {"image": "node:next"}}
SOURCE = make_spec(["ETH-USD"], make_source("b"))
PROGRESS = {
    "RollingOut",
    "RollingWithoutSpare",
    "Migrating",
    "NewNodesNotReady",
    "EpochStarting",
    "Updating",
}
#: What a replaced pod goes through. Only in the last phase is it ready.
PHASES = ("stopping", "booting", "alone", "querying")

_EXITED = {"terminated": {"exitCode": 1, "reason": "Error", "message": "no signer"}}
_UNSCHEDULED = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}
#: The pod's status for each fault, and what the network's status must say about it.
FAULTS = {
    "crash": ({"containerStatuses": [{"name": "node", "state": _EXITED}]}, "Error: no signer"),
    "unschedulable": ({"conditions": [_UNSCHEDULED]}, "Unschedulable"),
    "clock": ({}, "the clock is wrong"),
    "unexplained": ({}, "not ready"),
}


class RestartingCluster(PricingCluster):
    """A cluster whose changed pods stay for one step in each phase that `draw_phases` returns."""

    def __init__(self, count=4, interval="10m"):
        spec = make_spec(["ETH-USD"], interval=interval) | {"nodes": {"count": count}}
        if count == 1:
            spec["consensus"] = {"settle": "1s", "minimumSigners": 1}
        super().__init__(spec)
        self.draw_phases = list
        #: The remaining phases by workload name, and the key in FAULTS by node number.
        self.phases = {}
        self.broken = {}
        self._generations = {}

    def get_phase(self, name):
        return next(iter(self.phases.get(name, ())), None)

    def settle(self):
        objects = self.server.objects
        kinds = (k.DEPLOYMENT, k.STATEFUL_SET)
        workloads = {name: live for (kind, name), live in objects.items() if kind in kinds}
        self.down = {f"eth-node-{number}" for number in self.broken}
        for name, live in sorted(workloads.items()):
            is_changed = self._generations.get(name) != live["metadata"]["generation"]
            self._generations[name] = live["metadata"]["generation"]
            self.phases[name] = self.draw_phases() if is_changed else self.phases[name][1:]
            if self.get_phase(name) not in (None, "querying"):
                self.down.add(name)
        super().settle()
        if self.get_phase("eth-bootstrap"):
            revisions = {"currentRevision": "old", "updateRevision": "new"}
            workloads["eth-bootstrap"]["status"] |= revisions
        for name in self.server.find(k.DEPLOYMENT):
            live = workloads[name]
            if self.get_phase(name) == "stopping":
                live["status"]["updatedReplicas"] = 0
            status = objects[k.POD, f"{name}-pod"]["status"]
            status |= {"containerStatuses": [], "conditions": []}
            if fault := self.broken.get(get_number(live)):
                status |= FAULTS[fault][0]

    async def fetch(self, addresses):
        found = {}
        for number, health in (await super().fetch(addresses)).items():
            phase = self.broken.get(number) or self.get_phase(f"eth-node-{number}")
            unready = replace(health, ready=False, priced=None)
            match phase:
                case None:
                    found[number] = health
                case "querying":
                    found[number] = replace(health, priced=None)
                case "alone":
                    found[number] = replace(unready, peers=0, problems={"peers": "no peer"})
                case "clock":
                    found[number] = replace(unready, problems={"clock": "the clock is wrong"})
        return found

    def fail(self, number, fault):
        self.broken[number] = fault
        self.settle()

    @property
    def status(self):
        return self.server.objects[k.NETWORK, "eth"]["status"]

    @property
    def columns(self):
        """The columns REASON and STATUS."""
        ready = self.conditions["Ready"]
        return ready["reason"], ready["message"]

    @property
    def offers_override(self):
        return names.FORCE_ROLLOUT in str(self.conditions)

    async def watch(self):
        """Reconcile until the network is Ready, and return each change of the columns."""
        shown = []
        for _ in range(80):
            is_ready = (await self.run(1, 20)).is_ready
            assert not self.offers_override, self.conditions
            if self.columns not in shown[-1:]:
                shown.append(self.columns)
            if is_ready:
                return shown
        raise AssertionError(shown)


async def start(count=4, interval="10m", phases=PHASES):
    cluster = RestartingCluster(count, interval)
    await cluster.start()
    cluster.draw_phases = lambda: phases
    return cluster


async def test_rollout_shows_each_node_in_turn():
    cluster = await start()
    cluster.edit(RESTART)
    report = "will be updated after a report of prices from"
    assert await cluster.watch() == [
        ("RollingOut", "nodes 0-3: updating one at a time, currently node 0"),
        ("RollingOut", f"nodes 1-3: {report} node 0"),
        ("RollingOut", "nodes 1-3: updating one at a time, currently node 1"),
        ("RollingOut", f"nodes 2, 3: {report} node 1"),
        ("RollingOut", "nodes 2, 3: updating one at a time, currently node 2"),
        ("RollingOut", f"node 3: {report} node 2"),
        ("RollingOut", "node 3: updating one at a time, currently node 3"),
        ("Ready", "prices are being signed and stored"),
    ]
    assert "progress" not in cluster.status


async def test_programs_still_see_that_a_restarting_node_is_not_ready():
    cluster = await start()
    cluster.edit(RESTART)
    await cluster.run(2)
    true = {name for name, one in cluster.conditions.items() if one["status"] == "True"}
    assert true & {"Ready", "Reconciling", "Stalled", "NodesReady"} == {"Reconciling"}
    assert cluster.conditions["NodesReady"]["message"] == "3 of 4 nodes are ready; node 0: starting"
    assert cluster.status["readyNodes"] == 3


async def test_failure_of_another_node_comes_before_the_progress():
    cluster = await start()
    cluster.edit(RESTART)
    await cluster.run(1)
    cluster.fail(2, "unexplained")
    await cluster.run(1)
    message = "2 of 4 nodes are ready; node 2: not ready; node 0: starting"
    assert cluster.columns == ("NotReady", message)


async def test_edit_does_not_hide_a_node_that_was_already_down():
    cluster = await start()
    cluster.fail(2, "unexplained")
    cluster.edit(RESTART)
    for _ in range(3):
        await cluster.run(1)
        assert cluster.columns == ("NotReady", "3 of 4 nodes are ready; node 2: not ready")
    assert cluster.restarts == [[2]]


@pytest.mark.parametrize("phase", ["stopping", "booting", "alone", "querying"])
async def test_step_that_does_not_end_writes_no_status_until_it_is_overdue(phase):
    cluster = await start(phases=[phase] * 99)
    cluster.edit(RESTART)
    await cluster.run(2, 0)
    cluster.server.writes.clear()
    await cluster.run(3, LIMIT_S // 3)
    assert (cluster.columns[0], cluster.offers_override) == ("RollingOut", False)
    assert not cluster.server.writes
    await cluster.run(1)
    is_ready = phase == "querying"
    expected = ("RollingOut", True) if is_ready else ("NotReady", False)
    assert (cluster.columns[0], cluster.offers_override) == expected
    cluster.server.writes.clear()
    await cluster.run(3, 10)
    assert not cluster.server.writes


async def test_refused_update_writes_no_status_and_uses_up_no_time():
    cluster = await start()
    refusal = RefusedError("apply", 403, "quota")
    cluster.server.refuse = lambda _, kind, __: refusal if kind == "Deployment" else None
    cluster.edit(RESTART)
    await cluster.run(2)
    cluster.server.writes.clear()
    assert (await cluster.run(3, 150)).is_stalled
    assert "apply status PriceNetwork eth" not in cluster.server.writes
    cluster.server.refuse = lambda *_: None
    await cluster.run(3)
    assert cluster.columns == ("RollingOut", "nodes 0-3: updating one at a time, currently node 0")


async def test_operator_that_dies_right_after_an_update_still_knows_of_it():
    cluster = await start()

    def refuse(*_):
        is_updated = "apply Deployment eth-node-0" in cluster.server.writes[:-1]
        return UnreachableError("apply", 0, "no response") if is_updated else None

    cluster.server.refuse = refuse
    cluster.edit(RESTART)
    with pytest.raises(UnreachableError):
        await cluster.run(1)
    cluster.server.refuse = lambda *_: None
    cluster.settle()
    await cluster.run(1)
    assert cluster.columns == ("RollingOut", "nodes 0-3: updating one at a time, currently node 0")


async def test_bootstrap_nodes_show_their_update_but_not_as_a_failure():
    cluster = await start()
    cluster.edit(bootstrap=IMAGE["bootstrap"])
    assert (await cluster.watch())[:-1] == [("Updating", "the bootstrap nodes are being updated")]
    assert not cluster.list_events("Updating")
    cluster.server.objects[k.STATEFUL_SET, "eth-bootstrap"]["status"] |= {
        "readyReplicas": 0,
        "currentRevision": "new",
        "updateRevision": "new",
    }
    await cluster.run(1)
    assert cluster.columns[0] == "NotReady"


async def test_bootstrap_node_that_does_not_come_back_has_failed():
    cluster = await start(phases=["booting"] * 99)
    cluster.edit(bootstrap=IMAGE["bootstrap"])
    await cluster.run(3, LIMIT_S // 3)
    assert cluster.columns[0] == "Updating"
    await cluster.run(1)
    assert cluster.columns[0] == "NotReady"


async def start_any(rng):
    """Return a network of any size and pace, to which an edit has just been applied."""
    cluster = await start(rng.choice([1, 3, 4, 5]), rng.choice(["5s", "10m"]))
    cluster.draw_phases = lambda: [one for one in PHASES for _ in range(rng.randrange(2))]
    cluster.edit(rng.choice([RESTART, IMAGE, SOURCE]))
    return cluster


@pytest.mark.parametrize("seed", range(12))
async def test_healthy_change_never_looks_failed_or_offers_the_override(seed):
    rng = random.Random(seed)  # noqa: S311
    cluster = await start_any(rng)
    for _ in range(rng.randrange(1, 6)):
        if not (await cluster.run(1, 20)).is_ready:
            assert cluster.columns[0] in PROGRESS, cluster.columns
    count = max(cluster.status["nodes"], 2)
    revert = {"nodes": {"restartedAt": None, "image": None}, "price": {"sources": [make_source()]}}
    grow = {"nodes": {"count": count + 1}, "consensus": {"minimumSigners": None}}
    further = [{}, revert, {"nodes": {"restartedAt": "later"}}, grow]
    cluster.edit(further[seed % len(further)])
    shown = await cluster.watch()
    assert {reason for reason, _ in shown[:-1]} <= PROGRESS, shown
    assert not [reason for reason in ("NotReady", *PROGRESS) if cluster.list_events(reason)]


@pytest.mark.parametrize("seed", range(16))
async def test_any_failure_during_a_rollout_shows(seed):
    rng = random.Random(seed)  # noqa: S311
    cluster = await start_any(rng)
    fault = list(FAULTS)[seed % len(FAULTS)]
    await cluster.run(rng.randrange(1, 10), 20)
    latest = cluster.restarts[-1] if cluster.restarts else []
    number = rng.choice(rng.choice([latest, []]) or range(cluster.status["nodes"]))
    cluster.fail(number, fault)
    if fault == "unexplained" and number in latest:
        await cluster.run(1, LIMIT_S)  # until then, nothing tells it from a slow start
    for _ in range(4):
        await cluster.run(1, 200)
        reason, message = cluster.columns
        assert reason in ("NotReady", "QuorumLost", "RolloutStopped"), message
        assert f"node {number}" in message
        assert FAULTS[fault][1] in message
