"""Convert between Kubernetes quantities such as `10Gi` and bytes."""

from __future__ import annotations

import math
import re
from decimal import Decimal
from typing import Final

QUANTITY_PATTERN: Final = re.compile(
    r"\+?([0-9]+(?:\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?", re.ASCII
)
MIB: Final = 2**20
GIB: Final = 2**30
_FACTORS: Final = {
    **{f"{unit}i": Decimal(1024) ** power for power, unit in enumerate("KMGTPE", 1)},
    **{unit: Decimal(1000) ** power for power, unit in enumerate("num kMGTPE", -3)},
}


def parse_quantity(text: str) -> int:
    """Return the bytes of a quantity, rounded up as Kubernetes does. Raises ValueError."""
    return math.ceil(parse_exact_quantity(text))


def parse_exact_quantity(text: str) -> Decimal:
    """Return the value of a quantity, such as 0.1 for `100m`. Raises ValueError."""
    match = QUANTITY_PATTERN.fullmatch(text)
    if match is None:
        raise ValueError("a size such as 512Mi or 2Gi")
    factor = _FACTORS.get(match[2]) or Decimal(f"1{match[2] or ''}")
    return Decimal(match[1]) * factor


def format_quantity(size: float) -> str:
    """Format bytes as a quantity, rounded up to whole mebibytes or, from 1Gi, gibibytes."""
    mebibytes = math.ceil(size / MIB)
    return f"{mebibytes}Mi" if mebibytes < 1024 else f"{math.ceil(size / GIB)}Gi"
