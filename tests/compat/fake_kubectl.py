"""A stand-in for kubectl, through which a release's `gossip-price backup` is recorded.

Runs as a script, in a process that imports the release and its test support:

    fake_kubectl.py DIRECTORY seed        run the operator on the keys and epochs in DIRECTORY
    fake_kubectl.py DIRECTORY ARGUMENTS   answer `get` with its objects, and run `exec` locally
"""

from __future__ import annotations

import asyncio
import json
import os
import sys
import time
from pathlib import Path
from typing import Any, Final

from gossip_price.network.keys import parse_secret
from gossip_price_operator.resources import keys, network_file
from support.kube.key_cases import KeyCluster
from support.kube.operator_cases import make_inputs

#: The parameters of the recorded network's newest epoch.
_SPEC: Final = {
    "pairs": ["BTC-USD", "ETH-USD"],
    "price": {"interval": "3s"},
    "consensus": {"settle": "6s"},
}


def run_operator(directory: Path) -> list[Any]:
    """Return all objects once the PriceNetwork `prices/eth` has adopted the keys and epochs."""
    inputs = make_inputs(_SPEC)
    cluster = KeyCluster(_SPEC)
    file = network_file.parse_network_file((directory / "network.json").read_text())
    for config_map in network_file.make_network_files(inputs, file):
        cluster.server.put(config_map)
    for number, node in enumerate(sorted(directory.glob("node-*/"))):
        secrets = {path.stem: parse_secret(path.read_text()) for path in node.glob("*.key")}
        network_id = file.epochs[0].network_id
        cluster.server.put(
            keys.make_node_identity(inputs, number, network_id=network_id, **secrets)
        )
    cluster.now_s = int(time.time())
    asyncio.run(cluster.reconcile(4))
    return list(cluster.server.objects.values())


def is_requested(found: Any, arguments: list[str]) -> bool:
    kind = found["kind"].lower()
    names = (one.lower().replace("s.gossip-price.io/", "/") for one in arguments)
    return f"{kind}s" in arguments or f"{kind}/{found['metadata']['name']}" in names


def main(directory: Path, arguments: list[str]) -> None:
    saved = directory / "objects.json"
    if arguments == ["seed"]:
        saved.write_text(json.dumps(run_operator(directory)))
    elif "exec" in arguments:
        command = arguments[arguments.index("--") + 1 :]
        os.execvp(command[0], command)  # noqa: S606  # the release's own psql and pg_dump calls
    else:
        items = [one for one in json.loads(saved.read_text()) if is_requested(one, arguments)]
        print(json.dumps({"items": items}))


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2:])
