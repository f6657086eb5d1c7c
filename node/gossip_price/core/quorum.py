"""The signatures collected for one report, and the conditions for proving and settling it.

Signatures form a grow-only set keyed by member, so reordered or duplicated messages do not change
the result and lost signatures can be merged later.
"""

from __future__ import annotations

from gossip_price.network.document import Document
from gossip_price.proofs.leaders import order_leaders, rank_members
from gossip_price.proofs.types import (
    Now,
    Observation,
    ProvenRecord,
    Report,
    Signature,
    SignedReport,
)


def read_signers(signed: SignedReport) -> int:
    """Return a bitmap of a report's claimed signers, where bit i is member i."""
    bits = 0
    for signature in signed.signatures:
        bits |= 1 << signature.member
    return bits


def estimate_bytes(report: SignedReport | Tally) -> int:
    """Estimate the memory that a report uses, including its signatures and observations."""
    prices = len(report.prices)
    seen = len(report.observations) * (320 + prices)
    return 1_024 + prices + len(report.signatures) * 200 + seen


class Tally:
    """The verified signatures for one report, at most one per member of its epoch.

    Callers must verify signatures first (`validation.check_signature`). Votes may arrive before the
    proposal. Until it arrives, `prices` is empty and the report cannot be stored or served.
    `last_signer_ms` and `proven_ms` are monotonic times of this process.
    """

    __slots__ = (
        "document",
        "first_rank",
        "id",
        "is_caught_up",
        "is_settled",
        "last_signed_wall_ms",
        "last_signer_ms",
        "observations",
        "prices",
        "proven_after_ms",
        "proven_ms",
        "report",
        "signatures",
        "signer_bits",
    )

    def __init__(self, id_: bytes, report: Report, document: Document) -> None:
        self.id = id_
        self.report = report
        self.document = document
        #: Packed prices in the order of the epoch's pairs.
        self.prices = b""
        #: The observations behind the prices. Empty for a report obtained by catch-up.
        self.observations: tuple[Observation, ...] = ()
        self.signatures: dict[int, bytes] = {}
        #: Bitmap of the keys of `signatures`, where bit i is member i.
        self.signer_bits = 0
        #: The lowest leader rank among the signers.
        self.first_rank = len(document.members)
        self.last_signer_ms = 0
        self.last_signed_wall_ms = 0
        self.proven_ms: int | None = None
        #: Time from round start to quorum; 0 if proven after the round expired or before a restart.
        self.proven_after_ms = 0
        self.is_settled = False
        #: True if catch-up fetched the report for a closed round, so it is probably stored already.
        self.is_caught_up = False

    def learn_prices(self, signed: SignedReport, now: Now) -> None:
        """Set the report's validated prices and observations, unless they are already known."""
        self.prices = self.prices or signed.prices
        self.observations = self.observations or signed.observations
        self._count(now)

    def merge(self, member: int, signature: bytes, now: Now) -> bool:
        """Add a verified signature and return True, or return False if the member has signed."""
        if member in self.signatures:
            return False
        self.signatures[member] = signature
        self.signer_bits |= 1 << member
        rank = rank_members(self.document, self.report.round)[member]
        self.first_rank = min(self.first_rank, rank)
        self.last_signer_ms = now.mono_ms
        self.last_signed_wall_ms = now.wall_ms
        self._count(now)
        return True

    def _count(self, now: Now) -> None:
        is_quorum = len(self.signatures) >= self.document.minimum_signers
        if self.proven_ms is None and is_quorum and self.prices:
            self.proven_ms = now.mono_ms

    @property
    def is_proven(self) -> bool:
        """Whether the prices are known and a quorum of distinct members has signed (SETTLE-1)."""
        return self.proven_ms is not None

    @property
    def has_honest_signer(self) -> bool:
        """Whether more members have signed than can be Byzantine."""
        return len(self.signatures) > self.document.faulty

    @property
    def first_signer(self) -> bytes:
        """The address of the signer with the earliest leader slot, who is usually the proposer."""
        return order_leaders(self.document, self.report.round)[self.first_rank]

    @property
    def is_complete(self) -> bool:
        """Whether every member of the epoch has signed."""
        return len(self.signatures) == len(self.document.members)

    def find_missing(self, bits: int) -> int:
        """Return the members in the bitmap `bits` whose signatures this tally lacks."""
        return bits & ~self.signer_bits & ((1 << len(self.document.members)) - 1)

    @property
    def settles_ms(self) -> int | None:
        """The monotonic time at which the report settles if no more members sign (SETTLE-2).

        This is `settle` seconds after the last new signer, but at most `settle_cap` seconds after
        the report was proven, so late signers cannot keep it open. None until it is proven.
        """
        if self.proven_ms is None:
            return None
        return min(
            self.last_signer_ms + self.document.settle * 1000,
            self.proven_ms + self.document.settle_cap * 1000,
        )

    def to_signed(self) -> SignedReport:
        """Return the report in wire form, with its signatures sorted by member index."""
        signatures = [Signature(member, one) for member, one in sorted(self.signatures.items())]
        return SignedReport(self.report, self.prices, tuple(signatures), self.observations)

    def to_record(self) -> ProvenRecord:
        """Return the journal record for this report, which must be proven."""
        return ProvenRecord(self.id, self.to_signed(), self.last_signed_wall_ms)
