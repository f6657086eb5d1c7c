"""A hundredfold jump is halted during its wait."""

from __future__ import annotations

import time

import pytest

from e2e import images, measured
from e2e.network import INTERVAL_S, make_network, open_network
from e2e.price_feed import NAMESPACE, make_feed, make_source
from e2e.shell import run_block
from e2e.waiting import eventually
from support.manual import STEPS, read_block

pytestmark = pytest.mark.long

HEADING = "Accept a withheld price"
HUNDREDFOLD = ["--start", "ETH-USD=300000"]


def test_paused_network_halts_a_jump_at_every_member_without_a_restart(cluster, release):
    name = "halts"
    wrong = make_feed("hundredfold", str(images.NODE))
    wrong[1]["spec"]["template"]["spec"]["containers"][0]["args"] += HUNDREDFOLD
    cluster.apply(*make_feed(name, str(images.NODE)), *wrong)
    cluster.kubectl("-n", NAMESPACE, "rollout", "status", "deployment/hundredfold")

    with open_network(cluster, name, name) as network:
        entry = {"name": "ETH-USD", "jumpDelay": "3m"}
        price = {"sources": [make_source(name)]}
        network.apply(make_network(name, pairs=["BTC-USD", entry], price=price))
        network.wait()
        network.database.wait_for_price(after=int(time.time()))
        pods = sorted(pod["metadata"]["name"] for pod in network.list_pods("node"))

        def all_report(field):
            return all("ETH-USD" in network.fetch_status(pod)[field] for pod in pods)

        def run_step(number, **values):
            values |= {"NAMESPACE": name, "NAME": name}
            block = read_block(STEPS, HEADING, number, values, platform="Kubernetes, for a jump")
            return run_block(network, block)

        def list_prices():
            return [one.price for one in network.database.read() if one.pair == "ETH-USD"]

        selector = '{"spec": {"selector": {"app": "hundredfold"}}}'
        cluster.kubectl("-n", NAMESPACE, "patch", "service", name, "-p", selector)
        cluster.kubectl("-n", NAMESPACE, "delete", "deployment", name)
        eventually("every member withholds the price", lambda: all_report("withheld"), 120)
        jumped_s = time.time()
        assert "too far from the last proven" in run_step(0)
        network.patch_spec(paused=True, pairs=["BTC-USD", entry | {"halted": True}])
        saved_s = time.time()
        eventually("every member has the halt", lambda: all_report("idle"), 120)
        measured.report("halt at four members", f"{time.time() - saved_s:.0f} s")

        network.patch_spec(paused=False)
        eventually("the wait would be over", lambda: time.time() > jumped_s + 180, 200)
        network.database.wait_for_price(after=int(time.time()) + INTERVAL_S)
        assert max(list_prices()) < 2 * min(list_prices())
        network.wait_condition("Ready", "True")
        assert network.wait_condition("PricesFlowing", "True")["message"].endswith(
            "halted: ETH-USD"
        )

        network.patch_spec(pairs=["BTC-USD", entry])
        eventually("the wait starts again", lambda: all_report("withheld"), 120)
        assert max(list_prices()) < 2 * min(list_prices())
        run_step(1, PAIR="ETH-USD")
        eventually("the price is signed", lambda: max(list_prices()) > 50 * min(list_prices()), 90)
        assert sorted(pod["metadata"]["name"] for pod in network.list_pods("node")) == pods
