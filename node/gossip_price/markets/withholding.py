"""Find the quotes that a node must not take, because they could be the price of something else.

These rules read only the settings. They never make a manifest invalid: a pair loses one source's
quote, and the explanation has the correction.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from gossip_price.markets.ambiguity import explain_collision, explain_unclaimed
from gossip_price.markets.collisions import find_collisions
from gossip_price.markets.sources import Source


class Withheld(NamedTuple):
    """Why a source gives no quote for a pair, with the correction.

    `is_undecided` means that the source may have this pair's price. Otherwise the settings show
    that it has another. `is_expected` means that the settings are usually right as they are.
    """

    detail: str
    is_undecided: bool = False
    is_expected: bool = False


#: A redemption rate and the market price of the same name differ in a depeg.
_MARKET_PRICE: Final = Withheld(
    "the pair is a contract's redemption rate; to include market prices, name its sources, as in"
    " `{name: PAIR, sources: [...]}`",
    is_expected=True,
)


def find_withheld(
    sources: Sequence[Source], pairs: Sequence[str], rates: Sequence[str]
) -> dict[str, dict[str, Withheld]]:
    """Return the withheld quotes by source name and pair.

    `sources` are reserved for `pairs`, which are the pairs to request. `rates` are the conversion
    rates that are not among them.
    """
    configured = [source for source in sources if not source.is_reference]
    redeemed = _list_redeemed(configured, [*pairs, *rates])
    has_markets = any(source.names_base for source in configured)
    withheld: dict[str, dict[str, Withheld]] = {source.name: {} for source in sources}
    for source in configured:
        market_prices = {
            pair: _MARKET_PRICE
            for pair in redeemed
            if source.chain is None and not source.find_exclusion(pair)
        }
        other_pairs = [pair for pair in pairs if pair not in market_prices]
        other_rates = [rate for rate in rates if rate not in market_prices]
        withheld[source.name] = (
            market_prices
            | _withhold_collisions(source, other_pairs, other_rates)
            | _withhold_unclaimed(source, other_pairs, has_markets=has_markets)
        )
    return withheld


def _list_redeemed(sources: Sequence[Source], pairs: Iterable[str]) -> list[str]:
    """Return the pairs that name no sources, and whose contracts are all redemption rates."""
    named = {pair for source in sources for pair in source.named_by}
    on_chain = [source for source in sources if source.chain is not None]
    redeemed = []
    for pair in pairs:
        markets = [market for source in on_chain if (market := source.find_chain_market(pair))]
        if markets and pair not in named and all(market.is_redemption_rate for market in markets):
            redeemed.append(pair)
    return redeemed


def _withhold_collisions(
    source: Source, pairs: Sequence[str], rates: Sequence[str]
) -> dict[str, Withheld]:
    withheld: dict[str, Withheld] = {}
    for collision in find_collisions(source, pairs, rates):
        if lost := [pair for pair in collision.lost if pair not in withheld]:
            detail = explain_collision(source, collision, pairs)
            withheld |= dict.fromkeys(lost, Withheld(detail, is_undecided=not collision.kept))
    return withheld


def _withhold_unclaimed(
    source: Source, pairs: Sequence[str], *, has_markets: bool
) -> dict[str, Withheld]:
    """A source with one price may be left over from a removed pair.

    It needs no claim only in a network that has no other kind of source and no lists of sources.
    """
    is_claimed = source.named_by or source.exclude
    if source.names_base or is_claimed or not (has_markets or source.unassigned):
        return {}
    unclaimed = Withheld(explain_unclaimed(source), is_undecided=True)
    return {pair: unclaimed for pair in pairs if not source.find_exclusion(pair)}
