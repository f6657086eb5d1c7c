"""Install the last release on kind from its own chart and images, upgrade it, and roll back."""

import itertools
import os
import time

import pytest

from compat.source_tree import LAST_RELEASE, extract_release
from e2e import images, port_forward
from e2e.cluster import open_cluster
from e2e.external_verifier import verify_database
from e2e.network import INTERVAL_S, make_network, open_network
from e2e.price_feed import make_feed, make_source
from e2e.programs import run
from e2e.release import CHART, NAME, NAMESPACE
from e2e.rounds import check_no_round_lost, find_missing, get_round
from e2e.suite_name import NAME as SUITE
from e2e.waiting import eventually
from support.kube.upgrade_wait import read_rollback

pytestmark = pytest.mark.long

#: A namespace is still being deleted when the next test starts.
NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with open_cluster(
        tmp_path_factory.mktemp("cluster") / "cluster", f"{SUITE}-releases"
    ) as cluster:
        cluster.load(images.build())
        cluster.apply(*make_feed("feed", str(images.NODE)))
        yield cluster
        port_forward.close_all()


def build_images(source, tag):
    base = os.environ.get("PYTHON_IMAGE")
    options = ("--build-arg", f"PYTHON_IMAGE={base}") if base else ()
    for part in ("node", "operator"):
        image = f"{images.REPOSITORY}/{part}:{tag}"
        file = f"{source}/Dockerfile.{part}"
        run("docker", "build", "-q", "-f", file, *options, "-t", image, str(source), deadline_s=900)
        yield image


def deploy(cluster, chart, tag):
    cluster.helm(
        *(
            "upgrade",
            "--install",
            NAME,
            str(chart),
            "-n",
            NAMESPACE,
            "--create-namespace",
            "--wait",
        ),
        f"--set=image.repository={images.OPERATOR.repository},image.tag={tag}",
        f"--set=nodeImage.repository={images.NODE.repository},nodeImage.tag={tag}",
        f"--set=postgresImage={images.get_postgres()}",
    )


@pytest.fixture(scope="module")
def old_chart(cluster, tmp_path_factory):
    source = extract_release(LAST_RELEASE, tmp_path_factory.mktemp("release")).path
    cluster.load(list(build_images(source, LAST_RELEASE)))
    return source / "charts/gossip-price"


@pytest.fixture
def network(cluster, old_chart):
    """An empty namespace, with the last release's operator and CRD."""
    deploy(cluster, old_chart, LAST_RELEASE)
    with open_network(cluster, f"prices-{next(NUMBERS)}") as network:
        yield network
    cluster.helm("uninstall", NAME, "-n", NAMESPACE, "--wait")


def list_tags(network):
    pods = sorted(network.find_node_pods().items())
    return [pod["spec"]["containers"][0]["image"].rpartition(":")[2] for _, pod in pods]


def read_pods(network):
    return {number: pod["metadata"]["uid"] for number, pod in network.find_node_pods().items()}


def test_upgrade_and_the_documented_rollback_lose_no_round(cluster, old_chart, network, tmp_path):
    network.apply(make_network(pairs=[{"name": "ETH-USD", "band": True}]))
    network.wait()
    document = network.get_document()
    identities = network.read_identities()
    network.database.wait_for_price(after=int(time.time()))
    assert list_tags(network) == [LAST_RELEASE] * 4
    first = get_round()

    deploy(cluster, CHART, images.NODE.tag)
    network.wait_for_upgrade()
    assert list_tags(network) == [images.NODE.tag] * 4
    network.database.wait_for_price(after=int(time.time()))

    environ = {
        "KUBECONFIG": str(cluster.kubeconfig),
        "OLD_CHART": str(old_chart),
        "OLD_REVISION": "1",
    }
    for commands in read_rollback():
        run("sh", "-ec", f"cd {tmp_path}\n{commands}", environ=environ)
    network.wait_for_upgrade()
    assert list_tags(network) == [LAST_RELEASE] * 4
    network.database.wait_for_price(after=int(time.time()))

    last = get_round()
    check_no_round_lost(network, "upgraded from the last release and rolled back", first, last)
    print(f"of {(last - first) // INTERVAL_S + 1} rounds, these had a split vote:", end=" ")
    print(find_missing(network.database.read(), first, last))
    assert network.read_identities() == identities
    assert network.get_document() == document
    assert verify_database(network.database, document, tmp_path)["proven"]


def test_stop_survives_an_upgrade(cluster, network):
    network.apply(make_network())
    network.wait()
    feed = make_source("feed")
    network.patch_spec(price={"sources": [feed | {"scale": "100"}]})
    broken, _ = network.wait_for_stop()

    deploy(cluster, CHART, images.NODE.tag)
    stopped = [LAST_RELEASE] * 4
    stopped[broken] = images.NODE.tag
    eventually("the broken member has the new image", lambda: list_tags(network) == stopped, 300)
    network.wait_for_stop()
    assert list_tags(network) == stopped
    assert network.get()["status"]["rollout"]["onTrial"] == [broken]

    network.patch_spec(price={"sources": [feed]})
    network.wait_for_upgrade()
    network.database.wait_for_price(after=int(time.time()))
    prices = [one.price for one in network.database.read()]
    assert max(prices) < 2 * min(prices)


def test_pinned_image_keeps_running_and_a_setting_that_it_lacks_stops_at_one_member(
    cluster, network
):
    pinned = {"image": f"{images.NODE.repository}:{LAST_RELEASE}"}
    network.apply(make_network(nodes=pinned))
    network.wait()
    before = read_pods(network)
    first = get_round()
    deploy(cluster, CHART, images.NODE.tag)
    network.wait_for_upgrade()
    assert read_pods(network) == before

    # This stands for the variable of a field that is newer than the image.
    container = {"name": "node", "env": [{"name": "GP_FUTURE", "value": "1"}]}
    network.patch_spec(nodes={"podTemplate": {"spec": {"containers": [container]}}})
    broken, message = network.wait_for_stop()
    assert "the image does not support GP_FUTURE" in message

    network.patch_spec(nodes={"podTemplate": None})
    network.wait()
    after = read_pods(network)
    assert [number for number in before if after[number] != before[number]] == [broken]
    check_no_round_lost(network, "unknown setting on a pinned image", first)
