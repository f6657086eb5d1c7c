"""Install each release on kind from its own chart and images, then upgrade it with Helm."""

import json
import os
import time

import pytest
import yaml

from compat.source_tree import SAME_PROTOCOL, extract_release
from e2e import images, port_forward
from e2e.cluster import open_cluster
from e2e.database import Database
from e2e.external_verifier import verify_database
from e2e.network import Network, make_network
from e2e.price_feed import make_feed, make_source
from e2e.programs import run
from e2e.release import CHART, NAME, NAMESPACE
from e2e.suite_name import NAME as SUITE
from e2e.waiting import eventually
from support.kube.upgrade_wait import read_rollback

pytestmark = pytest.mark.long


@pytest.fixture
def cluster(tmp_path):
    with open_cluster(tmp_path / "cluster", f"{SUITE}-releases") as cluster:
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


@pytest.mark.parametrize("commit", ["c496f34", *SAME_PROTOCOL])
def test_an_upgraded_network_keeps_its_identity_and_prices(commit, cluster, tmp_path):
    source = extract_release(commit, tmp_path / commit).path
    cluster.load(list(build_images(source, commit)))
    deploy(cluster, source / "charts/gossip-price", commit)
    network = Network(cluster, "prices")
    network.database = Database(cluster, "prices", "eth-usd-postgres", "eth-usd-postgres")
    manifest = yaml.safe_load((source / "examples/network.yaml").read_text())
    manifest["spec"] |= {part: make_network()["spec"][part] for part in ("price", "consensus")}
    del manifest["spec"]["price"]["maxRolloutChange"]  # CRDs before 0.5.0 reject it
    network.make_namespace()
    network.apply(manifest)
    network.wait()
    document = network.get_document()
    identities = network.read_identities()
    eventually(
        "a price is stored", lambda: verify_database(network.database, document, tmp_path)["rows"]
    )
    before = verify_database(network.database, document, tmp_path)

    deploy(cluster, CHART, images.NODE.tag)
    network.wait_for_upgrade()
    running = [pod["spec"]["containers"][0]["image"] for pod in network.list_pods("node")]
    assert running == [str(images.NODE)] * 4
    network.database.wait_for_price(after=int(time.time()))
    network.apply(manifest)
    network.wait()
    assert network.read_identities() == identities
    assert network.get()["status"]["networkId"] == json.loads(document)["epochs"][0]["networkId"]
    after = verify_database(network.database, document, tmp_path)
    assert after["from"] == before["from"]
    assert after["rows"] > before["rows"]


def test_stop_survives_an_upgrade_and_the_documented_rollback_drops_no_field(cluster, tmp_path):
    charts = {}
    for commit in ("1fec713", "f3b624a"):
        source = extract_release(commit, tmp_path / commit).path
        cluster.load(list(build_images(source, commit)))
        charts[commit] = source / "charts/gossip-price"
        deploy(cluster, charts[commit], commit)
    network = Network(cluster, "prices")
    network.make_namespace()
    network.apply(make_network())
    network.wait()
    feed = make_source("feed")
    network.patch_spec(price={"sources": [feed | {"scale": "100"}]})
    broken, _ = network.wait_for_stop()

    def list_tags():
        pods = sorted(network.find_node_pods().items())
        return [pod["spec"]["containers"][0]["image"].rpartition(":")[2] for _, pod in pods]

    deploy(cluster, CHART, images.NODE.tag)
    stopped = ["f3b624a"] * 4
    stopped[broken] = images.NODE.tag
    eventually("the broken member has the new image", lambda: list_tags() == stopped, 300)
    network.wait_for_stop()
    assert list_tags() == stopped
    assert network.get()["status"]["rollout"]["onTrial"] == [broken]

    # The user reverts the edit, but forgets to remove the field that 0.4.0 lacks.
    network.patch_spec(price={"sources": [feed]})
    environ = {
        "KUBECONFIG": str(cluster.kubeconfig),
        "OLD_CHART": str(charts["1fec713"]),
        "OLD_REVISION": "1",
    }
    for commands in read_rollback():
        run("sh", "-ec", f"cd {tmp_path}\n{commands}", environ=environ)
    assert "maxRolloutChange" in network.wait_condition("Stalled", "True", "InvalidSpec")["message"]
    assert list_tags() == [images.NODE.tag] * 4
    network.patch_spec(price={"maxRolloutChange": None})
    network.wait_for_upgrade()
    assert list_tags() == ["1fec713"] * 4

    deploy(cluster, CHART, images.NODE.tag)
    network.wait_for_upgrade()
    network.database.wait_for_price(after=int(time.time()))
    prices = [one.price for one in network.database.read()]
    assert max(prices) < 2 * min(prices)
