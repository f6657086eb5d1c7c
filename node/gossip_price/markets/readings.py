"""A digest of where and how each pair is read, which tells whether an edit concerns the pair.

It covers what the user has written, and not what a preset knows, so that an upgrade is no edit.
Digests are stored: a change to what they cover makes the next upgrade look like an edit.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping
from dataclasses import replace
from functools import cache
from hashlib import sha256
from typing import Final
from urllib.parse import urlsplit

from gossip_price.markets.coverage import list_requested_pairs
from gossip_price.markets.plan import Plan
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.price_policy import UNBOUNDED
from gossip_price.markets.sources import Listing, Source, Stream

#: The fields that decide what a quote's price is. The others decide only whether it counts.
_SOURCE_FIELDS: Final = ("url", "each", "path", "bid_path", "ask_path", "invertible")
_STREAM_FIELDS: Final = (
    "url", "subscribe", "market_path", "market", "path", "bid_path", "ask_path",
)  # fmt: skip
_MARKET_LIMITS: Final = {
    "pool": {"min_liquidity"},
    "uniswap_v3": {"min_liquidity"},
    "call": {"time_result"},
}
_DIGEST_CHARS: Final = 16


def digest_readings(plan: Plan, *, with_names: bool = True) -> dict[str, str]:
    """Return a digest for each of the plan's pairs, which includes its components and rates.

    `with_names` includes each list of `sources`, even if it selects the sources that were asked.
    """
    sources = [replace(source, listing=Listing()) for source in plan.sources]

    @cache
    def describe(part: str) -> str:
        named = plan.bounds.get(part, UNBOUNDED).sources if with_names else None
        readings = {
            json.dumps(_describe_reading(source, part), sort_keys=True)
            for source in sources
            if not source.find_exclusion(part)
        }
        return json.dumps([part, sorted(named or ()), sorted(readings)])

    digests = {}
    for pair in plan.pairs:
        parts = sorted(list_requested_pairs([pair], sources, plan.derived))
        text = "".join(map(describe, parts))
        digests[pair] = sha256(text.encode()).hexdigest()[:_DIGEST_CHARS]
    return digests


def _describe_reading(source: Source, pair: str) -> dict[str, object]:
    rate = source.find_rate(pair) or ""
    base, _, quote = pair.partition("-")
    symbols = (base, rate.partition("-")[0] or quote)
    if not source.is_custom:
        known = PRESETS[source.name].aliases
        added = [alias for alias in source.aliases if alias not in known]
        return {"preset": source.name, "aliases": _select_aliases(added, symbols)}

    reading: dict[str, object] = {
        "rate": rate,
        "scale": float(source.scale or 1),
        "inverted": source.inverted,
    }
    if source.chain and (market := source.find_chain_market(pair)):
        # The rest of an endpoint's URL is usually an API key.
        reading["endpoint"] = urlsplit(source.url).hostname
        reading["chain"] = source.chain.id
        reading["market"] = market.model_dump(exclude=_MARKET_LIMITS, exclude_defaults=True)
        return reading

    reading |= {name: getattr(source, name) for name in _SOURCE_FIELDS}
    reading["aliases"] = _select_aliases(source.aliases, symbols)
    if source.stream:
        reading["stream"] = _describe_stream(source, source.stream, symbols)
    return reading


def _describe_stream(source: Source, stream: Stream, symbols: Collection[str]) -> dict[str, object]:
    aliases = source.aliases if stream.aliases is None else stream.aliases
    described = {name: getattr(stream, name) for name in _STREAM_FIELDS}
    described["aliases"] = _select_aliases(aliases, symbols)
    return described


def _select_aliases(
    aliases: Collection[tuple[str, str]], symbols: Collection[str]
) -> Mapping[str, str]:
    return {ours: theirs for ours, theirs in aliases if ours in symbols}
