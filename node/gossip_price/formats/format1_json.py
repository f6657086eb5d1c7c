"""Read prices in JSON that may have been exported in format 1."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any

import msgspec

from gossip_price.formats.json_times import matches_time
from gossip_price.formats.json_values import (
    decode_json,
    get_field,
    may_be_rounded,
    normalize,
    normalize_hex,
    read_decimal,
    read_hex,
    show,
)
from gossip_price.formats.price_json import GivenPrice, PriceFormatError, read_price
from gossip_price.legacy.documents import Format1Document
from gossip_price.legacy.prices import Format1Price, Format1Report


class _Report(msgspec.Struct, forbid_unknown_fields=True, rename="camel"):
    epoch: str
    pair: str
    round: int
    price: int
    observed_at: int
    proposer: str
    decimals: int = 0


class _Signature(msgspec.Struct, forbid_unknown_fields=True):
    signer: str
    signature: str


class _Price(msgspec.Struct, rename="camel"):
    id: str
    network_id: str
    report: _Report
    signatures: Annotated[list[_Signature], msgspec.Meta(max_length=256)]
    document: Format1Document | None = None
    pair: Any = None
    price: Any = None
    time: Any = None
    observed_at: Any = None


def read_any_price(raw: bytes | str | Mapping[str, Any]) -> GivenPrice | Format1Price:
    """Read one price of either format. Raises PriceFormatError, which names the field."""
    try:
        value = decode_json(raw) if isinstance(raw, bytes | str) else raw
        if get_field(get_field(value, "report"), "proposer") is None:
            return read_price(value)
        return _to_price(msgspec.convert(normalize(value, _Price), _Price))
    except (ValueError, msgspec.ValidationError) as error:
        raise PriceFormatError(str(error)) from error


def _to_price(read: _Price) -> Format1Price:
    given = read.report
    numbers = (given.round, given.price, given.decimals, given.observed_at)
    fields = (read_hex(given.epoch, 32), given.pair, *numbers, read_hex(given.proposer, 20))
    report = msgspec.convert(fields, Format1Report)
    repeated = {
        "networkId": read.network_id,
        "pair": read.pair,
        "price": _read_amount(read.price, report),
        "time": _read_time("time", read.time, report.round),
        "observedAt": _read_time("observedAt", read.observed_at, report.observed_at),
    }
    return Format1Price(
        read_hex(read.id, 32),
        report,
        [(normalize_hex(one.signer), one.signature) for one in read.signatures],
        {name: value for name, value in repeated.items() if value is not None},
        read.document,
    )


def _read_amount(value: object, report: Format1Report) -> object:
    if value is None:
        return None
    amount = read_decimal(value)
    if amount != report.amount and may_be_rounded(value, report.amount):
        raise ValueError(
            f"price: {show(value)} is a floating-point approximation of {report.amount:f};"
            " keep prices as strings, or remove the field"
        )
    return amount


def _read_time(name: str, value: object, signed: int) -> object:
    """Return `signed` if `value` denotes that time in a known format, and `value` otherwise."""
    matches = value is None or matches_time(value, signed)
    if matches is None:
        raise ValueError(
            f"{name}: {show(value)} has an unknown format or time zone; use RFC 3339, or remove"
            " the field"
        )
    return signed if matches else value
