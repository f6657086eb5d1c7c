"""Find the quotes that a node must not take, because they could be the price of something else.

These rules read only the settings. They never make a manifest invalid: a pair loses one source's
quote, and the explanation has the correction.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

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


def find_withheld(
    sources: Sequence[Source], pairs: Sequence[str], rates: Sequence[str]
) -> dict[str, dict[str, Withheld]]:
    """Return the withheld quotes by source name and pair.

    `sources` are reserved for `pairs`, which are the pairs to request. `rates` are the conversion
    rates that are not among them.
    """
    configured = [source for source in sources if not source.is_reference]
    readers = _find_rate_readers(configured, [*pairs, *rates])
    has_markets = any(source.names_base for source in configured)
    withheld: dict[str, dict[str, Withheld]] = {source.name: {} for source in sources}
    for source in configured:
        market_prices = {
            pair: _withhold_market_price(pair, configured)
            for pair, names in readers.items()
            if source.name not in names and not source.find_exclusion(pair)
        }
        other_pairs = [pair for pair in pairs if pair not in market_prices]
        other_rates = [rate for rate in rates if rate not in market_prices]
        withheld[source.name] = (
            market_prices
            | _withhold_collisions(source, other_pairs, other_rates)
            | _withhold_unclaimed(source, other_pairs, has_markets=has_markets)
        )
    return withheld


def _find_rate_readers(sources: Sequence[Source], pairs: Iterable[str]) -> dict[str, list[str]]:
    """Return the sources that read a contract's rate, for each pair that names no sources."""
    named = {pair for source in sources for pair in source.named_by}
    on_chain = [source for source in sources if source.chain is not None]
    readers: dict[str, list[str]] = {}
    for pair in pairs:
        for source in on_chain:
            market = source.find_chain_market(pair)
            if market is not None and market.is_rate and pair not in named:
                readers.setdefault(pair, []).append(source.name)
    return readers


def _withhold_market_price(pair: str, sources: Sequence[Source]) -> Withheld:
    """A redemption rate and the market price of the same name differ in a depeg."""
    # To name a custom API would vouch for its asset and currency, which only the user can do.
    known = (source for source in sources if source.chain or not source.is_custom)
    names = ", ".join(source.name for source in known if not source.find_exclusion(pair))
    detail = (
        f"the pair is a contract's rate; if that is a market price, write `{{name: {pair}, sources:"
        f" [{names}]}}` in spec.pairs, with each source that has the pair"
    )
    return Withheld(detail, is_expected=True)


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
