"""Say what a change of pairs, bands or interval does to on-chain consumers."""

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


def describe_impact(before: Document, pairs: Collection[str], interval_s: int) -> Impact:
    """Return the impact of a later epoch with these pairs, edges included, and this interval.

    That epoch is not a `Document`, because the operator warns before it knows the members.
    """
    bands = find_bands(pairs).keys()
    warnings, notes = [], []
    if removed := format_pairs(sorted({*before.listed_pairs} - {*pairs})):
        warnings.append(
            f"removing {removed}: a removed pair's PriceFeed keeps returning its last price, which"
            " Aave and Morpho accept at any age; move its consumers first; pushers report the"
            " frozen feed until you name it in --retired-pairs or spec.pushers[].retiredPairs"
        )
    if removed := format_pairs(sorted(before.bands.keys() - bands)):
        warnings.append(
            f"removing the band of {removed}: such a pair's PullFeed price freezes, and every"
            " Hermes `latest` request that names its ID fails with 404, for the other IDs too;"
            " first remove the ID from those requests, or set ignore_invalid_price_ids"
        )
    if interval_s != before.interval:
        change = f"from {format_duration(before.interval)} to {format_duration(interval_s)}"
        risks = _list_interval_risks(before.interval, interval_s, has_bands=bool(bands))
        if text := "; ".join(risks):
            warnings.append(f"changing the interval {change}: {text}")
    if added := format_pairs(sorted(bands - before.bands.keys())):
        notes.append(
            f"adding the band of {added}: a PullFeed of version 3 serves an unlisted pair under its"
            " name with 8 decimals, and skips prices that rounding changes by more than 0.1%, which"
            " is possible below 0.00001; those need a PullFeed that lists it with more decimals"
        )
    return Impact(warnings, notes)


def _list_interval_risks(before_s: int, after_s: int, *, has_bands: bool) -> Iterator[str]:
    if after_s > before_s:
        yield "prices can exceed consumers' age limits"
    if not has_bands:
        return
    yield (
        "a PullFeed keeps its grid (by default, the interval at deployment), so delayed orders"
        " (parsePriceFeedUpdatesUnique) can revert unless GP_PYTH_GRID or spec.api.pythGrid is set"
        " to that grid"
    )
    # The grid is unknown, but a divisor of the current interval divides every grid that works now.
    if before_s % after_s:
        yield f"some orders can never settle unless {format_duration(after_s)} divides the grid"
    if after_s > max(before_s, PYTH_PUSHER_TIMEOUT_S // 2):  # one lost round is enough
        yield f"Pyth's pusher exits after {PYTH_PUSHER_TIMEOUT_S}s without a price"
