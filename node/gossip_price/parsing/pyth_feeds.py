"""The ID and exponent under which a pair with a band appears in Pyth's interface.

PullFeed and the Hermes routes must agree on both, so `deploy` and the node share this format.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final, NamedTuple

from gossip_price.network.document import PAIR_PATTERN

DECIMALS_DEFAULT: Final = 8
_FEED: Final = re.compile(
    rf"({PAIR_PATTERN.pattern})(?::(1[0-8]|[0-9]))?(?:=(?:0x)?(?!0{{64}})([0-9a-fA-F]{{64}}))?"
)


class PythFeed(NamedTuple):
    """A pair, its 32-byte feed ID, and the decimals of its price and confidence."""

    pair: str
    id: bytes
    decimals: int

    def __str__(self) -> str:
        """Return the entry that `parse_pyth_feeds` reads."""
        return f"{self.pair}:{self.decimals}=0x{self.id.hex()}"


def make_pyth_feed(pair: str) -> PythFeed:
    """Return a pair's default feed, whose ID is its name as in Solidity's `bytes32("ETH-USD")`."""
    return PythFeed(pair, pair.encode().ljust(32, b"\0"), DECIMALS_DEFAULT)


def parse_pyth_feeds(texts: Iterable[str]) -> tuple[PythFeed, ...]:
    """Parse entries of the form `PAIR[:DECIMALS][=ID]`. Raises ValueError."""
    feeds = []
    for text in texts:
        if (match := _FEED.fullmatch(text.strip())) is None:
            raise ValueError(
                "PAIR[:DECIMALS][=ID], with 0 to 18 decimals and a non-zero ID of 64 hex digits"
            )
        pair, decimals, id_ = match.groups()
        feed = make_pyth_feed(pair)
        id_ = bytes.fromhex(id_) if id_ else feed.id
        name = id_.rstrip(b"\0").decode("latin-1")
        if name != pair and PAIR_PATTERN.fullmatch(name):
            raise ValueError(f"an ID for {pair} that is not the default ID of {name}")
        feeds.append(PythFeed(pair, id_, int(decimals or feed.decimals)))
    if not len({one.pair for one in feeds}) == len({one.id for one in feeds}) == len(feeds):
        raise ValueError("each pair and each ID at most once")
    return tuple(feeds)


def list_pairs_with_decimals(texts: Iterable[str]) -> set[str]:
    """Return the pairs whose entries state their decimals."""
    matches = (_FEED.fullmatch(text.strip()) for text in texts)
    return {match[1] for match in matches if match and match[2]}
