"""Verification of the prices that nodes send."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from decimal import Decimal
from functools import lru_cache
from typing import Annotated, Any, Final, NamedTuple

import msgspec

from gossip_price.adapters.node_api import NodeError
from gossip_price.client.chain import Signatures, format_hash
from gossip_price.client.epochs import EpochTracker
from gossip_price.client.errors import ClientError
from gossip_price.client.lists import check_structure, parse_list
from gossip_price.evm.calldata import prepare_update
from gossip_price.formats.price_json import PROOF_HASHES_MAX
from gossip_price.network.document import INTEGER_MAX, Document
from gossip_price.network.keys import format_address, parse_address
from gossip_price.proofs.bands import Band, GivenBand, verify_band
from gossip_price.proofs.epoch_book import EpochBook
from gossip_price.proofs.proof import Price, format_price, parse_hash, parse_price, verify_price
from gossip_price.proofs.types import Report
from gossip_price.verifier import UnprovenError

#: Limit on the prices in a response or a stream event.
PRICES_MAX: Final = 100
_Proof = Annotated[tuple[str, ...], msgspec.Meta(max_length=PROOF_HASHES_MAX)]


@dataclass(frozen=True)
class CurrentPrice:
    """A recent price that a quorum of the current members has signed. Every field is verified.

    Attributes:
        pair: The pair, such as `ETH-USD`.
        price: The exact price of one unit of the base currency (ETH) in the quote currency (USD).
        time: The start of the round in which the members agreed on the price, in UTC.
        round: The same time in Unix seconds.
        epoch: The hash of the epoch in which the price was signed.
        signers: The addresses of the members that signed, in EIP-55 format.
        calldata: The data of a transaction that stores this price in the network's PriceNetwork
            contract, by calling `update`.
        band: How uncertain the price is, or None. None does not mean that it is certain: the pair
            may have no band, or the round's leader or a node may have omitted it.
    """

    pair: str
    price: Decimal
    time: datetime
    round: int
    epoch: str
    signers: tuple[str, ...]
    calldata: bytes = field(repr=False)
    band: Band | None = None


class _ReportJson(msgspec.Struct, frozen=True):
    epoch: str
    round: Annotated[float, msgspec.Meta(ge=0, le=INTEGER_MAX, multiple_of=1)]
    prices: str


class _EdgeJson(msgspec.Struct, frozen=True):
    price: str
    proof: _Proof


class _BandJson(msgspec.Struct, frozen=True):
    low: _EdgeJson
    high: _EdgeJson


class _PriceJson(msgspec.Struct, frozen=True):
    id: str
    pair: str
    price: str
    report: _ReportJson
    proof: _Proof
    signatures: Signatures
    band: _BandJson | None = None


class _RoundJson(msgspec.Struct, frozen=True):
    round: float


class _ClaimJson(msgspec.Struct, frozen=True):
    pair: str
    report: _RoundJson


class _ClaimsJson(msgspec.Struct, frozen=True):
    prices: Annotated[tuple[_ClaimJson, ...], msgspec.Meta(max_length=PRICES_MAX)]


class _Quorum(NamedTuple):
    """What the prices with the same report and signatures have in common."""

    time: datetime
    epoch: str
    signers: tuple[str, ...]
    encode: Callable[[list[Price]], bytes]


def skim_rounds(body: bytes) -> list[tuple[str, float]] | None:
    """Return each price's pair and round much faster than `list_prices`, or None if in doubt."""
    try:
        check_structure(body)
        claims = msgspec.json.decode(body, type=_ClaimsJson).prices
    except (msgspec.MsgspecError, ValueError, RecursionError):
        return None
    return [(one.pair, one.report.round) for one in claims]


def list_prices(body: bytes) -> dict[str, dict[str, Any]]:
    """Return the unread prices of a response or event by pair. Raises NodeError."""
    items = parse_list(body, "prices", PRICES_MAX)
    listed = {pair: one for one in items if isinstance(pair := one.get("pair"), str)}
    if len(listed) < len(items):
        raise NodeError("invalid list of prices: a pair is missing or repeated")
    return listed


def peek_round(item: dict[str, Any]) -> float:
    """Return the round that an unread price claims, or infinity if it has none."""
    report = item.get("report")
    round_ = report.get("round") if isinstance(report, dict) else None
    return round_ if isinstance(round_, float) else math.inf


def read_price(item: dict[str, Any]) -> tuple[Price, GivenBand]:
    """Parse the signed fields of a price and its band, without verifying. Raises NodeError."""
    try:
        one = msgspec.convert(item, _PriceJson)
        report = one.report
        edges = (one.band.low, one.band.high) if one.band else ()
        band = [(parse_price(edge.price), tuple(map(parse_hash, edge.proof))) for edge in edges]
        return Price(
            parse_hash(one.id),
            Report(parse_hash(report.epoch), int(report.round), parse_hash(report.prices)),
            one.pair,
            parse_price(one.price),
            tuple(map(parse_hash, one.proof)),
            tuple([(signed.signer, signed.signature) for signed in one.signatures]),
        ), tuple(band)
    except (msgspec.MsgspecError, ValueError) as error:
        raise NodeError(f"invalid price: {error}") from None


