"""Example networks, rendered for golden manifests and invariant tests."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

import yaml

from gossip_price.spec.parse import load_yaml
from gossip_price_operator.model.database_roles import ROLES
from gossip_price_operator.model.endpoints import Endpoint
from gossip_price_operator.model.values import (
    READER_KEY,
    Capabilities,
    Database,
    Defaults,
    Inputs,
    Manifest,
    Observed,
    PusherAccess,
)
from gossip_price_operator.plan.planner import make_plan
from gossip_price_operator.resources import render
from gossip_price_operator.resources.keys import make_bootstrap_identity, make_node_identity
from gossip_price_operator.resources.migration import make_migration
from gossip_price_operator.resources.node import make_node
from gossip_price_operator.resources.postgres import make_postgres_secret
from gossip_price_operator.resources.pusher import render_pusher, render_shared
from gossip_price_operator.resources.replicas import render_replicas
from support.kube.operator_cases import (
    DEFAULTS,
    NETWORK_ID,
    PLAIN,
    START,
    make_desired,
    make_inputs,
    make_secret,
)

EXAMPLES: Final = Path(__file__).parents[3] / "examples"
PARTNER: Final = "16Uiu2HAm3cuhhRL2msUuLF62KRSfneFDx94RsuouyW25Ho42cFMq"
ACCESS: Final = PusherAccess("0x" + "11" * 20, (Endpoint(8545, "chains"),), "f3")


def _load_spec(name: str) -> dict[str, Any]:
    spec = load_yaml((EXAMPLES / name).read_text())["spec"]
    return dict(spec)


@dataclass(frozen=True)
class Given:
    """Serialisable rendering inputs: the spec, operator settings and cluster capabilities."""

    name: str
    spec: dict[str, Any]
    database: Database | None = None
    capabilities: Capabilities = PLAIN
    defaults: Defaults = DEFAULTS

    def make_inputs(self) -> Inputs:
        inputs = make_inputs(
            self.spec, name=self.name, capabilities=self.capabilities, database=self.database
        )
        return replace(inputs, defaults=self.defaults)


GIVEN: Final[Mapping[str, Given]] = {
    "network": Given("eth-usd", _load_spec("network.yaml")),
    "everything": Given(
        "treasury",
        _load_spec("everything.yaml"),
        capabilities=Capabilities(pod_monitor=True, prometheus_rule=True),
    ),
    "external-open": Given(
        "open",
        {
            "nodes": {"count": 3},
            "price": {
                "sources": [
                    {"name": "mine", "url": "http://prices.local:9000/{pair}", "path": ["a", "$$b"]}
                ]
            },
            "postgres": {"external": {"secretName": "warehouse", "key": "dsn"}},
            "access": {
                "mode": "Open",
                "peers": {"bootstrap": [f"/dns4/b.partner.example/tcp/9001/p2p/{PARTNER}"]},
                "extraEgress": [{"to": [{"ipBlock": {"cidr": "192.0.2.0/24"}}]}],
            },
            "deletionPolicy": "Delete",
        },
        Database("warehouse", "dsn", ports=(6432,), fingerprint="f1"),
        Capabilities(ip_family="ip6"),
    ),
    "cloudnativepg": Given(
        "a-name-that-is-as-long-as-kubernetes-lets-a-name-of-it-be-here",
        {"nodes": {"count": 3}, "postgres": {"cloudNativePG": {"clusterName": "pg"}}},
        Database("pg-app", "uri", fingerprint="f2"),
    ),
}
CASES: Final[Mapping[str, Inputs]] = {name: given.make_inputs() for name, given in GIVEN.items()}


def render_all(inputs: Inputs) -> list[Manifest]:
    """Return all of a network's manifests, including those that are only created once."""
    plan = make_plan(make_desired(inputs), Observed(), START)
    assert plan.file is not None
    network_id = "0x" + NETWORK_ID.hex()
    create_only = [
        *(
            make_node_identity(
                inputs,
                number,
                signing=make_secret(number),
                identity=make_secret(1000 + number),
                network_id=network_id,
            )
            for number in inputs.nodes
        ),
        *(
            make_bootstrap_identity(
                inputs, ordinal, identity=make_secret(2000 + ordinal), network_id=network_id
            )
            for ordinal in inputs.bootstraps
        ),
    ]
    if inputs.spec.postgres.managed is not None:
        create_only.append(make_postgres_secret(inputs, dict.fromkeys(ROLES, "p/w")))
    deployments = {number: make_node(inputs, number) for number in plan.keep}
    pushers = [one for part in inputs.spec.pushers for one in render_pusher(inputs, part, ACCESS)]
    applied = [*render(inputs, plan.file, deployments, START), *render_shared(inputs), *pushers]
    if (replicas := inputs.spec.read_replicas) is not None:
        reader = Database(inputs.database.secret_name, READER_KEY)
        applied += render_replicas(inputs, replicas, reader)
    return [*create_only, *applied, make_migration(inputs)]


def list_pods(manifests: list[Manifest]) -> Iterator[tuple[str, Manifest]]:
    """Yield (name, pod spec) of every workload."""
    for manifest in manifests:
        if template := manifest.get("spec", {}).get("template"):
            yield f"{manifest['kind']}/{manifest['metadata']['name']}", template["spec"]


def format_manifests(manifests: list[Manifest]) -> str:
    return yaml.safe_dump_all(manifests, sort_keys=False, width=100, allow_unicode=True)
