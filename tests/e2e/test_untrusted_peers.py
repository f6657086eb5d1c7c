"""Peer access control: unlisted nodes, separate networks, and a shared network."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from e2e.cluster import Cluster
from e2e.external_verifier import verify_database
from e2e.federation import Federation
from e2e.network import Network
from e2e.release import Release
from e2e.rounds import get_round
from e2e.unknown_node import UnknownNode
from e2e.waiting import eventually

pytestmark = pytest.mark.long


@pytest.fixture
def federation(cluster: Cluster, release: Release, tmp_path: Path) -> Iterator[Federation]:
    """A network shared by two organisations, applied but not necessarily ready."""
    federation = Federation(cluster, tmp_path / "federation")
    federation.start()
    yield federation
    federation.stop()


def test_unlisted_node_receives_nothing_until_it_is_listed(
    main_network: Network, tmp_path: Path
) -> None:
    unknown = UnknownNode(main_network, tmp_path)
    unknown.start()
    main_network.database.wait_for_price(after=get_round() + 15)
    status = unknown.fetch_status()
    assert (status["peers"]["connected"], status["prices"], status["role"]) == (0, [], "listener")
    # Listing the key is enough to admit the node, and removing the key disconnects it.
    main_network.patch_spec(access={"peers": {"listeners": [unknown.peer_id]}})
    eventually("the listed node receives prices", lambda: unknown.fetch_status()["prices"], 180)
    main_network.patch_spec(access=None)
    eventually(
        "the node is disconnected", lambda: unknown.fetch_status()["peers"]["connected"] == 0, 120
    )
    unknown.stop()
    members = find_members(main_network)
    assert all(price.signers <= members for price in main_network.database.read())


def test_two_organisations_share_a_network_isolated_from_others(
    federation: Federation, main_network: Network, tmp_path: Path
) -> None:
    for network in federation.networks:
        network.wait()
    first = get_round()
    for network in federation.networks:
        price = network.database.wait_for_price(after=first)
        assert len(price.signers) >= 3  # Each organisation has only two members.
        verify_database(network.database, federation.document, tmp_path)
    stored = [
        {price.id for price in network.database.read() if price.round > first}
        for network in federation.networks
    ]
    assert set.intersection(*stored)
    shared = set.union(
        *(set(network.read_identities().values()) for network in federation.networks)
    )
    shared |= {
        member["peerId"] for member in json.loads(federation.document)["epochs"][0]["members"]
    }
    for network in federation.networks:
        check_connected_only_to(network, shared)
    check_connected_only_to(main_network, set(main_network.read_identities().values()))


def check_connected_only_to(network: Network, peers: set[str]) -> None:
    """Assert that every node has at least one connection, and only to `peers`."""
    for pod in network.find_node_pods().values():
        connected = set(network.fetch_status(pod["metadata"]["name"])["peers"]["ids"])
        assert connected
        assert connected <= peers


def find_members(network: Network) -> set[str]:
    """Return the addresses of the members of all epochs."""
    epochs = json.loads(network.get_document())["epochs"]
    return {member["address"] for document in epochs for member in document["members"]}
