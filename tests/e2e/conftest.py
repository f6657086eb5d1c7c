"""Fixtures for the cluster, operator and networks that the end-to-end tests share."""

from __future__ import annotations

import signal
import time
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import Any, Final

import pytest

from e2e import artefacts, images, measured, monitoring, port_forward, price_feed
from e2e.chain import Chain
from e2e.cluster import Cluster
from e2e.external_postgres import PASSWORD, ExternalPostgres, make_external_network
from e2e.network import Network, make_network, open_network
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
    "test_halt",
    "test_changed_jobs",
    "test_transport",
    "test_keys",
    "test_replicas",
    "test_restore",
    "test_leaving",
    "test_operator_upgrade",
    "test_drain",
)
#: These files do not use the shared cluster. They run first, so that it takes no CPU from them.
_CONTAINERS: Final = (
    "test_compose",
    "test_one_server",
    "test_one_server_edits",
    "test_one_server_pool",
    "test_one_server_recovery",
    "test_one_server_runbooks",
    "test_publishing",
)
_CLUSTER = pytest.StashKey[Cluster]()
_START_TIME: Final = time.monotonic()


def pytest_configure() -> None:
    # Treat SIGTERM from a timeout like Ctrl-C, so that teardown deletes the cluster.
    signal.signal(signal.SIGTERM, signal.default_int_handler)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Put this suite's files in order, after the tests of any other suite in the same run."""
    order = (*_CONTAINERS, *_ORDER)
    items.sort(key=lambda item: order.index(item.path.stem) if _is_own(item) else -1)


def _is_own(item: pytest.Item) -> bool:
    return item.path.parent == Path(__file__).parent


@pytest.fixture(scope="session")
def quickstart(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Quickstart]:
    """The result of `make kind FEED=simulated`: cluster, operator, feed and one network."""
    with open_quickstart(tmp_path_factory.mktemp("quickstart")) as quickstart:
        started = time.monotonic()
        quickstart.up()
        measured.report("make kind, to a verified price", f"{time.monotonic() - started:.0f} s")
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
def rotating(
    cluster: Cluster, release: Release, tmp_path_factory: pytest.TempPathFactory
) -> Network:
    """The network of the replica and restore tests, whose key rotation may not be finished."""
    return apply_rotating(cluster, tmp_path_factory.mktemp("rotated"))


@pytest.fixture(scope="module")
def two_pairs_applied(
    cluster: Cluster, release: Release, request: pytest.FixtureRequest
) -> Iterator[Network]:
    """The two-pair network of one test file, applied but not necessarily ready."""
    cluster.apply(*price_feed.make_feed("second-feed", str(images.NODE)))
    price = {"sources": [*map(price_feed.make_source, ("feed", "second-feed"))], "minSources": 2}
    pairs = ["ETH-USD", "BTC-USD"]
    with open_network(cluster, _name_namespace(request), "two-pairs") as network:
        network.apply(make_network("two-pairs", pairs=pairs, price=price, transport="Mixed"))
        yield network


@pytest.fixture
def two_pairs(two_pairs_applied: Network) -> Network:
    """A ready network with two pairs, where each price is the median of two sources."""
    two_pairs_applied.wait()
    return two_pairs_applied


@pytest.fixture(scope="module")
def external(
    cluster: Cluster, release: Release, request: pytest.FixtureRequest
) -> Iterator[tuple[Network, ExternalPostgres]]:
    """An external Postgres server, and the network of one test file that will use it."""
    with open_network(cluster, _name_namespace(request)) as network:
        postgres = ExternalPostgres(network)
        postgres.start()
        network.database = postgres.database
        yield network, postgres


@pytest.fixture(scope="module")
def connected(external: tuple[Network, ExternalPostgres]) -> tuple[Network, ExternalPostgres]:
    """A ready network that stores its prices in the external Postgres server."""
    network, postgres = external
    postgres.write_secret(PASSWORD)
    network.apply(make_external_network())
    network.wait()
    return external


def _name_namespace(request: pytest.FixtureRequest) -> str:
    """Return a namespace per test file, because the previous one may still be terminating."""
    return request.path.stem.replace("_", "-")


@pytest.fixture(autouse=True)
def _close_forwards() -> Iterator[None]:
    yield
    port_forward.close_all()


@pytest.fixture(autouse=True)
def _start_early(request: pytest.FixtureRequest) -> None:
    """Start the pusher and the key rotation that later tests need while earlier tests run.

    Nothing starts during the first file, which times the quickstart. Every other network exists
    only for its own tests, because networks that compete for the CPU lose rounds.
    """
    stem = request.node.path.stem
    if stem in _CONTAINERS or stem == _ORDER[0]:
        return
    own = filter(_is_own, request.session.items)
    needed = {name for item in own for name in getattr(item, "fixturenames", ())}
    for name in ("chain", "rotating"):
        if name in needed:
            request.getfixturevalue(name)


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
