"""Value types of the protocol: observations, reports, signatures, database rows and time.

Addresses are 20 bytes, ids and epoch hashes 32 bytes, and signatures 65 bytes. Times are Unix
seconds unless the name ends in `_ms`. Prices are integers in units of 10^-18, at most 2^96-1, and 0
means no price. A list of prices follows the order of the pairs in the epoch.
"""

from __future__ import annotations

import struct
from collections.abc import Sequence
from enum import Enum
from functools import lru_cache
from typing import Annotated, Final, NamedTuple

import msgspec
from msgspec import Meta, Struct

from gossip_price.crypto import StructType, Words, keccak256
from gossip_price.network.document import INTEGER_MAX, MEMBER_PAIRS_MAX
from gossip_price.proofs.merkle import PriceTree, compute_leaves

#: Decimal places of every price. Prices range from 10^-18 to about 79 billion.
PRICE_DECIMALS: Final = 18
PRICE_BYTES: Final = 12
PRICE_MAX: Final = 2 ** (8 * PRICE_BYTES) - 1
#: Extends a packed price to a uint256.
_PRICE_PADDING: Final = bytes(32 - PRICE_BYTES)
#: The greatest round that a database row can claim.
ROUND_MAX: Final = 2**63 - 1

Bytes20 = Annotated[bytes, Meta(min_length=20, max_length=20)]
Bytes32 = Annotated[bytes, Meta(min_length=32, max_length=32)]
Bytes65 = Annotated[bytes, Meta(min_length=65, max_length=65)]
UInt = Annotated[int, Meta(ge=0, le=INTEGER_MAX)]
MemberIndex = Annotated[int, Meta(ge=0, le=255)]
PairName = Annotated[str, Meta(min_length=3, max_length=25)]
PackedPrices = Annotated[
    bytes, Meta(min_length=PRICE_BYTES, max_length=PRICE_BYTES * MEMBER_PAIRS_MAX)
]
"""One 12-byte big-endian price for each pair of the epoch, as encoded by `pack_prices`."""

Prices = tuple[int, ...]
"""One integer price for each pair of the epoch."""

OBSERVATION_TYPE: Final = StructType("Observation(bytes32 epoch,uint64 round,uint256[] prices)")
REPORT_TYPE: Final = StructType("Report(bytes32 epoch,uint64 round,bytes32 prices)")


class Now(msgspec.Struct, frozen=True):
    """A reading of both clocks, in milliseconds.

    `wall_ms` is Unix time and may jump. `mono_ms` is monotonic and has an arbitrary origin.
    """

    wall_ms: int
    mono_ms: int


class _Unpacked(tuple[int, ...]):
    """Prices that remember their encoding, so that all who keep them packed share one copy."""

    packed: bytes


def pack_prices(prices: Sequence[int]) -> bytes:
    """Encode prices as consecutive 12-byte big-endian integers."""
    if isinstance(prices, _Unpacked):
        return prices.packed
    return b"".join([price.to_bytes(PRICE_BYTES, "big") for price in prices])


