"""However a network is edited and recreated, only an override gives a quorum a stopped edit."""

from __future__ import annotations

import random
from contextlib import suppress

import pytest

from gossip_price_operator.cluster.kube import UnreachableError
from support.kube.faulty_cluster import MISTYPED, NO_SOL, start
from support.kube.market_cluster import CENTS, CORRECTED, GOOD, NAMESAKE

BAD_EDITS = [CENTS, NAMESAKE, MISTYPED, NO_SOL]
QUORUM = 3


class Story:
    """A user who knows only the spec and the conditions. The operator restarts at every step."""

    def __init__(self, cluster, rng):
        self.cluster = cluster
        self.rng = rng
        self.spec = GOOD
        #: The edits that the conditions have shown as stopped since the last right spec.
        self.stopped = []
        #: The user has overridden a stop, or recreated the network with an edit that had none.
        self.is_unchecked = False

    @property
    def is_stopped(self):
        return self.cluster.conditions.get("Stalled", {}).get("reason") == "RolloutStopped"

    async def step(self, count=1):
        cluster = self.cluster
        for _ in range(count):
            cluster.memory = type(cluster.memory)()
            cluster.now_s += 40
            await cluster.reconcile()
            self._check()
            if self.is_stopped and self.spec in BAD_EDITS:
                self.stopped.append(self.spec)

    def _check(self):
        broken = sum(map(self.cluster.has_bad_settings, self.cluster.list_nodes()))
        assert broken < QUORUM or self.is_unchecked

    async def crash(self):
        """Reconcile with an operator that dies before one of its writes."""
        server = self.cluster.server
        last = len(server.writes) + self.rng.choice([0, 1, 2, 3, 25])
        error = UnreachableError("write", 0, "the operator is gone")
        server.refuse = lambda *_: error if len(server.writes) > last else None
        with suppress(UnreachableError):
            await self.step()
        server.refuse = lambda *_: None
        self._check()

    async def edit_wrongly(self):
        has_nodes = len(self.cluster.list_nodes()) >= QUORUM
        # Without nodes, nothing could stop an edit for the first time.
        self.spec = self.rng.choice(BAD_EDITS if has_nodes else self.stopped or [self.spec])
        self.cluster.edit(self.spec)
        await self.step(self.rng.choice([1, 4, 4]))

    async def edit_harmlessly(self):
        requests = {"cpu": f"{self.rng.randint(1, 999)}m"}
        self.cluster.edit(nodes={"resources": {"requests": requests}})

    async def upgrade_operator(self):
        self.cluster.upgrade_operator(f"node:{self.rng.randrange(1000)}")

    async def revert(self):
        """Apply a right spec, perhaps to a new PriceNetwork, which must then become ready."""
        cluster = self.cluster
        if self.is_unchecked or self.rng.random() < 0.5:
            cluster.recreate()
        self.spec = self.rng.choice([GOOD, CORRECTED])
        cluster.edit(self.spec)
        for _ in range(20):
            await self.step()
            if cluster.conditions["Ready"]["status"] == "True":
                break
        assert cluster.conditions["Ready"]["status"] == "True", cluster.conditions["Ready"]
        assert not cluster.next_round()
        self.stopped = []
        self.is_unchecked = False

    async def override(self):
        await self.step()
        if self.is_stopped:
            self.cluster.force()
            self.is_unchecked = True
            await self.step()
            assert not self.is_stopped
            self.stopped = []
            await self.recreate()
            await self.revert()

    async def recreate(self):
        cluster = self.cluster
        is_held = self.spec in self.stopped
        if not is_held and self.stopped and self.spec in BAD_EDITS:
            return  # It may share settings with a stopped edit, so either result is right.
        self.is_unchecked |= not is_held and self.spec in BAD_EDITS
        cluster.recreate()
        await self.crash()
        await self.step(2)
        assert self.is_stopped == is_held
        assert len(cluster.list_nodes()) == (0 if is_held else 4)
        if self.is_unchecked:
            await self.revert()


@pytest.mark.parametrize("seed", range(10))
async def test_stopped_edit_needs_the_override_and_any_other_network_comes_back(seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    story = Story(await start(), rng)
    actions = {
        story.edit_wrongly: 5,
        story.edit_harmlessly: 2,
        story.upgrade_operator: 1,
        story.revert: 1,
        story.override: 1,
        story.recreate: 4,
        story.step: 2,
        story.crash: 2,
    }
    for act in rng.choices(list(actions), list(actions.values()), k=16):
        await act()
    await story.revert()
