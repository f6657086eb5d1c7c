"""Builders of desired and observed network states for the operator's tests."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from gossip_price.crypto import get_address
from gossip_price.network.document import NetworkFile
from gossip_price.network.keys import compute_peer_id, format_address
from gossip_price.spec.parse import make_network_file, parse_network
from gossip_price_operator.cluster.causes import classify, classify_readiness
from gossip_price_operator.model import names
from gossip_price_operator.model.values import (
    OWNER_KEY,
    Capabilities,
    Database,
    Defaults,
    Identity,
    Inputs,
    JobState,
    LastPrice,
    NodeHealth,
    Observed,
    Plan,
    Replicas,
    Workload,
)
from gossip_price_operator.plan.desired import Desired
from gossip_price_operator.plan.planner import make_plan
from gossip_price_operator.reconcile.observing import read_pricing
from gossip_price_operator.resources.bootstrap import make_bootstrap_addresses
from gossip_price_operator.resources.metadata import get_template_hash
from gossip_price_operator.resources.node import make_node

NETWORK_ID = bytes(range(32))
START = 1_800_000_000
PLAIN = Capabilities()
PRICING = (("GP_SOURCES", '[{"name": "coinbase"}]'), ("GP_MINSOURCES", "1"))
DEFAULTS = Defaults(node_image="ghcr.io/gossip-price/node:0.1.0")


def make_raw(
    name: str = "eth", spec: Mapping[str, Any] | None = None, namespace: str = "prices"
) -> dict[str, Any]:
    return {
        "apiVersion": "gossip-price.io/v1alpha1",
        "kind": "PriceNetwork",
        "metadata": {"name": name, "namespace": namespace},
        "spec": dict(spec or {}),
    }


def make_secret(number: int) -> bytes:
    return (number + 1).to_bytes(32, "big")


def make_identity(number: int, name: str = "eth") -> Identity:
    return Identity(
        secret_name=names.node(name, number),
        peer_id=compute_peer_id(make_secret(1000 + number)),
        address=format_address(get_address(make_secret(number))),
    )


def make_inputs(
    spec: Mapping[str, Any] | None = None,
    *,
    name: str = "eth",
    identities: int | None = None,
    capabilities: Capabilities = PLAIN,
    database: Database | None = None,
) -> Inputs:
    network = parse_network(make_raw(name, spec))
    count = network.spec.nodes.count if identities is None else identities
    replicas = network.spec.read_replicas.count if network.spec.read_replicas else 0
    return Inputs(
        network=network,
        uid="7e0c2f4e-0000-4000-8000-000000000001",
        defaults=DEFAULTS,
        database=database
        or Database(names.postgres(name), fingerprint="made", owner_key=OWNER_KEY),
        nodes={number: make_identity(number, name) for number in range(count)},
        bootstraps={
            ordinal: Identity(
                names.bootstrap_identity(name, ordinal),
                compute_peer_id(make_secret(2000 + ordinal)),
            )
            for ordinal in range(network.spec.bootstrap.replicas)
        },
        capabilities=capabilities,
        replicas=Replicas(
            tuple(compute_peer_id(make_secret(3000 + n)) for n in range(replicas)), replicas
        ),
    )


def make_desired(inputs: Inputs, supplied: NetworkFile | None = None) -> Desired:
    return Desired(
        inputs=inputs,
        templates={
            number: get_template_hash(make_node(inputs, number)) or ""
            for number in range(inputs.spec.nodes.count)
            if number in inputs.nodes
        },
        bootstrap_addresses=make_bootstrap_addresses(inputs),
        network_id=NETWORK_ID,
        supplied=supplied,
        pricing=read_pricing(make_node(inputs, 0)),
    )


def make_file(inputs: Inputs, start: int = START) -> NetworkFile:
    return make_network_file(
        inputs.spec,
        [inputs.nodes[number].member for number in range(inputs.spec.nodes.count)],
        network_id=NETWORK_ID,
        start=start,
    )


def make_ready(template: str | None, image: str = DEFAULTS.node_image) -> Workload:
    return Workload(template_hash=template, image=image, updated=1, ready=1, pricing=PRICING)


def make_health(now: int, interval: int = 600, **changes: Any) -> NodeHealth:
    at = now - now % interval
    price = LastPrice("ETH-USD", "3001.12345678", at, 4, at + 2)
    health = NodeHealth(
        ready=True,
        peers=4,
        known_epoch=changes.get("proven_epoch") or 1,
        proven_epoch=1,
        prices=(price,),
        settled_round=at,
        store_up=True,
        priced=1,
        queried_pairs=frozenset({price.pair}),
        idle={},
        cause=classify_readiness(changes.get("problems", {})),
        store_cause=classify(changes.get("store_problem")),
        source_cause=classify(changes.get("source_problem")),
    )
    return replace(health, **changes)


def make_failing(problem: str) -> Workload:
    """Return a workload for which Kubernetes reports this problem."""
    return Workload("x", problem=problem, cause=classify(problem))


def observe_running(desired: Desired, now: int = START + 100, **changes: Any) -> Observed:
    """Return the observed state of a healthy network that matches `desired`."""
    interval = desired.spec.price.interval
    observed = Observed(
        nodes={
            number: replace(make_ready(template), pricing=desired.pricing)
            for number, template in desired.templates.items()
        },
        bootstrap=Workload("b", replicas=desired.spec.bootstrap.replicas, updated=9, ready=9),
        postgres=make_ready("p"),
        migration=JobState.DONE,
        health={number: make_health(now, interval) for number in desired.templates},
        file=make_file(desired.inputs),
    )
    return replace(observed, **changes)


def settle_plan(desired: Desired, observed: Observed, now: int) -> tuple[Plan, Observed]:
    """Return a plan and the observed state after its network file has been written."""
    plan = make_plan(desired, observed, now)
    return plan, replace(observed, file=plan.file)
