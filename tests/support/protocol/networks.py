"""Sample networks for tests: epoch documents together with the members' private keys.

The builders are deterministic, so the same arguments give the same keys, hashes and ids.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from gossip_price import crypto
from gossip_price.network.document import (
    ZERO_HASH,
    Document,
    Member,
    compute_fallback_delay,
    compute_faulty_default,
    compute_minimum_signers,
)
from gossip_price.network.keys import compute_peer_id, format_address
from gossip_price.network.protocols import PROTOCOL_VERSION
from gossip_price.proofs.proof import make_rows
from gossip_price.proofs.types import (
    Observation,
    ProvenRecord,
    Report,
    Signature,
    SignedReport,
    StoredRow,
    Vote,
    make_price_tree,
    pack_prices,
)

#: A midnight (UTC) in 2027, and therefore a multiple of every interval that divides a day.
START: Final = 20_834 * 86_400
PAIR: Final = "ETH-USD"
#: 2,500 dollars in units of 10^-18.
PRICE: Final = 2_500 * 10**18


@dataclass(frozen=True)
class SampleNetwork:
    """An epoch document and its members' private keys, in member order."""

    document: Document
    signing_secrets: tuple[bytes, ...] = field(repr=False)
    identity_secrets: tuple[bytes, ...] = field(repr=False)

    def round(self, index: int) -> int:
        """Return the start time, in Unix seconds, of round `index` of this epoch."""
        return self.document.start + index * self.document.interval

    def observation(
        self, member: int, index: int = 0, price: int = PRICE, *, prices: tuple[int, ...] = ()
    ) -> Observation:
        """Return `member`'s signed observation of round `index`.

        It contains `prices` if given, and otherwise `price` for every pair.
        """
        document = self.document
        packed = pack_prices(prices or (price,) * len(document.pairs))
        unsigned = Observation(document.hash, self.round(index), member, packed, bytes(65))
        digest = unsigned.compute_digest(document.separator)
        signature = crypto.sign(self.signing_secrets[member], digest)
        return Observation(document.hash, self.round(index), member, packed, signature)

    def report(self, index: int = 0, price: int = PRICE, *, prices: tuple[int, ...] = ()) -> Report:
        """Return the report of round `index`, with `prices` or else `price` for every pair."""
        document = self.document
        packed = pack_prices(prices or (price,) * len(document.pairs))
        return Report(
            document.hash, self.round(index), make_price_tree(document.pairs, packed).root
        )

    def compute_id(self, report: Report) -> bytes:
        """Return the report's id in this network."""
        return report.compute_id(self.document.separator)

    def sign(self, report: Report, member: int) -> Signature:
        """Return member `member`'s signature over the report's id."""
        secret = self.signing_secrets[member]
        return Signature(member, crypto.sign(secret, self.compute_id(report)))

    def vote(self, report: Report, member: int) -> Vote:
        """Return the vote of `member` for the report."""
        return Vote(report, self.sign(report, member))

    def signed(
        self,
        index: int = 0,
        price: int = PRICE,
        members: tuple[int, ...] | None = None,
        *,
        prices: tuple[int, ...] = (),
        observers: tuple[int, ...] | None = None,
    ) -> SignedReport:
        """Return the report of a round, signed by `members` (default: a minimal quorum).

        It includes an observation of exactly these prices from each of `observers` (default: all
        members).
        """
        count = len(self.signing_secrets)
        members = tuple(range(self.document.minimum_signers)) if members is None else members
        observers = tuple(range(count)) if observers is None else observers
        report = self.report(index, price, prices=prices)
        return SignedReport(
            report,
            pack_prices(prices or (price,) * len(self.document.pairs)),
            tuple(self.sign(report, member) for member in members),
            tuple(self.observation(one, index, price, prices=prices) for one in observers),
        )

    def record(self, signed: SignedReport) -> ProvenRecord:
        """Return the journal record of a proven report, last signed 1.25 s into its round."""
        round_ms = signed.report.round * 1000
        return ProvenRecord(self.compute_id(signed.report), signed, round_ms + 1_250)

    def rows(self, signed: SignedReport, *, writer: int = 0) -> tuple[StoredRow, ...]:
        """Return the database rows of a report, one per price."""
        addresses = self.document.addresses
        return make_rows(self.record(signed), self.document, addresses[writer])

    def many_rows(self, count: int, *, first: int = 0) -> list[StoredRow]:
        """Return the rows of `count` consecutive rounds."""
        return [
            row
            for index in range(first, first + count)
            for row in self.rows(self.signed(index, PRICE + index))
        ]

    def follow(
        self, *, start_index: int, members: int | None = None, seed: str = "", pairs=()
    ) -> SampleNetwork:
        """Return the next epoch, which starts at round `start_index` of this one."""
        size = len(self.signing_secrets) if members is None else members
        return make_network(
            size,
            interval=self.document.interval,
            settle=self.document.settle,
            pairs=pairs or self.document.pairs,
            network_id=self.document.network_id,
            epoch=self.document.epoch + 1,
            previous="0x" + self.document.hash.hex(),
            start=self.round(start_index),
            seed=seed,
        )


def make_network(
    members: int = 4,
    *,
    interval: int = 15,
    minimum_signers: int | None = None,
    faulty: int | None = None,
    fallback_delay: int | None = None,
    skew: int = 5,
    settle: int = 30,
    settle_cap: int | None = None,
    max_deviation: int = 100,
    pairs: tuple[str, ...] = (PAIR,),
    network_id: str | None = None,
    epoch: int = 1,
    previous: str = ZERO_HASH,
    start: int = START,
    seed: str = "",
) -> SampleNetwork:
    """Create a network of `members` members, with keys derived from `seed`.

    `minimum_signers`, `faulty` and `fallback_delay` default to the values that the product derives.
    """
    keys = sorted(
        (crypto.get_address(signing), signing, _make_secret(seed, "identity", number))
        for number in range(members)
        for signing in [_make_secret(seed, "signing", number)]
    )
    faulty = compute_faulty_default(members) if faulty is None else faulty
    if minimum_signers is None:
        minimum_signers = min(members, compute_minimum_signers(members, faulty))
    document = Document(
        protocol=PROTOCOL_VERSION,
        network_id=network_id or "0x" + crypto.keccak256(f"network {seed}".encode()).hex(),
        epoch=epoch,
        previous=previous,
        start=start,
        interval=interval,
        minimum_signers=minimum_signers,
        faulty=faulty,
        fallback_delay=fallback_delay or compute_fallback_delay(interval),
        skew=skew,
        settle=settle,
        settle_cap=3 * settle if settle_cap is None else settle_cap,
        max_deviation=max_deviation,
        pairs=tuple(sorted(pairs)),
        members=tuple(
            Member(format_address(address), compute_peer_id(identity))
            for address, _, identity in keys
        ),
    )
    return SampleNetwork(
        document,
        tuple(signing for _, signing, _ in keys),
        tuple(identity for _, _, identity in keys),
    )


def _make_secret(seed: str, use: str, number: int) -> bytes:
    return crypto.keccak256(f"gossip-price test key {seed} {use} {number}".encode())