def split_prices(packed: bytes) -> tuple[bytes, ...]:
    """Return the 12 bytes of each packed price, ignoring a shorter remainder."""
    return _make_splitter(len(packed) // PRICE_BYTES).unpack_from(packed)


@lru_cache(maxsize=8)
def _make_splitter(count: int) -> struct.Struct:
    return struct.Struct(f"{PRICE_BYTES}s" * count)


#: The cache is small because an entry takes 60 bytes per pair. It covers the steps of one round.
@lru_cache(maxsize=16)
def unpack_prices(packed: bytes) -> Prices:
    """Decode the output of `pack_prices`, ignoring a remainder of fewer than 12 bytes."""
    prices = _Unpacked(map(int.from_bytes, split_prices(packed)))
    prices.packed = packed[: len(prices) * PRICE_BYTES]
    return prices


def list_unpriced(prices: Prices) -> list[int]:
    """Return the positions of the pairs that have no price."""
    return [] if all(prices) else [place for place, price in enumerate(prices) if not price]


class Observation(
    msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, cache_hash=True
):
    """The prices that one member fetched for all pairs at the start of a round.

    `member` is an index into the epoch's roster. Signing two observations in a round is not an
    offence; receivers keep the first (OBS-3).
    """

    epoch: Bytes32
    round: UInt
    member: MemberIndex
    prices: PackedPrices
    signature: Bytes65

    def compute_digest(self, separator: bytes) -> bytes:
        """Return the 32-byte EIP-712 digest that `signature` signs."""
        return keccak256(self.make_preimage(separator))

    def make_preimage(self, separator: bytes) -> bytes:
        """Return the bytes that hash to the digest."""
        prices = Words(_PRICE_PADDING.join((b"", *split_prices(self.prices))))
        return OBSERVATION_TYPE.make_preimage(separator, self.epoch, self.round, prices)


class Report(
    msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, cache_hash=True
):
    """The statement that members vote on. `prices` is the Merkle root of a round's prices."""

    epoch: Bytes32
    round: UInt
    prices: Bytes32

    def compute_id(self, separator: bytes) -> bytes:
        """Return the report's id, which is its 32-byte EIP-712 digest in the domain `separator`.

        The result is cached by value, because every member's vote repeats the same report.
        """
        return _compute_id(self, separator)

    def make_preimage(self, separator: bytes) -> bytes:
        """Return the bytes that hash to the id."""
        return _make_preimage(self, separator)


@lru_cache(maxsize=64)
def _make_preimage(report: Report, separator: bytes) -> bytes:
    return REPORT_TYPE.make_preimage(separator, report.epoch, report.round, report.prices)


@lru_cache(maxsize=8192)
def _compute_id(report: Report, separator: bytes) -> bytes:
    return keccak256(_make_preimage(report, separator))


# The cache keeps the trees of 1 s rounds until they are written after a settle time of 30 s.
@lru_cache(maxsize=40)
def make_price_tree(pairs: tuple[str, ...], prices: bytes) -> PriceTree:
    """Return the Merkle tree over the pairs that have a price. The result is cached.

    `prices` is packed in the order of `pairs`. Raises ValueError if no pair has a price.
    """
    leaves = compute_leaves(pairs, unpack_prices(prices))
    if not leaves:
        raise ValueError("no pair has a price")
    return PriceTree(leaves)


def compute_price_id(report_id: bytes, leaf: bytes) -> bytes:
    """Return the 32-byte id of a price: keccak256(report id ‖ leaf)."""
    return keccak256(report_id + leaf)


class Signature(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """A member's signature over a report id. `member` is an index into the epoch's roster.

    The index is only a claim. Validation recovers the signer's address and compares it with the
    roster.
    """

    member: MemberIndex
    signature: Bytes65


class Vote(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """A member's signature for a report. The report's prices are sent in the proposal."""

    report: Report
    signature: Signature


class SignedReport(
    msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, cache_hash=True
):
    """A report with its prices and the signatures known to the sender, at most one per member.

    While the round is open it also carries the observations that the prices were derived from,
    ordered by member. This type is used for proposals (signed only by the proposer), for responses
    to peers and for journal records.
    """

    report: Report
    prices: PackedPrices
    signatures: Annotated[tuple[Signature, ...], Meta(min_length=1, max_length=256)]
    observations: Annotated[tuple[Observation, ...], Meta(max_length=256)] = ()


class SourcePrice(msgspec.Struct, frozen=True, gc=False):
    """The median price of a pair from this node's sources, or 0 with the cause of the failure.

    `spread_bp` is the range between the lowest and highest live source in basis points. `sources`
    names the sources that were used. `reason` is a metric label and `detail` a human-readable
    explanation.
    """

    pair: str
    price: int
    spread_bp: int = 0
    sources: tuple[str, ...] = ()
    reason: str = ""
    detail: str = ""


class StoredRow(msgspec.Struct, frozen=True):
    """A database row to write: one price, its proof and unsigned metadata from the writer.

    `id` is the price id, and `proof` is the Merkle path from the price's leaf to `report.prices`.
    `signatures` holds (address, signature) pairs over the report id, sorted by address.
    `first_signer` is the signer with the earliest leader slot.

    Three fields are not signed. `observed` holds each member's (address, price) for this pair, or
    None if the observations are no longer known. `last_signed_ms` is the wall time at which the
    writer saw the last new signer. `writer` is the writer's address.
    """

    id: bytes
    report: Report
    pair: str
    price: int
    proof: tuple[bytes, ...]
    signatures: tuple[tuple[bytes, bytes], ...]
    first_signer: bytes
    observed: tuple[tuple[bytes, int], ...] | None
    last_signed_ms: int
    writer: bytes


Key = tuple[int, bytes]
"""The (round, id) key by which rows and reports are sorted and paginated."""


class ClaimedRow(Struct, frozen=True):
    """An unverified row of the `prices` table, exactly as it was read.

    `price` is decimal text and `signatures` is the JSON text of `sign_data`. `prices` (the report's
    Merkle root) and the hashes in `proof` are 0x-prefixed hex. None represents SQL NULL.
    """

    id: str
    price: str | None
    first_signer: str | None
    signatures: str | None
    pair: str | None
    round: int | None
    epoch: str | None
    prices: str | None
    proof: tuple[str, ...] | None


class RowRange(Struct, frozen=True):
    """A query for the newest `limit` rows with `after` < key <= `until`, newest first.

    If `until` is None, the range extends to the end of the table. Keys use the row's `round`
    column, which may have been tampered with.
    """

    after: Key
    until: Key | None
    limit: int


class FoundRow(Struct, frozen=True):
    """A row read by the audit.

    `version` is the database's identifier for this version of the row. It prevents a correction
    from affecting a row that has changed since it was read.
    """

    id: bytes
    claim: ClaimedRow
    version: str


class PackedRange(Struct, frozen=True):
    """A query for the newest `limit` packed rows from round `first` to `until`, newest first.

    Packed rows are ordered by round, Merkle root and epoch, and `until` is included.
    """

    first: int
    until: Report
    limit: int


class FoundPacked(Struct, frozen=True):
    """An unverified packed row read by the audit. See `packed.PackedReport` and `FoundRow`."""

    report: Report
    signatures: bytes
    width: int
    prices: bytes
    version: str


class DigestQuery(Struct, frozen=True):
    """A query for the reports in the rounds `first` to `last`, newest first.

    The database digests at most `rows_max` rows and returns at most `reports_max` reports from each
    tier. It truncates a `sign_data` that is too long for `signers_max` signatures. If `rounds` is
    not empty, only those rounds are read. `with_prices` asks for the prices of each digest, and for
    no packed rows.
    """

    first: int
    last: int
    rows_max: int
    reports_max: int
    signers_max: int
    rounds: tuple[int, ...] = ()
    with_prices: bool = False


class ReportDigest(Struct, frozen=True):
    """An unverified summary of the rows that claim the same round, epoch and Merkle root.

    `digest` is defined in `row_digest`. `quorums` holds the distinct (`first_signer`, `sign_data`)
    values, up to one more than `limits.AUDIT_QUORUMS_MAX`. `prices` holds each row's pair and
    decimal price, if they were requested.
    """

    round: int
    epoch: str
    root: str
    rows: int
    digest: bytes
    quorums: tuple[tuple[str, str], ...]
    prices: tuple[tuple[str, str], ...] = ()


class Correction(Struct, frozen=True):
    """An instruction to quarantine an invalid row, provided that it still has this `version`.

    `replacement` is the correct row, or None if this node has none. It is inserted in the same
    transaction, even if the invalid row is already gone. `reason` is a short label, and `by` is the
    address of the correcting member. For a packed row, `packed_round` is its round and `id` is the
    report id that it claims.
    """

    id: bytes
    version: str
    reason: str
    replacement: StoredRow | None
    by: bytes
    packed_round: int | None = None


class Action(Enum):
    """How to handle an incoming message."""

    ACCEPT = "accept"
    IGNORE = "ignore"
    REJECT = "reject"


class Verdict(NamedTuple):
    """The result of validating a message: an action and a reason label."""

    action: Action
    reason: str


#: The only accepting verdict, so callers may compare it by identity.
ACCEPT: Final = Verdict(Action.ACCEPT, "")


class ProvenRecord(Struct, frozen=True):
    """A proven report. It is written again if it has more signatures when it settles.

    `signed` includes the observations, if known, because they are stored in the report's rows.
    """

    id: bytes
    signed: SignedReport
    last_signed_ms: int
