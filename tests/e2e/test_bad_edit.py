"""A rollout follows its results: a bad edit stops at one member, and a good one needs no round."""

from __future__ import annotations

import itertools
import time
from collections.abc import Iterator

import pytest

from e2e import measured
from e2e.cluster import Cluster
from e2e.network import INTERVAL_S, Network, make_network
from e2e.price_feed import make_source
from e2e.release import Release
from e2e.rounds import check_no_round_lost, get_round
from e2e.waiting import eventually

pytestmark = pytest.mark.long

PAIRS = ["BTC-USD", "ETH-USD", "SOL-USD"]
#: A namespace is still being deleted when the next test starts.
NUMBERS = itertools.count()
FEED = make_source("feed")
MISTYPED = [FEED | {"aliases": {"SOL": "S_OL"}}]
INVERTED = [
    FEED | {"exclude": ["SOL"]},
    FEED | {"name": "inverse", "inverted": True, "exclude": ["BTC", "ETH"]},
]


@pytest.fixture
def network(cluster: Cluster, release: Release, request) -> Iterator[Network]:
    name = f"edits-{next(NUMBERS)}"
    network = Network(cluster, name, name)
    network.make_namespace()
    network.apply(make_network(name, pairs=PAIRS, price={"interval": request.param}))
    network.wait()
    yield network
    network.kubectl("delete", "namespace", name, "--wait=false")


def read_pods(network: Network) -> dict[int, str]:
    return {number: pod["metadata"]["uid"] for number, pod in network.find_node_pods().items()}


@pytest.mark.parametrize(
    ("sources", "start", "detail"),
    [
        (MISTYPED, "node 0 cannot price SOL-USD (", "status 400"),
        (INVERTED, "node 0 observes SOL-USD at 0.", "the outdated members observe"),
    ],
    ids=["mistyped", "inverted"],
)
@pytest.mark.parametrize("network", [f"{INTERVAL_S}s"], indirect=True)
def test_edit_that_breaks_one_of_three_pairs_and_its_revert_harm_no_price(
    network: Network, sources, start, detail
) -> None:
    first = get_round()
    before = read_pods(network)
    network.patch_spec(price={"sources": sources})
    message = network.wait_condition("Stalled", "True", "RolloutStopped")["message"]
    assert message.startswith(start)
    assert detail in message
    assert start in network.kubectl("get", "events", "--field-selector=reason=RolloutStopped")
    measured.report("status after a bad edit", message)

    later = get_round() + 3 * INTERVAL_S
    eventually("more rounds", lambda: any(one.round >= later for one in network.database.read()))
    network.patch_spec(price={"sources": [FEED]})
    network.wait_condition("Ready", "True")
    assert [number for number, uid in read_pods(network).items() if uid != before[number]] == [0]

    last = get_round() + INTERVAL_S
    check_no_round_lost(network, "rounds during a bad edit and its revert", first, last)
    prices = [one for one in network.database.read() if first <= one.round <= last]
    assert len(prices) == len(PAIRS) * len({one.round for one in prices})
    for pair in PAIRS:
        values = [one.price for one in prices if one.pair == pair]
        assert max(values) < 2 * min(values)
    measured.report("prices during a bad edit and its revert", f"{len(prices)} stored")


@pytest.mark.parametrize("network", ["24h"], indirect=True)
def test_healthy_rollout_waits_for_no_round(network: Network) -> None:
    before = read_pods(network)
    started = time.monotonic()
    network.patch_spec(price={"sources": [FEED | {"exclude": ["DOGE"]}]})
    network.wait_condition("Ready", "True")
    assert not {*before.values()} & {*read_pods(network).values()}
    measured.report("rollout between two rounds", f"{time.monotonic() - started:.0f} s")


@pytest.mark.parametrize("network", ["24h"], indirect=True)
def test_source_with_a_missing_secret_rolls_out_and_is_reported(network: Network) -> None:
    headers = {"X-Key": {"secret": {"name": "no-such-secret", "key": "token"}}}
    network.patch_spec(price={"sources": [FEED, FEED | {"name": "paid", "headers": headers}]})
    message = network.wait_condition("Degraded", "True", "SourceFailing")["message"]
    assert message.startswith("no member gets a price from paid (paid: credential: ")
    network.wait_condition("Ready", "True")
    assert "no member gets a price from paid" in network.kubectl("get", "events")
    measured.report("status with a missing Secret", message)
