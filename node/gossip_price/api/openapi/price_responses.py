"""Types of the price, round, source, event and error responses, for the OpenAPI schema.

Handlers do not use these types. Tests validate real responses against the generated schema.
"""

from __future__ import annotations

from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, UnsetType, field, json

from gossip_price.network.document import Document
from gossip_price.network.status_response import (
    Address,
    Count,
    Decimal,
    Hash,
    Pair,
    ResponseBody,
    Round,
    SourceCounts,
    SourcesAvailable,
    deprecated,
)
from gossip_price.readmodel.archive import MissingReason

Time = Annotated[
    str,
    Meta(
        pattern=r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{3})?Z$",
        description="An RFC 3339 time in UTC.",
        extra_json_schema={"format": "date-time"},
    ),
]


class Report(ResponseBody):
    """The EIP-712 `Report` that members sign. It commits to a round's prices by a Merkle root."""

    epoch: Hash
    round: Round
    prices: Annotated[Hash, Meta(description="Root of the Merkle tree of (pair, price) leaves.")]


class Signature(ResponseBody):
    """One member's EIP-712 signature."""

    signer: Address
    signature: Annotated[
        str,
        Meta(pattern="^0x[0-9a-f]{130}$", description="65 bytes: r, s and v, where v is 27 or 28."),
    ]


class Observed(ResponseBody):
    """The price that one member reported observing."""

    member: Address
    price: Annotated[Decimal | None, Meta(description="Null if the member observed no price.")]


class Local(ResponseBody):
    """Unsigned metadata about a price, which can differ between nodes."""

    last_signed_at: Time | None
    writer: Address | None


class Edge(ResponseBody):
    """The low or high of a band. Its proof leads to the same `report.prices` as the price's."""

    price: Decimal
    proof: list[Hash]


class Band(ResponseBody):
    """A signed low and high price that show how uncertain a price is (docs/sources.md#bands)."""

    low: Edge
    high: Edge
    confidence: Annotated[
        Decimal,
        Meta(
            description="The larger distance from the price to `low` or `high`. It is computed from"
            " them, and not signed itself."
        ),
    ]


class BriefPrice(ResponseBody, kw_only=True):
    """A price and its proof. Verifying it needs the epoch from `/api/v1/epochs`."""

    id: Annotated[Hash, Meta(description="Keccak-256 of the report ID and the price's leaf.")]
    pair: Pair
    price: Decimal
    time: Annotated[Time, Meta(description="The start of the round.")]
    observed_at: Annotated[Time, deprecated("equal to `time`")]
    network_id: Annotated[
        Hash,
        Meta(description="The network ID, which is the salt of the signatures' EIP-712 domain."),
    ]
    report: Report
    proof: Annotated[
        list[Hash], Meta(description="Merkle proof from the (pair, price) leaf to `report.prices`.")
    ]
    signatures: Annotated[list[Signature], Meta(min_length=1, max_length=256)]
    stored_at: Annotated[
        Time | None, Meta(description="When the price was stored. Null if this node does not know.")
    ]
    state: Annotated[
        Literal["proven", "settled", "stored"],
        Meta(
            description="`proven`: a quorum has signed it (only in the stream or with "
            "`state=proven`). `settled`: the wait for more signatures has ended. `stored`: it is "
            "also in the database."
        ),
    ]
    band: (
        Annotated[
            Band | None,
            Meta(
                description="Omitted if the pair has no band. Null if it has one, but the low or"
                " the high is missing for this round."
            ),
        ]
        | UnsetType
    ) = UNSET


class Price(BriefPrice):
    """A price with its complete proof. `gossip-price verify` accepts it unchanged."""

    observed: Annotated[
        list[Observed],
        Meta(
            description="The members' observations, which the signatures do not cover. Empty if"
            " unknown."
        ),
    ]
    document: Annotated[
        Document,
        Meta(
            description="The epoch in which the price was signed, with its members. Its hash is"
            " `report.epoch`."
        ),
    ]
    local: Local


class Epoch(ResponseBody):
    """An epoch, with its members' signatures that approve the next epoch."""

    hash: Annotated[
        Hash,
        Meta(
            description="The epoch's hash: the Keccak-256 of its encoding. `--trust` takes such a"
            " hash."
        ),
    ]
    document: Document
    handover: Annotated[
        list[Signature],
        Meta(
            description="Signatures of the EIP-712 `Handover` to the next epoch. Empty if none "
            "are known."
        ),
    ]


class EpochList(ResponseBody):
    """All epochs, oldest first.

    A client that trusts one epoch can follow the quorum-signed handovers to later ones.
    """

    epochs: list[Epoch]
    partial: Annotated[
        bool,
        Meta(
            description="True if the oldest epochs are missing, because the node's network file "
            "omits them and it could not get them from the database. Omitted otherwise."
        ),
    ] = False


class CheckedPrice(Price):
    """A price whose ID and signatures the node verified for this request."""

    # Not a Literal: client generators reject an `enum` of booleans.
    verified: Annotated[Any, Meta(extra_json_schema={"const": True})]


class PriceAt(Price):
    """The price at a requested time."""

    final: Annotated[
        bool,
        Meta(
            description="True if the answer cannot change: the requested time has passed, and the"
            " price is from the last round that started at or before it. Otherwise a later request"
            " may return a newer price. The signatures do not cover this field."
        ),
    ]


