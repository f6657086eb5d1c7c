"""The text forms of hashes and prices."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

from gossip_price.proofs.types import PRICE_DECIMALS

#: How much of an invalid value an error message repeats.
QUOTED_CHARS_MAX: Final = 80
_HASH: Final = re.compile("0x[0-9a-f]{64}")
_DECIMAL: Final = re.compile(r"([0-9]{1,11})(?:\.([0-9]{1,18}))?")


# The proofs of one report share most hashes. Invalid text raises, so it is never a key.
@lru_cache(maxsize=4096)
def parse_hash(text: str) -> bytes:
    """Parse a hash written as 0x and 64 lower-case hex digits. Raises ValueError."""
    if _HASH.fullmatch(text) is None:
        raise ValueError(
            f"expected 0x and 64 lower-case hex digits, got {text[:QUOTED_CHARS_MAX]!r}"
        )
    return bytes.fromhex(text[2:])


def format_price(price: int) -> str:
    """Format a price as a decimal: 2935028250000000000000 becomes 2935.02825."""
    digits = str(price).zfill(PRICE_DECIMALS + 1)
    whole, fraction = digits[:-PRICE_DECIMALS], digits[-PRICE_DECIMALS:].rstrip("0")
    return f"{whole}.{fraction}" if fraction else whole


def parse_price(text: str) -> int:
    """Parse a decimal price without rounding, allowing trailing zeros. Raises ValueError."""
    match = _DECIMAL.fullmatch(text)
    if match is None:
        raise ValueError(
            f"expected a decimal with up to 11 digits before the point and {PRICE_DECIMALS} after"
            f" it, got {text[:QUOTED_CHARS_MAX]!r}"
        )
    whole, fraction = match.groups("")
    return int(whole + fraction.ljust(PRICE_DECIMALS, "0"))
