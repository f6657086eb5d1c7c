"""Say what a change of pairs, bands, interval or signers does to on-chain consumers."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import Final, NamedTuple

from gossip_price.network.bands import find_bands
from gossip_price.network.document import Document
from gossip_price.network.pairs import format_pairs
from gossip_price.parsing.durations import format_duration

#: Pyth's pusher exits after this long without a new price.
PYTH_PUSHER_TIMEOUT_S: Final = 30


class Impact(NamedTuple):
    """`warnings` say what stops working, and `notes` what new consumers need to know."""

    warnings: list[str]
    notes: list[str]


def describe_change(before: Document, after: Document) -> Impact:
    """Return the impact of a later epoch, including that of its signers."""
    impact = describe_impact(before, after.pairs, after.interval)
    if (before.addresses, before.minimum_signers) != (after.addresses, after.minimum_signers):
        # Only a network with bands can have a PullFeed in use.
        (impact.warnings if before.bands else impact.notes).append(
            "changing the signers: a PullFeed then refuses the prices from before the change, so"
            " pending orders that settle at such a price cannot complete; pause them first"
        )
    return impact


def describe_impact(before: Document, pairs: Collection[str], interval_s: int) -> Impact:
    """Return the impact of a later epoch with these pairs, edges included, and this interval.

    That epoch is not a `Document`, because the operator warns before it knows the members.
    """
    bands = find_bands(pairs).keys()
    warnings = []
    notes = []
    if removed := format_pairs(sorted({*before.listed_pairs} - {*pairs})):
        warnings.append(
            f"removing {removed}: a removed pair's PriceFeed contract keeps returning its last"
            " price, which Aave and Morpho accept at any age, so move its consumers first. Pushers"
            " report the frozen feed until you name the pair in --retired-pairs or"
            " spec.pushers[].retiredPairs"
        )
    if removed := format_pairs(sorted(before.bands.keys() - bands)):
        warnings.append(
            f"removing the band of {removed}: without a band, a pair's price in a PullFeed freezes."
            " A Hermes `latest` request that includes its ID fails as a whole with 404, so first"
            " remove the ID from those requests, or set ignore_invalid_price_ids"
        )
    if interval_s != before.interval:
        change = f"from {format_duration(before.interval)} to {format_duration(interval_s)}"
        risks = _list_interval_risks(before.interval, interval_s, has_bands=bool(bands))
        if text := "; ".join(risks):
            warnings.append(f"changing the interval {change}: {text}")
    if added := format_pairs(sorted(bands - before.bands.keys())):
        notes.append(
            f"adding the band of {added}: a PullFeed that was deployed without a pair serves it"
            " with 8 decimals and its name as the ID; `gossip-price check-deployment` shows whether"
            " yours does. For prices below 0.00001, deploy one with more decimals, because it skips"
            " a price that rounding changes by more than 0.1%"
        )
    return Impact(warnings, notes)


def _list_interval_risks(before_s: int, after_s: int, *, has_bands: bool) -> Iterator[str]:
    if after_s > before_s:
        yield "prices arrive less often, and can exceed consumers' age limits"
    if not has_bands:
        return
    yield (
        "a PullFeed still settles orders only at multiples of its grid (by default, the interval at"
        " deployment), so delayed orders (parsePriceFeedUpdatesUnique) can revert unless"
        " GP_PYTH_GRID or spec.api.pythGrid is set to that grid"
    )
    # The grid is unknown, but a divisor of the current interval divides every grid that works now.
    if before_s % after_s:
        yield f"some orders can never settle unless {format_duration(after_s)} divides the grid"
    if after_s > max(before_s, PYTH_PUSHER_TIMEOUT_S // 2):  # one lost round is enough
        yield f"Pyth's pusher exits after {PYTH_PUSHER_TIMEOUT_S}s without a price"