def prove(price: Price, edges: GivenBand, document: Document) -> CurrentPrice:
    """Verify a price whose report `PriceChecker.admit` has accepted. Raises UnprovenError."""
    verify_price(price, document)
    band = verify_band(price, edges, document) if edges else None
    round_ = price.report.round
    began, epoch, signers, encode = _describe_quorum(document, round_, price.signatures)
    amount = Decimal(format_price(price.price))
    return CurrentPrice(price.pair, amount, began, round_, epoch, signers, encode([price]), band)


@lru_cache(maxsize=16)  # The signatures are verified, which bounds their size.
def _describe_quorum(
    document: Document, round_: int, signatures: tuple[tuple[str, str], ...]
) -> _Quorum:
    signed = {parse_address(one): bytes.fromhex(text[2:]) for one, text in signatures}
    return _Quorum(
        datetime.fromtimestamp(round_, UTC),
        format_hash(document),
        tuple(map(format_address, sorted(signed))),
        prepare_update(document, round_, signed),
    )


class PriceChecker:
    """Verifies current prices (VERIFY-3). A `max_age_s` of None selects the rule's default."""

    def __init__(
        self, epochs: EpochTracker, max_age_s: float | None, *, require_band: bool
    ) -> None:
        self.epochs = epochs
        self.max_age_s = max_age_s
        self._require_band = require_band
        #: The round of a stream's last price, which has begun even if this clock is behind.
        self.streamed_round = 0

    async def require_pairs(self, pairs: frozenset[str]) -> None:
        """Check that the active or an announced epoch has each pair, and its band if required.

        Raises ClientError.
        """
        await self.epochs.ensure_fresh()
        if self._find_unknown(pairs):
            await self.epochs.refresh()
        if error := self._find_unknown(pairs):
            raise error

    def refuse_bandless(self, item: dict[str, Any]) -> UnprovenError | None:
        """Return the error for an unread price that lacks a required band."""
        if self._require_band and item.get("band") is None:
            return UnprovenError("band_missing", "the leader or this node omitted the price's band")
        return None

    def lacks_band(self, price: CurrentPrice) -> bool:
        """Return whether another node may have a band for this price."""
        return not price.band and price.pair in self.list_live()[0].bands

    def is_best_possible(self, price: CurrentPrice) -> bool:
        """Return whether no node can have a newer price, or a band that this one lacks."""
        return self.is_newest_possible(price.round) and not self.lacks_band(price)

    def is_newest_possible(self, round_: float) -> bool:
        """Return whether no round has begun after this one."""
        active = self.list_live()[0]
        has_ended = max(time.time(), self.streamed_round) >= round_ + active.interval
        return round_ >= active.start and not has_ended

    def is_early(self, price: CurrentPrice) -> bool:
        """Return whether the price's round has not begun by this host's clock."""
        return time.time() < price.round

    def list_live(self) -> list[Document]:
        """Return the active epoch, followed by those that are announced."""
        return self.epochs.chain.list_live(time.time())

    async def admit(self, report: Report) -> Document:
        """Return a current report's epoch, after a refresh if necessary. Raises UnprovenError."""
        await self.epochs.ensure_fresh()
        if report.epoch not in self.epochs.chain.book:
            await self.epochs.refresh()
        return self.admit_known(report)

    def admit_known(self, report: Report) -> Document:
        """Return a current report's epoch, if the epochs are fresh. Raises UnprovenError."""
        if report.epoch not in self.epochs.chain.book:
            raise UnprovenError(
                "epoch_untrusted",
                f"no signed handover leads from the trusted epoch to 0x{report.epoch.hex()}",
            )
        book = self.epochs.chain.book
        return book.find_current(report.epoch, report.round, time.time(), self.max_age_s)

    def recheck(self, price: CurrentPrice, book: EpochBook | None = None) -> None:
        """Check that a price verified earlier is still current. Raises UnprovenError.

        Threads other than the event loop's must pass a `book`.
        """
        book = book or self.epochs.chain.book
        book.find_current(parse_hash(price.epoch), price.round, time.time(), self.max_age_s)

    def _find_unknown(self, pairs: frozenset[str]) -> ClientError | None:
        live = self.list_live()
        if unknown := ", ".join(sorted(pairs.difference(*(one.pair_set for one in live)))[:10]):
            return ClientError("unknown_pair", f"the network has no pair {unknown}")
        unknown = ", ".join(sorted(pairs.difference(*(one.bands for one in live)))[:10])
        if unknown and self._require_band:
            return ClientError("unknown_band", f"the network has no band for {unknown}")
        return None
