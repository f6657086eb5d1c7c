"""Verification of the prices that nodes send."""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from datetime import UTC, datetime
from decimal import Decimal
from typing import Annotated, Final

import msgspec

from gossip_price.client.chain import Signatures, format_hash
from gossip_price.client.epochs import EpochTracker
from gossip_price.client.errors import ClientError, NodeError
from gossip_price.core.proof import Price, format_price, parse_hash, parse_price, verify_price
from gossip_price.core.types import PairName, Report, UInt
from gossip_price.evm.calldata import encode_update
from gossip_price.formats.price_json import PROOF_HASHES_MAX
from gossip_price.network.document import Document
from gossip_price.network.keys import format_address, parse_address
from gossip_price.verifier import UnprovenError

_PRICES_MAX: Final = 100


@dataclass(frozen=True)
class CurrentPrice:
    """A price that a quorum of the active epoch has signed. Every field is verified.

    `time` is the start of the round, and `round` the same in Unix seconds. `epoch` is the hash of
    the signing epoch. `calldata` is an `update` call that stores this price in the contract.
    """

    pair: str
    price: Decimal
    time: datetime
    round: int
    epoch: str
    signers: tuple[str, ...]
    calldata: bytes = field(repr=False)


class _ReportJson(msgspec.Struct, frozen=True):
    epoch: str
    round: UInt
    prices: str


class _PriceJson(msgspec.Struct, frozen=True):
    id: str
    pair: PairName
    price: str
    report: _ReportJson
    proof: Annotated[tuple[str, ...], msgspec.Meta(max_length=PROOF_HASHES_MAX)]
    signatures: Signatures


class _PricesJson(msgspec.Struct, frozen=True):
    prices: Annotated[tuple[_PriceJson, ...], msgspec.Meta(max_length=_PRICES_MAX)]


def read_prices(body: bytes) -> list[Price]:
    """Parse the signed fields of a response or event, without verifying them. Raises NodeError."""
    try:
        return [
            Price(
                parse_hash(one.id),
                Report(
                    parse_hash(one.report.epoch), one.report.round, parse_hash(one.report.prices)
                ),
                one.pair,
                parse_price(one.price),
                tuple(map(parse_hash, one.proof)),
                tuple((signed.signer, signed.signature) for signed in one.signatures),
            )
            for one in msgspec.json.decode(body, type=_PricesJson).prices
        ]
    except (msgspec.MsgspecError, ValueError, RecursionError) as error:
        raise NodeError(f"invalid price list: {error}") from None


class PriceChecker:
    """Verifies current prices (VERIFY-3). A `max_age_s` of None selects the rule's default."""

    def __init__(self, epochs: EpochTracker, max_age_s: float | None) -> None:
        self.epochs = epochs
        self.max_age_s = max_age_s

    async def require_pairs(self, pairs: frozenset[str]) -> None:
        """Check that the active or an announced epoch has each pair. Raises ClientError."""
        await self.epochs.ensure_fresh()
        if self._list_unknown(pairs):
            await self.epochs.refresh()
        if unknown := self._list_unknown(pairs):
            raise ClientError("unknown_pair", f"the network has no pair {', '.join(unknown[:10])}")

    async def verify(self, price: Price) -> CurrentPrice:
        """Verify a price, refreshing the epochs first if necessary. Raises UnprovenError."""
        await self.epochs.ensure_fresh()
        report = price.report
        if report.epoch not in self.epochs.chain.book:
            await self.epochs.refresh()
        if report.epoch not in self.epochs.chain.book:
            raise UnprovenError(
                "epoch_untrusted",
                f"no signed handover leads from the trusted epoch to 0x{report.epoch.hex()}",
            )
        document = self._find(report.epoch, report.round)
        signers = verify_price(price, document)
        signed = {parse_address(one): bytes.fromhex(text[2:]) for one, text in price.signatures}
        return CurrentPrice(
            pair=price.pair,
            price=Decimal(format_price(price.price)),
            time=datetime.fromtimestamp(report.round, UTC),
            round=report.round,
            epoch=format_hash(document),
            signers=tuple(map(format_address, signers)),
            calldata=encode_update(document, [price], signed),
        )

    def recheck(self, price: CurrentPrice) -> None:
        """Check that a price verified earlier is still current. Raises UnprovenError."""
        self._find(parse_hash(price.epoch), price.round)

    def _find(self, epoch: bytes, round_: int) -> Document:
        return self.epochs.chain.book.find_current(epoch, round_, time.time(), self.max_age_s)

    def _list_unknown(self, pairs: frozenset[str]) -> list[str]:
        live = self.epochs.chain.list_live(time.time())
        return sorted(pairs.difference(*(one.pairs for one in live)))
