"""Loads the contracts compiled by `make contracts` and encodes their deployment transactions."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from pathlib import Path
from typing import Any, Final

import msgspec

from gossip_price.evm.calldata import encode_terms, join
from gossip_price.network.bands import name_edges
from gossip_price.network.document import Document
from gossip_price.parsing.pyth_feeds import PythFeed
from gossip_price.proofs.merkle import pad_pair

_FILE: Final = Path(__file__).with_name("contracts.json")


class Contract(msgspec.Struct, frozen=True):
    """A compiled contract: its ABI, creation bytecode and the Keccak-256 hash of each source."""

    abi: list[dict[str, Any]]
    bytecode: str
    sources: dict[str, str]


@lru_cache(maxsize=1)
def read_contracts() -> dict[str, Contract]:
    """Return the compiled contracts by name."""
    return msgspec.json.decode(_FILE.read_bytes(), type=dict[str, Contract])


def make_network_code(document: Document, *, keeps_history: bool = False) -> bytes:
    """Return the transaction data that deploys a PriceNetwork trusting the epoch `document`.

    With `keeps_history`, the contract keeps every price instead of each pair's two latest.
    """
    name = "PriceNetworkWithHistory" if keeps_history else "PriceNetwork"
    return get_code(name) + join(int(document.network_id, 16), encode_terms(document))


def make_feed_code(network: bytes, pair: str, decimals: int) -> bytes:
    """Return the transaction data that deploys a PriceFeed for one pair.

    `network` is the address of the PriceNetwork contract that the feed reads.
    """
    named = int.from_bytes(pad_pair(pair))
    return get_code("PriceFeed") + join(int.from_bytes(network), named, decimals)


def make_pull_feed_code(
    network: bytes, document: Document, grid_s: int, feeds: Sequence[PythFeed]
) -> bytes:
    """Return the transaction data that deploys a PullFeed beside the PriceNetwork at `network`."""
    listed = len(feeds).to_bytes(32)
    for pair, id_, decimals in feeds:
        listed += b"".join([id_, *map(pad_pair, (pair, *name_edges(pair))), decimals.to_bytes(32)])
    arguments = join(int.from_bytes(network), int(document.network_id, 16), grid_s, listed)
    return get_code("PullFeed") + arguments


def get_code(name: str) -> bytes:
    """Return a contract's creation code, without constructor arguments."""
    return bytes.fromhex(read_contracts()[name].bytecode.removeprefix("0x"))
