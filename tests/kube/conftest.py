from __future__ import annotations

import asyncio
import itertools
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest

from support.kube.kube_api import PATHS, Api
from support.kube.kube_cluster import OPERATORS, Cluster, run_cluster
from support.kube.kube_kubelet import Kubelet, stop_task
from support.kube.kube_operator import Operator
from support.kube.kube_rbac import find_denied

_NUMBERS = itertools.count()


@pytest.fixture(scope="session")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with run_cluster(tmp_path_factory.mktemp("cluster")) as running:
        yield running
        refused = find_denied(running.read_requests(*OPERATORS))
        assert not refused, f"RBAC denied these operator requests: {refused}"


@pytest.fixture
async def api(cluster: Cluster, request: pytest.FixtureRequest) -> AsyncIterator[Api]:
    """An API client with full access to a new namespace."""
    async with cluster.make_client() as client:
        name = f"test-{next(_NUMBERS)}"
        response = await client.post("/api/v1/namespaces", json={"metadata": {"name": name}})
        assert response.status_code == 201, response.text
        yield Api(client, name)


@pytest.fixture
async def no_other_networks(api: Api) -> None:
    """Delete earlier tests' networks, which would keep a cluster-wide operator busy."""
    listed = (await api.client.get(f"/{PATHS['pricenetworks']}/pricenetworks")).raise_for_status()
    for namespace in {found["metadata"]["namespace"] for found in listed.json()["items"]}:
        await Api(api.client, namespace).delete("pricenetworks", "")


@pytest.fixture
async def kubelet(cluster: Cluster, api: Api) -> AsyncIterator[Kubelet]:
    async with cluster.make_client("kubelet") as client:
        kubelet = Kubelet(Api(client, api.namespace))
        running = asyncio.create_task(kubelet.run())
        yield kubelet
        failed = running.done() and not running.cancelled()
        await stop_task(running) if not failed else running.result()
        await kubelet.aclose()


@pytest.fixture
async def operator(cluster: Cluster, api: Api) -> AsyncIterator[Operator]:
    operator = Operator(cluster, api.namespace, fork=True)
    await operator.start()
    yield operator
    await operator.stop()


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    here = Path(__file__).parent
    for item in items:
        if here in item.path.parents:
            item.add_marker(pytest.mark.kube)
