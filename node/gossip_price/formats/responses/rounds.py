"""The response of `/api/v1/rounds`, and the events of `/api/v1/events`."""

from __future__ import annotations

from typing import Annotated, Literal

from msgspec import UNSET, Meta, UnsetType

from gossip_price.formats.responses.prices import Observed
from gossip_price.network.status_response import (
    Address,
    Count,
    Decimal,
    Hash,
    Pair,
    ResponseBody,
    Round,
    Time,
)

RoundState = Literal["observing", "signing", "proven", "settled", "stored", "lost"]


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


class RoundSeen(ResponseBody):
    """The progress of one round, as seen by this node."""

    pair: Pair
    round: Round
    time: Time
    state: RoundState
    reason: Annotated[str | None, Meta(description="Why the round was lost, if known.")]
    needed: Annotated[int, Meta(ge=1, description="Signatures required for a quorum.")]
    observed: list[Observed]
    reports: Annotated[
        list[ReportSeen], Meta(description="One report, or several if the vote was split.")
    ]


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


class Event(ResponseBody):
    """The data of a server-sent event. `/api/v1/events` lists the fields of each event."""

    pair: Pair | UnsetType | None = UNSET
    round: Round | UnsetType | None = UNSET
    time: Time | UnsetType | None = UNSET
    at: (
        Annotated[Time | None, Meta(description="When this node saw the event. Absent from `gap`.")]
        | UnsetType
    ) = UNSET
    member: Address | UnsetType | None = UNSET
    price: Decimal | UnsetType | None = UNSET
    id: Hash | UnsetType | None = UNSET
    proposer: Address | UnsetType | None = UNSET
    reason: str | UnsetType | None = UNSET
    signers: Count | UnsetType | None = UNSET
    needed: Count | UnsetType | None = UNSET
    settles_at: Time | UnsetType | None = UNSET
    detail: (
        Annotated[str | None, Meta(description="A readable explanation, in `gap` only.")]
        | UnsetType
    ) = UNSET
