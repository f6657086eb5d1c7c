"""Read block headers, and check that an endpoint serves the present of the right chain."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from gossip_price.adapters.sources.response import ParsedResponse
from gossip_price.adapters.sources.rpc_endpoint import EndpointError
from gossip_price.markets.chain_markets import Chain
from gossip_price.pricing.quotes import SourceError
from gossip_price.pricing.reasons import Reason

_QUANTITY: Final = re.compile(r"0x[0-9a-fA-F]{1,16}")


class Header(NamedTuple):
    """A block's number and Unix time, and its hash, by which a replaced block compares unequal."""

    number: int
    time_s: int
    hash: str


def read_header(response: ParsedResponse) -> Header:
    """Return the header in a response to `eth_getBlockByNumber`."""
    number, time_s = (_read_quantity(response, "result", key) for key in ("number", "timestamp"))
    return Header(number, time_s, response.find_text(("result", "hash")))


def check_chain_id(chain: Chain, response: ParsedResponse) -> None:
    """Raise `SourceError` unless the response to `eth_chainId` names this chain."""
    if (chain_id := _read_quantity(response, "result")) != chain.id:
        detail = f"the endpoint serves chain {chain_id}, not {chain.id}; correct the url"
        raise SourceError(Reason.WRONG_CHAIN, detail)


def check_age(chain: Chain, head: Header, now_s: int) -> None:
    """Raise `SourceError` if the latest block is more than `maxBlockAge` from the Unix time."""
    age_s = now_s - head.time_s
    limit_s = chain.max_block_age
    if age_s > limit_s:
        raise SourceError(
            Reason.STALE, f"the latest block is {age_s} s old; maxBlockAge is {limit_s} s"
        )
    if age_s < -limit_s:
        raise SourceError(Reason.AHEAD, f"the latest block is dated {-age_s} s in the future")


def _read_quantity(response: ParsedResponse, *path: str) -> int:
    text = response.find_text(path)
    if not _QUANTITY.fullmatch(text):
        raise EndpointError(
            Reason.RPC, f"{'.'.join(path)} is not a hex number; check that url is JSON-RPC"
        )
    return int(text, 16)
