"""A rollout follows its results: a bad edit stops at one member, and a good one needs no round."""

from __future__ import annotations

import itertools
import time
from collections.abc import Iterator

import pytest

from e2e import images, measured
from e2e.cluster import Cluster
from e2e.network import INTERVAL_S, Network, make_network, open_network
from e2e.price_feed import NAMESPACE, make_feed, make_source
from e2e.release import Release
from e2e.rounds import check_no_round_lost, get_round
from e2e.shell import run_block
from e2e.waiting import eventually
from support.manual import read_block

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
    with open_network(cluster, name, name) as network:
        network.apply(make_network(name, pairs=PAIRS, price={"interval": request.param}))
        network.wait()
        yield network


def read_pods(network: Network) -> dict[int, str]:
    return {number: pod["metadata"]["uid"] for number, pod in network.find_node_pods().items()}


@pytest.mark.parametrize(
    ("sources", "cause", "detail"),
    [
        (MISTYPED, "cannot price SOL-USD (", "status 400"),
        (INVERTED, "observes SOL-USD at 0.", "the outdated members observe"),
    ],
    ids=["mistyped", "inverted"],
)
@pytest.mark.parametrize("network", [f"{INTERVAL_S}s"], indirect=True)
def test_edit_that_breaks_one_of_three_pairs_and_its_revert_harm_no_price(
    network: Network, sources, cause, detail
) -> None:
    first = get_round()
    before = read_pods(network)
    network.patch_spec(price={"sources": sources})
    broken, message = network.wait_for_stop()
    start = f"node {broken} {cause}"
    assert message.startswith(start)
    assert detail in message
    assert start in network.kubectl("get", "events", "--field-selector=reason=RolloutStopped")
    measured.report("status after a bad edit", message)

    later = get_round() + 3 * INTERVAL_S
    eventually("more rounds", lambda: any(one.round >= later for one in network.database.read()))
    network.patch_spec(price={"sources": [FEED]})
    network.wait_condition("Ready", "True")
    restarted = [number for number, uid in read_pods(network).items() if uid != before[number]]
    assert restarted == [broken]

    last = get_round() + INTERVAL_S
    check_no_round_lost(network, "rounds during a bad edit and its revert", first, last)
    prices = [one for one in network.database.read() if first <= one.round <= last]
    assert len(prices) == len(PAIRS) * len({one.round for one in prices})
    for pair in PAIRS:
        values = [one.price for one in prices if one.pair == pair]
        assert max(values) < 2 * min(values)
    measured.report("prices during a bad edit and its revert", f"{len(prices)} stored")


def read_generations(network: Network) -> list[int]:
    names = (f"{network.name}-node-{number}" for number in range(4))
    found = (network.cluster.api.get("deployments", name, network.namespace) for name in names)
    return [one["metadata"]["generation"] for one in found]


def list_updated(network: Network, generations: list[int]) -> list[int]:
    current = read_generations(network)
    return [number for number, before in enumerate(generations) if current[number] != before]


def restart_another_pod(network: Network, broken: int) -> None:
    number = (broken + 2) % 4
    network.kubectl("delete", "pod", network.find_node_pods()[number]["metadata"]["name"])
    network.kubectl("rollout", "status", f"deployment/{network.name}-node-{number}")


def switch_to_own_feed(network: Network) -> dict:
    """Give the network a feed that the test may stop, and return its source."""
    network.cluster.apply(*make_feed(network.name, str(images.NODE)))
    scale_feed(network, 1)
    source = make_source(network.name)
    network.patch_spec(price={"sources": [source]})
    network.wait_condition("Ready", "True")
    return source


def scale_feed(network: Network, replicas: int) -> None:
    feed = f"deployment/{network.name}"
    network.cluster.kubectl("-n", NAMESPACE, "scale", feed, f"--replicas={replicas}")
    network.cluster.kubectl("-n", NAMESPACE, "rollout", "status", feed)


@pytest.mark.parametrize("network", [f"{INTERVAL_S}s"], indirect=True)
def test_stop_outlasts_an_outage_and_a_deleted_pod_but_not_the_old_vendor(network: Network) -> None:
    source = switch_to_own_feed(network)
    generations = read_generations(network)
    network.patch_spec(price={"sources": [source | {"path": ["data", "ratez", "{quote}"]}]})
    broken, _ = network.wait_for_stop()

    scale_feed(network, 0)
    end = time.time() + 60
    network.wait_condition("PricesFlowing", "False")
    restart_another_pod(network, broken)
    eventually("the outage has lasted a minute", lambda: time.time() > end, 90)
    scale_feed(network, 1)
    recovered = int(time.time())
    network.database.wait_for_price(after=recovered)
    measured.report("price after an outage during a stop", f"{time.time() - recovered:.0f} s")
    assert list_updated(network, generations) == [broken]
    network.wait_for_stop()

    network.patch_spec(price={"sources": MISTYPED})  # another vendor, which lacks one pair
    _, message = network.wait_for_stop()
    assert message.startswith(f"node {broken} cannot price SOL-USD")
    scale_feed(network, 0)
    eventually("all nodes are updated", lambda: "rollout" not in network.get()["status"], 300)
    network.database.wait_for_price(after=int(time.time()))


