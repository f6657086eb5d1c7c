"""Sample PriceNetwork resources and members for tests."""

from __future__ import annotations

from typing import Any

from gossip_price.crypto import get_address
from gossip_price.network.document import Member
from gossip_price.network.keys import compute_peer_id, format_address
from gossip_price.spec.parse import load_yaml, parse_network
from gossip_price.spec.parts import PriceNetwork

NETWORK_ID = bytes(range(32))
#: Specs with null sections, which YAML produces when all lines of a section are commented out.
EMPTY_SECTIONS = (
    dict.fromkeys(("price", "consensus", "nodes", "postgres", "access", "keys", "monitoring")),
    {"price": {"derived": None, "sources": [{"name": "kraken", "aliases": None}]}},
    {"postgres": {"managed": {"storage": None}}},
    {"access": {"peers": {"listeners": None}, "extraEgress": None}},
    {"nodes": {"tolerations": None, "resources": {"limits": None, "requests": {"cpu": 1}}}},
    {"nodes": {"podTemplate": {"metadata": {"labels": None}, "spec": {"volumes": None}}}},
)


def drop_nulls(value):
    if isinstance(value, list):
        return [drop_nulls(item) for item in value]
    if isinstance(value, dict):
        return {key: drop_nulls(item) for key, item in value.items() if item is not None}
    return value


def parse_yaml(text: str) -> PriceNetwork:
    return parse_network(load_yaml(text))


def make_raw(spec: object = None, **fields: object) -> dict[str, Any]:
    return {
        "apiVersion": "gossip-price.io/v1alpha1",
        "kind": "PriceNetwork",
        "metadata": {"name": "test"},
        "spec": fields if spec is None else spec,
    }


def make_members(count: int) -> list[Member]:
    return [
        Member(
            format_address(get_address((100 + k).to_bytes(32, "big"))),
            compute_peer_id((500 + k).to_bytes(32, "big")),
        )
        for k in range(count)
    ]
