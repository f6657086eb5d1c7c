"""The age above which a pair's settled price is overdue."""

from __future__ import annotations

from typing import Final

from gossip_price.proofs.epoch_book import AGE_MARGIN_S

#: With short rounds, a price is overdue after this many, which is before clients refuse it.
ROUNDS_MAX: Final = 3


def compute_overdue_age_s(interval_s: int, settle_s: int) -> int:
    """Return the limit in seconds, from the start of the price's round."""
    return settle_s + min(ROUNDS_MAX * interval_s, 2 * interval_s + AGE_MARGIN_S)
