"""A JSON response with a list of prices, encoded in small steps.

Every price repeats its epoch, which lists all pairs, so the latest prices of 2,000 pairs
take about 50 MB. The parts of a response share one copy of each document until they are sent.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

import msgspec

from gossip_price.api.http.cacheable import JsonBody, make_body
from gossip_price.api.http.parameters import Parameters
from gossip_price.api.routes.hermes_updates import UpdateFormat
from gossip_price.evm.calldata import encode_update
from gossip_price.formats.price_json import make_observed
from gossip_price.proofs.proof import format_price
from gossip_price.proofs.types import Report
from gossip_price.readmodel.archive import FoundPrice

#: Maximum prices in one contract call. A call for many more would not fit in a block.
CALL_PRICES_MAX: Final = 100


class PriceOptions(NamedTuple):
    """The parameters that the latest prices and the price stream have in common.

    A stream with `hermes` has events in that format, and none of an epoch that has ended.
    """

    has_calldata: bool
    is_brief: bool
    max_age_s: float | None = None
    hermes: UpdateFormat | None = None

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


def encode_price(price: FoundPrice, *, is_brief: bool) -> Sequence[bytes]:
    """Return the parts of a price's JSON, which refer to the epoch without copying it."""
    return next(encode_prices((price,), is_brief=is_brief))


def encode_prices(prices: Iterable[FoundPrice], *, is_brief: bool) -> Iterator[Sequence[bytes]]:
    """Yield `encode_price` of each price. What consecutive prices share is described once."""
    mapping: dict[str, Any] = {}
    described = None
    for price in prices:
        row = price.row
        shared = (
            row.report, row.signatures, row.last_signed_ms, row.writer,
            price.is_settled, price.is_stored, price.stored_ms,
        )  # fmt: skip
        if shared != described:
            described = shared
            mapping = price.to_mapping(is_brief=is_brief)
            mapping.pop("document", None)
        else:
            mapping["id"] = "0x" + row.id.hex()
            mapping["pair"] = row.pair
            mapping["price"] = format_price(row.price)
            mapping["proof"] = ["0x" + one.hex() for one in row.proof]
            if not is_brief:
                mapping["observed"] = make_observed(row.observed or ())
            if price.document.bands:
                mapping.pop("band", None)
                mapping |= price.describe_band()
        encoded = msgspec.json.encode(mapping)
        if is_brief:
            yield (encoded,)
        else:
            yield encoded[:-1], b',"document":', price.document.canonical, b"}"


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
        document = found[0].document
        signatures = dict(found[0].row.signatures)
        for first in range(0, len(found), CALL_PRICES_MAX):
            rows = [price.row for price in found[first : first + CALL_PRICES_MAX]]
            yield "0x" + encode_update(document, rows, signatures).hex()


async def make_list_body(
    prices: Iterable[FoundPrice], rest: Mapping[str, Any], *, is_brief: bool = False
) -> JsonBody:
    """Return a JSON object with `prices` and the fields of `rest`."""
    encoded = []
    for parts in encode_prices(prices, is_brief=is_brief):
        encoded.append(parts)
        await asyncio.sleep(0)
    return await make_body(encode_list(encoded, rest))
