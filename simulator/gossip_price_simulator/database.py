"""An in-memory price table with ON CONFLICT DO NOTHING semantics.

It supports the node's statements (insert, read, correct), compaction into packed rows, direct
changes by an attacker with database access, and backups.
"""

from __future__ import annotations

import json
from bisect import bisect_left, bisect_right, insort
from collections.abc import Sequence
from decimal import Decimal
from hashlib import sha256
from typing import NamedTuple

from gossip_price.core.limits import AUDIT_QUORUMS_MAX
from gossip_price.network.document import Document
from gossip_price.network.keys import format_address
from gossip_price.proofs.types import (
    PRICE_DECIMALS,
    ClaimedRow,
    Correction,
    DigestQuery,
    FoundPacked,
    FoundRow,
    Key,
    PackedRange,
    Report,
    ReportDigest,
    RowRange,
    StoredRow,
)


class Packed(NamedTuple):
    """A packed row and the rows that it replaced, which are empty if it was tampered with."""

    found: FoundPacked
    rows: tuple[StoredRow, ...]


class _State(NamedTuple):
    """A backup's contents: the rows that nodes wrote and the rows that were tampered with."""

    rows: dict[bytes, StoredRow]
    false: dict[bytes, ClaimedRow]
    packed: dict[bytes, Packed]


class Table:
    """Price rows by ID.

    An ID is in `rows` if its row is as a node inserted it, or in `false` if an attacker inserted or
    changed the row. `packed` holds the packed rows by report ID. Faults set `up` and `poison`
    (the IDs that a constraint rejects).
    """

    def __init__(self) -> None:
        self.rows: dict[bytes, StoredRow] = {}
        self.false: dict[bytes, ClaimedRow] = {}
        self.packed: dict[bytes, Packed] = {}
        #: Handover signatures by epoch hash, as (address, signature) of each signer.
        self.handovers: dict[bytes, tuple[tuple[bytes, bytes], ...]] = {}
        self.epochs: set[Document] = set()
        self.quarantine: list[tuple[bytes, ClaimedRow | FoundPacked, str]] = []
        self.written_ms: dict[bytes, int] = {}
        self.statements = 0
        self.up = True
        self.poison: set[bytes] = set()
        self._backup = _State({}, {}, {})
        #: Sorted (round, ID) keys of all rows. The audit's range reads use this index.
        self._keys: list[Key] = []
        self._versions: dict[bytes, int] = {}
        self._claims: dict[bytes, ClaimedRow] = {}

    # --- statements from nodes ----------------------------------------------------------------

    def insert(self, rows: Sequence[StoredRow], wall_ms: int) -> tuple[bytes, ...] | None:
        """Insert the new rows and return their IDs, or None if the batch is rejected."""
        self.statements += 1
        return self._insert(rows, wall_ms)

    def read(self, wanted: RowRange | Sequence[bytes]) -> tuple[FoundRow, ...]:
        """Return the rows in a key range, newest first, or the rows with the given IDs."""
        if not isinstance(wanted, RowRange):
            return tuple(self._find(id_) for id_ in wanted if id_ in self)
        start = bisect_right(self._keys, wanted.after)
        end = len(self._keys)
        if wanted.until is not None:
            end = bisect_right(self._keys, wanted.until)
        keys = self._keys[max(start, end - wanted.limit) : end]
        return tuple(self._find(id_) for _, id_ in reversed(keys))

    def read_digests(self, query: DigestQuery) -> tuple[ReportDigest, ...]:
        """Return the digests of the rows in a range of rounds, newest first."""
        start, end = (bisect_left(self._keys, (one, b"")) for one in (query.first, query.last + 1))
        keys = self._keys[start:end]
        if query.rounds:
            keys = [key for key in keys if key[0] in query.rounds]
        groups: dict[tuple[int, str, str], list[ClaimedRow]] = {}
        for round_, id_ in reversed(keys[-query.rows_max :]):
            claim = self._find(id_).claim
            groups.setdefault((round_, claim.epoch or "", claim.prices or ""), []).append(claim)
        chosen = list(groups.items())[: query.reports_max]
        return tuple(_digest(key, claims, with_prices=query.with_prices) for key, claims in chosen)

    def read_packed(
        self, wanted: DigestQuery | PackedRange | Sequence[Report]
    ) -> tuple[FoundPacked, ...]:
        """Return the packed rows of a range, newest first, or those of the given reports."""
        found = [one.found for one in self.packed.values()]
        found.sort(key=lambda one: _get_order(one.report), reverse=True)
        if isinstance(wanted, DigestQuery):
            rounds = wanted.rounds or range(wanted.first, wanted.last + 1)
            found = [one for one in found if one.report.round in rounds]
            return () if wanted.with_prices else tuple(found[: wanted.reports_max])
        if isinstance(wanted, PackedRange):
            low, high = (wanted.first, b"", b""), _get_order(wanted.until)
            found = [one for one in found if low <= _get_order(one.report) <= high]
            return tuple(found[: wanted.limit])
        return tuple(one for one in found if one.report in wanted)

    def correct(
        self, corrections: Sequence[Correction], wall_ms: int
    ) -> tuple[tuple[bytes, ...], tuple[bytes, ...]] | None:
        """Quarantine invalid rows and insert their replacements in one transaction.

        Return the quarantined IDs and the inserted IDs, or None if the transaction is rejected.
        """
        truths = [one.replacement for one in corrections if one.replacement is not None]
        if any(replacement.id in self.poison for replacement in truths):
            return None
        moved = []
        for one in corrections:
            if one.packed_round is not None:
                if one.id in self.packed and self.packed[one.id].found.version == one.version:
                    self.quarantine.append((one.id, self.packed.pop(one.id).found, one.reason))
                    moved.append(one.id)
            elif one.id in self and one.version == self._get_version(one.id):
                self.quarantine.append((one.id, self._find(one.id).claim, one.reason))
                self.remove(one.id)
                moved.append(one.id)
        return tuple(moved), self._insert(truths, wall_ms) or ()

    def _insert(self, rows: Sequence[StoredRow], wall_ms: int) -> tuple[bytes, ...] | None:
        if any(row.id in self.poison for row in rows):
            return None
        # A trigger skips the rows of a packed report, whether or not the packed row is valid.
        packed = {one.found.report for one in self.packed.values()}
        new = [row for row in rows if row.id not in self and row.report not in packed]
        for row in new:
            self.rows[row.id] = row
            self.written_ms[row.id] = wall_ms
            insort(self._keys, (row.report.round, row.id))
        return tuple(row.id for row in new)

    # --- direct changes by an attacker --------------------------------------------------------

    def __contains__(self, id_: bytes) -> bool:
        return id_ in self.rows or id_ in self.false

    def put_false(self, id_: bytes, claim: ClaimedRow) -> None:
        """Store an invalid row under the ID, replacing any existing row."""
        if id_ in self:
            self.remove(id_)
        self.false[id_] = claim
        insort(self._keys, (claim.round or 0, id_))

    def remove(self, id_: bytes) -> None:
        """Delete the row."""
        claim = self._find(id_).claim
        self._keys.remove((claim.round or 0, id_))
        self.rows.pop(id_, None)
        self.false.pop(id_, None)
        self._claims.pop(id_, None)
        self._versions[id_] = self._versions.get(id_, 0) + 1

    def list_valid(self) -> list[StoredRow]:
        """Return the untampered rows of both tiers, sorted by ID."""
        packed = [row for one in self.packed.values() for row in one.rows]
        return sorted([*self.rows.values(), *packed], key=lambda row: row.id)

    # --- backups ------------------------------------------------------------------------------

    def back_up(self) -> None:
        """Save the current rows as the backup."""
        self._backup = _State(dict(self.rows), dict(self.false), dict(self.packed))

    def back_up_nothing(self) -> None:
        """Empty the backup, so that the next restore simulates a switch to a new database."""
        self._backup = _State({}, {}, {})

    def restore(self) -> None:
        """Replace the table's rows with the backup."""
        self.rows = dict(self._backup.rows)
        self.false = dict(self._backup.false)
        self.packed = dict(self._backup.packed)
        self._claims.clear()
        self._keys = sorted(
            [(row.report.round, id_) for id_, row in self.rows.items()]
            + [(claim.round or 0, id_) for id_, claim in self.false.items()]
        )

    def _get_version(self, id_: bytes) -> str:
        return str(self._versions.get(id_, 0))

    def _find(self, id_: bytes) -> FoundRow:
        claim = self.false.get(id_) or self._claims.get(id_)
        if claim is None:
            claim = self._claims[id_] = make_claim(self.rows[id_])
        return FoundRow(id_, claim, self._get_version(id_))


