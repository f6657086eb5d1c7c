"""A four-member network shared by two organisations, which run two members each."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from e2e.api import Object
from e2e.cluster import Cluster
from e2e.network import INTERVAL_S, SETTLE_S, Network, make_network
from e2e.programs import find_script, run
from e2e.waiting import eventually

NAMES: Final = ("north", "south")
_MEMBERS: Final = 4
_EACH: Final = _MEMBERS // len(NAMES)


class Federation:
    """Creates the shared network file and keys, and one PriceNetwork per organisation."""

    def __init__(self, cluster: Cluster, directory: Path) -> None:
        run(
            find_script("gossip-price"),
            *("network", "new", "--folder", str(directory), "--members", str(_MEMBERS)),
            *("--interval", f"{INTERVAL_S}s", "--settle", f"{SETTLE_S}s"),
        )
        self.document = (directory / "network.json").read_text()
        self._directory = directory
        self.networks = [Network(cluster, name) for name in NAMES]

    def start(self) -> None:
        """Apply both PriceNetworks. The second has no bootstrap node, and uses the first one's.

        Does not wait for readiness.
        """
        for number, network in enumerate(self.networks):
            network.make_namespace()
            network.cluster.apply(*self._make_objects(network, number))
        north, south = self.networks
        north.apply(make_member_network())
        south.apply(make_member_network(_find_bootstrap(north)))

    def stop(self) -> None:
        """Delete both namespaces without waiting."""
        for network in self.networks:
            network.kubectl("delete", "namespace", network.namespace, "--wait=false")

    def _make_objects(self, network: Network, number: int) -> list[Object]:
        """Return the network file's ConfigMap and the Secrets for this organisation's keys only."""
        where = {"namespace": network.namespace}
        objects: list[Object] = [
            {
                "apiVersion": "v1",
                "kind": "ConfigMap",
                "metadata": {"name": "document", **where},
                "data": {"network.json": self.document},
            }
        ]
        for index in range(_EACH):
            directory = self._directory / f"node-{number * _EACH + index + 1}"
            keys = {
                name: (directory / name).read_text() for name in ("signing.key", "identity.key")
            }
            metadata = {"name": f"keys-{index}", **where}
            objects.append(
                {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": keys}
            )
        return objects


def make_member_network(*bootstraps: str) -> Object:
    """Return one organisation's PriceNetwork.

    `bootstraps` lists the other's bootstrap addresses, which replace a bootstrap node of its own.
    """
    resource = make_network(
        documentRef={"name": "document"},
        pairs=[{"name": "ETH-USD", "minPrice": 10}],
        nodes={"count": _EACH},
        bootstrap={"replicas": 0 if bootstraps else 1},
        keys={"existing": [{"node": n, "secretName": f"keys-{n}"} for n in range(_EACH)]},
        access={"peers": {"bootstrap": list(bootstraps)}},
    )
    # The epoch document defines these fields.
    del resource["spec"]["consensus"]
    del resource["spec"]["price"]["interval"]
    return resource


def _find_bootstrap(network: Network) -> str:
    """Wait until the network's bootstrap node has an identity, and return its multiaddress."""
    name = f"{network.name}-bootstrap"
    peer_id = eventually(
        "the bootstrap has an identity", lambda: network.read_identities().get(f"{name}-0")
    )
    host = f"{name}-0.{name}.{network.namespace}.svc.cluster.local"
    return f"/dns4/{host}/tcp/8000/p2p/{peer_id}"
