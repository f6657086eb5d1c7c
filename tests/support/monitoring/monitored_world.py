"""A simulated network whose nodes have their real read models, routes and metrics.

An hour passes in about a second. The state machines are real, but the transport, the sources, the
journal and the database are the simulator's. The tests set a node's own problems and its readiness
directly, and tests/integration/test_restart_check.py causes them in a real process.
"""

from __future__ import annotations

from collections import defaultdict
from types import SimpleNamespace

import httpx
from prometheus_client import CollectorRegistry

from gossip_price.api import make_app
from gossip_price.core import events as ev
from gossip_price.markets.gates import Gates
from gossip_price.network.keys import format_address
from gossip_price.network.status_response import StatusEvidence
from gossip_price.ports import Connection, StoreUnavailableError
from gossip_price.readmodel.status import Self
from gossip_price.runtime.gate_watch import GateWatch
from gossip_price.runtime.node_site import NodeSite
from gossip_price.runtime.own_problems import find_round_problems
from gossip_price.runtime.site import BootstrapSite, NodeContext
from gossip_price.telemetry import metrics
from support.protocol.networks import START
from support.protocol.world import World

NAMES = ("Acme", "Globex", "Initech", "Hooli", "Umbrella", "Vandelay", "Wonka")
#: The time of the first scrape, shortly after the nodes have started.
FIRST_SCRAPE = START - 10
_NO_EVIDENCE = StatusEvidence(oldest_round=None, bytes=0, max_bytes=0, failures=0, problem=None)


class Process:
    """The site and the metrics of one run of a node."""

    def __init__(self, world, node, machine, restored):
        self.own_problems = []
        self.ready_problems = {}
        self.outliers = []
        self.failing_since = {}
        self.waits = {}
        self.source = SimpleNamespace(
            seen=(), simulated=False, queried_s=None, get_errors=dict, describe_rejected=dict
        )
        watch = SimpleNamespace(list_outliers=self._list_outliers, get_distances=dict)
        recorder = SimpleNamespace(describe=lambda: _NO_EVIDENCE)

        def wall_s():
            return world.now(node).wall_ms // 1000

        def get_current():
            return node.chain.get_current(wall_s())

        self.gates = GateWatch(
            lambda: world.gates[node.index], get_inputs=dict, get_current=get_current, wall_s=wall_s
        )
        me = node.signer.address
        is_member = node.index < len(world.network.signing_secrets)
        context = world.make_context(
            Self(False, node.peer_id, format_address(me) if is_member else None, "test"),
            node,
            lambda: world.list_peers(node),
            find_problems=lambda: self.ready_problems,
            list_waits=lambda: self.waits,
            describe_idle=self.gates.describe,
            find_own_problems=lambda: [
                *self.own_problems,
                *find_round_problems(machine, world.now(node)),
            ],
        )
        self.site = site = NodeSite(
            context,
            machine=machine,
            journal=_make_reader(node.journal),
            restored=restored,
            database_url=_refuse_reads,
            has_database=False,
            get_sources=(lambda: [self.source]) if is_member else None,
            get_failing_since=lambda: self.failing_since,
            evidence=SimpleNamespace(watch=watch, recorder=recorder, observe=lambda _event: None),
        )

        self.registry = CollectorRegistry()
        self.metrics = metrics.NodeMetrics(
            self.registry, node.chain.documents, me=me, wall_s=wall_s, find_idle=self.gates.find
        )
        backlog = metrics.BacklogCollector(
            lambda: machine.describe_backlog(world.now(node)), wall_s
        )
        for collector in (
            backlog,
            metrics.EpochCollector(context.get_chain, me, wall_s, site.describe_file),
            metrics.EvidenceCollector(tuple, watch, recorder.describe),
            metrics.FaultCollector(site.list_faults),
            metrics.HealthCollector(context.find_problems, int),
            metrics.JumpCollector(site.get_jumps),
            metrics.PairStateCollector(get_current, site.list_idle, lambda: self.waits),
            metrics.SourceCollector(lambda: ({}, {}), lambda: self.failing_since),
            metrics.MembersCollector(
                lambda: world.now(node),
                get_current,
                machine.describe_presence,
                context.transport.get_connections,
                site.get_deviations,
                get_names=context.get_names,
            ),
        ):
            self.registry.register(collector)
        counting = self.gates.omit_expected(self.metrics.observe, backlog.observe)
        self.observers = (counting, *site.observers)

    def _list_outliers(self, since_s=float("inf")):
        return [one for one in self.outliers if min(one.since.values()) <= since_s]


class Bootstrap:
    """The site and the metrics of a bootstrap node."""

    def __init__(self, world):
        self.own_problems = []
        self.peers = [node.peer_id for node in world.nodes]
        context = world.make_context(
            Self(True, "bootstrap", None, "test"),
            world.nodes[0],
            lambda: self.peers,
            find_problems=dict,
            find_own_problems=lambda: self.own_problems,
        )
        self.site = BootstrapSite(context)
        self.registry = CollectorRegistry()
        self.registry.register(metrics.FaultCollector(self.site.list_faults))