def _get_order(report: Report) -> tuple[int, bytes, bytes]:
    return report.round, report.prices, report.epoch


def _digest(
    key: tuple[int, str, str], claims: Sequence[ClaimedRow], *, with_prices: bool
) -> ReportDigest:
    """Summarise rows from their column values, as the database does."""
    hashes = []
    for claim in claims:
        price = claim.price or ""
        price = price.rstrip("0").rstrip(".") if "." in price else price
        bounds = f"[1:{len(claim.proof)}]" if claim.proof else ""
        proof = "" if claim.proof is None else "{" + ",".join(claim.proof) + "}"
        line = f"{claim.id} {claim.pair or ''} {price} {bounds}{proof}"
        hashes.append(sha256(line.encode()).digest())
    quorums = sorted({(one.first_signer or "", one.signatures or "") for one in claims})
    return ReportDigest(
        *key,
        len(claims),
        sha256(b"".join(sorted(hashes))).digest(),
        tuple(quorums[: AUDIT_QUORUMS_MAX + 1]),
        tuple((one.pair or "", one.price or "") for one in claims if with_prices),
    )


def make_claim(row: StoredRow) -> ClaimedRow:
    """Return a row's column values as a database read would return them."""
    report = row.report
    return ClaimedRow(
        id="0x" + row.id.hex(),
        price=f"{Decimal(row.price).scaleb(-PRICE_DECIMALS):f}",
        first_signer=format_address(row.first_signer),
        signatures=json.dumps(
            [
                {"signer": format_address(signer), "signature": "0x" + signature.hex()}
                for signer, signature in row.signatures
            ]
        ),
        pair=row.pair,
        round=report.round,
        epoch="0x" + report.epoch.hex(),
        prices="0x" + report.prices.hex(),
        proof=tuple("0x" + beside.hex() for beside in row.proof),
    )
