"""A JSON response with a list of prices, encoded and sent in small steps.

Every price repeats its epoch document, which lists all pairs, so the latest prices of 2,000 pairs
take about 50 MB. The parts of a response share one copy of each document until they are sent.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

import msgspec
from starlette.responses import Response
from starlette.types import Receive, Scope, Send

from gossip_price.api.parameters import Parameters
from gossip_price.core.types import Report
from gossip_price.evm.calldata import encode_update
from gossip_price.readmodel.archive import FoundPrice

#: Size of the writes. An ordinary response is one write, so its request ends without waiting for
#: the client to read it.
_CHUNK_BYTES: Final = 4 * 1024 * 1024
#: Maximum prices in one contract call. A call for many more would not fit in a block.
CALL_PRICES_MAX: Final = 100


class PriceOptions(NamedTuple):
    """The parameters that the latest prices and the price stream have in common."""

    has_calldata: bool
    is_brief: bool
    max_age_s: float | None

    def is_too_old(self, round_: int, now_ms: int) -> bool:
        """Return whether a round started more than `max_age_s` ago."""
        return self.max_age_s is not None and (now_ms - round_ * 1000) / 1000 > self.max_age_s


def read_price_options(parameters: Parameters) -> PriceOptions:
    """Read `encoding`, `brief` and `maxAge`. Raises ProblemError."""
    return PriceOptions(
        has_calldata=parameters.get_choice("encoding", ("evm",)) is not None,
        is_brief=parameters.get_choice("brief", ("true", "false")) == "true",
        max_age_s=parameters.get_seconds("maxAge"),
    )


def describe_price(price: FoundPrice, *, is_brief: bool = False) -> dict[str, Any]:
    """Return a price as JSON-compatible values."""
    mapping = price.to_mapping(is_brief=is_brief)
    return mapping | {"observedAt": mapping["time"]}


def encode_price(price: FoundPrice, *, is_brief: bool) -> Sequence[bytes]:
    """Return the parts of a price's JSON, which refer to the epoch document without copying it."""
    mapping = describe_price(price, is_brief=is_brief)
    if is_brief:
        return (msgspec.json.encode(mapping),)
    del mapping["document"]
    opened = msgspec.json.encode(mapping).removesuffix(b"}")
    return opened, b',"document":', price.document.canonical, b"}"


def encode_list(prices: Iterable[Sequence[bytes]], rest: Mapping[str, Any]) -> list[bytes]:
    """Return the parts of a JSON object with the encoded `prices` and the fields of `rest`."""
    parts = [b'{"prices":[']
    for place, price in enumerate(prices):
        parts += (b"," if place else b"", *price)
    parts.append(b"]," + msgspec.json.encode(rest).removeprefix(b"{") if rest else b"]}")
    return parts


def iter_updates(prices: Iterable[FoundPrice]) -> Iterator[str]:
    """Yield the hex calldata that stores `prices` in the contract. A call covers one report."""
    by_report: dict[Report, list[FoundPrice]] = {}
    for price in prices:
        by_report.setdefault(price.row.report, []).append(price)
    for found in by_report.values():
        document, signatures = found[0].document, dict(found[0].row.signatures)
        for first in range(0, len(found), CALL_PRICES_MAX):
            rows = [price.row for price in found[first : first + CALL_PRICES_MAX]]
            yield "0x" + encode_update(document, rows, signatures).hex()


async def make_list_response(
    prices: Iterable[FoundPrice], rest: Mapping[str, Any], *, is_brief: bool = False
) -> Response:
    """Return an uncacheable JSON object with `prices` and the fields of `rest`."""
    encoded = []
    for price in prices:
        encoded.append(encode_price(price, is_brief=is_brief))
        await asyncio.sleep(0)
    return _PartsResponse(encode_list(encoded, rest))


class _PartsResponse(Response):
    """A response whose body is the concatenation of `parts`."""

    def __init__(self, parts: list[bytes]) -> None:
        headers = {"cache-control": "no-store", "content-length": str(sum(map(len, parts)))}
        super().__init__(headers=headers, media_type="application/json")
        self._parts = parts

    async def __call__(self, scope: Scope, _receive: Receive, send: Send) -> None:
        await send({"type": "http.response.start", "status": 200, "headers": self.raw_headers})
        chunk: list[bytes] = []
        size = 0
        for part in () if scope["method"] == "HEAD" else self._parts:
            chunk.append(part)
            size += len(part)
            if size >= _CHUNK_BYTES:
                await send(
                    {"type": "http.response.body", "body": b"".join(chunk), "more_body": True}
                )
                chunk, size = [], 0
                await asyncio.sleep(0)
        await send({"type": "http.response.body", "body": b"".join(chunk)})
