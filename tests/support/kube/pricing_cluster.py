"""A fake cluster whose nodes price pairs with the real settings and rules of their Deployments.

Only the exchange is imitated: it has the `MARKETS` at `/<source>/<market>`, under the key `price`.
Each market also has a `volume`.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from decimal import Decimal
from functools import cache

from gossip_price.config.settings import load_source_settings
from gossip_price.markets.plan import Plan
from gossip_price.markets.price_bounds import find_bounds_problems
from gossip_price.pricing.combining import Combination, explain_unavailable
from gossip_price.pricing.quotes import Quote, SourceError
from gossip_price.pricing.reasons import Reason
from gossip_price.spec.node_settings import PRICING
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.workloads import get_number
from gossip_price_operator.model import names
from gossip_price_operator.model.values import LastPrice
from support.kube.key_cases import KeyCluster
from support.kube.operator_cases import make_raw

#: TOK and OLD are namesakes of the tokens that the exchange calls TOKEN2 and OLD2.
MARKETS = {
    "BTC-USD": 60_000,
    "ETH-USD": 2_000,
    "SOL-USD": 150,
    "OLD-USD": 3,
    "OLD2-USD": 30,
    "OLD-ETH": 2,
    "TOK-USD": 1,
    "TOKEN2-USD": 50,
    "TOK-ETH": 4,
}
VOLUME = 98_808


def make_source(name="a", **fields):
    return {"name": name, "url": f"http://127.0.0.1/{name}/{{pair}}", "path": ["price"], **fields}


def make_spec(pairs, *sources, **price):
    """Return a spec that sets everything that an edit may change, as `change` merges maps."""
    sources = list(sources or [make_source()])
    return {
        "pairs": pairs,
        "price": {"sources": sources, "minSources": 1, "derived": {}, "components": []} | price,
    }


def _quote(source, pair):
    request = source.expand(pair)
    (reading,) = request.readings
    price = MARKETS.get(request.url.rpartition("/")[2])
    if reading.path == ("volume",):
        return Quote(Decimal(VOLUME), 0)
    if price is None or reading.path != ("price",):
        return SourceError(Reason.REQUEST, "no such market or path")
    return Quote(Decimal(price) * (reading.scale or 1), 0)


@cache
def _observe(variables, pairs):
    settings = load_source_settings(dict(variables))
    bounds = settings.price_bounds or {}
    assert not [*find_bounds_problems(bounds, settings.sources, settings.derived)]
    plan = Plan(pairs, settings.sources, settings.derived, settings.min_sources, bounds)
    results = explain_unavailable(plan)
    for one in plan.sources:
        results[one.name] |= {
            pair: _quote(one, pair) for pair in plan.by_source[one.name].requested
        }
    outcome = Combination(plan, results, is_weighted=False)
    return {pair: outcome.find(pair) for pair in plan.pairs}


class PricingCluster(KeyCluster):
    """Records what the members price at every step, and which nodes each step restarts."""

    def __init__(self, spec):
        super().__init__(
            {"consensus": {"settle": "1s"}, **spec} if "documentRef" not in spec else spec
        )
        #: The pairs that a node cannot price for reasons of its own, by node number.
        self.faults = defaultdict(set)
        #: The nodes that have not queried their sources yet, and those that do not respond.
        self.starting, self.silent = set(), set()
        #: Every price that a member has had for a pair of the active epoch.
        self.prices = defaultdict(set)
        #: The pairs that too few members priced at some step.
        self.lost = set()
        #: The nodes that were restarted, by step.
        self.restarts = []

    def observe(self, number):
        """Return a member's outcome for each pair of the active epoch."""
        given = self.get_variables(number)
        variables = tuple(
            (one.variable, given[one.variable]) for one in PRICING if one.variable in given
        )
        return _observe(variables, self.chain.get_current(self.now_s).pairs)

    def list_members(self):
        addresses = {one.address for one in self.chain.get_current(self.now_s).members}
        nodes = (self.server.objects[k.DEPLOYMENT, name] for name in self.server.find(k.DEPLOYMENT))
        return {
            get_number(one)
            for one in nodes
            if one["metadata"]["annotations"][names.ADDRESS] in addresses
        }

    async def fetch(self, addresses):
        found = await super().fetch(addresses)
        members = self.list_members() if found else ()
        for number, health in found.items():
            if number not in members or number in self.starting:
                found[number] = replace(health, priced=None)
                continue
            outcomes = self.observe(number)
            errors = {pair: one.seen.detail for pair, one in outcomes.items() if not one.price}
            errors |= dict.fromkeys(self.faults[number] & outcomes.keys(), "timeout")
            at = health.prices[0].round
            found[number] = replace(
                health,
                prices=tuple(LastPrice(pair, "1", at, 4, at) for pair in outcomes),
                priced=len(outcomes) - len(errors),
                unpriced=frozenset(errors),
                queried_pairs=frozenset(outcomes),
                source_problem=next((f"{pair}: {why}" for pair, why in errors.items()), None),
                source_problem_pair=next(iter(errors), None),
            )
        return {n: one for n, one in found.items() if n not in self.silent}

    def edit(self, spec=(), **more):
        stored = self.server.objects[k.NETWORK, "eth"]["spec"]
        if "price" in dict(spec):
            stored.get("price", {}).pop("derived", None)
        self.server.change(k.NETWORK, "eth", spec={**dict(spec), **more})

    async def run(self, steps=10, step_s=1):
        """Reconcile `steps` times, with a new operator process and `step_s` seconds for each."""
        for _ in range(steps):
            before = self._list_generations()
            self.memory = type(self.memory)()
            outcome = await self.reconcile()
            changed = {name for name, _ in self._list_generations() - before} & dict(before).keys()
            if changed:
                self.restarts.append(sorted(int(name.rpartition("-")[2]) for name in changed))
            self._record()
            self.now_s += step_s
        return outcome

    async def complete(self):
        """Reconcile until the network is Ready, letting epochs start."""
        for _ in range(40):
            if (await self.run(1, 200)).is_ready:
                return
        raise AssertionError(self.conditions["Ready"])

    def _record(self):
        active = self.chain.get_current(self.now_s)
        for pair in active.listed_pairs:
            prices = [self.observe(number)[pair].price for number in self.list_members()]
            self.prices[pair].update(filter(None, prices))
            if sum(map(bool, prices)) < active.minimum_signers:
                self.lost.add(pair)

    def force(self):
        """Run the command that the status gives."""
        command = self.conditions["Stalled"]["message"].rpartition("continue with ")[2].split()
        assert command[:-1] == ["kubectl", "annotate", "--overwrite", "-n", "prices", "pn/eth"]
        name, _, value = command[-1].partition("=")
        self.server.objects[k.NETWORK, "eth"]["metadata"]["annotations"] = {name: value}

    def recreate(self, lingering=()):
        """Delete the PriceNetwork and apply its spec again, without its annotations.

        Its objects are garbage-collected, except the Deployments of the `lingering` nodes.
        """
        objects = self.server.objects
        deleted = objects.pop((k.NETWORK, "eth"))
        for (kind, name), live in list(objects.items()):
            is_owned = kind == k.POD or live["metadata"].get("ownerReferences")
            if is_owned and not (kind == k.DEPLOYMENT and get_number(live) in lingering):
                del objects[kind, name]
        self.server.put(make_raw(spec=deleted["spec"]), manager="kubectl")

    def list_events(self, reason):
        events = (self.server.objects[k.EVENT, name] for name in self.server.find(k.EVENT))
        return [
            one["message"] for one in events if (one["reason"], one["type"]) == (reason, "Warning")
        ]


async def start(spec, **more):
    cluster = PricingCluster({**spec, **more})
    await cluster.start()
    return cluster
