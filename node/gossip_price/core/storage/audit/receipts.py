"""The receipt check, which looks for the queued reports that may be stored already (STORE-6)."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec.structs import replace

from gossip_price.core import events as ev
from gossip_price.core.limits import AUDIT_PAUSE_MS, AUDIT_READ_MS
from gossip_price.core.storage.audit.inspection import AuditContext, Inspection, Step, Steps
from gossip_price.core.storage.audit.pages import compute_page_reports, find_cut, make_digest_query
from gossip_price.core.storage.write_queue import Settled


def check_receipts(context: AuditContext) -> Steps[None]:
    """Confirm or requeue each report that awaits a check, one page at a time.

    A failure ends the check, because the next one starts within a minute.
    """
    ids = list(context.queue.receipted)
    size = compute_page_reports(context.chain)
    for start in range(0, len(ids), size):
        if start:
            yield Step(None, AUDIT_PAUSE_MS)
        found = map(context.queue.find_receipted, ids[start : start + size])
        known = [settled for settled in found if settled is not None]
        inspection = Inspection(context, is_scan=False)
        if known:
            yield from _check_page(inspection, known)
        if not inspection.is_complete:
            return


def _check_page(inspection: Inspection, known: Sequence[Settled]) -> Steps[None]:
    context = inspection.context
    queue = inspection.context.queue
    rounds = tuple(sorted({one.record.signed.report.round for one in known}))
    query = make_digest_query(context.chain, rounds[0], rounds[-1], len(known))
    effect = ev.ReadDigests(0, replace(query, rounds=rounds), AUDIT_READ_MS)
    page = yield from inspection.read(effect, ev.DigestsRead)
    if page is None:
        return
    result = inspection.compare(known, page)
    context.found += [one.record.id for one in result.confirmed]
    if find_cut(query, page) is None:
        for settled in result.absent:
            # Nobody has claimed to have written a refilled report, so it is not a finding.
            if queue.is_unstored(settled.record.id):
                queue.add_missing(settled, context.now)
    writers = {one.record.id: queue.get_receipt_writer(one.record.id) for one in result.unconfirmed}
    valid = yield from inspection.look_up(result.unconfirmed)
    context.found += [one.record.id for one in valid]
    if inspection.missing or inspection.invalid:
        false = [writer for id_, writer in writers.items() if writer and queue.is_waiting(id_)]
        inspection.report_result("receipts", false[0] if false else b"")
