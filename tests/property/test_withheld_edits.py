"""Generated edits, outages, restarts, rotations, growth and market moves on Kubernetes.

The reconciler, the pricing rules, the members' price check and their files are real. The API
server, the pods, the exchange and the consensus are imitated by `CheckingCluster`.

Run as a program, this prints the commands and the lost rounds of its first N seeds:

    PYTHONPATH=tests python tests/property/test_withheld_edits.py N
"""

import asyncio
import logging
import os
import random
import re
import sys
from decimal import Decimal
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

import pytest

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.model import names
from gossip_price_operator.reconcile import identities
from support.kube.checking_cluster import start
from support.kube.market_cluster import PAIRS
from support.kube.pricing_cluster import make_source, make_spec

SEEDS = range(int(os.environ.get("CHECK_SEEDS", "6")))


class Story:
    def __init__(self, cluster, seed, count):
        self.cluster = cluster
        self.rng = random.Random(seed)  # noqa: S311  # seeded
        self.count = count
        self.is_right = True
        self.keys = {}
        self.unprotected = set()
        #: The commands that the user ran for a right edit, and the rounds that lacked a price.
        self.commands = self.lost = self.wrong = 0

    def edit(self, scale=None):
        self.is_right = scale is None
        self.unprotected |= self.list_unknown_pairs()
        fields = {"scale": scale} if scale else {}
        self.cluster.edit(make_spec(PAIRS, make_source(self.rng.choice("abc"), **fields)))

    def list_unknown_pairs(self):
        """Return the pairs of which a quorum has had no price since it joined."""
        cluster = self.cluster
        newest = cluster.chain.newest
        known = {}
        for journal, prices in cluster.journals.items():
            known.setdefault(journal.parent, set()).update(prices)
        counts = {pair: sum(pair in pairs for pairs in known.values()) for pair in PAIRS}
        spare = len(newest.members) - newest.minimum_signers
        return {pair for pair in PAIRS if counts[pair] <= spare}

    def edit_wrongly(self):
        self.edit(self.rng.choice(["0.5", "2", "100"]))

    def toggle_outage(self):
        failing = set(self.rng.choice(["a", "ab", "abc"]))
        self.cluster.failed_vendors = set() if self.cluster.failed_vendors else failing

    def toggle_listing(self):
        self.cluster.delisted ^= {"SOL-USD"}

    def move_market(self):
        """No move brings a wrong price within the limit of a right one."""
        level = self.cluster.level * self.rng.choice([88, 93, 98, 102, 107, 112]) / 100
        self.cluster.level = round(min(max(level, Decimal("0.75")), Decimal("1.3")), 4)

    def restart_pods(self):
        self.cluster.restarting = {n for n in range(self.count) if self.rng.random() < 0.6}

    def delete_deployments(self):
        for number in range(self.count):
            if self.rng.random() < 0.6:
                self.cluster.server.objects.pop((k.DEPLOYMENT, f"eth-node-{number}"), None)
                self.cluster.server.objects.pop((k.POD, f"eth-node-{number}-pod"), None)

    def rotate(self):
        node = self.rng.randrange(4)
        if len(self.cluster.chain.get_current(self.cluster.now_s).members) >= 4:
            self.keys[node] = self.cluster.add_keys(node, self.rng.randrange(100, 900))
            self.cluster.set_keys(*self.keys.values())

    def grow(self):
        self.count = 4 if self.count < 4 else 5
        quorum = 3 if self.count == 4 else 4
        self.cluster.edit(nodes={"count": self.count}, consensus={"minimumSigners": quorum})

    def run_command(self):
        """Follow the status, but confirm no price of a wrong edit."""
        messages = (self.cluster.conditions[name]["message"] for name in ("Stalled", "Reconciling"))
        found = re.search(r"force-rollout=(\S+)", " ".join(messages))
        if found and (self.is_right or ":" not in found[1]):
            metadata = self.cluster.server.objects[k.NETWORK, "eth"]["metadata"]
            self.commands += self.is_right
            metadata["annotations"] = {names.FORCE_ROLLOUT: found[1]}

    def run_round(self):
        self.lost += bool(self.cluster.next_round())
        self.wrong += bool(self.cluster.wrong - self.unprotected)

    async def disturb(self, *, has_mistakes=True):
        weights = {
            self.edit: 2,
            self.edit_wrongly: 3 * has_mistakes,
            self.toggle_outage: 4,
            self.toggle_listing: 1,
            self.move_market: 3,
            self.restart_pods: 2,
            self.delete_deployments: 1,
            self.cluster.recreate: 0.5,
            self.rotate: 1,
            self.grow: 1,
        }
        for _ in range(12):
            for act in self.rng.choices(list(weights), list(weights.values()), k=2):
                act()
            await self.cluster.run(self.rng.randint(1, 4), 40)
            self.cluster.restarting = set()
            if self.rng.random() < 0.3:
                self.run_command()
            if self.rng.random() < 0.7:
                self.run_round()

    async def repair(self):
        """End the outages with a right edit, and return whether the network recovers."""
        self.cluster.failed_vendors = set()
        self.cluster.delisted = set()
        self.edit()
        for _ in range(30):
            await self.cluster.run(4, 40)
            self.run_round()
            outcome = await self.cluster.run(1, 40)
            if outcome.is_ready and not self.cluster.unsigned:
                return True
            self.run_command()
        return False


async def tell(directory, seed, count, *, has_mistakes=True):
    """Run a story, check its guarantees and return it."""
    keys = random.Random(seed)  # noqa: S311  # the keys decide the order in which members join
    with patch.object(identities, "generate_secret", lambda: keys.randbytes(32)):
        story = Story(await start(directory, count), seed, count)
        await story.disturb(has_mistakes=has_mistakes)
        has_recovered = await story.repair()
    assert not story.wrong
    assert has_recovered, story.cluster.conditions["Ready"]
    return story


@pytest.mark.parametrize("count", [1, 3, 4])
@pytest.mark.parametrize("seed", SEEDS)
async def test_no_wrong_edit_is_signed_and_the_command_ends_every_stall(tmp_path, seed, count):
    await tell(tmp_path, seed, count)


async def print_totals(seeds):
    for has_mistakes, count in product((True, False), (1, 3, 4)):
        commands = lost = 0
        for seed in range(seeds):
            with TemporaryDirectory() as directory:
                story = await tell(Path(directory), seed, count, has_mistakes=has_mistakes)
            commands += story.commands
            lost += story.lost
        print(f"{count=} {has_mistakes=} {commands=} {lost=}", flush=True)


if __name__ == "__main__":
    logging.disable()
    asyncio.run(print_totals(int(sys.argv[1])))
