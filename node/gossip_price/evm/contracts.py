"""Loads the contracts compiled by `make contracts` and encodes their deployment transactions."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from pathlib import Path
from typing import Any, Final

import msgspec

from gossip_price.crypto import keccak256
from gossip_price.evm.calldata import encode_terms, join
from gossip_price.network.bands import name_edges
from gossip_price.network.document import Document
from gossip_price.parsing.pyth_feeds import PythFeed
from gossip_price.proofs.merkle import pad_pair

_FILE: Final = Path(__file__).with_name("contracts.json")
#: The compiler's standard JSON input, with which a block explorer verifies the source.
SOLC_INPUT: Final = _FILE.with_name("solc-input.json")
#: The size and hash of each deployable contract's earlier creation code: that of version 0.2.0,
#: then that of 0.3.0 if it has changed since.
_RELEASED: Final = {
    "PriceNetwork": [(7653, "7eb2d1ab9ae98c84de4ab2506c21b158e6066addc2cf75e5d1d4e279b409698d")],
    "PriceNetworkWithHistory": [
        (8039, "9c88077d35c4138aab5c306c59dd1bd184d61e016179a4be9ec269d2c2f0c3c1")
    ],
    "PriceFeed": [(3640, "02bd6fe5bf8cb2b9503f635218158c97c35116ffd17e262e388672a6e37ae73e")],
    "PullFeed": [
        (14483, "482f6b4da6c1d6b39144aca1f9eed84ce53109537f20e716aa371bfff5b5d0c6"),
        (15482, "54c35a461c955ce0b4adc1ed27eb7a0dc4082dac0f64ea9d799ac7a0aaa61dba"),
    ],
}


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


def split_creation(data: bytes) -> tuple[str, bytes]:
    """Return the name and constructor arguments in a deployment's data. Raises ValueError."""
    for name, releases in _RELEASED.items():
        if data.startswith(code := get_code(name)):
            return name, data[len(code) :]
        for size, hash_ in releases:
            if keccak256(data[:size]).hex() == hash_:
                return name, data[size:]
    raise ValueError("its code is not version 2 or 3 of gossip-price's contracts")


def find_contract_error(message: str) -> str:
    """Return the PriceNetwork error whose selector or name is in `message`, or an empty string."""
    for item in read_contracts()["PriceNetwork"].abi:
        if item["type"] == "error":
            name: str = item["name"]
            signature = f"{name}({','.join(one['type'] for one in item['inputs'])})"
            if name in message or f"0x{keccak256(signature.encode())[:4].hex()}" in message:
                return name
    return ""
