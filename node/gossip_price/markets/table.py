"""The rules for a row of the table: which sources a price has, and how many of them it needs.

They read only the settings, so that no response, outage or restart changes what a price needs.
`plan` builds the table, and docs/reference/pricing.md states the rules for users.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from enum import StrEnum
from typing import NamedTuple

from gossip_price.markets.price_policy import AGREEING, PriceBounds
from gossip_price.markets.sources import Source


class Role(StrEnum):
    """What a price is for. The values are the terms of the messages."""

    PAIR = "pair"
    COMPONENT = "component"
    RATE = "conversion rate"


class Row(NamedTuple):
    """The sources of a pair, component or conversion rate, and how many quotes it needs."""

    pair: str
    is_published: bool
    is_rate: bool
    #: For each source that is asked, the contract that it reads, or else its own name.
    origins: Mapping[str, str]
    #: The number of ambiguous sources, which are not asked but may have this price.
    ambiguous: int
    #: The groups of sources that give one quote together, because they read one contract.
    endpoints: tuple[tuple[str, ...], ...]
    #: Whether there is no price until the pair names its sources.
    must_name: bool
    needed: int

    @property
    def role(self) -> Role:
        """What this row's price is for."""
        if self.is_rate:
            return Role.RATE
        return Role.PAIR if self.is_published else Role.COMPONENT

    @property
    def independent(self) -> int:
        """The number of sources that are asked, with all endpoints of a contract as one."""
        return len(set(self.origins.values()))

    def count_quotes(self, names: Collection[str]) -> int:
        """Return how many quotes these sources give towards `needed`."""
        if not self.endpoints:
            return len(names)
        return len({self.origins.get(name, name) for name in names})

    def advise_naming(self) -> str:
        """Return how to name the sources. Only the user knows which of them have the asset."""
        field = "spec.pairs" if self.is_published else "spec.price.components"
        advice = (
            f"choose the sources that price this asset from {', '.join(self.origins)}, and write"
            f" `{{name: {self.pair}, sources: [...]}}` in {field}"
        )
        if self.is_published:
            return advice
        return f"{advice}, or `exclude: [{self.pair}]` on the others"

    def explain_must_name(self) -> str:
        """Return why a row with `must_name` has no price, and the correction."""
        return f"it has a contract and another source, but no `sources`; {self.advise_naming()}"


def make_price_row(
    pair: str,
    asked: Sequence[Source],
    own: PriceBounds,
    *,
    min_sources: int,
    ambiguous: int,
    is_published: bool,
) -> Row:
    """Return the row of a pair or a component. `own` has its limits."""
    row = _make_row(pair, asked, own, ambiguous=ambiguous, is_published=is_published)
    count = row.independent + ambiguous
    if own.min_sources:
        needed = own.min_sources
    elif not is_published and count == 1 and any(source.chain for source in asked):
        needed = 1
    else:
        needed = max(min_sources, min(count, AGREEING))
    if not own.sources:
        # An ambiguous source may have the token, and the others only one with the same symbol.
        needed = max(needed, ambiguous + 1)
    return row._replace(needed=needed)


def make_rate_row(
    pair: str, asked: Sequence[Source], own: PriceBounds, *, least: int, is_published: bool
) -> Row:
    """Return the row of a conversion rate. `least` comes from `count_rate_sources`."""
    row = _make_row(pair, asked, own, ambiguous=0, is_published=is_published)
    return row._replace(is_rate=True, needed=max(own.min_sources or 1, min(row.independent, least)))


def count_rate_sources(converted: PriceBounds) -> int:
    """Return how many of a rate's several sources a pair with these limits needs."""
    return 1 if converted.min_sources == 1 else AGREEING


def _make_row(
    pair: str, asked: Sequence[Source], own: PriceBounds, *, ambiguous: int, is_published: bool
) -> Row:
    origins = {source.name: source.find_origin(pair) for source in asked}
    by_origin: dict[str, list[str]] = {}
    for name, origin in origins.items():
        by_origin.setdefault(origin, []).append(name)

    endpoints: tuple[tuple[str, ...], ...] = ()
    if len(by_origin) + ambiguous > 1:
        endpoints = tuple(tuple(names) for names in by_origin.values() if len(names) > 1)

    # `withholding` has left a pair whose contracts are all redemption rates no other source.
    markets = (source.find_chain_market(pair) for source in asked)
    has_market_contract = any(market and not market.is_redemption_rate for market in markets)
    must_name = has_market_contract and len(by_origin) > 1 and not own.sources

    return Row(
        pair,
        is_published=is_published,
        is_rate=False,
        origins=origins,
        ambiguous=ambiguous,
        endpoints=endpoints,
        must_name=must_name,
        needed=1,
    )
