"""Apply each member's check against the last proven price to the prices of a replay."""

from __future__ import annotations

from typing import Final

from replay import QUORUM, Observed

from gossip_price.core.observations import compute_price
from gossip_price.markets.price_policy import MAX_JUMP_BP
from gossip_price.network.bands import omit_edges
from gossip_price.pricing.price_check import CheckState, PairRules, Query, review

LIMITS_BP: Final = (MAX_JUMP_BP, 10_000, 2_500, 1_000)
#: The `maxDeviation` of production.yaml, at which few prices are lost for other reasons.
DEVIATION_BP: Final = 500


def measure_withheld(observed: Observed, interval_s: int, max_jump_bp: int) -> float:
    """Return the share of all prices that the members would have signed without the check."""
    pairs = omit_edges(list(observed.prices))
    rules = dict.fromkeys(pairs, PairRules("", max_jump_bp))
    states = [CheckState() for _ in observed.rounds[0]]
    proven: dict[str, int] = {}
    lost = 0
    for index, members in enumerate(observed.rounds):
        query = Query(index * interval_s, interval_s)
        kept: dict[str, list[int]] = {pair: [] for pair in pairs}
        for member, prices in enumerate(members):
            states[member], withheld = review(
                states[member], query, prices=prices, proven=proven, rules=rules, max_edit_bp=0
            )
            for pair in pairs:
                if prices[pair] and pair not in withheld:
                    kept[pair].append(prices[pair])
        for pair in pairs:
            if price := compute_price(kept[pair], QUORUM, DEVIATION_BP):
                proven[pair] = price
            elif compute_price(observed.prices[pair][index], QUORUM, DEVIATION_BP):
                lost += 1
    return lost / (len(pairs) * len(observed.rounds))
