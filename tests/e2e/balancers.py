"""Fake cloud load balancers for kind, which has none.

Each LoadBalancer Service gets an address in kind's Docker network. The address is assigned to the
control-plane node, where kube-proxy forwards the traffic. This behaves like a load balancer that
preserves the destination address.
"""

from __future__ import annotations

import ipaddress
import json
from collections.abc import Iterator
from typing import Final

from e2e.api import Object
from e2e.cluster import Cluster
from e2e.programs import run
from e2e.waiting import eventually

_NETWORK: Final = "kind"


class Balancers:
    """Manages the fake load balancers of one namespace."""

    def __init__(self, cluster: Cluster, namespace: str) -> None:
        self._cluster = cluster
        self._namespace = namespace
        self._control_plane = f"{cluster.name}-control-plane"
        self._free = _list_free()
        self._assigned: dict[str, str] = {}

    def assign_addresses(self) -> None:
        """Assign an address to every LoadBalancer Service that has none."""
        for service in self._cluster.api.list("services", self._namespace):
            name = service["metadata"]["name"]
            if service["spec"]["type"] == "LoadBalancer" and name not in self._assigned:
                self.move(name)

    def move(self, name: str) -> None:
        """Assign a new address to a Service and release its previous one."""
        self.remove(name)
        address = self._assigned[name] = next(self._free)
        self._run("ip", "address", "add", f"{address}/32", "dev", "eth0")
        self._set_ingress(name, [{"ip": address}])

    def remove(self, name: str) -> None:
        """Remove a Service's load balancer and break the connections that use it."""
        address = self._assigned.pop(name, None)
        if address is not None:
            self._set_ingress(name, [])
            # Otherwise a disconnected peer could immediately reconnect through the old address.
            eventually(
                f"kube-proxy has removed its rules for {address}",
                lambda: f" {address}/32 " not in self._run("iptables-save", "-t", "nat"),
            )
            self._run("ip", "address", "delete", f"{address}/32", "dev", "eth0")
            # Established connections keep working until their conntrack entries are deleted.
            self._run("sh", "-c", f"conntrack --delete --orig-dst {address} || true")

    def _set_ingress(self, name: str, ingress: list[Object]) -> None:
        status = {"status": {"loadBalancer": {"ingress": ingress}}}
        self._cluster.api.patch("services", name, self._namespace, status, "status")

    def _run(self, *command: str) -> str:
        return self._cluster.run_on(self._control_plane, *command)


def _list_free() -> Iterator[str]:
    """Yield addresses from the top of the subnet, because Docker allocates from the bottom."""
    found = json.loads(run("docker", "network", "inspect", _NETWORK))
    subnets = (ipaddress.ip_network(each["Subnet"]) for each in found[0]["IPAM"]["Config"])
    subnet = next(each for each in subnets if each.version == 4)
    return (str(subnet.broadcast_address - number) for number in range(2, 200))
