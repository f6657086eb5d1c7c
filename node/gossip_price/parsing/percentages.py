"""The one syntax of percentages, for manifests, variables and options."""

from __future__ import annotations

import re
from typing import Final

_PERCENTAGE: Final = re.compile(r"\+?(?=\.?[0-9])([0-9]{0,7})(?:\.([0-9]{0,2})0*)?\s*%")


def parse_percentage(value: object) -> int | None:
    """Return the basis points of a text such as `0.5%` or `20 %`, or None for anything else."""
    if isinstance(value, str) and (match := _PERCENTAGE.fullmatch(value.strip())):
        return int(match[1] + (match[2] or "").ljust(2, "0"))
    return None
