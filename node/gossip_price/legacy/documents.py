"""Format 1 epochs, and the format 2 epoch in which their network continues."""

from __future__ import annotations

from collections.abc import Sequence
from decimal import Decimal
from functools import cached_property
from itertools import pairwise, takewhile
from typing import Annotated, Any, Literal, Self

import msgspec

from gossip_price.crypto import keccak256
from gossip_price.markets.price_policy import PriceBounds
from gossip_price.network.document import (
    INTEGER_MAX,
    Document,
    DocumentError,
    Member,
    NetworkFile,
    Peers,
    decode_as,
)


class PairTerms(msgspec.Struct, frozen=True, forbid_unknown_fields=True, rename="camel"):
    """A pair's precision and price bounds. Bounds are in units of 10^-decimals."""

    pair: str
    decimals: Annotated[int, msgspec.Meta(ge=0, le=18)]
    min_price: Annotated[int, msgspec.Meta(ge=1)]
    max_price: Annotated[int, msgspec.Meta(ge=1)]


class Format1Document(
    msgspec.Struct, frozen=True, forbid_unknown_fields=True, rename="camel", dict=True
):
    """A format 1 epoch. The order of the fields determines its hash."""

    protocol: int
    network_id: str
    epoch: Annotated[int, msgspec.Meta(ge=1)]
    previous: Annotated[str, msgspec.Meta(pattern=r"^0x[0-9a-f]{64}\Z")]
    start: int
    interval: int
    mode: Literal["Rounds", "EveryNode"]
    minimum_signers: Annotated[int, msgspec.Meta(ge=1)]
    faulty: int
    fallback_delay: int
    skew: int
    settle: int
    settle_cap: int
    max_deviation: int
    pairs: tuple[PairTerms, ...]
    members: tuple[Member, ...]

    def __post_init__(self) -> None:
        _ = self.successor  # validates the fields that both formats share

    @classmethod
    def parse(cls, raw: bytes | str | dict[str, Any]) -> Self:
        """Parse JSON text or a decoded mapping. Raises DocumentError."""
        return decode_as("format 1 epoch", raw, cls)

    @cached_property
    def canonical(self) -> bytes:
        """The canonical JSON encoding."""
        return msgspec.json.encode(self)

    @cached_property
    def hash(self) -> bytes:
        """The keccak-256 hash by which reports and the next epoch refer to this document."""
        return keccak256(self.canonical)

    @cached_property
    def successor(self) -> Document:
        """The first format 2 epoch of a network whose last format 1 epoch is this one.

        It depends on this document alone, so all members derive the same epoch without
        coordination. Stored prices refer to its hash: this derivation must never change.
        """
        # EveryNode networks could have thresholds that are unsafe for a median.
        safe_threshold = max((len(self.members) + self.faulty) // 2, 2 * self.faulty) + 1
        return Document(
            protocol=self.protocol,
            network_id=self.network_id,
            epoch=self.epoch + 1,
            previous="0x" + self.hash.hex(),
            start=self.start + self.interval,
            interval=self.interval,
            minimum_signers=max(self.minimum_signers, safe_threshold),
            faulty=self.faulty,
            fallback_delay=max(self.fallback_delay, 2),
            skew=self.skew,
            settle=self.settle,
            settle_cap=self.settle_cap,
            max_deviation=self.max_deviation,
            pairs=tuple(terms.pair for terms in self.pairs),
            members=self.members,
        )


class _RawFile(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    epochs: tuple[Any, ...]
    peers: Peers = Peers()


class UpgradedNetworkFile(NetworkFile, frozen=True):
    """The file of a network founded in format 1. `epochs` holds only the format 2 epochs."""

    format1: tuple[Format1Document, ...] = ()

    def encode(self) -> bytes:
        """Return the file's bytes, with the epochs of both formats in one list."""
        whole = _RawFile((*self.format1, *self.epochs), self.peers)
        return msgspec.json.format(msgspec.json.encode(whole), indent=1) + b"\n"


def is_format1(document: object) -> bool:
    """Return whether a decoded epoch is in format 1."""
    return isinstance(document, dict) and "mode" in map(str.lower, document)


def parse_network_file(raw: bytes | str | dict[str, Any]) -> NetworkFile:
    """Parse a network file of any release. Raises DocumentError."""
    file = decode_as("network file", raw, _RawFile)
    format1 = tuple(map(Format1Document.parse, takewhile(is_format1, file.epochs)))
    if not format1:
        return NetworkFile.parse(raw)
    later = NetworkFile.parse({"epochs": file.epochs[len(format1) :]}).epochs
    _check_chain(format1, later)
    return UpgradedNetworkFile(later or (format1[-1].successor,), file.peers, format1)


def list_format1(file: NetworkFile | None) -> tuple[Format1Document, ...]:
    """Return a network's format 1 epochs, oldest first. Most networks have none."""
    return file.format1 if isinstance(file, UpgradedNetworkFile) else ()


def find_price_bounds(file: NetworkFile | None) -> dict[str, PriceBounds]:
    """Return the explicit bounds of the last format 1 epoch, which nodes keep as defaults."""
    return {
        terms.pair: PriceBounds(
            None if terms.min_price == 1 else Decimal(terms.min_price).scaleb(-terms.decimals),
            None
            if terms.max_price == INTEGER_MAX
            else Decimal(terms.max_price).scaleb(-terms.decimals),
        )
        for document in list_format1(file)[-1:]
        for terms in document.pairs
        if (terms.min_price, terms.max_price) != (1, INTEGER_MAX)
    }


def _check_chain(format1: Sequence[Format1Document], later: Sequence[Document]) -> None:
    for before, after in pairwise(format1):
        if after.previous != "0x" + before.hash.hex():
            raise DocumentError(
                f"epoch {after.epoch}: previous is not the hash of epoch {before.epoch}"
            )
    if later and later[0] != format1[-1].successor:
        raise DocumentError(
            f"epoch {later[0].epoch} is not the epoch derived from format 1 epoch"
            f" {format1[-1].epoch}"
        )
