"""The containers of compose.yaml agree on prices, store them and survive a restart."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator

import pytest

from e2e import images
from e2e.compose_file import ComposeProject, open_project, read_compose
from e2e.programs import REMEDIES, ROOT, attempt, run
from e2e.waiting import eventually

#: The process ID keeps concurrent runs on one Docker engine from removing each other's containers.
PROJECT = f"gossip-price-compose-{os.getpid()}"
IMAGE = f"{images.REPOSITORY}/node:compose"
NODES = ("node-1", "node-2", "node-3", "node-4")
PROGRAMS = (*NODES, "bootstrap")
FEED = "http://feed:8000/v2/exchange-rates?currency={base}"
#: Same format as in a PriceNetwork. Compose substitutes the variable after parsing the YAML.
SOURCES = [{"name": "feed", "url": FEED, "path": ["data", "rates", "{quote}"]}]


@pytest.fixture(scope="module")
def network() -> Iterator[ComposeProject]:
    """The running containers of compose.yaml, with a simulated feed instead of an exchange."""
    result = attempt("docker", "version")
    assert result.returncode == 0, f"Docker does not respond: {REMEDIES['docker']}"
    # Use a separate tag, because the cluster tests may have built their image from other sources.
    with images.building():
        run("make", "images", f"IMAGES={images.REPOSITORY}", "TAG=compose", deadline_s=1_200)
    variables = {
        "GOSSIP_PRICE_IMAGE": IMAGE,
        "GOSSIP_PRICE_INTERVAL": "15s",
        "GOSSIP_PRICE_SOURCES": json.dumps(SOURCES),
        "POSTGRES_IMAGE": images.get_postgres(),
    }
    with open_project(read_compose(ROOT / "compose.yaml", variables), PROJECT) as network:
        network.up()
        feed = ("feed", "--host", "0.0.0.0", "--port", "8000")  # noqa: S104  # inside a container
        name = network.get_container("feed")
        options = ("--network", PROJECT, "--network-alias", "feed", "--name", name, "--detach")
        try:
            run("docker", "run", *options, IMAGE, *feed)
            yield network
        finally:
            attempt("docker", "rm", "--force", name)


def wait_stored(network: ComposeProject, more_than: int) -> int:
    """Wait until more than `more_than` prices are stored and verified, and return the count."""

    def poll() -> int | None:
        code, output = network.run_once("verify", *VERIFY, "--json")
        assert code == 0, output
        rows = int(json.loads(output)["rows"])
        return rows if rows > more_than else None

    return eventually("another proven price is stored", poll, deadline_s=180, every_s=3)


VERIFY = (
    "verify",
    "--database=postgresql://prices_reader:reader@postgres:5432/prices",
    "--network=/var/lib/gossip-price/network.json",
)


def test_prices_are_stored_and_verify(network: ComposeProject) -> None:
    assert wait_stored(network, 0) >= 1

    def find_healthy() -> bool:
        return all(network.is_healthy(service) for service in PROGRAMS)

    eventually("every node is healthy", find_healthy)
    code, output = network.run_once("verify")
    assert code == 0, output
    assert "all proven" in output


def test_containers_run_unprivileged_with_read_only_root(network: ComposeProject) -> None:
    for service in PROGRAMS:
        (config,) = json.loads(run("docker", "inspect", network.get_container(service)))
        assert config["Config"]["User"] == "65532:65532"
        assert config["HostConfig"]["ReadonlyRootfs"] is True
        assert config["HostConfig"]["CapDrop"] == ["ALL"]


@pytest.mark.parametrize("name", ["node", "operator"])
def test_image_has_its_own_bytecode_for_the_standard_library(network, name: str) -> None:
    # The flag 1 marks hash-based bytecode, which no base image has.
    script = "import argparse; print(open(argparse.__spec__.cached, 'rb').read()[4])"
    image = f"{images.REPOSITORY}/{name}:compose"
    options = "--rm", "--network=none", "--entrypoint=python"
    assert run("docker", "run", *options, image, "-c", script).strip() == "1"


def test_setup_services_are_idempotent(network: ComposeProject) -> None:
    first = run("docker", "logs", network.get_container("network"))
    code, output = network.run_once("network")
    assert code == 0, output
    assert output == first
    code, output = network.run_once("migrate")
    assert code == 0, output
    assert "already" in output


@pytest.mark.long
def test_nodes_exit_cleanly_on_sigterm_and_resume_after_restart(network: ComposeProject) -> None:
    stored = wait_stored(network, 0)
    containers = [network.get_container(service) for service in PROGRAMS]
    run("docker", "stop", "--time", "10", *containers)
    codes = run("docker", "inspect", "--format", "{{.State.ExitCode}}", *containers).split()
    assert codes == ["0"] * len(PROGRAMS), "exit code 137 means that SIGTERM was not handled"
    run("docker", "start", *containers)
    assert wait_stored(network, stored) > stored
