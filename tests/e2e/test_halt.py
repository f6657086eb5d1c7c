"""A hundredfold jump is halted during its wait. `one_server.py` says what is replaced there."""

from __future__ import annotations

import subprocess
import time
from contextlib import contextmanager

import pytest

from e2e import images, measured
from e2e.network import INTERVAL_S, make_network, open_network
from e2e.one_server import get_status, open_outside, open_server, read_step
from e2e.price_feed import NAMESPACE, make_feed, make_source
from e2e.programs import find_script
from e2e.shell import run_block
from e2e.waiting import eventually
from support.manual import STEPS, read_block

pytestmark = pytest.mark.long

HEADING = "Accept a withheld price"
HUNDREDFOLD = ["--start", "ETH-USD=300000"]
DELAY_S = 120


@contextmanager
def run_api(host, port, *options):
    command = [find_script("gossip-price"), "feed", f"--host={host}", f"--port={port}", *options]
    with subprocess.Popen(command) as process:
        try:
            eventually("the API responds", lambda: get_status(f"http://{host}:{port}"))
            yield
        finally:
            process.terminate()


def test_one_server_halts_a_jump_and_replaces_its_key_meanwhile(tmp_path):
    with open_outside() as outside, open_server("acme", tmp_path, outside) as server:
        port = next(outside.ports)
        manifest = outside.read_manifest(5).replace(f":{outside.api_port}/", f":{port}/")
        saved = server.directory / "config" / "manifest.yaml"
        with run_api(outside.host, port):
            server.create(manifest)
            server.deploy("ETH-USD")
            server.push_every_round()
            _, first = server.read_feed()

        with run_api(outside.host, port, *HUNDREDFOLD):
            server.wait_for_status("ETH-USD is withheld", "halt the pair before")
            jumped_s = time.time()
            assert "too far from the last proven" in server.run(read_step(HEADING))
            saved.write_text(manifest.replace("minPrice: 10", "minPrice: 10, halted: true"))
            saved_s = time.time()
            eventually(
                "it is halted", lambda: get_status(f"{server.node_url}/api/v1/health") == 200
            )
            measured.report("halt on one server", f"{time.time() - saved_s:.0f} s")
            server.wait_for_status("ETH-USD is halted", "\nhealthy")

            assert "The key is replaced" in server.run("./manage rotate")
            eventually("the wait would be over", lambda: time.time() > jumped_s + DELAY_S + 30, 200)
            server.wait_until_monitored()
            assert get_status(f"{server.node_url}/api/v1/alerts") == 503
            assert "pair_halted" in server.run(read_step("Get the pusher's status"))

        with run_api(outside.host, port):
            saved.write_text(manifest)
            server.wait_for_update(time.time())
        assert server.read_feed()[1] == pytest.approx(first, rel=0.1)
        (highest,) = server.query("SELECT max(price) FROM prices")
        assert float(highest) * 10**8 == pytest.approx(first, rel=0.1)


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
