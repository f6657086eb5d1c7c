"""Prices in the format of Pyth's Hermes service, with update data for contracts/PullFeed.sol."""

from __future__ import annotations

import asyncio
import base64
from collections.abc import Iterable
from typing import Any, Final, NamedTuple

import msgspec

from gossip_price.evm.calldata import encode_update
from gossip_price.network.bands import compute_confidence
from gossip_price.parsing.pyth_feeds import PythFeed
from gossip_price.proofs.types import Report
from gossip_price.readmodel.archive import FoundPrice

_SIGNED_DECIMALS: Final = 18


def make_quote(feed: PythFeed, price: FoundPrice) -> dict[str, Any] | None:
    """Return Pyth's `Price` as the contract computes it, or None if the contract refuses it."""
    if price.band is None:
        return None
    row = price.row
    low, high = price.band
    unit = 10 ** (_SIGNED_DECIMALS - feed.decimals)
    value = row.price // unit
    conf = -(-compute_confidence(row.price, low.price, high.price) // unit)
    if not (0 < value < 2**63 and 0 < conf < 2**64):
        return None
    time_s = row.report.round
    return {"price": str(value), "conf": str(conf), "expo": -feed.decimals, "publish_time": time_s}


class UpdateFormat(NamedTuple):
    """The feeds of a request, and its `encoding` and `parsed` parameters."""

    feeds: tuple[PythFeed, ...]
    encoding: str
    is_parsed: bool

    @property
    def pairs(self) -> list[str]:
        """The pairs of the feeds."""
        return [feed.pair for feed in self.feeds]

    async def encode(self, prices: Iterable[FoundPrice], *, is_event: bool = False) -> bytes:
        """Return the JSON of those `prices` that have a quote, or else a server-sent event of it.

        An event without a quote is empty. It has no name, because clients use `onmessage`.
        """
        feeds = {feed.pair: feed for feed in self.feeds}
        by_report: dict[Report, list[FoundPrice]] = {}
        parsed = []
        for price in prices:
            feed = feeds[price.row.pair]
            if quote := make_quote(feed, price):
                by_report.setdefault(price.row.report, []).append(price)
                parsed.append(_describe(feed, quote))
            await asyncio.sleep(0)
        data = [self._encode_report(found) for found in by_report.values()]
        update: dict[str, Any] = {"binary": {"encoding": self.encoding, "data": data}}
        encoded = msgspec.json.encode(update | {"parsed": parsed} if self.is_parsed else update)
        if is_event:
            return b"data: %b\n\n" % encoded if data else b""
        return encoded

    def _encode_report(self, prices: list[FoundPrice]) -> str:
        rows = [row for price in prices for row in (price.row, *(price.band or ()))]
        data = encode_update(prices[0].document, rows, dict(rows[0].signatures))
        return data.hex() if self.encoding == "hex" else base64.b64encode(data).decode()


def _describe(feed: PythFeed, quote: dict[str, Any]) -> dict[str, Any]:
    return {
        "id": feed.id.hex(),
        "price": quote,
        # Clients require the field, and the network has no moving average.
        "ema_price": quote | {"price": "0", "conf": "0", "publish_time": 0},
        # A node cannot know that no round was proven between two that it has.
        "metadata": {
            "slot": quote["publish_time"],
            "proof_available_time": None,
            "prev_publish_time": None,
        },
    }
