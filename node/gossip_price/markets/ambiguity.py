"""Explain how to correct a source that would return the same price for different pairs.

The advice must be safe to follow. An API ignores a placeholder that it does not expect, and its one
price would then become a quote of every pair.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final
from urllib.parse import urlsplit

from gossip_price.markets.preset_symbols import ASSET_IDS
from gossip_price.markets.sources import Source
from gossip_price.network.pairs import format_pairs

#: Stands for the source's own pair if nothing shows which one that is.
_EXAMPLE_PAIR: Final = "TOKEN-USD"


def explain_ambiguity(source: Source, requested: Sequence[str]) -> str:
    """Return the error for a source that is ambiguous among the `requested` pairs."""
    pairs = [pair for pair in requested if not source.find_exclusion(pair)]
    own = _guess_own_pair(source, pairs)
    message = (
        f"{source.name} would return the same price for different pairs ({format_pairs(pairs)}); "
    )
    if source.names_base:
        first, *others = dict.fromkeys(pair.partition("-")[2] for pair in pairs)
        patterns = ", ".join(f'"*-{quote}"' for quote in others)
        message += f"if its prices are in {first}, add `exclude: [{patterns}]` to it"
    else:
        shown = own or _EXAMPLE_PAIR
        entry = f"{{name: {shown}, sources: [{source.name}], minSources: 1}}"
        message += (
            f"if its price is that of {shown}, write `{entry}` in spec.pairs, and name it in no"
            " other pair"
        )
    if replacements := _list_replacements(source, pairs, own):
        message += (
            f"; if the API also has the other pairs, replace {' and '.join(replacements)} in its"
            " url or path instead"
        )
    return message


def _guess_own_pair(source: Source, pairs: Sequence[str]) -> str | None:
    """Return the pair whose price the source probably has, unless the signs conflict."""
    text = " ".join((source.name, source.url, *source.path))
    mentioned = set()
    minor = set()
    for pair in pairs:
        full_name = ASSET_IDS["coingecko"].get(pair.partition("-")[0])
        if full_name is None:
            minor.add(pair)
        if _find_symbol(text, pair, "base") or (full_name and full_name in text):
            mentioned.add(pair)
    # An API may mention a large coin as its asset, but also as its chain or its quote currency.
    candidates = (minor & mentioned) or (minor | mentioned)
    return candidates.pop() if len(candidates) == 1 else None


def _list_replacements(source: Source, pairs: Sequence[str], own: str | None) -> list[str]:
    """Return how to add the missing placeholders, if the API already has a symbol in each place."""
    url = urlsplit(source.url)
    text = " ".join((url.path, url.query, *source.path))
    replacements = []
    for placeholder in source.list_missing_placeholders(pairs):
        found = (_find_symbol(text, pair, placeholder) for pair in ([own] if own else pairs))
        symbol = next(filter(None, found), None)
        if symbol is None:
            return []
        suffix = "_lower" if symbol.islower() else ""
        replacements.append(f"{symbol} by {{{placeholder}{suffix}}}")
    return replacements


def _find_symbol(text: str, pair: str, placeholder: str) -> str | None:
    """Return how `text` spells a pair's `base` or `quote`, as a word or as in `ethusd`."""
    base, _, quote = pair.partition("-")
    word = f"({base})(?:{quote})?" if placeholder == "base" else f"(?:{base})?({quote})"
    found = re.search(f"(?<![a-z0-9]){word}(?![a-z0-9])", text, re.IGNORECASE)
    return found[1] if found else None
