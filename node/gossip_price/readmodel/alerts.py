"""The warnings of `/api/v1/alerts`, for those who use an uptime monitor instead of Prometheus.

The conditions are a withheld price, and those of the alerts GossipPriceJump and
GossipPriceSourceFailing. The last two are no faults, because consumers still get a current price.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

from gossip_price.formats.rfc3339 import format_s
from gossip_price.network.pairs import format_pairs
from gossip_price.proofs.types import SourcePrice
from gossip_price.readmodel.live.jumps import JUMP_SHARE, Jumps

_JUMP_REPORTED_S: Final = 3600
_SOURCE_FAILING_AFTER_S: Final = 3600


def find_alerts(
    withheld: Iterable[SourcePrice], jumps: Jumps, failing_since: Mapping[str, float], now_s: float
) -> list[str]:
    """Describe each warning. `failing_since` has a Unix time for each source, or 0 if it works.

    The route may be public, so the texts name the log event instead of quoting an error.
    """
    alerts = [f"{one.pair} is withheld: {one.detail}" for one in withheld]
    if pairs := jumps.list_recent(_JUMP_REPORTED_S):
        alerts.append(
            f"{format_pairs(pairs)}: the price jumped by more than {JUMP_SHARE * 100}% within the"
            " last hour (see price_jumped in the log)"
        )
    for name, since_s in failing_since.items():
        if since_s and now_s - since_s > _SOURCE_FAILING_AFTER_S:
            alerts.append(
                f"the source {name} has failed since {format_s(int(since_s))} (see source_failing"
                " in the log)"
            )
    return alerts
