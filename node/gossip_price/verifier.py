"""Verify a signed price from Python. Needs no package extras and makes no network requests.

Use `verify_current` to decide whether to act on a price now, and `verify` to check a price from the
past. To have prices fetched as well as verified, use `gossip_price.client`.

Both functions start from a trusted hash, which identifies one epoch: one version of the network's
members, pairs and parameters. They also trust the epochs before it, and each later epoch that a
quorum of the previous members has endorsed by signing a handover.
"""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Any, NamedTuple

from gossip_price.formats.format1_json import read_any_price
from gossip_price.formats.json_values import read_hex, show
from gossip_price.formats.price_json import GivenPrice, PriceFormatError, read_epochs, verify_given
from gossip_price.legacy.prices import Format1Price, verify_format1
from gossip_price.legacy.trust import Epochs, MixedEpochBook
from gossip_price.network.keys import format_address
from gossip_price.proofs.bands import Band
from gossip_price.proofs.epoch_book import check_max_age
from gossip_price.proofs.proof import UndecidedError, UnprovenError, format_price

__all__ = [
    "Band",
    "PriceFormatError",
    "ProvenPrice",
    "UndecidedError",
    "UnprovenError",
    "verify",
    "verify_current",
]


class _ProvenFields(NamedTuple):
    pair: str
    price: Decimal
    time: datetime
    signers: tuple[str, ...]


class ProvenPrice(_ProvenFields):
    """A price that a quorum of members has signed.

    It is a named tuple of `pair`, `price`, `time` and `signers`. `band` is only an attribute.

    Attributes:
        pair: The pair, such as `ETH-USD`.
        price: The exact price of one unit of the base currency (ETH) in the quote currency (USD).
        time: The start of the round in which the members agreed on the price, in UTC.
        signers: The addresses of the members that signed, in EIP-55 format.
        band: The verified band, or None if the price came without one.
    """

    band: Band | None = None


def verify(
    price: str | bytes | Mapping[str, Any], trust: str, epochs: bytes | str = b""
) -> ProvenPrice:
    """Verify that a quorum of the network's members signed a price, however long ago.

    This does not show that the price is recent or that its signers are still members; use
    `verify_current` for that.

    Args:
        price: One price from a node's HTTP API, such as an entry of `prices` in the response of
            `/api/v1/prices/latest`, as JSON text or a decoded mapping.
        trust: The trusted hash: the hash of one of the network's epochs, as 0x and 64 hex digits.
            Get it from a member, never from a node that supplies the prices.
        epochs: The body of any node's `/api/v1/epochs` response. You can omit it if the price was
            signed in the epoch with the trusted hash and includes that epoch as `document`.

    Returns:
        The verified values. Use them instead of those in the input.

    Raises:
        PriceFormatError: `price` or `epochs` is not JSON of the expected form.
        UnprovenError: The price failed verification. Its `reason` names the check.
        UndecidedError: The price can be neither accepted nor refuted, as when its epoch is missing.
            This is a subclass of `UnprovenError`.
        ValueError: `trust` is not a hash. All the errors above are subclasses of `ValueError`.
    """
    given = read_any_price(price)
    return _prove(given, _open_book(given, trust, epochs))


def verify_current(
    price: str | bytes | Mapping[str, Any],
    trust: str,
    epochs: bytes | str | Mapping[str, Any],
    *,
    max_age: timedelta | float | None = None,
    now: datetime | None = None,
) -> ProvenPrice:
    """Verify a price as `verify` does, and check that it is recent and that its epoch is active.

    Args:
        price: One price from a node's HTTP API, such as an entry of `prices` in the response of
            `/api/v1/prices/latest`, as JSON text or a decoded mapping.
        trust: The trusted hash: the hash of one of the network's epochs, as 0x and 64 hex digits.
            Get it from a member, never from a node that supplies the prices.
        epochs: A fresh `/api/v1/epochs` response, as JSON text or a decoded mapping. If it omits
            the latest handover, the keys of former members still pass as current.
        max_age: The maximum age of a price, counted from the start of its round, in seconds or as a
            `timedelta`. Defaults to twice the network's interval plus 60 s.
        now: The current time, with a time zone. Defaults to the system clock.

    Returns:
        The verified values. Use them instead of those in the input.

    Raises:
        PriceFormatError: `price` or `epochs` is not JSON of the expected form.
        UnprovenError: The price fails a check of `verify`, or is not current. In that case,
            `reason` is `too_old`, `from_future`, `epoch_retired` (a later epoch has started) or
            `epoch_conflict` (a quorum endorsed two next epochs, or an invalid one).
        ValueError: `trust`, `max_age` or `now` is invalid, or `epochs` has another type.
    """
    max_age_s = max_age.total_seconds() if isinstance(max_age, timedelta) else max_age
    check_max_age(max_age_s)
    if now is not None and (not isinstance(now, datetime) or now.utcoffset() is None):
        raise ValueError(f"now: expected a datetime with a time zone, got {now!r}")
    if not isinstance(epochs, bytes | str | Mapping):
        raise ValueError(f"epochs: expected a response of /api/v1/epochs, got {show(epochs)}")
    given = read_any_price(price)
    book = _open_book(given, trust, epochs)
    proven = _prove(given, book)
    report = given.report if isinstance(given, Format1Price) else given.price.report
    now_s = (now or datetime.now(UTC)).timestamp()
    book.require_current(report.epoch, report.round, now_s, max_age_s)
    return proven


def _open_book(
    given: GivenPrice | Format1Price, trust: str, epochs: bytes | str | Mapping[str, Any]
) -> MixedEpochBook:
    known: Epochs = dict(read_epochs(epochs).items()) if epochs else {}
    if given.document is not None:
        known.setdefault(given.document, None)
    return MixedEpochBook(known, [read_hex(trust, 32)])


def _prove(given: GivenPrice | Format1Price, book: MixedEpochBook) -> ProvenPrice:
    band = None
    if isinstance(given, Format1Price):
        pair = given.report.pair
        amount = given.report.amount
        round_ = given.report.round
        signers = verify_format1(given, book.find_format1(given.report.epoch, round_))
    else:
        pair = given.price.pair
        round_ = given.price.report.round
        amount = Decimal(format_price(given.price.price))
        document = book.find(given.price.report.epoch, round_)
        if document.network_id != given.network_id:
            raise UnprovenError(
                "wrong_network", "networkId does not match that of the price's epoch"
            )
        signers, band = verify_given(given, document)
    try:
        time = datetime.fromtimestamp(round_, UTC)
    except (ValueError, OverflowError, OSError):
        raise UnprovenError("wrong_time", f"round {round_} is not a valid date") from None
    proven = ProvenPrice(pair, amount, time, tuple(map(format_address, signers)))
    proven.band = band
    return proven
