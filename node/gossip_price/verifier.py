"""Verify a signed price from Python. Needs no package extras and makes no network requests.

`verify_current` decides whether to act on a price now. `verify` checks history: it accepts a price
of any age, including one that retired keys signed for a round of their own time. See
docs/verification.md. `gossip_price.client` fetches prices and epochs and verifies them as current.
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
    """A price signed by a quorum. `time` is the start of its round; `signers` are addresses.

    `band` is None if the price came without one. It is an attribute but not an item of the tuple,
    because callers unpack four items.
    """

    band: Band | None = None


def verify(
    price: str | bytes | Mapping[str, Any], trust: str, epochs: bytes | str = b""
) -> ProvenPrice:
    """Verify as history one price from a node's HTTP API, given as JSON text or a mapping.

    This does not show that the price is recent or that its signers are still members; use
    `verify_current` for that.

    `trust` is the hash of a trusted epoch. Obtain it from a member of the network, independently of
    the price. To verify prices from later epochs, pass any node's `/api/v1/epochs` response as
    `epochs`: its handover signatures extend the trust to them.

    Raises:
        PriceFormatError: The input is not valid price or epoch JSON.
        UnprovenError: Verification failed. Its `reason` names the rule (docs/protocol.md).
        UndecidedError: A subclass of UnprovenError. The price can be neither accepted nor refuted,
            because an epoch is missing or re-serialisation lost information.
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

    `epochs` is a fresh `/api/v1/epochs` response. A handover that it omits cannot be detected.
    `max_age` counts from the start of the round, in seconds if it is a number; the default is twice
    the epoch's interval plus 60 s. `now` needs a time zone and defaults to the system clock.

    Raises:
        ValueError: `max_age` or `now` is invalid, or `epochs` is missing.
        UnprovenError: As `verify`, or with the reason `epoch_conflict`, `epoch_retired`, `too_old`
            or `from_future`.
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
        pair, amount, round_ = given.report.pair, given.report.amount, given.report.round
        signers = verify_format1(given, book.find_format1(given.report.epoch, round_))
    else:
        pair, round_ = given.price.pair, given.price.report.round
        amount = Decimal(format_price(given.price.price))
        document = book.find(given.price.report.epoch, round_)
        if document.network_id != given.network_id:
            raise UnprovenError("wrong_network", "networkId does not match the epoch document")
        signers, band = verify_given(given, document)
    try:
        time = datetime.fromtimestamp(round_, UTC)
    except (ValueError, OverflowError, OSError):
        raise UnprovenError("wrong_time", f"round {round_} is not a valid date") from None
    proven = ProvenPrice(pair, amount, time, tuple(map(format_address, signers)))
    proven.band = band
    return proven
