"""gossip-price: an oracle network whose nodes agree on prices and sign them verifiably."""

from __future__ import annotations

from typing import Final

__version__: Final = "0.10.0"
