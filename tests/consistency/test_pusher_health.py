"""The pusher's URL for uptime monitors fails exactly when the shipped alerts would fire.

The chain and the nodes are imitations. The pusher, its server, the rules and promtool are real.
"""

from __future__ import annotations

import copy
import json
import math
import operator
import random
import socket
from contextlib import closing

import httpx
import pytest
from prometheus_client.parser import text_string_to_metric_families

from gossip_price.evm.endpoints import Endpoints
from gossip_price.pusher.loop import PushLoop
from gossip_price.pusher.server import serve_status
from support.evm.push_world import FEE_MAX, PushWorld
from support.monitoring.absence_cases import format_labels
from support.monitoring.real_prometheus import ROOT, run_promtool
from support.protocol.networks import PAIR

OTHER = "BTC-USD"
#: The alert for each reason. The other reasons are problems, which raise PusherFailing.
ALERTS = {
    "low_funds": "PusherPoor",
    "old_price": "ContractOld",
    "pair_removed": "ContractFrozen",
    "contract_outdated": "ContractOutdated",
    "rpc_failing": "PusherEndpointFailing",
    "no_prices": "PusherWithoutPrices",
    "nodes_unavailable": "PusherWithoutPrices",
    "stale_prices": "PusherWithoutPrices",
}
#: With a heartbeat of ten minutes and rounds of 15 s.
AGE_MAX_S = 1230
#: Heartbeats of single pairs, which make their maximum age shorter or longer than that.
HEARTBEATS = ({}, {PAIR: 60}, {OTHER: 3600}, {PAIR: 3600, OTHER: 3600}, {PAIR: 3600, OTHER: 60})


def fund(world, pusher, updates):
    world.chain.balance = int(updates * pusher.sender.gas * FEE_MAX)


def remove_pair(world, pusher):
    world.now = world.hand_over(1, pairs=(PAIR,)).document.start
    world.prove(3000)
    world.run(pusher, 4, 1)


def start(world, *, spare_chain_id=None, **policy):
    world.prove(3000)
    if spare_chain_id is not None:
        spare = copy.copy(world.chain)
        spare.chain_id = spare_chain_id
        clocks = {"mono_s": lambda: world.now, "wall_s": lambda: world.now}
        policy["provider"] = Endpoints([world.chain, spare], 1337, start=operator.call, **clocks)
    pusher = world.start(**policy)
    world.run(pusher, 3, 1)
    return PushLoop(pusher, 5, str, lambda: world.now)


def disturb(world, pusher, rng):
    causes = [
        lambda: fund(world, pusher, rng.choice((0, 5, 99.9, 100, 101))),
        lambda: remove_pair(world, pusher),
        lambda: setattr(world, "are_nodes_up", False),
        lambda: world.chain.fail("*", "502 Bad Gateway"),
        lambda: setattr(world.chain, "base_fee", 2 * FEE_MAX),
    ]
    for cause in rng.sample(causes, rng.randint(0, 2)):
        cause()
    world.now += rng.choice((30, 30, AGE_MAX_S - 60, AGE_MAX_S + 60))
    if rng.random() < 0.8:
        world.prove(3000)
    world.run(pusher, 3, 1)


def list_series(metrics):
    for family in text_string_to_metric_families(metrics):
        for sample in family.samples:
            labels = format_labels(sample.labels | {"job": "pusher", "instance": "one"})
            value = "NaN" if math.isnan(sample.value) else repr(sample.value)
            yield {"series": sample.name + labels, "values": " ".join([value] * 13)}


@pytest.fixture
def client():
    with httpx.Client() as made:
        yield made


@pytest.mark.slow
def test_generated_states_fail_the_url_for_the_reasons_of_their_alerts(client, tmp_path):
    tests = []
    seen = set()
    old_counts = set()
    for seed in range(40):
        rng = random.Random(seed)  # noqa: S311  # seeded
        with closing(PushWorld((OTHER, PAIR), version=rng.choice((1, 2, 3, 3, 3)))) as world:
            loop = start(
                world,
                spare_chain_id={0: 1337, 1: 1}.get(seed % 7),
                pair_heartbeats_s=HEARTBEATS[seed % len(HEARTBEATS)],
            )
            disturb(world, loop.pusher, rng)
            with serve_status(loop, 0) as port:
                response = client.get(f"http://127.0.0.1:{port}/readyz?alerts")
                metrics = client.get(f"http://127.0.0.1:{port}/metrics").text
        reasons = {one["reason"]: one["detail"] for one in response.json()["alerts"]}
        assert response.status_code == (503 if reasons else 200)
        alerts = {ALERTS.get(reason, "PusherFailing") for reason in reasons}
        seen |= alerts or {"none"}
        firing = {
            "expr": 'group by (alertname) (ALERTS{alertstate="firing"})',
            "eval_time": "12m",
            "exp_samples": [
                {"labels": format_labels({"alertname": f"GossipPrice{name}"}), "value": 1}
                for name in alerts
            ],
        }
        old = {
            "expr": 'group by (pair) (ALERTS{alertname="GossipPriceContractOld"})',
            "eval_time": "12m",
            "exp_samples": [
                {"labels": format_labels({"pair": pair}), "value": 1}
                for pair in (OTHER, PAIR)
                if pair in reasons.get("old_price", "")
            ],
        }
        old_counts.add(len(old["exp_samples"]))
        test = {"name": f"seed {seed}", "interval": "1m", "promql_expr_test": [firing, old]}
        tests.append(test | {"input_series": list(list_series(metrics))})

    assert seen == {"none", "PusherFailing", *ALERTS.values()}
    assert old_counts == {0, 1, 2}
    file = tmp_path / "pusher.test"
    rules = ROOT / "deploy" / "rules-pusher.yaml"
    file.write_text(json.dumps({"rule_files": [str(rules)], "tests": tests}))
    run_promtool("test", "rules", file)


@pytest.fixture(scope="module")
def poor_port():
    """The port of a working pusher whose wallet is low."""
    with closing(PushWorld()) as world:
        loop = start(world)
        fund(world, loop.pusher, 5)
        world.run(loop.pusher, 2, 60)
        with serve_status(loop, 0) as port:
            yield port


@pytest.mark.parametrize(
    ("target", "status", "text"),
    [
        ("/readyz?alerts", 503, "5 left"),
        ("/readyz/?alerts", 503, "low_funds"),
        ("/readyz?_=1798585675&alerts=", 503, "low_funds"),
        ("/readyz?alerts&cache=no", 503, "low_funds"),
        ("/readyz?alerts?t=1", 503, "low_funds"),
        ("/readyz", 200, '"problems": []'),
        ("/readyz/?_=1798585675", 200, '"problems": []'),
        ("/livez/?alerts", 200, '"problems": []'),
        ("/status/", 200, '"problems": []'),
        ("/metrics", 200, "# HELP"),
        ("/", 200, "# HELP"),
        ("/any/other/path", 200, "# HELP"),
    ],
)
def test_head_gets_the_status_of_get_and_no_body(poor_port, target, status, text):
    def request(method):
        with socket.create_connection(("127.0.0.1", poor_port), timeout=30) as connection:
            connection.sendall(f"{method} {target} HTTP/1.1\r\nhost: pusher\r\n\r\n".encode())
            with connection.makefile(newline="") as response:
                headers, _, body = response.read().partition("\r\n\r\n")
        return int(headers.split()[1]), body

    got, body = request("GET")
    assert got == status
    assert text in body
    assert request("HEAD") == (status, "")
