"""The sizes of the audit's pages, and how far a page of digests reaches (AUDIT-2)."""

from __future__ import annotations

from gossip_price.core.events import DigestsRead
from gossip_price.core.limits import (
    AUDIT_DIGEST_ROWS_MAX,
    AUDIT_DIGEST_SIGNATURES_MAX,
    AUDIT_ROWS_MAX,
    AUDIT_SIGNATURES_MAX,
)
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.types import DigestQuery


def compute_page_rows(chain: EpochChain) -> int:
    """Return the rows to read per statement, which is lower when each row has many signatures."""
    return max(1, min(AUDIT_ROWS_MAX, AUDIT_SIGNATURES_MAX // _count_members(chain)))


def compute_page_reports(chain: EpochChain, rows_max: int = AUDIT_DIGEST_ROWS_MAX) -> int:
    """Return the number of reports in a page of up to `rows_max` rows, and at least 1."""
    rows = min(rows_max, AUDIT_DIGEST_SIGNATURES_MAX // _count_members(chain))
    return max(1, min(compute_page_rows(chain), rows // _count_pairs(chain)))


def make_digest_query(chain: EpochChain, first: int, last: int, reports: int) -> DigestQuery:
    """Return a query for a range of rounds that is expected to hold up to `reports` reports.

    Each limit is one more than those reports need, so reaching it shows that there is more.
    """
    rows_max = reports * _count_pairs(chain) + 1
    return DigestQuery(first, last, rows_max, reports + 1, _count_members(chain))


def find_cut(query: DigestQuery, page: DigestsRead) -> int | None:
    """Return the newest round that a limit may have cut short, or None if the page is complete."""
    cuts = []
    rows = sum(one.rows for one in page.digests)
    if rows >= query.rows_max or len(page.digests) >= query.reports_max:
        cuts.append(page.digests[-1].round)
    if len(page.packed) >= query.reports_max:
        cuts.append(page.packed[-1].report.round)
    return max(cuts, default=None)


def _count_members(chain: EpochChain) -> int:
    return max(len(document.members) for document in chain.documents)


def _count_pairs(chain: EpochChain) -> int:
    return max(len(document.pairs) for document in chain.documents)
