"""A sample disagreement: four members whose prices are 0.8% apart from one to the next."""

from __future__ import annotations

from typing import Any, Final

from support.protocol.networks import START

ETH: Final = {
    "pair": "ETH-USD",
    "observations": 4,
    "agreeing": 2,
    "low": "3024",
    "median": "3060",
    "high": "3096",
    "spread": 0.023529,
}
DISAGREEMENT: Final[dict[str, Any]] = {
    "round": START,
    "maxDeviation": 100,
    "needed": 3,
    "count": 1,
    "pairs": [ETH],
}
OBSERVATIONS: Final = (
    "4 observations of ETH-USD range from 3024 to 3096 (spread 2.35%), with 2 of the required 3"
    " within maxDeviation (1%) of the median 3060"
)
