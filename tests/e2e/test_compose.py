"""The containers of compose.yaml agree on prices, store them and survive a restart."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator

import pytest

from e2e import images
from e2e.compose import ComposeProject, require_compose
from e2e.programs import ROOT, attempt, run
from e2e.waiting import eventually

#: The process ID keeps concurrent runs on one Docker engine from removing each other's containers.
PROJECT = f"gossip-price-compose-{os.getpid()}"
IMAGE = f"{images.REPOSITORY}/node:compose"
NODES = ("node-1", "node-2", "node-3", "node-4")
PROGRAMS = (*NODES, "bootstrap")
FEED = "http://feed:8000/v2/exchange-rates?currency={base}"
#: Same format as in a PriceNetwork. Compose substitutes the variable after parsing the YAML.
SOURCES = [{"name": "feed", "url": FEED, "path": ["data", "rates", "{quote}"]}]
#: Adds the simulated feed, and publishes no port, because it may be in use on this host.
OVERRIDE = f"""
services:
  feed: {{image: "{IMAGE}", command: [feed, --host, 0.0.0.0, --port, "8000"]}}
""" + "".join(f"  {service}: {{ports: !reset []}}\n" for service in PROGRAMS)


@pytest.fixture(scope="module")
def network(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ComposeProject]:
    """The running containers of compose.yaml, with a simulated feed instead of an exchange."""
    require_compose()
    # Use a separate tag, because the cluster tests may have built their image from other sources.
    with images.building():
        run("make", "images", f"IMAGES={images.REPOSITORY}", "TAG=compose", deadline_s=1_200)
    variables = {
        "COMPOSE_PROJECT_NAME": PROJECT,
        "GOSSIP_PRICE_IMAGE": IMAGE,
        "GOSSIP_PRICE_INTERVAL": "15s",
        "GOSSIP_PRICE_SOURCES": json.dumps(SOURCES),
        "POSTGRES_IMAGE": images.get_postgres(),
    }
    override = tmp_path_factory.mktemp("compose") / "override.yaml"
    override.write_text(OVERRIDE)
    network = ComposeProject([ROOT / "compose.yaml", override], variables)
    try:
        network.run("up", "--detach", "--no-build")
        yield network
    finally:
        network.remove()


def run_once(network: ComposeProject, service: str, *arguments: str) -> str:
    """Run a service in a new container, which must succeed, and return its output."""
    done = network.attempt(
        "--progress=quiet", "run", "--rm", "--no-deps", "-T", service, *arguments
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


def wait_stored(network: ComposeProject, more_than: int) -> int:
    """Wait until more than `more_than` prices are stored and verified, and return the count."""

    def poll() -> int | None:
        rows = int(json.loads(run_once(network, "verify", *VERIFY, "--json"))["rows"])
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
        states = (network.inspect(service)["State"] for service in PROGRAMS)
        return all(state["Health"]["Status"] == "healthy" for state in states)

    eventually("every node is healthy", find_healthy)
    assert "all proven" in run_once(network, "verify")


def test_containers_run_unprivileged_with_read_only_root(network: ComposeProject) -> None:
    for service in PROGRAMS:
        config = network.inspect(service)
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


@pytest.mark.parametrize("name", ["node", "operator"])
def test_image_has_no_mutants(network, name: str) -> None:
    image = f"{images.REPOSITORY}/{name}:compose"
    search = "/opt/gossip-price", "-name", "mutants*", "-o", "-name", "quorum.py"
    found = run("docker", "run", "--rm", "--network=none", "--entrypoint=find", image, *search)
    assert "core/quorum.py" in found
    assert "mutants" not in found


def test_simulate_in_the_image_says_where_it_works(network) -> None:
    image = f"{images.REPOSITORY}/node:compose"
    done = attempt("docker", "run", "--rm", "--network=none", image, "simulate")
    assert done.returncode == 2
    assert "the images have no simulator" in done.stderr


def test_setup_services_are_idempotent(network: ComposeProject) -> None:
    first = run("docker", "logs", network.get_container("network"))
    assert run_once(network, "network") == first
    assert "already" in run_once(network, "migrate")


@pytest.mark.long
def test_nodes_exit_cleanly_on_sigterm_and_resume_after_restart(network: ComposeProject) -> None:
    stored = wait_stored(network, 0)
    containers = [network.get_container(service) for service in PROGRAMS]
    run("docker", "stop", "--time", "10", *containers)
    codes = run("docker", "inspect", "--format", "{{.State.ExitCode}}", *containers).split()
    assert codes == ["0"] * len(PROGRAMS), "exit code 137 means that SIGTERM was not handled"
    run("docker", "start", *containers)
    assert wait_stored(network, stored) > stored
