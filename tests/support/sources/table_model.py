"""The rules of docs/reference/pricing.md for a `generated_tables.Case`, without the node's code."""

from __future__ import annotations

from fractions import Fraction
from statistics import median
from typing import NamedTuple

from support.sources.generated_tables import PAIR, RATE, REDEMPTION


class Expected(NamedTuple):
    """The price or None, the features of the case, and whether the band has lost sources."""

    price: Fraction | None
    kinds: set
    is_degraded: bool = False


def list_sources(case, pair):
    """Rules 1 and 3. Return the sources, and whether the pair must name them."""
    feeds = [feed for feed in case.feeds if pair in feed.answers]
    if named := case.limits[pair].get("sources"):
        return [feed for feed in feeds if feed.name in named], False
    contracts = [feed for feed in feeds if feed.function]
    if contracts and all(feed.function == REDEMPTION for feed in contracts):
        return contracts, False
    return feeds, bool(contracts) and count_origins(feeds) > 1


def count_origins(feeds):
    return len({feed.origin for feed in feeds})


def expect(case, number):
    """Return what the round with this number should give for `PAIR`."""
    feeds, must_name = list_sources(case, PAIR)
    limits = case.limits[PAIR]
    is_redeemed = all(feed.function == REDEMPTION for feed in feeds)
    ambiguous = int(case.has_ambiguous and not is_redeemed and "sources" not in limits)
    count = count_origins(feeds) + ambiguous
    is_lone_contract = count == 1 and feeds[0].function and not case.is_published
    needed = case.min_sources if case.min_sources > 1 else min(count, 2)
    needed = limits.get("minSources") or (1 if is_lone_contract else needed)

    quotes = {feed.name: feed.answers[PAIR][number] for feed in feeds}
    converted = [feed.name for feed in feeds if feed.is_converted]
    rate = _expect_rate(case, number) if converted else Expected(None, set())
    for name in converted:
        is_usable = rate.price and not isinstance(quotes[name], str)
        quotes[name] = quotes[name] * rate.price if is_usable else "no rate"

    seen = _combine(feeds, quotes, max(needed, ambiguous + 1), count, must_name=must_name)
    kinds = seen.kinds | {f"rate: {kind}" for kind in rate.kinds}
    kinds |= {"ambiguous"} if ambiguous else set()
    is_rate_used = any(not isinstance(quotes[name], str) for name in converted)
    return Expected(seen.price, kinds, seen.is_degraded or (is_rate_used and rate.is_degraded))


def _expect_rate(case, number):
    feeds, must_name = list_sources(case, RATE)
    count = count_origins(feeds)
    needed = 1 if count == 1 or case.limits[PAIR].get("minSources") == 1 else 2
    needed = max(needed, case.limits[RATE].get("minSources", 1))
    quotes = {feed.name: feed.answers[RATE][number] for feed in feeds}
    return _combine(feeds, quotes, needed, count, must_name=must_name)


def _combine(feeds, quotes, needed, count, *, must_name):
    if must_name:
        return Expected(None, {"must name"})
    usable = {name: one for name, one in quotes.items() if not isinstance(one, str)}
    prices = list(usable.values())
    kinds = set()
    if len(feeds) > count_origins(feeds) and count > 1:
        kinds.add("spares")
        by_origin = {}
        for feed in feeds:
            if feed.name in usable:
                by_origin.setdefault(feed.origin, []).append(usable[feed.name])
        if all(len(group) == 2 and not _find_median(group) for group in by_origin.values()):
            return Expected(None, kinds)
        prices = [_choose(sorted(group), median(prices)) for group in by_origin.values()]
    if len(prices) < needed:
        return Expected(None, kinds | {"too few"})
    return Expected(_find_median(prices), kinds, len(prices) < 3 <= count_origins(feeds))


def _choose(endpoints, overall):
    """Rule 4."""
    if len(endpoints) == 2:
        return min(endpoints, key=lambda price: abs(price - overall))
    return median(endpoints)


def _find_median(prices):
    """Two quotes must agree, and the middle two of more must be within a factor of two."""
    prices = sorted(prices)
    ratio = prices[len(prices) // 2] / prices[(len(prices) - 1) // 2]
    return None if ratio > (Fraction(11, 10) if len(prices) == 2 else 2) else median(prices)
