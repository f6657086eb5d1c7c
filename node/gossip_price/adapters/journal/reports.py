"""The rows of proven reports: how they are written, and checked whenever they are read.

Fault model: any bit of a row may change on disk. Verifying a report's root and signatures costs far
more than reading it, so a row carries checksums of what was written. A row that matches them is
intact. A checksum never condemns a row, because it may be absent, outdated or itself damaged: the
report is then verified like one from a peer, and only that can delete it.
"""

from __future__ import annotations

import logging
import sqlite3
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from itertools import islice
from typing import Final, NamedTuple
from zlib import crc32

import msgspec
from msgspec.structs import replace

from gossip_price.adapters.journal.file import JournalFile
from gossip_price.core.events import ReportDropped
from gossip_price.core.validation import check_form, check_observation, check_signature
from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.network.protocols import PROTOCOLS_KNOWN
from gossip_price.ports import JournalError
from gossip_price.proofs.types import ACCEPT, Observation, ProvenRecord, SignedReport

log = logging.getLogger(__name__)

#: A flipped bit can also change the type of a value.
_SELECT: Final = (
    "SELECT rowid, CAST(ifnull(id, '') AS BLOB), CAST(ifnull(round, 0) AS INTEGER), stored IS 1,"
    " CAST(ifnull(last_signed_ms, 0) AS INTEGER), CAST(ifnull(signed, '') AS BLOB),"
    " CAST(observations AS BLOB), CAST(signed_crc AS INTEGER), CAST(observations_crc AS INTEGER)"
    " FROM proven"
)
_SIGNED: Final = msgspec.msgpack.Decoder(SignedReport)
_OBSERVATIONS: Final = msgspec.msgpack.Decoder(tuple[Observation, ...])
_DECODE_ERRORS: Final = (msgspec.MsgspecError, ValueError, RecursionError)
#: The times that the database and the API can represent, up to the year 9999.
_TIMES_MS: Final = range(253_402_300_800_000)


class Found(NamedTuple):
    """A report that was read.

    Unless `is_checked`, this node lacks or does not support its epoch, and cannot use the report.
    """

    record: ProvenRecord
    is_stored: bool
    is_checked: bool = True


class _Content(NamedTuple):
    """The columns that change when a report is written again."""

    last_signed_ms: int
    signed: bytes
    observations: bytes | None
    signed_crc: int
    observations_crc: int | None


class _Row(NamedTuple):
    rowid: int
    id: bytes
    round: int
    is_stored: bool
    last_signed_ms: int
    signed: bytes
    observations: bytes | None


class _DamageError(Exception):
    """A row does not hold a proven report. The message is the reason's label."""


def put_proven(connection: sqlite3.Connection, record: ProvenRecord) -> None:
    """Insert a report or add to its signatures, inside the caller's transaction."""
    connection.execute(
        "INSERT INTO proven"
        " (id, round, last_signed_ms, signed, observations, signed_crc, observations_crc)"
        " VALUES (?, ?, ?, ?, ?, ?, ?)"
        " ON CONFLICT (id) DO UPDATE SET"
        " last_signed_ms = excluded.last_signed_ms, signed = excluded.signed, observations ="
        " CASE WHEN stored = 0 THEN coalesce(excluded.observations, observations) END,"
        " signed_crc = excluded.signed_crc,"
        " observations_crc = coalesce(excluded.observations_crc, observations_crc)"
        # For the same report, a longer encoding means more signatures. This condition stops a
        # replayed older proof from removing any.
        " WHERE length(excluded.signed) >= length(signed)",
        (record.id, record.signed.report.round, *_encode(record)),
    )


