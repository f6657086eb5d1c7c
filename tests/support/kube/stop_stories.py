"""Generated sequences in which a bad edit meets further faults, or in which a repair must arrive.

A seed gives the same sequence whatever the operator does, so releases can be compared: this module
prints the outcomes of its first N seeds as JSON. The reconciler and the pricing rules are real,
and the operator restarts before every step. All else is imitated by `FaultyCluster`.
"""

from __future__ import annotations

import asyncio
import json
import logging
import random
import sys
from dataclasses import asdict, dataclass
from decimal import Decimal

from support.kube.faulty_cluster import (
    CRASHING,
    ENOUGH_MEMORY,
    MISTYPED,
    MORE_MEMORY,
    NO_SOL,
    SMALLER_VENDOR,
    start,
)
from support.kube.market_cluster import CENTS, CORRECTED, GOOD, NAMESAKE

BAD_EDITS = [MISTYPED, NO_SOL, CENTS, NAMESAKE, CRASHING]


@dataclass
class Outcome:
    #: The prices that rounds left unsigned, and those that they signed wrongly.
    lost: int = 0
    wrong: int = 0
    #: The most members that had bad settings at one time.
    broken: int = 0
    #: The reconciliations that the final repair took, or None if it did not arrive.
    repair_steps: int | None = None


class Story:
    def __init__(self, cluster, rng):
        self.cluster = cluster
        self.rng = rng
        self.count = len(cluster.list_members())
        self.outcome = Outcome()

    def draw_members(self, chance):
        return {number for number in range(self.count) if self.rng.random() < chance}

    def edit_wrongly(self):
        self.cluster.edit(self.rng.choice(BAD_EDITS))

    def edit_harmlessly(self):
        requests = {"cpu": f"{self.rng.randint(1, 999)}m"}
        self.cluster.edit(nodes={"resources": {"requests": requests}})

    def upgrade_operator(self):
        self.cluster.upgrade_operator(f"node:{self.rng.randrange(1000)}")

    def scale(self):
        self.cluster.edit(nodes={"count": self.count + self.rng.randint(0, 1)})

    def pause(self):
        self.cluster.edit(paused=True)

    def toggle_outage(self):
        self.cluster.failed_vendors ^= {"a", "b"}

    def toggle_listing(self):
        self.cluster.delisted ^= {self.rng.choice(["BTC-USD", "SOL-USD"])}

    def move_market(self):
        self.cluster.level = Decimal(self.rng.randint(50, 150)) / 100

    def restart_pods(self):
        self.cluster.restarting = self.draw_members(0.4)

    def miss_responses(self):
        self.cluster.silent = self.draw_members(0.7)

    def run_round(self):
        self.outcome.lost += len(self.cluster.next_round())
        self.outcome.wrong += len(self.cluster.wrong)

    async def step(self, count=1):
        """Reconcile, and end the faults that last for one step."""
        cluster = self.cluster
        for _ in range(count):
            await cluster.run(1, 40)
            broken = sum(map(cluster.has_bad_settings, cluster.list_members()))
            self.outcome.broken = max(self.outcome.broken, broken)
            cluster.restarting = set()
            cluster.silent = set()
            cluster.edit(paused=False)

    async def disturb(self, steps, weights):
        for _ in range(steps):
            count = self.rng.randint(0, 2)
            for act in self.rng.choices(list(weights), list(weights.values()), k=count):
                act()
            await self.step()

    async def finish(self, is_repaired):
        """Reconcile until the repair has arrived, with a round after every fourth step."""
        for steps in range(1, 61):
            await self.step()
            if is_repaired():
                self.outcome.repair_steps = steps
                break
            if steps % 4 == 0:
                self.run_round()
        return self.outcome


async def _begin(seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    nodes = ENOUGH_MEMORY["nodes"] | {"count": rng.choice([3, 4, 4, 7])}
    return Story(await start(nodes=nodes), rng)


async def run_mistake(seed):
    """Give a working network a bad edit, disturb it, and then revert or correct the edit."""
    story = await _begin(seed)
    cluster = story.cluster
    story.edit_wrongly()
    while not cluster.restarts:
        await story.step()
    weights = {
        story.edit_wrongly: 2,
        story.edit_harmlessly: 2,
        story.upgrade_operator: 1,
        story.scale: 2,
        story.pause: 1,
        story.toggle_outage: 4,
        story.toggle_listing: 1,
        story.move_market: 1,
        story.restart_pods: 4,
        story.miss_responses: 2,
        story.run_round: 8,
    }
    await story.disturb(20, weights)
    cluster.failed_vendors.clear()
    cluster.delisted.clear()
    await story.step(2)
    story.run_round()
    cluster.edit(story.rng.choice([GOOD, CORRECTED]), **ENOUGH_MEMORY)
    return await story.finish(lambda: cluster.conditions["Ready"]["status"] == "True")


async def run_repair(seed):
    """Make an edit that cannot finish, disturb the network, and then have members need the edit."""
    story = await _begin(seed)
    cluster = story.cluster
    first, second = story.rng.sample(range(story.count), 2)
    weights = {story.edit_harmlessly: 1, story.miss_responses: 2, story.run_round: 3}
    kind = ("lost volume", "smaller vendor", "blocked member")[seed % 3]
    if kind == "lost volume":
        cluster.stranded = {first}
        cluster.edit(MORE_MEMORY)
        await story.step()
        await story.disturb(6, weights | {story.toggle_outage: 1, story.upgrade_operator: 1})
        cluster.hungry = {second}
        return await story.finish(lambda: cluster.get_memory(second) == "1Gi")

    if kind == "blocked member":
        cluster.blocked = {first}
        story.run_round()
    cluster.edit(SMALLER_VENDOR if kind == "smaller vendor" else CORRECTED)
    await story.step(3)
    await story.disturb(6, weights)
    await story.step(2)
    cluster.failed_vendors = {"a"}
    story.move_market()
    story.run_round()
    return await story.finish(lambda: {*map(cluster.get_vendor, range(story.count))} == {"b"})


async def _run_all(count):
    runs = {"mistakes": run_mistake, "repairs": run_repair}
    return {name: [asdict(await run(n)) for n in range(count)] for name, run in runs.items()}


if __name__ == "__main__":
    logging.disable()
    json.dump(asyncio.run(_run_all(int(sys.argv[1]))), sys.stdout)
