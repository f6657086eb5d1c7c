"""Generate sample pair lists for trial networks, and abbreviate long pair lists."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Final

from gossip_price.network.bands import find_bands, omit_edges

#: Currencies listed on real exchanges, best known first.
_CURRENCIES: Final = (
    "BTC", "ETH", "SOL", "XRP", "DOGE", "ADA", "AVAX", "LINK", "DOT", "LTC", "BCH", "UNI", "AAVE",
    "ATOM", "XLM", "ALGO", "FIL", "ICP", "NEAR", "APT", "ARB", "OP", "SHIB", "ETC", "XTZ", "CRV",
    "GRT", "SAND", "MANA", "SNX", "COMP", "ZEC", "DASH", "HBAR", "SUI", "INJ", "LDO", "AXS", "CHZ",
)  # fmt: skip
_SYNTHETIC: Final = re.compile(r"C[0-9]{3,}-USD")
#: Longer lists are abbreviated.
_SHOWN_MAX: Final = 8
_LOGGED_MAX: Final = 50


def make_sample_pairs(count: int) -> tuple[str, ...]:
    """Return `count` USD pairs: real currencies first, then synthetic ones (C001-USD, …)."""
    synthetic = (f"C{number:03}" for number in range(1, count - len(_CURRENCIES) + 1))
    return tuple(f"{currency}-USD" for currency in (*_CURRENCIES[:count], *synthetic))


def are_all_real(pairs: Iterable[str]) -> bool:
    """Return whether none of the pairs is synthetic. Only a simulated feed prices those."""
    return not any(map(_SYNTHETIC.fullmatch, pairs))


def label_pairs(pairs: Sequence[str]) -> list[str]:
    """Return the names of pairs for display, with `ETH-USD (band)` for a pair and its edges."""
    bands = find_bands(pairs)
    return [f"{pair} (band)" if pair in bands else pair for pair in omit_edges(pairs)]


def format_pairs(pairs: Sequence[str]) -> str:
    """Format pairs on one line. A long list is shown as its length, first pair and last pair."""
    pairs = label_pairs(pairs)
    if len(pairs) <= _SHOWN_MAX:
        return ", ".join(pairs)
    return f"{len(pairs)} pairs ({pairs[0]} … {pairs[-1]})"


def take_omitted(pairs: set[str]) -> dict[str, object]:
    """Empty a set of pairs that a rate limit kept out of the log, and return their log fields."""
    names = sorted(pairs)
    pairs.clear()
    return {"omitted": len(names), "names": ",".join(names[:_LOGGED_MAX])} if names else {}
