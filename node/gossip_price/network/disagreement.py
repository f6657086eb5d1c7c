"""Messages about disagreements and `maxDeviation`, shared by the node, commands and operator."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from gossip_price.network.status_response import DisagreeingPair, Disagreement

REMEDY: Final = (
    "run `gossip-price sources` on each member and correct the sources that differ, or raise"
    " maxDeviation"
)
_DEVIATION_ADVISED_MAX_BP: Final = 2_000


def find_deviation_warnings(max_deviation_bp: int) -> list[str]:
    """Return a warning if `maxDeviation` is too high to keep a price near an honest observation."""
    if max_deviation_bp <= _DEVIATION_ADVISED_MAX_BP:
        return []
    rest_bp = 10_000 - max_deviation_bp
    rise = f"by {max_deviation_bp / rest_bp:.0%}" if rest_bp else "without limit"
    warning = (
        f"maxDeviation is {format_basis_points(max_deviation_bp)}, so if more members are faulty"
        f" than the network tolerates, they can raise a price {rise}, even without a quorum;"
        f" set it to {format_basis_points(_DEVIATION_ADVISED_MAX_BP)} or less"
    )
    return [warning]


def may_affect(disagreement: Disagreement, pairs: Collection[str]) -> bool:
    """Return whether one of `pairs` is listed in the disagreement, or could be an unlisted one."""
    is_truncated = disagreement.count > len(disagreement.pairs)
    return any(one.pair in pairs for one in disagreement.pairs) or (is_truncated and bool(pairs))


def format_disagreement(disagreement: Disagreement) -> str:
    """Describe the pair with the widest spread in one line, and count the other pairs."""
    widest = disagreement.pairs[0]
    others = disagreement.count - 1
    more = f" and {others} more {'pair' if others == 1 else 'pairs'}" if others else ""
    return (
        f"members disagree on {widest.pair}{more} in round {disagreement.round}:"
        f" {format_observations(widest, disagreement)}"
    )


def format_observations(pair: DisagreeingPair, disagreement: Disagreement) -> str:
    """Describe one pair's spread and the deviation that the round allowed."""
    return (
        f"{pair.observations} observations of {pair.pair} range from {pair.low} to {pair.high}"
        f" (spread {format_spread(pair)}), with {pair.agreeing} of the required"
        f" {disagreement.needed} within maxDeviation"
        f" ({format_basis_points(disagreement.max_deviation)}) of the median {pair.median}"
    )


def format_spread(pair: DisagreeingPair) -> str:
    """Format a pair's spread as a percentage, such as `2.35%`."""
    return f"{pair.spread:.2%}"


def format_basis_points(points: int) -> str:
    """Format basis points as a percentage without trailing zeros, such as `1%` or `0.25%`."""
    return f"{points / 100:.9g}%"
