"""Fixtures for the cluster, operator and networks that the end-to-end tests share."""

from __future__ import annotations

import signal
import time
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import Any, Final

import pytest

from e2e import artefacts, images, measured, monitoring, port_forward
from e2e.chain import Chain
from e2e.cluster import Cluster
from e2e.early import apply_acme, apply_two_pairs
from e2e.external_postgres import PASSWORD, ExternalPostgres, make_external_network
from e2e.federation import Federation
from e2e.network import Network, make_network
from e2e.outage import Outage
from e2e.quickstart import Quickstart, open_quickstart
from e2e.recovery import apply_rotating
from e2e.release import NAMESPACE as RELEASE_NAMESPACE
from e2e.release import Release, read_image

#: Execution order of the test files. Tests that disrupt Kubernetes nodes run last.
_ORDER: Final = (
    "test_quickstart",
    "test_first_prices",
    "test_external_postgres",
    "test_database",
    "test_scaling",
    "test_pod_security",
    "test_network_policies",
    "test_pairs",
    "test_pusher",
    "test_page",
    "test_prometheus",
    "test_outage",
    "test_untrusted_peers",
    "test_joining",
    "test_survival",
    "test_new_image",
    "test_bad_edit",
    "test_changed_jobs",
    "test_transport",
    "test_keys",
    "test_replicas",
    "test_restore",
    "test_leaving",
    "test_operator_upgrade",
    "test_drain",
)
#: These files do not use the shared cluster, and run after all files that do.
_CONTAINERS: Final = ("test_compose", "test_publishing")
_CLUSTER = pytest.StashKey[Cluster]()
_START_TIME: Final = time.monotonic()


def pytest_configure() -> None:
    # Treat SIGTERM from a timeout like Ctrl-C, so that teardown deletes the cluster.
    signal.signal(signal.SIGTERM, signal.default_int_handler)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Put this suite's files in order, after the tests of any other suite in the same run."""
    order = (*_ORDER, *_CONTAINERS)
    items.sort(key=lambda item: order.index(item.path.stem) if _is_own(item) else -1)


def _is_own(item: pytest.Item) -> bool:
    return item.path.parent == Path(__file__).parent


@pytest.fixture(scope="session")
def quickstart(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Quickstart]:
    """The result of `make kind FEED=simulated`: cluster, operator, feed and one network."""
    with open_quickstart(tmp_path_factory.mktemp("quickstart")) as quickstart:
        quickstart.up()
        measured.report("make kind, to a verified price", f"{time.monotonic() - _START_TIME:.0f} s")
        request.config.stash[_CLUSTER] = quickstart.cluster
        yield quickstart
        del request.config.stash[_CLUSTER]  # later failures have no cluster to collect logs from


@pytest.fixture(scope="session")
def cluster(quickstart: Quickstart) -> Cluster:
    """The quickstart cluster, whose images also have the names that tests deploy."""
    cluster = quickstart.cluster
    node = read_image(cluster, "nodeImage")
    operator = read_image(cluster, "image")
    cluster.tag(str(node), str(images.NODE), str(images.NODE_NEXT))
    cluster.tag(str(operator), str(images.OPERATOR), str(images.OPERATOR_NEXT))
    return cluster


@pytest.fixture(scope="session")
def release(cluster: Cluster) -> Release:
    """The operator of `make kind`, upgraded to the suite's chart values."""
    monitoring.install_crds(cluster)  # first, so that the chart and the new operator detect them
    return Release.adopt(cluster)


@pytest.fixture
def main_network(cluster: Cluster, release: Release) -> Network:
    """The ready network of examples/network.yaml. Each test must restore it for the next one."""
    network = Network(cluster, "prices")
    network.make_namespace()
    network.apply(make_network())
    network.wait()
    return network


@pytest.fixture(scope="session")
def chain(cluster: Cluster, release: Release) -> Chain:
    """A chain whose contract the main network's pusher serves for the rest of the session."""
    chain = Chain(Network(cluster, "prices"))
    chain.start()
    return chain


@pytest.fixture(scope="session")
def two_pairs_applied(cluster: Cluster, release: Release) -> Network:
    """The two-pair network, applied but not necessarily ready."""
    return apply_two_pairs(cluster)


