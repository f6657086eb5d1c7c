"""A `PricingCluster` with a moving market, in which members observe only at a start or in a round.

Consensus is imitated: a price is signed if a quorum of members observes exactly that price.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import replace
from decimal import Decimal

from gossip_price_operator.model.values import LastPrice
from support.kube.pricing_cluster import MARKETS, PricingCluster, make_source, make_spec

PAIRS = ["BTC-USD", "ETH-USD", "SOL-USD"]
GOOD = make_spec(PAIRS)
CORRECTED = make_spec(PAIRS, make_source("b"))
VOLUMES = make_spec(PAIRS, make_source(path=["volume"]))
CENTS = make_spec(PAIRS, make_source(scale="100"))
NAMESAKE = make_spec(PAIRS, make_source(aliases={"SOL": "TOK"}))


class MarketCluster(PricingCluster):
    def __init__(self, spec):
        super().__init__(spec)
        #: The factor by which all markets have moved.
        self.level = Decimal(1)
        #: Each member's latest observations, and each pair's last signed price.
        self.observations, self.signed = {}, {}
        #: The pairs that were signed at a wrong price, and those that a round left unsigned.
        self.wrong, self.unsigned = set(), set()
        #: Each node's failing sources.
        self.failing = defaultdict(dict)
        self._pods = {}

    def query(self, number):
        """Have a member query its sources, as it does when it starts."""
        self._pods[number] = str(self.get_pod(number))
        outcomes = self.observe(number).items()
        self.observations[number] = {
            pair: one.price * self.level for pair, one in outcomes if one.price
        }

    def query_restarted(self):
        for number in self.list_members():
            if self._pods.get(number) != str(self.get_pod(number)):
                self.query(number)

    def run_round(self):
        epoch = self.chain.get_current(self.now_s)
        votes = Counter()
        for number in self.list_members():
            if f"eth-node-{number}" not in self.down:
                self.query(number)
                votes.update(self.read_observations(number).items())
        signed = dict(vote for vote, count in votes.items() if count >= epoch.minimum_signers)
        self.signed |= signed
        self.wrong |= {pair for pair in signed if signed[pair] != MARKETS[pair] * self.level}
        self.unsigned |= {*epoch.listed_pairs} - signed.keys()

    def read_observations(self, number):
        prices = self.observations[number].items()
        return {pair: price for pair, price in prices if pair not in self.faults[number]}

    async def fetch(self, addresses):
        found = await super().fetch(addresses)
        if found:
            self.query_restarted()
        for number, health in found.items():
            at = health.prices[0].round
            changes = {}
            if self.signed:
                signed = self.signed.items()
                changes["prices"] = tuple(
                    LastPrice(p, f"{price:f}", at, 4, at) for p, price in signed
                )
            if health.priced is not None:
                prices = self.read_observations(number).items()
                changes["observations"] = {pair: f"{price:f}" for pair, price in prices}
                changes["failing_sources"] = self.failing[number]
            found[number] = replace(health, **changes)
        return found

    def set_down(self, *numbers):
        self.down = {f"eth-node-{number}" for number in numbers}
        self.settle()


async def start(spec=GOOD, limit=None, **more):
    price = spec["price"] | ({"maxRolloutChange": limit} if limit else {})
    cluster = MarketCluster({**spec, "price": price, **more})
    await cluster.start()
    cluster.run_round()
    return cluster
