"""Responses of the API as a client sees them, built by the node's own code."""

import msgspec

from gossip_price.api.routes.epochs import describe_epochs
from gossip_price.formats.responses.network import Network
from gossip_price.readmodel import network_view


def make_epochs(epochs):
    return msgspec.to_builtins(describe_epochs(epochs, is_partial=False))


def describe_network(facts):
    return msgspec.to_builtins(network_view.describe_network(facts))


def find_degraded(network):
    return msgspec.to_builtins(network_view.find_degraded(msgspec.convert(network, Network)))
