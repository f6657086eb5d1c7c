"""A pod in another namespace that tests which of a network's ports it can connect to."""

from __future__ import annotations

from collections.abc import Iterable

from e2e.api import Object
from e2e.cluster import Cluster
from e2e.connections import Endpoint, try_to_reach
from e2e.images import NODE

NAMESPACE = "untrusted"
NAME = "untrusted"
#: Requests a URL several times, each over a new connection, and prints the last response.
_GET = """
import sys, time, urllib.request

for _ in range(int(sys.argv[2])):
    body = urllib.request.urlopen(sys.argv[1], timeout=10).read()
    time.sleep(0.1)
print(body.decode())
"""


class UntrustedPod:
    """A Python pod that opens TCP connections on request."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster

    def start(self) -> None:
        """Create the pod and wait until it is ready."""
        metadata = {"name": NAMESPACE}
        self._cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata})
        self._cluster.apply(_make_pod())
        where = ("-n", NAMESPACE, "wait", f"pod/{NAME}", "--for=condition=Ready", "--timeout=2m")
        self._cluster.kubectl(*where)

    def get(self, url: str, times: int = 1) -> str:
        """Request a URL and return the last response. Any error fails the test."""
        command = ("python3", "-c", _GET, url, str(times))
        return self._cluster.kubectl("-n", NAMESPACE, "exec", NAME, "--", *command)

    def try_to_reach(self, endpoints: Iterable[Endpoint]) -> set[str]:
        """Connect to the endpoints, and return the outcomes: `reached`, `blocked` or both."""
        return set(try_to_reach(self._cluster, NAMESPACE, NAME, endpoints).values())


def _make_pod() -> Object:
    container = {
        "name": "python",
        "image": str(NODE),
        "imagePullPolicy": "IfNotPresent",
        "command": ["python3", "-c", "import signal; signal.pause()"],
    }
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": NAME, "namespace": NAMESPACE},
        "spec": {"terminationGracePeriodSeconds": 0, "containers": [container]},
    }