@pytest.fixture
def sole_member(cluster: Cluster, release: Release) -> Iterator[Network]:
    """A network of one member, with a feed that the test may stop and that counts as real."""
    name = f"edits-{next(NUMBERS)}"
    cluster.apply(*make_feed(name, str(images.NODE)))
    spec = {"nodes": {"count": 1}, "consensus": {"minimumSigners": 1}}
    price = {"sources": [make_source(name) | {"simulated": False}]}
    with open_network(cluster, name, name) as network:
        network.apply(make_network(name, pairs=PAIRS, price=price, **spec))
        network.wait()
        yield network


def repair_in_outage(network: Network, scale: str) -> str:
    """Edit the source while its feed is down, and return the message once the feed is back."""
    scale_feed(network, 0)
    network.wait_condition("PricesFlowing", "False", "SourcesFailing")
    source = make_source(network.name) | {"simulated": False, "scale": scale}
    network.patch_spec(price={"sources": [source]})
    network.wait_condition("NodesReady", "True")
    scale_feed(network, 1)

    def find_message() -> str | None:
        message = network.wait_condition("Stalled", "True", "EditWithheld")["message"]
        return message if message.endswith(",".join(PAIRS)) else None

    return eventually("every pair is withheld", find_message, 120)


def test_repair_during_an_outage_is_withheld_until_the_command_confirms_it(sole_member) -> None:
    network = sole_member
    network.database.wait_for_price(after=int(time.time()))
    before = {one.pair: one.price for one in network.database.read()}
    measured.report("status after a wrong repair", repair_in_outage(network, "2"))

    node = f"deployment/{network.name}-node-0"
    stat = ["exec", node, "--", "stat", "--format=%w", "/var/lib/gossip-price/journal.sqlite"]
    created = network.kubectl(*stat)
    edits = {"node=2": "node=0"}
    run_block(
        network, read_block("run/backup.md", "Replace a journal", 0, edits, "sh", "Kubernetes")
    )
    network.kubectl("rollout", "status", node)
    assert network.kubectl(*stat) != created

    # This scale stands for a market that has fallen during the outage.
    message = repair_in_outage(network, "0.7")
    assert all(0.9 < one.price / before[one.pair] < 1.1 for one in network.database.read())
    pods = read_pods(network)
    confirmed = int(time.time())
    network.cluster.kubectl(*message.rpartition("continue with kubectl ")[2].split())
    price = network.database.wait_for_price(after=confirmed)
    measured.report("price after the confirmation", f"{time.time() - confirmed:.0f} s")
    assert 0.6 < price.price / before[price.pair] < 0.8
    network.wait_condition("Ready", "True")
    assert read_pods(network) == pods


@pytest.mark.parametrize("network", [f"{INTERVAL_S}s"], indirect=True)
def test_crashing_edit_does_not_reach_a_member_that_restarts(network: Network) -> None:
    generations = read_generations(network)
    network.patch_spec(nodes={"resources": {"limits": {"memory": "24Mi"}}})
    broken, message = network.wait_for_stop()
    assert message.startswith(f"node {broken} does not run since the edit (")
    measured.report("status after a crashing edit", message)
    restart_another_pod(network, broken)
    network.database.wait_for_price(after=int(time.time()))
    assert list_updated(network, generations) == [broken]

    network.patch_spec(nodes={"resources": {"limits": {"memory": "512Mi"}}})
    network.wait_condition("Ready", "True")

    def have_queried_together() -> bool:
        pods = (pod["metadata"]["name"] for pod in network.list_pods("node"))
        times = [network.fetch_status(pod)["sources"]["startTime"] for pod in pods]
        return None not in times and max(times) - min(times) <= 1

    eventually("the members report queries of the same round", have_queried_together, 120)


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
    working = [FEED, FEED | {"name": "second"}]
    network.patch_spec(price={"sources": [*working, FEED | {"name": "paid", "headers": headers}]})
    message = network.wait_condition("Degraded", "True", "SourceFailing")["message"]
    assert message.startswith("no member gets a price from paid (paid: credential: ")
    network.wait_condition("Ready", "True")
    assert "no member gets a price from paid" in network.kubectl("get", "events")
    measured.report("status with a missing Secret", message)
