"""The age above which a price is overdue for `status`, the health URL and the dashboard."""

from __future__ import annotations

from typing import Final

from gossip_price.proofs.epoch_book import compute_age_max_s

#: With rounds under a minute, a price is overdue after this many, before clients refuse it.
_ROUNDS_MAX: Final = 3


def compute_overdue_age_s(interval_s: int, settle_s: int) -> int:
    """Return the limit in seconds, from the start of the price's round.

    It tolerates one lost round, and includes the settle time because only settled prices count.
    """
    return settle_s + min(_ROUNDS_MAX * interval_s, compute_age_max_s(interval_s))
