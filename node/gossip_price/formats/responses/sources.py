"""The response of `/api/v1/sources`, which `gossip-price sources --json` also prints."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta

from gossip_price.network.status_response import (
    Count,
    Decimal,
    Pair,
    ResponseBody,
    SourceCounts,
    SourcesAvailable,
    Time,
)


class SourceAnswer(ResponseBody):
    """The result of querying one price source for one pair."""

    source: str
    pair: Pair
    market: Annotated[
        str, Meta(description="The market that was queried, such as ETH-USDT for the pair ETH-USD.")
    ]
    price: Annotated[
        Decimal | None,
        Meta(description="The price in the pair's quote currency. Null if the source gave none."),
    ]
    ratio: Annotated[
        float | None,
        Meta(description="Signed deviation from the median of all sources: 0.05 is 5% above."),
    ]
    time: Annotated[
        Time | None, Meta(description="The source's timestamp for the price. Null if it gave none.")
    ]
    latency_ms: Annotated[
        Count | None, Meta(description="Request latency. Null for a streamed price.")
    ]
    reason: Annotated[
        str | None,
        Meta(
            description="A short label for what is wrong with the result, such as `stale`, or null."
            " Among three or more sources, an `outlier` or `out_of_range` price may still count."
            " After a failed poll, `price` is the earlier quote, which counts until `maxAge`."
        ),
    ]
    detail: Annotated[
        str | None, Meta(description="A readable form of `reason`, which may quote the source.")
    ]
    failing_since: Time | None


class SourceAnswers(ResponseBody, omit_defaults=True):
    """The latest results from this node's price sources."""

    asked_at: Annotated[
        Time | None,
        Meta(description="When the sources were last queried. Null before the first query."),
    ]
    needed: Annotated[
        int,
        Meta(
            ge=1,
            description="Number of usable sources that the pair needs. Without `pair`, the node's"
            " default.",
        ),
    ]
    answers: list[SourceAnswer]
    counted: SourceCounts = None
    warnings: Annotated[
        list[str] | None,
        Meta(description="Weaknesses of the node's source settings, each with its remedy."),
    ] = None
    available: SourcesAvailable = None
