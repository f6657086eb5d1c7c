"""A `MarketCluster` whose vendors fail, and whose pods restart, crash and lose their volumes.

A member notices a vendor's state only when it queries. An updated pod takes one step to start.
"""

from __future__ import annotations

import json
from dataclasses import replace

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.workloads import get_number
from gossip_price_operator.model.conditions import format_time
from support.kube.market_cluster import GOOD, PAIRS, MarketCluster
from support.kube.pricing_cluster import MARKETS, make_source, make_spec

MISTYPED = make_spec(PAIRS, make_source(path=["prise"]))
NO_SOL = make_spec(PAIRS, make_source(aliases={"SOL": "SLO"}))
#: The vendor `b` lacks one pair.
SMALLER_VENDOR = make_spec(
    PAIRS, make_source("b", url="http://127.0.0.1:2/{pair}", aliases={"SOL": "SLO"})
)


def make_memory(limit):
    return {"nodes": {"resources": {"limits": {"memory": limit}}}}


#: No pod starts with the first limit, and a `hungry` one needs the last.
CRASHING = make_memory("48Mi")
ENOUGH_MEMORY = make_memory("512Mi")
MORE_MEMORY = make_memory("1Gi")

_KILLED = {"name": "node", "state": {"terminated": {"exitCode": 137, "reason": "OOMKilled"}}}
_UNSCHEDULED = {
    "type": "PodScheduled",
    "status": "False",
    "reason": "Unschedulable",
    "message": "1 node(s) had volume node affinity conflict",
}


class FaultyCluster(MarketCluster):
    def __init__(self, spec):
        super().__init__(spec)
        #: The names of the sources that fail, and the pairs that every source has dropped.
        self.failed_vendors = set()
        self.delisted = set()
        #: The pairs for which an image gives no price, whatever its settings.
        self.unpriced_by_image = {}
        #: The nodes that reach no source, are restarting, have no volume, and need `MORE_MEMORY`.
        self.blocked = set()
        self.restarting = set()
        self.stranded = set()
        self.hungry = set()
        #: When each node that runs again after a crash has restarted.
        self.crash_restarts = {}
        self._queried_at = {}
        self._started = {}

    def list_nodes(self):
        objects = self.server.objects
        return sorted(get_number(objects[key]) for key in objects if key[0] == k.DEPLOYMENT)

    def list_edited(self):
        return sorted({number for step in self.restarts for number in step})

    def get_vendor(self, number):
        return json.loads(self.get_variables(number)["GP_SOURCES"])[0]["name"]

    def get_memory(self, number):
        return self.get_pod(number)["containers"][0]["resources"].get("limits", {}).get("memory")

    def is_up(self, number):
        return f"eth-node-{number}" not in self.down

    def has_bad_settings(self, number):
        is_right = all(one.price == MARKETS[pair] for pair, one in self.observe(number).items())
        return not is_right or self.get_memory(number) == "48Mi"

    @property
    def status(self):
        return self.server.objects[k.NETWORK, "eth"]["status"]

    def upgrade_operator(self, image="node:next"):
        self.reconciler._defaults = replace(self.reconciler._defaults, node_image=image)

    def query(self, number):
        super().query(number)
        fails = number in self.blocked or self.get_vendor(number) in self.failed_vendors
        self.faults[number] = set(PAIRS if fails else self.delisted)
        image = self.get_pod(number)["containers"][0]["image"]
        self.faults[number].update(self.unpriced_by_image.get(image, ()))
        self._queried_at[number] = self.now_s

    def settle(self):
        nodes = self.list_nodes()
        killed = {n for n in nodes if self.get_memory(n) == "48Mi"}
        killed |= {n for n in nodes if n in self.hungry and self.get_memory(n) != "1Gi"}
        killed -= self.crash_restarts.keys()
        updated = {n for n in self._started if n in nodes and self._started[n] != self.get_pod(n)}
        starting = updated | self.restarting
        down = killed | starting | self.stranded
        self.down = {f"eth-node-{number}" for number in down}
        super().settle()
        for number in nodes:
            status = self.server.objects[k.POD, f"eth-node-{number}-pod"]["status"]
            is_killed = number in killed - starting - self.stranded
            status["containerStatuses"] = [_KILLED] if is_killed else []
            status["conditions"] = [_UNSCHEDULED] if number in self.stranded else []
            if number in self.crash_restarts:
                running = {"running": {"startedAt": format_time(self.crash_restarts[number])}}
                again = {"ready": True, "state": running, "lastState": _KILLED["state"]}
                status["containerStatuses"] = [_KILLED | again]
            if number in down:
                self._pods.pop(number, None)  # so that it queries again when it starts

    async def reconcile(self, times=1):
        for _ in range(times):
            self.settle()
            self._started = {n: json.loads(json.dumps(self.get_pod(n))) for n in self.list_nodes()}
            outcome = await super().reconcile()
        return outcome

    async def fetch(self, addresses):
        nodes = self.list_nodes()
        addresses = {n: at for n, at in addresses.items() if n in nodes and self.is_up(n)}
        if addresses:
            self.query_restarted()
        found = await super().fetch(addresses)
        for number, health in found.items():
            found[number] = replace(health, queried_at=self._queried_at.get(number, 0))
        return found

    def next_round(self):
        """Run the next round, and return the pairs that it leaves unsigned."""
        self.now_s += 600
        self.unsigned = set()
        self.wrong = set()
        self.settle()
        self.run_round()
        return self.unsigned


async def start(spec=GOOD, limit=None, **more):
    price = spec["price"] | ({"maxRolloutChange": limit} if limit else {})
    cluster = FaultyCluster({**spec, "price": price, **more})
    await cluster.start()
    cluster.run_round()
    return cluster
