"""Tests which TCP ports a pod of the node image can connect to."""

from __future__ import annotations

import json
from collections.abc import Iterable

from e2e.cluster import Cluster

Endpoint = tuple[str, int]

#: Allowed connections succeed within milliseconds. Blocked ones time out or are refused.
_CONNECT = """
import json, socket, sys
from concurrent.futures import ThreadPoolExecutor

def connect(endpoint):
    try:
        socket.create_connection(tuple(endpoint), 3).close()
        return "reached"
    except (TimeoutError, ConnectionRefusedError):
        return "blocked"

print(*ThreadPoolExecutor(8).map(connect, json.loads(sys.argv[1])))
"""


def try_to_reach(
    cluster: Cluster, namespace: str, pod: str, endpoints: Iterable[Endpoint]
) -> dict[Endpoint, str]:
    """Connect to all endpoints at once, and return `reached` or `blocked` for each."""
    listed = list(endpoints)
    command = ("python3", "-c", _CONNECT, json.dumps(listed))
    output = cluster.kubectl("-n", namespace, "exec", pod, "--", *command)
    return dict(zip(listed, output.split(), strict=True))