class ReportReader:
    """Reads the reports in `file`, and drops the damaged ones. Methods raise JournalError."""

    def __init__(self, file: JournalFile, chain: EpochChain) -> None:
        self._file = file
        self.chain = chain
        #: The drops that precede `watch_drops`.
        self._unreported: list[ReportDropped] = []
        self._on_dropped: Callable[[ReportDropped], None] = self._unreported.append
        #: The rows whose damage was reported, but which could not be deleted or rewritten yet.
        self._unrepaired: set[int] = set()

    def watch_drops(self, on_dropped: Callable[[ReportDropped], None]) -> None:
        """Call `on_dropped` for each report that was dropped so far, and for each later one."""
        self._on_dropped = on_dropped
        while self._unreported:
            on_dropped(self._unreported.pop())

    def read(self, clauses: str, values: Sequence[object], limit: int | None = None) -> list[Found]:
        """Return up to `limit` reports of `select`. Damaged ones do not count towards the limit."""
        with self.select(clauses, values) as found:
            return list(islice(found, limit))

    @contextmanager
    def select(self, clauses: str, values: Sequence[object]) -> Iterator[Iterator[Found]]:
        """Iterate over the reports that the SQL `clauses` select, in a transaction of its own."""
        repairs: list[tuple[int, ProvenRecord | None]] = []
        with (
            self._file.transaction(synced=False) as connection,
            closing(connection.execute(f"{_SELECT} {clauses}", values)) as cursor,
        ):
            yield self._check_rows(cursor, repairs)
        if repairs:
            # On a full disk the rows stay as they are, and the next read verifies them again.
            with suppress(JournalError):
                self._repair(repairs)

    def _check_rows(
        self, cursor: sqlite3.Cursor, repairs: list[tuple[int, ProvenRecord | None]]
    ) -> Iterator[Found]:
        """Yield the usable reports, and add the new content of each verified row to `repairs`."""
        for rowid, id_, round_, is_stored, ms, raw, observed, signed_crc, observed_crc in cursor:
            is_intact = signed_crc == _compute_signed_crc(id_, round_, ms, raw) and (
                observed is None or observed_crc == crc32(observed)
            )
            if is_intact:
                signed = _SIGNED.decode(raw)
                if observed is not None:
                    signed = replace(signed, observations=_OBSERVATIONS.decode(observed))
                yield Found(ProvenRecord(id_, signed, ms), bool(is_stored))
                continue
            row = _Row(rowid, id_, round_, bool(is_stored), ms, raw, observed)
            try:
                found = self._verify(row)
            except _DamageError as error:
                self._report_drop(row, str(error))
                repairs.append((rowid, None))
                continue
            if found.is_checked:
                repairs.append((rowid, found.record))
            yield found

    def _verify(self, row: _Row) -> Found:
        """Return a row's report without its invalid signatures and observations.

        Raises _DamageError if that leaves no proven report.
        """
        try:
            signed = _SIGNED.decode(row.signed)
        except _DECODE_ERRORS as error:
            raise _DamageError("malformed") from error
        report = signed.report
        last_signed_ms = row.last_signed_ms
        if last_signed_ms not in _TIMES_MS:
            last_signed_ms = row.round * 1000
        # The id covers the epoch's hash, so damage cannot pass for an unknown epoch.
        if (report.round, report.compute_id(self.chain.separator)) != (row.round, row.id):
            raise _DamageError("wrong_id")
        document = self.chain.find(report.epoch)
        if document is None or document.protocol not in PROTOCOLS_KNOWN:
            record = ProvenRecord(row.id, signed, last_signed_ms)
            return Found(record, row.is_stored, is_checked=False)

        signatures = tuple(
            one
            for one in signed.signatures
            if one.member < len(document.members)
            and check_signature(row.id, one, document) is ACCEPT
        )
        if len(signatures) < document.minimum_signers:
            raise _DamageError("bad_signature")
        observations = _read_observations(row.observations, document)
        verified = SignedReport(report, signed.prices, signatures, observations or ())
        verdict = check_form(verified, document)
        if verdict is not ACCEPT:
            raise _DamageError(verdict.reason)
        if signatures != signed.signatures:
            self._log(row, "bad_signature", "the report is kept with its other signatures")
        elif observations is None:
            self._log(row, "bad_observation", "the report is kept without its observations")
        return Found(ProvenRecord(row.id, verified, last_signed_ms), row.is_stored)

    def _report_drop(self, row: _Row, reason: str) -> None:
        if row.rowid not in self._unrepaired:
            self._on_dropped(ReportDropped(row.round, row.id, row.is_stored))
        self._log(row, reason, "the report is dropped, and fetched again if a member has it")

    def _log(self, row: _Row, reason: str, outcome: str) -> None:
        if row.rowid not in self._unrepaired:
            self._unrepaired.add(row.rowid)
            detail = f"{outcome}; check the disk that holds the journal"
            fields = {"round": row.round, "id": f"0x{row.id[:32].hex()}", "reason": reason}
            log.error("report_damaged", extra={**fields, "detail": detail})

    def _repair(self, repairs: Sequence[tuple[int, ProvenRecord | None]]) -> None:
        """Delete the rows without a record, and rewrite the others with new checksums."""
        with self._file.transaction(synced=False) as connection:
            for rowid, record in repairs:
                if record is None:
                    connection.execute("DELETE FROM proven WHERE rowid = ?", (rowid,))
                else:
                    connection.execute(
                        "UPDATE proven SET last_signed_ms = ?, signed = ?, observations = ?,"
                        " signed_crc = ?, observations_crc = ? WHERE rowid = ?",
                        (*_encode(record), rowid),
                    )
        self._unrepaired.difference_update(rowid for rowid, _ in repairs)


def _read_observations(raw: bytes | None, document: Document) -> tuple[Observation, ...] | None:
    """Return a row's observations, or None if any is damaged."""
    if raw is None:
        return ()
    try:
        observations = _OBSERVATIONS.decode(raw)
    except _DECODE_ERRORS:
        return None
    is_valid = all(check_observation(one, document) is ACCEPT for one in observations)
    return observations if is_valid else None


def _encode(record: ProvenRecord) -> _Content:
    signed = record.signed
    raw = msgspec.msgpack.encode(replace(signed, observations=()))
    observed = msgspec.msgpack.encode(signed.observations) if signed.observations else None
    return _Content(
        last_signed_ms=record.last_signed_ms,
        signed=raw,
        observations=observed,
        signed_crc=_compute_signed_crc(record.id, signed.report.round, record.last_signed_ms, raw),
        observations_crc=None if observed is None else crc32(observed),
    )


def _compute_signed_crc(id_: bytes, round_: int, last_signed_ms: int, signed: bytes) -> int:
    return crc32(signed, crc32(b"%d %d %b" % (round_, last_signed_ms, id_)))
