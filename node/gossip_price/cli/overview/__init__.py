"""Fetches and prints one node's view of the network for `gossip-price status`."""

from gossip_price.cli.overview.responses import UnreachableError, fetch_overview
from gossip_price.cli.overview.screen import show
from gossip_price.readmodel.overview import Overview
from gossip_price.readmodel.verdict import find_reasons

__all__ = ["Overview", "UnreachableError", "fetch_overview", "find_reasons", "show"]
