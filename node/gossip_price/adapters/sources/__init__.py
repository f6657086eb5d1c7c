"""Fetch prices from exchanges and other HTTP sources.

`fetch` makes one request and `response` parses its body. `stream` receives prices over a WebSocket.
`client` queries one source for the prices that its stream did not deliver, as `retries` and
`polling` allow. `observer` queries all sources, and the package `pricing` turns their quotes
into prices.
"""

from gossip_price.adapters.sources.observer import HttpPriceSource, SourceAnswer

__all__ = ["HttpPriceSource", "SourceAnswer"]
