"""Builds the command line and environment of each process that `up` runs."""

from __future__ import annotations

import secrets
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from types import MappingProxyType
from typing import Final

from gossip_price.localnet.data_directory import BOOTSTRAP, LocalNetwork
from gossip_price.localnet.supervisor import Child
from gossip_price.localnet.tcp_ports import HOST
from gossip_price.network.transports import TransportChoice, make_transport_variables

#: Shutdown has a budget of 5 s: 3 s for the nodes, then 0.8 s for the bootstrap node and the feed,
#: and the rest for PostgreSQL.
NODE_GRACE_S: Final = 3.0
HELPER_GRACE_S: Final = 0.8


@dataclass(frozen=True)
class Layout:
    """The local ports of a network.

    The bootstrap node uses `http_port` and `p2p_ports[0]`. Node k uses `http_port + k` and
    `p2p_ports[k]`.
    """

    http_port: int
    p2p_ports: tuple[int, ...]
    feed_port: int

    def get_http(self, number: int) -> str:
        """Return the HTTP address (host:port) of node `number`; 0 is the bootstrap node."""
        return f"{HOST}:{self.http_port + number}"

    def get_listen(self, number: int) -> str:
        """Return the multiaddress that node `number` listens on."""
        return f"/ip4/{HOST}/tcp/{self.p2p_ports[number]}"


def make_feed_child(
    command: Sequence[str], environment: Mapping[str, str], layout: Layout, network_path: Path
) -> Child:
    """Describe the simulated feed's process. Its port is fixed, so its URL survives restarts."""
    return Child(
        name="feed",
        command=(*command, "feed", "--port", str(layout.feed_port), f"--network={network_path}"),
        environment=environment,
        stage=1,
        grace_s=HELPER_GRACE_S,
    )


def make_node_children(
    command: Sequence[str],
    environment: Mapping[str, str],
    network: LocalNetwork,
    layout: Layout,
    *,
    network_path: Path,
    database: str,
    prices: Mapping[str, str],
    access: str,
    transport: TransportChoice | None = None,
    settings: Mapping[str, str] = MappingProxyType({}),
) -> list[Child]:
    """Describe the processes of the bootstrap node and then of each node, in order.

    `prices` holds the GP_* variables for the nodes' price sources, bounds, history and API.
    `settings` holds the user's own, which take precedence and also apply to the bootstrap node.
    """
    bootstrap_address = f"{layout.get_listen(0)}/p2p/{network.bootstrap_peer_id}"
    common = {
        **environment,
        "GP_NETWORK_FILE": str(network_path),
        "GP_ACCESS": access,
        "GP_LOGFORMAT": "json",
    }
    children = [
        Child(
            name=BOOTSTRAP,
            command=(*command, "node"),
            environment={
                **common,
                "GP_BOOTSTRAP": "true",
                "GP_CONNECTIONADDR": layout.get_listen(0),
                "GP_HTTPADDR": layout.get_http(0),
                "GP_IDENTITYKEY_FILE": str(network.bootstrap_key),
                **make_transport_variables(transport, None),
                **settings,
            },
            stage=1,
            grace_s=HELPER_GRACE_S,
        )
    ]
    pool_seed = secrets.token_hex()
    for number, node in enumerate(network.nodes, 1):
        own = {
            "GP_BOOTSTRAP": "false",
            "GP_BOOTSTRAPADDR": bootstrap_address,
            "GP_CONNECTIONADDR": layout.get_listen(number),
            "GP_DATABASEURL": database,
            "GP_HTTPADDR": layout.get_http(number),
            "GP_IDENTITYKEY_FILE": str(node.identity_key),
            "GP_JOURNAL_FILE": str(node.journal),
            "GP_POOL_SEED": pool_seed,
            "GP_SIGNINGKEY_FILE": str(node.signing_key),
            **prices,
            **make_transport_variables(transport, number),
            **settings,
        }
        children.append(
            Child(node.name, (*command, "node"), {**common, **own}, grace_s=NODE_GRACE_S)
        )
    return children


def clean_environment(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the environment for child processes, without the user's GP_* variables."""
    kept = {name: value for name, value in environment.items() if not name.startswith("GP_")}
    return kept | {"PYTHONUNBUFFERED": "1"}