class PriceList(ResponseBody):
    """A page of prices, newest first."""

    prices: list[Price]
    next: Annotated[
        str | None, Meta(description="The `cursor` for the next page. Null on the last page.")
    ]
    unproven: (
        Annotated[
            int,
            Meta(
                ge=1,
                description="Number of database rows omitted because they failed verification.",
            ),
        ]
        | UnsetType
    ) = UNSET


class MissingPrice(ResponseBody):
    """A requested pair for which the response has no price."""

    pair: Pair
    reason: Annotated[
        MissingReason,
        Meta(
            description="`no_price`: none exists yet. `unavailable`: the node has none, and the "
            "database is unavailable. `invalid`: its latest database rows failed verification. "
            "`limit`: the request reached a size limit, so request this pair separately. "
            "`too_old`: its price is older than `maxAge`."
        ),
    ]


Calldata = Annotated[
    list[str],
    Meta(
        description="With `encoding=evm`, the PriceNetwork contract calls that store these "
        "prices. A call covers one report and a limited number of its prices."
    ),
]
Missing = Annotated[
    list[MissingPrice], Meta(description="The other requested pairs. Omitted if there are none.")
]


class LatestPrices(ResponseBody):
    """The latest price of each requested pair that has one."""

    prices: Annotated[list[Price], Meta(min_length=1)]
    calldata: Calldata = field(default_factory=list)
    missing: Missing = field(default_factory=list)


class BriefPrices(ResponseBody):
    """The latest prices with `brief=true`."""

    prices: Annotated[list[BriefPrice], Meta(min_length=1)]
    calldata: Calldata = field(default_factory=list)
    missing: Missing = field(default_factory=list)


class LatestPrice(Price):
    """The response for one pair. The fields other than `prices` are a deprecated copy of it."""

    prices: Annotated[list[Price], Meta(min_length=1, max_length=1)]


class ReportSeen(ResponseBody):
    """One report of a round and its signers. Times are from this node's clock."""

    id: Hash
    price: Annotated[
        Decimal | None,
        Meta(
            description="The price of the requested pair. Null if it has none or it is not "
            "known yet."
        ),
    ]
    signers: Annotated[list[Address], Meta(description="In order of arrival.")]
    receipts: Annotated[
        list[Address], Meta(description="Members that claim to have stored the report.")
    ]
    proven_at: Time | None
    settles_at: Annotated[
        Time | None, Meta(description="When the report settles if no more signatures arrive.")
    ]
    settled_at: Time | None
    stored_at: Annotated[
        Time | None,
        Meta(description="When this node wrote the report to the database or read it there."),
    ]


class Proposal(ReportSeen):
    """A report that has a price for the pair."""

    price: Decimal
    proposer: Address
    needed: Annotated[int, Meta(ge=1, description="Signatures required for a quorum.")]


class SeenPrice(ResponseBody):
    """A price that one member observed."""

    member: Address
    price: Decimal


class RoundSeen(ResponseBody):
    """The progress of one round, as seen by this node."""

    pair: Pair
    round: Round
    time: Time
    state: Literal["observing", "signing", "proven", "settled", "stored", "lost"]
    reason: Annotated[str | None, Meta(description="Why the round was lost, if known.")]
    needed: Annotated[int, Meta(ge=1, description="Signatures required for a quorum.")]
    observed: list[Observed]
    reports: Annotated[
        list[ReportSeen], Meta(description="One report, or several if the vote was split.")
    ]
    observations: Annotated[list[SeenPrice], deprecated("use `observed`")]
    proposals: Annotated[list[Proposal], deprecated("use `reports`")]


class RoundList(ResponseBody):
    """Recent rounds, newest first. The current round is listed as soon as it starts."""

    now: Time
    pair: Pair
    rounds: list[RoundSeen]


class AllPairsRoundList(ResponseBody):
    """The response if `pair` is omitted and the network has several pairs.

    Each round is listed once per pair.
    """

    now: Time
    rounds: list[RoundSeen]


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
        ),
    ]
    detail: Annotated[
        str | None, Meta(description="A readable form of `reason`, which may quote the source.")
    ]
    failing_since: Time | None


class SourceAnswers(ResponseBody):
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


class Event(ResponseBody, omit_defaults=True):
    """The data of a server-sent event. `/api/v1/events` lists the fields of each event."""

    at: Annotated[
        Time | None, Meta(description="When this node saw the event. Absent from `gap`.")
    ] = None
    pair: Pair | None = None
    round: Round | None = None
    time: Time | None = None
    member: Address | None = None
    id: Hash | None = None
    proposer: Address | None = None
    price: Decimal | None = None
    signers: Count | None = None
    needed: Count | None = None
    settles_at: Time | None = None
    reason: str | None = None
    detail: Annotated[str | None, Meta(description="A readable explanation, in `gap` only.")] = None


class Problem(ResponseBody):
    """An error response in the RFC 9457 problem details format."""

    type: str
    title: str
    status: Annotated[int, Meta(ge=400, le=599)]
    detail: Annotated[
        str, Meta(description="A readable explanation of the error and how to fix it.")
    ]
    parameter: Annotated[str, Meta(description="The name of the invalid parameter.")] = ""
    missing: Annotated[
        list[MissingPrice],
        Meta(description="The requested pairs, if none has a price as recent as `maxAge`."),
    ] = field(default_factory=list)


def make_components(*types: Any) -> tuple[list[dict[str, Any]], dict[str, Any]]:
    """Return a JSON Schema reference for each type, and the referenced schemas by name."""
    references, components = json.schema_components(
        types, ref_template="#/components/schemas/{name}"
    )
    return list(references), components
