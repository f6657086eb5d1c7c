"""Find the pairs whose different paths have led to the same entry of one response.

That takes an element with alternatives, such as `{base}|*` or `-1|fund={base}`, so only the
response shows it. `markets.collisions` finds the paths that are the same from the start.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping

from gossip_price.adapters.sources.response import ParsedResponse
from gossip_price.markets.sources import Reading, Request, Source
from gossip_price.network.pairs import format_pairs
from gossip_price.pricing.quotes import QuoteResult, SourceError, get_quote
from gossip_price.pricing.reasons import Reason


def find_shared_entries(
    source: Source, parsed: ParsedResponse, request: Request, results: Mapping[str, QuoteResult]
) -> dict[str, QuoteResult]:
    """Return an error for each quote in `results` whose entry another market has read too."""
    errors: dict[str, QuoteResult] = {}
    for depth, element in enumerate(source.path, 1):
        if not (source.is_custom and "|" in element and "{" in element):
            continue
        by_entry: dict[Hashable, list[Reading]] = {}
        for reading in request.readings:
            if get_quote(results[reading.pair]):
                by_entry.setdefault(parsed.find_place(reading.path[:depth]), []).append(reading)
        for readings in by_entry.values():
            if len({reading.path[:depth] for reading in readings}) > 1:
                pairs = [reading.pair for reading in readings]
                detail = (
                    f"{element} selects the same entry for {format_pairs(pairs)}; remove the"
                    " alternative that has no placeholder"
                )
                errors |= dict.fromkeys(pairs, SourceError(Reason.WRONG_PAIR, detail))
    return errors
