"""How a node treats the prices of its sources: their weights and their limits."""

from __future__ import annotations

from enum import Enum


class Weights(Enum):
    """How sources are weighted in a node's median: equally or by trading volume."""

    EQUAL = "Equal"
    VOLUME = "Volume"
