"""The sweep of a range of rounds that holds rows which the journal does not explain (AUDIT-5).

A complete report that this node lacks proves itself by its digest and prices. Rows are read only
where that fails. The packed tier is read last, because compaction may move rows into it meanwhile.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from gossip_price.core import events as ev
from gossip_price.core.limits import AUDIT_READ_MS
from gossip_price.core.storage.audit.inspection import Inspection, Steps
from gossip_price.core.storage.audit.pages import (
    compute_page_reports,
    compute_page_rows,
    find_cut,
    make_digest_query,
)
from gossip_price.core.storage.audit.rules import proves_itself
from gossip_price.proofs.types import Key, PackedRange, Report, RowRange

#: The greatest possible id or hash, so (round, _LAST_ID) is the last key of a round.
_LAST_ID: Final = b"\xff" * 32


class Sweep:
    """The position of a sweep over the rounds `first` to `last`, newest first."""

    def __init__(self, inspection: Inspection, first: int, last: int) -> None:
        self.first = first
        self._inspection = inspection
        #: The newest row and packed row that have not been checked yet.
        self._until: Key = (last, _LAST_ID)
        self._packed_until = Report(_LAST_ID, last, _LAST_ID)
        #: A round that must be read row by row, or None.
        self._doubtful: int | None = None

    def read_page(self) -> Steps[bool]:
        """Check the next page and return whether more remain. Raises AbandonedError."""
        first = max(self.first, self._inspection.context.oldest_round)
        if self._until[0] < first:
            return (yield from self._check_packed(first))
        if self._until[0] == self._doubtful:
            yield from self._check_rows(first)
        else:
            yield from self._check_digests(first)
        return True

    def _check_digests(self, first: int) -> Steps[None]:
        """Move past the reports that prove themselves, up to the first round with other rows."""
        inspection = self._inspection
        context = self._inspection.context
        last = self._until[0]
        query = make_digest_query(context.chain, first, last, compute_page_reports(context.chain))
        effect = ev.ReadDigests(0, replace(query, with_prices=True), AUDIT_READ_MS)
        page = yield from inspection.try_read(effect, ev.DigestsRead)
        if page is None:
            self._doubtful = last
            return
        cut = find_cut(query, page)
        end = first - 1 if cut is None else cut
        if end == last:
            self._doubtful = last
        for digest in page.digests:
            if digest.round <= end:
                break
            if not proves_itself(digest, context.chain, context.protocols):
                self._doubtful = end = digest.round
                break
            inspection.rows += digest.rows
        self._until = min(self._until, (end, _LAST_ID))
        if page.digests:
            inspection.pause()

    def _check_rows(self, first: int) -> Steps[None]:
        """Classify and correct one page of rows, with the journal's rows as replacements."""
        inspection = self._inspection
        chain = self._inspection.context.chain
        limit = compute_page_rows(chain)
        reports = compute_page_reports(chain, limit)
        known, _, first = yield from inspection.recall(first, self._until[0], reports)
        wanted = RowRange((first - 1, _LAST_ID), self._until, limit)
        result = yield from inspection.read(ev.ReadRows(0, wanted, (), AUDIT_READ_MS), ev.RowsRead)
        if result is None:
            self._until = wanted.after
            return
        yield from inspection.check_rows(result.rows, inspection.expect(known))
        inspection.rows += len(result.rows)
        if len(result.rows) < limit:
            self._until = wanted.after
        else:
            oldest = result.rows[-1]
            self._until = _step_back(oldest.claim.round or 0, oldest.id)

    def _check_packed(self, first: int) -> Steps[bool]:
        """Classify and correct one page of packed rows, and return whether more remain."""
        inspection = self._inspection
        limit = compute_page_reports(inspection.context.chain)
        effect = ev.ReadPacked(0, PackedRange(first, self._packed_until, limit), AUDIT_READ_MS)
        result = yield from inspection.read(effect, ev.RowsRead)
        if result is None or not result.packed:
            return False
        yield from inspection.check_packed(result.packed)
        inspection.rows += sum(len(one.prices) // max(1, one.width) for one in result.packed)
        inspection.pause()
        oldest = result.packed[-1].report
        round_, hashes = _step_back(oldest.round, oldest.prices + oldest.epoch)
        self._packed_until = Report(hashes[32:], round_, hashes[:32])
        return len(result.packed) >= limit


def _step_back(round_: int, id_: bytes) -> Key:
    """Return the key just before (round, id), among ids of the same length."""
    number = int.from_bytes(id_, "big")
    if not number:
        return round_ - 1, b"\xff" * len(id_)
    return round_, (number - 1).to_bytes(len(id_), "big")
