"""Networks that are applied early, so that they become ready while other tests run."""

from __future__ import annotations

from typing import Any

from e2e import images, price_feed
from e2e.api import Object
from e2e.cluster import Cluster
from e2e.network import Network, make_network


def apply_two_pairs(cluster: Cluster) -> Network:
    """Apply a network with two pairs, where each price is the median of two sources."""
    cluster.apply(*price_feed.make_feed("second-feed", str(images.NODE)))
    network = Network(cluster, "two-pairs", "two-pairs")
    network.make_namespace()
    sources = [price_feed.make_source(name) for name in ("feed", "second-feed")]
    price = {"sources": sources, "minSources": 2}
    pairs = ["ETH-USD", "BTC-USD"]
    network.apply(make_network("two-pairs", pairs=pairs, price=price, transport="Mixed"))
    return network


def apply_acme(cluster: Cluster) -> Network:
    """Apply the network of the organisation "acme", which a second organisation later joins."""
    network = Network(cluster, "acme", "acme")
    network.make_namespace()
    network.apply(make_acme())
    return network


def make_acme(**nodes: Any) -> Object:
    """Return a three-member PriceNetwork, with `nodes` merged into `spec.nodes`."""
    return make_network("acme", nodes={"count": 3, **nodes}, transport="Builtin")
