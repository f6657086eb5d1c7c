"""A `FaultyCluster` whose pods run the real price check, on files that outlast them.

A pod also runs its real init container, and reads the real controls in the mounted ConfigMap. A
journal has only the prices that were proven while its node was up.
"""

from __future__ import annotations

import subprocess
from collections import Counter, defaultdict
from dataclasses import replace
from functools import cache
from pathlib import Path

from gossip_price.adapters.wait_files import WaitFiles
from gossip_price.config.settings import load_source_settings
from gossip_price.markets.gates import Gates
from gossip_price.markets.plan import Plan
from gossip_price.pricing.reasons import Reason
from gossip_price.proofs.types import SourcePrice
from gossip_price.readmodel.status import make_withheld
from gossip_price.runtime.controls_watch import ControlsWatch
from gossip_price.runtime.gate_watch import GateWatch
from gossip_price.runtime.price_guard import PriceGuard
from gossip_price.spec.controls import CONTROLS_FILE, digest_pricing
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.model import names
from gossip_price_operator.resources.journal import JOURNAL_PATH
from support.kube.faulty_cluster import FaultyCluster
from support.kube.market_cluster import GOOD, PAIRS
from support.kube.pricing_cluster import MARKETS

ONE = 10**18


def _finish(coroutine):
    """Return the result of a coroutine that never waits."""
    try:
        coroutine.send(None)
    except StopIteration as stop:
        return stop.value
    raise AssertionError("it waits")


@cache
def _make_plan(sources):
    return Plan(PAIRS, load_source_settings({"GP_SOURCES": sources}).sources, {}, 1, {})


class _Sources:
    """Stands for a `SourceSwitch` and its source, and gives the `prices` that it was told."""

    def __init__(self, plan):
        self.plan = plan
        self.prices = {}
        self.current = self.outcome = self
        self.outcomes = [self]

    def list_allowed(self, pairs):
        return pairs

    def find_answer_age_s(self, _pair):
        return 0

    async def observe(self, pairs, *_, **__):
        return tuple(SourcePrice(pair, int(self.prices.get(pair, 0) * ONE)) for pair in pairs)

    probe = observe


class _Pod:
    def __init__(self, cluster, number):
        self.spec = str(cluster.get_pod(number))
        self.disk = cluster.directory / str(number)
        self.disk.mkdir(parents=True, exist_ok=True)
        for container in cluster.get_pod(number).get("initContainers", ()):
            command = [word.replace(JOURNAL_PATH, str(self.disk)) for word in container["command"]]
            subprocess.run(command, check=True)
        variables = cluster.get_variables(number)
        journal = self.disk / Path(variables["GP_JOURNAL_FILE"]).name
        self.proven = cluster.journals[journal]
        self.sources = _Sources(_make_plan(variables["GP_SOURCES"]))
        self.controls = ControlsWatch(
            cluster.directory / "network.json", pricing=digest_pricing(variables), max_edit_bp=None
        )
        self.gates = GateWatch(
            lambda: self.controls.controls.gates or Gates(),
            get_inputs=lambda: self.sources.plan,
            get_current=lambda: cluster.document,
            wall_s=lambda: cluster.now_s,
        )
        self.guard = PriceGuard(
            self.sources,
            WaitFiles.beside(journal),
            get_policy=self.controls.get_edit_policy,
            get_proven=lambda: self.proven,
            find_round=lambda _pair: None,
            get_current=lambda: cluster.document,
            wall_s=lambda: cluster.now_s,
            find_gated=self.gates.find_own,
        )
        self.has_queried = False


class CheckingCluster(FaultyCluster):
    def __init__(self, spec, directory):
        super().__init__(spec)
        self.directory = directory
        self.journals = defaultdict(dict)
        self.pods = {}
        self.document = None

    def lose_disks(self):
        """Give every node a new volume, as a restore does."""
        self.directory /= "restored"
        self.pods.clear()

    def run_pods(self):
        """Mount the controls, stop and start the pods, and let each poll."""
        self.document = self.chain.get_current(self.now_s)
        self.directory.mkdir(exist_ok=True)
        mounted = self.server.objects[k.CONFIG_MAP, names.network_file("eth")]["data"]
        (self.directory / CONTROLS_FILE).write_text(mounted[CONTROLS_FILE])
        running = [number for number in self.list_nodes() if self.is_up(number)]
        for number, pod in list(self.pods.items()):
            if number not in running or pod.spec != str(self.get_pod(number)):
                _finish(self.pods.pop(number).guard.aclose())
        members = self.list_members()
        for number in running:
            pod = self.pods[number] = self.pods.get(number) or _Pod(self, number)
            pod.controls.poll()
            pod.guard.poll()
            if number in members and not pod.has_queried:
                self._query_pod(number)
                _finish(pod.guard.probe(PAIRS, 5))

    def _query_pod(self, number):
        self.query(number)
        self.pods[number].sources.prices = self.read_observations(number)
        self.pods[number].has_queried = True

    def run_round(self):
        self.run_pods()
        votes = Counter()
        for number in self.list_members() & self.pods.keys():
            self._query_pod(number)
            pod = self.pods[number]
            observed = _finish(pod.guard.observe(PAIRS, 5, 5, 100))
            votes.update((one.pair, pod.sources.prices[one.pair]) for one in observed if one.price)
        quorum = self.document.minimum_signers
        signed = dict(vote for vote, count in votes.items() if count >= quorum)
        for pod in self.pods.values():
            pod.proven |= {pair: int(price * ONE) for pair, price in signed.items()}
        self.signed |= signed
        self.wrong |= {pair for pair in signed if signed[pair] != MARKETS[pair] * self.level}
        self.unsigned |= {*PAIRS} - signed.keys()

    async def fetch(self, addresses):
        if (k.CONFIG_MAP, names.network_file("eth")) in self.server.objects:
            self.run_pods()
        found = await super().fetch(addresses)
        for number in found.keys() & self.pods.keys():
            guard = self.pods[number].guard
            waits = guard.list_waits().items()
            found[number] = replace(
                found[number],
                prices=found[number].prices if self.pods[number].proven else (),
                withheld_edits={
                    pair: make_withheld(wait) for pair, wait in waits if wait.reason is Reason.EDIT
                },
                idle=dict(self.pods[number].gates.describe()),
                unchecked_edits=frozenset(guard.list_unchecked()),
            )
        return found


async def start(directory, count=4):
    """Return a network that has signed a round."""
    spec = {**GOOD, "nodes": {"count": count}}
    if count == 1:
        spec["consensus"] = {"settle": "1s", "minimumSigners": 1}
    cluster = CheckingCluster(spec, directory)
    await cluster.start()
    assert not cluster.next_round()
    return cluster
