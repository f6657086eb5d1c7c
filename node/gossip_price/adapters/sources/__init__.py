"""Fetch prices from exchanges and other HTTP sources.

`fetch` makes one request and `response` parses its body. `stream` receives prices over a WebSocket.
`client` chooses the requests for the prices that a source's stream did not deliver, as `polling`
allows, and otherwise reuses `recent_results`. `sender` sends each, as often as `retries` allows.
`observer` queries all sources, and the package `pricing` turns their quotes into prices.
"""

from gossip_price.adapters.sources.observer import HttpPriceSource, SourceAnswer

__all__ = ["HttpPriceSource", "SourceAnswer"]