@pytest.fixture
def two_pairs(two_pairs_applied: Network) -> Network:
    """A ready network with two pairs, where each price is the median of two sources."""
    two_pairs_applied.wait()
    return two_pairs_applied


@pytest.fixture(scope="session")
def acme_applied(cluster: Cluster, release: Release) -> Network:
    """The network of the organisation "acme", applied but not necessarily ready."""
    return apply_acme(cluster)


@pytest.fixture
def acme(acme_applied: Network) -> Network:
    """Acme's operator-managed network of three members, ready and with a stored price."""
    acme_applied.wait()
    acme_applied.database.wait_for_price()
    return acme_applied


@pytest.fixture(scope="session")
def rotating(
    cluster: Cluster, release: Release, tmp_path_factory: pytest.TempPathFactory
) -> Network:
    """The network of the replica and restore tests, whose key rotation may not be finished."""
    return apply_rotating(cluster, tmp_path_factory.mktemp("rotated"))


@pytest.fixture(scope="session")
def federation(
    cluster: Cluster, release: Release, tmp_path_factory: pytest.TempPathFactory
) -> Federation:
    """A network shared by two organisations, applied but not necessarily ready."""
    federation = Federation(cluster, tmp_path_factory.mktemp("federation"))
    federation.start()
    return federation


@pytest.fixture(scope="session")
def external(cluster: Cluster, release: Release) -> tuple[Network, ExternalPostgres]:
    """An external Postgres server and the network that will use it, in a separate namespace."""
    network = Network(cluster, "external")
    network.make_namespace()
    postgres = ExternalPostgres(network)
    postgres.start()
    network.database = postgres.database
    return network, postgres


@pytest.fixture(scope="session")
def connected(external: tuple[Network, ExternalPostgres]) -> tuple[Network, ExternalPostgres]:
    """A ready network that stores its prices in the external Postgres server."""
    network, postgres = external
    postgres.write_secret(PASSWORD)
    network.apply(make_external_network())
    network.wait()
    return external


@pytest.fixture(scope="session")
def outage(connected: tuple[Network, ExternalPostgres]) -> Outage:
    """A five-minute database outage that starts when this fixture is first requested."""
    outage = Outage(*connected)
    outage.start()
    return outage


@pytest.fixture(autouse=True)
def _close_forwards() -> Iterator[None]:
    yield
    port_forward.close_all()


@pytest.fixture(autouse=True)
def _start_early(request: pytest.FixtureRequest) -> None:
    """Start the networks, pusher and outage that later tests need while earlier tests run.

    Nothing starts during the first file, which times the quickstart. The outage starts only after
    test_external_postgres, which uses the same database.
    """
    stem = request.node.path.stem
    if stem in _CONTAINERS or stem == _ORDER[0]:
        return
    number = _ORDER.index(stem)
    own = filter(_is_own, request.session.items)
    later = [item for item in own if item.path.stem not in _CONTAINERS]
    needed = {name for item in later for name in getattr(item, "fixturenames", ())}
    for name in ("two_pairs_applied", "federation", "acme_applied", "chain", "rotating"):
        if name in needed:
            request.getfixturevalue(name)
    if "outage" in needed and number > _ORDER.index("test_external_postgres"):
        request.getfixturevalue("outage")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    cluster = item.config.stash.get(_CLUSTER, None)
    if report.failed and cluster is not None:
        directory = artefacts.collect(cluster, item.name, RELEASE_NAMESPACE)
        report.sections.append(("artefacts", f"events, logs and descriptions are in {directory}"))
    return report


def pytest_sessionfinish(session: pytest.Session) -> None:
    output = getattr(session.config, "workeroutput", None)
    if output is not None:  # An xdist worker passes its measurements to the controller.
        output["measured"] = measured.LINES


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node: Any) -> None:
    measured.LINES.extend(getattr(node, "workeroutput", {}).get("measured", ()))


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    if measured.LINES:
        terminalreporter.section("measured")
        terminalreporter.write_line("\n".join(measured.LINES))
        terminalreporter.write_line(f"total duration: {time.monotonic() - _START_TIME:.0f} s")
