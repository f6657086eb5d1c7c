"""The response of the evidence route: what one member recorded about one pair in one round.

The OpenAPI schema is generated from these types, and `gossip-price explain` decodes untrusted
responses with them, so their limits bound what it computes and prints.
"""

from __future__ import annotations

from typing import Annotated, Final

from msgspec import Meta, field

from gossip_price.network.document import MEMBERS_MAX
from gossip_price.network.member_names import NAME_LENGTH_MAX
from gossip_price.network.status_response import Address, Hash, ResponseBody

#: It is outside /api, so that a proxy that publishes the API does not publish exchanges' quotes.
PATH: Final = "/evidence/v1/round"
NOTICE: Final = "This evidence is diagnostic and unsigned. Only a verified price is proof."
#: Begins the detail of the route's own 404, which a proxy does not send.
NO_EVIDENCE: Final = "no evidence"
DETAIL_CHARS_MAX: Final = 500

_Name = Annotated[str, Meta(max_length=128)]
_Detail = Annotated[str, Meta(max_length=DETAIL_CHARS_MAX)]
_Index = Annotated[int, Meta(ge=0, le=MEMBERS_MAX)]
_Whole = Annotated[int, Meta(ge=0, le=2**37)]
_Price = Annotated[str, Meta(pattern=r"^(?=.*[1-9])[0-9]{1,11}(\.[0-9]{1,18})?$(?!\n)")]


class EvidenceQuote(ResponseBody):
    """One source's quote or failure. A quote with a `reason` may still have `counted`.

    `quoted` is the price before its conversion at the pair `rate`, if any, and `price` after it.
    `bid`, `ask` and `last` are as the source wrote them: for the opposite pair if `inverted`.
    """

    source: _Name
    counted: bool
    quoted: _Price | None = None
    rate: _Name | None = None
    price: _Price | None = None
    bid: _Name | None = None
    ask: _Name | None = None
    last: _Name | None = None
    volume: _Name | None = None
    time: _Name | None = None
    inverted: bool = False
    reason: _Name | None = None
    detail: _Detail | None = None


class EvidenceStep(ResponseBody):
    """How this member priced a pair, whose `role` is `price`, `component` or `rate`.

    A derived pair has no quotes. Without a price, `reason` and `detail` give the cause.
    """

    pair: _Name
    role: _Name
    price: _Price | None
    reason: _Name | None
    detail: _Detail | None
    quotes: Annotated[list[EvidenceQuote], Meta(max_length=256)]


class EvidenceObservation(ResponseBody):
    """A member's observation. `used` says whether the proven report includes it, if known."""

    member: _Index
    price: _Price | None
    used: bool | None
    band: Annotated[
        list[_Price | None],
        Meta(max_length=2, description="The low and high price of its band, if any."),
    ] = field(default_factory=list)


class EvidenceMember(ResponseBody):
    """A member of the round's epoch. `name` is this node's current label for the address."""

    address: Address
    name: Annotated[str, Meta(max_length=NAME_LENGTH_MAX)] | None = None


class Evidence(ResponseBody):
    """What the member with the index `member` recorded about a pair in one round. It is unsigned.

    `outcome` is `priced`, `unpriced` (a proven report lacks this pair), `lost` (for `reason`), or
    `open` if the round has not ended or the member stopped before it did. `signers` signed the
    proven report, or else any report. `steps` begins with the pair itself, and is empty if the
    member did not query its sources. `maxDeviation` is in basis points. `outdated` means that the
    member was in another epoch than the network, so that its view is only its own. `roster` lists
    the members in the order of their indices in that round. `namedSummary` is `summary` with names
    in place of the indices of named members.
    """

    notice: str
    summary: str
    network_id: Hash
    member: _Index
    members: _Index
    pair: _Name
    round: _Whole
    interval: _Whole
    needed: Annotated[int, Meta(ge=1, le=MEMBERS_MAX)]
    max_deviation: _Whole
    outcome: _Name
    reason: _Name | None
    price: _Price | None
    confidence: _Name | None
    signers: Annotated[list[_Index], Meta(max_length=MEMBERS_MAX)]
    observations: Annotated[list[EvidenceObservation], Meta(max_length=MEMBERS_MAX)]
    steps: Annotated[list[EvidenceStep], Meta(max_length=1024)]
    outdated: bool = False
    named_summary: str | None = None
    roster: Annotated[list[EvidenceMember], Meta(max_length=MEMBERS_MAX)] = field(
        default_factory=list
    )
