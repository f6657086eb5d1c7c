"""No order of edits, reverts, epochs, restarts, outages and market moves spreads a bad edit.

The reconciler and the pricing rules are real, and the operator restarts before every step. The API
server, the exchange and the consensus are imitated. No spec sets `maxRolloutChange`.
"""

from __future__ import annotations

import random
from decimal import Decimal

import pytest

from support.kube.market_cluster import CENTS, CORRECTED, GOOD, NAMESAKE, start
from support.kube.pricing_cluster import MARKETS
from support.kube.stop_stories import run_mistake, run_repair

pytestmark = pytest.mark.slow


class Story:
    def __init__(self, cluster, rng):
        self.cluster = cluster
        self.rng = rng
        self.count = len(cluster.list_members())
        self.last_good = GOOD

    def list_wrong(self):
        """Return the members whose settings give a wrong price."""
        return {
            number
            for number in self.cluster.list_members()
            if any(one.price != MARKETS[p] for p, one in self.cluster.observe(number).items())
        }

    def draw_members(self, chance):
        return {
            number for number in sorted(self.cluster.list_members()) if self.rng.random() < chance
        }

    def edit_wrongly(self):
        self.cluster.edit(self.rng.choice([CENTS, NAMESAKE]))

    def edit_rightly(self):
        self.last_good = self.rng.choice([GOOD, CORRECTED])
        self.revert()

    def revert(self):
        self.cluster.edit(self.last_good)

    def restart_all(self):
        self.cluster.edit(nodes={"restartedAt": str(self.rng.random())})

    def add_member(self):
        self.count += 1
        self.cluster.edit(nodes={"count": self.count})

    def change_epoch(self):
        self.cluster.edit(price={"maxDeviation": self.rng.randint(100, 200)})

    def move_market(self):
        self.cluster.level = Decimal(self.rng.randint(50, 150)) / 100

    def restart_pods(self):
        self.cluster.starting = self.draw_members(0.3)
        for number in self.cluster.starting:
            self.cluster.query(number)

    def miss_responses(self):
        self.cluster.silent = self.draw_members(0.7)

    def run_round(self):
        self.cluster.now_s += 600
        self.cluster.run_round()

    async def reconcile(self):
        """Reconcile once, and check that a wrong member is joined by no other."""
        cluster = self.cluster
        before = self.list_wrong()
        epoch = cluster.chain.newest
        await cluster.run(1, 0)
        if before:
            assert self.list_wrong() <= before
        assert cluster.wrong == set()
        if cluster.conditions["Stalled"]["reason"] == "RolloutStopped":
            assert {*cluster.chain.newest.members} <= {*epoch.members}
        cluster.silent, cluster.starting = set(), set()


# In 228, two members with different edits are silent when a third edit arrives.
@pytest.mark.parametrize("seed", [*range(8), 228])
async def test_wrong_edit_reaches_no_further_member_and_a_revert_needs_no_override(seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    cluster = await start(nodes={"count": rng.choice([3, 4, 5])})
    story = Story(cluster, rng)
    actions = {
        story.edit_wrongly: 4,
        story.edit_rightly: 2,
        story.revert: 2,
        story.restart_all: 2,
        story.add_member: 1,
        story.change_epoch: 1,
        story.move_market: 4,
        story.restart_pods: 3,
        story.miss_responses: 3,
        story.run_round: 6,
    }
    for _ in range(25):
        for act in rng.choices(list(actions), list(actions.values()), k=rng.randint(0, 3)):
            act()
        await story.reconcile()

    story.revert()
    for _ in range(40):
        story.run_round()
        await story.reconcile()
        if cluster.conditions["Ready"]["status"] == "True":
            break
    assert cluster.conditions["Ready"]["status"] == "True", cluster.conditions["Ready"]
    assert story.list_wrong() == set()


@pytest.mark.parametrize("seed", range(8))
async def test_stopped_edit_stays_on_one_member_until_it_is_corrected(seed):
    outcome = await run_mistake(seed)
    assert (outcome.broken, outcome.wrong) == (1, 0)
    assert outcome.repair_steps is not None


@pytest.mark.parametrize("seed", range(6))
async def test_repair_arrives_before_the_next_round(seed):
    assert (await run_repair(seed)).repair_steps in range(4)
