"""The search of the database for rounds that the clock has yet to reach (VOTE-12, AUDIT-7).

Such rounds exist only if a clock is or was wrong. The search only reads, and `proven_rounds`
takes its results. Voting never waits for it.
"""

from __future__ import annotations

from contextlib import suppress

from gossip_price.core import events as ev
from gossip_price.core.limits import AUDIT_LEAD_S, AUDIT_READ_MS
from gossip_price.core.storage.audit.inspection import (
    AbandonedError,
    AuditContext,
    Inspection,
    Step,
    Steps,
)
from gossip_price.core.storage.audit.pages import compute_page_reports, find_cut, make_digest_query
from gossip_price.proofs.types import ROUND_MAX


def read_ahead(context: AuditContext) -> Steps[None]:
    """Read the next rounds and the newest ones, then any in between just before their time."""
    inspection = Inspection(context)
    with suppress(AbandonedError):  # The hourly scan also reads all future rounds.
        first = yield from _read_next(inspection, 0)
        unread = yield from _read(inspection, 0, ROUND_MAX)
        while unread is not None and first <= unread:
            yield Step(None, max(0, (first - AUDIT_LEAD_S) * 1000 - context.now.wall_ms))
            first = yield from _read_next(inspection, first)


def _read_next(inspection: Inspection, first: int) -> Steps[int]:
    """Read one page of rounds from `first` or the current round on, and return its end."""
    chain = inspection.context.chain
    wall_s = inspection.context.now.wall_ms // 1000
    document = chain.get_current(wall_s)
    first = max(first, document.get_round(wall_s))
    interval = min(one.interval for one in chain.documents if one.epoch >= document.epoch)
    end = first + compute_page_reports(chain) * interval
    yield from _read(inspection, first, end - 1)
    return end


def _read(inspection: Inspection, first: int, last: int) -> Steps[int | None]:
    """Read the newest page of a range, and return the newest round that it may have left out."""
    chain = inspection.context.chain
    query = make_digest_query(chain, first, last, compute_page_reports(chain))
    while True:
        effect = ev.ReadDigests(0, query, AUDIT_READ_MS)
        if (page := (yield from inspection.try_read(effect, ev.DigestsRead))) is not None:
            return find_cut(query, page)