class MonitoredWorld(World):
    """Members, a read replica and a bootstrap node, which `run_minutes` scrapes every minute.

    A target is a member's index, "replica" or "bootstrap".
    """

    def __init__(self, network, monkeypatch):
        self.processes = {}
        #: Each node's `halted` and `hours`. `drop_idle_prices` applies them to the sources.
        self.gates = defaultdict(Gates)
        self.names = dict(zip(map(format_address, network.document.addresses), NAMES, strict=False))
        #: The value in each minute, by target, metric and labels.
        self.series = defaultdict(dict)
        self.minute = 0
        clock = SimpleNamespace(now=lambda: self.now(self._running))
        monkeypatch.setattr("gossip_price.runtime.site._CLOCK", clock)
        # These caches expire in real time.
        monkeypatch.setattr("gossip_price.api.routes.network.CACHE_FACTOR", 0)
        monkeypatch.setattr("gossip_price.readmodel.own_verdict.VERDICT_CACHE_S", 0)
        super().__init__(network, version="test")
        self.replica = self.add_listener(b"\x07" * 32).index
        self._bootstrap = Bootstrap(self)

    def select(self, target):
        """Return a target's process, and give the sites its clock."""
        if target == "bootstrap":
            return self._bootstrap
        self._running = self.nodes[self.replica if target == "replica" else target]
        return self.processes[self._running.index]

    async def request(self, target, path):
        """Return a target's response to a GET request."""
        transport = httpx.ASGITransport(make_app(self.select(target).site.routes))
        async with httpx.AsyncClient(transport=transport, base_url="http://node") as client:
            return await client.get(path)

    def list_running(self):
        members = [node.index for node in self.nodes[: self.replica] if node.alive]
        return [*members, "replica", "bootstrap"]

    @property
    def next_scrape_s(self):
        return FIRST_SCRAPE + 60 * self.minute

    def run_minutes(self, count):
        for _ in range(count):
            self.run_until(self.next_scrape_s)
            for target in self.list_running():
                for family in self.select(target).registry.collect():
                    for one in family.samples:
                        key = target, one.name, tuple(one.labels.items())
                        self.series[key][self.minute] = one.value
            self.minute += 1

    def drop_idle_prices(self):
        """Stand in for the members' `PriceGuard`."""
        observe = self.market.observe

        def observe_due(member, asked, true_ms, *limits):
            quotes = observe(member, asked, true_ms, *limits)
            idle = self.gates[member].find_idle(self.network.document.get_round(true_ms // 1000))
            prices = zip(asked, quotes.prices, strict=True)
            return quotes._replace(prices=tuple(None if p in idle else one for p, one in prices))

        self.market.observe = observe_due

    def set_links(self, connected):
        """Limit the direct connections. Gossip still arrives unless `drops` says otherwise."""
        self.connected = connected
        self._update_peers()

    def split(self, *group):
        """Disconnect a group of nodes from all others."""
        self.drops = lambda sender, receiver, _data: (sender in group) != (receiver in group)
        self.set_links(lambda one, other: (one in group) == (other in group))

    def adopt(self, index, chain):
        self.nodes[index].chain = chain
        self.processes[index].metrics.add_epoch(chain.newest)
        self.give(index, ev.NetworkChanged(chain))

    def list_peers(self, node):
        others = (one for one in self.nodes if one.alive and one is not node)
        return [one.peer_id for one in others if self.connected(node.index, one.index)]

    def make_context(self, me, node, get_peers, **callbacks):
        transport = SimpleNamespace(
            get_peers=get_peers,
            get_connections=lambda: [Connection(peer, False, 1000 * START) for peer in get_peers()],
        )
        return NodeContext(
            me, lambda: node.chain, transport, get_names=lambda: self.names, **callbacks
        )

    def make_machine(self, node, remembered):
        machine = super().make_machine(node, remembered)
        self._running = node
        self.processes[node.index] = Process(self, node, machine, remembered)
        return machine

    def take(self, node, events):
        for event in events:
            if isinstance(event, ev.Observed):
                self.processes[node.index].source.seen = list(map(_add_source, event.prices))
        super().take(node, events)

    def carry_out(self, node, effect, moment):
        if isinstance(effect, ev.Diagnostic):
            for observe in self.select(node.index).observers:
                observe(effect)
        super().carry_out(node, effect, moment)

    def _update_peers(self):
        for node in self.nodes:
            if node.alive:
                self.give(node.index, ev.PeersChanged(frozenset(self.list_peers(node))))


def _add_source(observed):
    return SimpleNamespace(
        pair=observed.pair,
        price=observed.price,
        sources=("vendor.internal",) if observed.price else (),
        detail="vendor.internal: HTTP 500",
    )


def _make_reader(journal):
    """Return the queries of a real journal that a site needs."""
    return SimpleNamespace(
        read_newest=journal.read_newest,
        get_dropped_before=int,
        find_proven=lambda _id: None,
        find_latest=lambda _epoch, _place: None,
    )


def _refuse_reads():
    raise StoreUnavailableError("the simulated database serves no history")
