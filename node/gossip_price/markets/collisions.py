"""Find the pairs that a source would read from the same place although they are different markets.

All pairs share the response to a `{pairs}` URL, so only the path can tell them apart. With
`[data, "id={base}", price]`, ETH-USD and ETH-BTC would get the same number.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Sequence
from typing import NamedTuple

from gossip_price.markets.sources import Source


class Collision(NamedTuple):
    """Pairs of different markets that share a place in a response. The `lost` ones get no quote."""

    kept: tuple[str, ...]
    lost: tuple[str, ...]


class _Claim(NamedTuple):
    pair: str
    market: str
    #: A lower rank is a stronger claim.
    rank: int


def find_collisions(
    source: Source, pairs: Collection[str], rates: Collection[str]
) -> list[Collision]:
    """Return the places that several markets share, among the pairs that the source may serve.

    `rates` are the conversion rates that are not in `pairs`. A place goes to the market of its
    strongest claim, and to none if different markets have that claim. In descending order:

    1. pairs that name the source;
    2. pairs that name it but are not observed, as before their first epoch and after their last;
    3. the other pairs;
    4. conversion rates.
    """
    if not source.is_custom or source.chain is not None:
        return []
    ranked = (
        [pair for pair in pairs if pair in source.named_by],
        sorted(source.named_by.difference(pairs, rates)),
        [pair for pair in pairs if pair not in source.named_by],
        rates,
    )
    shares_entry = _shares_one_entry(source)
    claims_by_place: dict[Hashable, list[_Claim]] = {}
    for rank, claimants in enumerate(ranked):
        for pair in claimants:
            if source.find_exclusion(pair):
                continue
            place = None if shares_entry else source.find_place(pair)
            market = name_asset(source, pair) if shares_entry else _name_market(source, pair)
            claims_by_place.setdefault(place, []).append(_Claim(pair, market, rank))
    return [
        _settle(claims)
        for claims in claims_by_place.values()
        if len({claim.market for claim in claims}) > 1
    ]


def list_lost(collisions: Sequence[Collision]) -> list[str]:
    """Return all pairs that get no quote."""
    return [pair for collision in collisions for pair in collision.lost]


def name_asset(source: Source, pair: str) -> str:
    """Return a name that pairs share if their bases are one asset after `aliases`."""
    return source.find_market(pair).fill_element("{base_lower}")


def _shares_one_entry(source: Source) -> bool:
    """Return whether the currencies are the fields of one entry, as in `["0", "{quote}"]`."""
    index = source.find_index()
    if index is None or "{" in "".join(source.path[:index]):
        return False
    return "base" in source.listed_halves and source.selected_halves == {"quote"}


def _name_market(source: Source, pair: str) -> str:
    return source.find_market(pair).fill_element("{pair_lower}")


def _settle(claims: Sequence[_Claim]) -> Collision:
    best = min(claim.rank for claim in claims)
    owners = {claim.market for claim in claims if claim.rank == best}
    return Collision(
        kept=tuple(claim.pair for claim in claims if owners == {claim.market}),
        lost=tuple(claim.pair for claim in claims if owners != {claim.market}),
    )
