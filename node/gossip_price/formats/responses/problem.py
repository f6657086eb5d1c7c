"""The body of an error response."""

from __future__ import annotations

from typing import Annotated

from msgspec import UNSET, Meta, UnsetType, field

from gossip_price.formats.responses.prices import MissingPrice
from gossip_price.network.status_response import ResponseBody


class Problem(ResponseBody, omit_defaults=True):
    """An error response in the RFC 9457 problem details format."""

    type: str
    title: str
    status: Annotated[int, Meta(ge=400, le=599)]
    detail: Annotated[
        str, Meta(description="A readable explanation of the error and how to fix it.")
    ]
    parameter: (
        Annotated[str, Meta(description="The name of the invalid parameter.")] | UnsetType
    ) = UNSET
    missing: Annotated[
        list[MissingPrice],
        Meta(description="The requested pairs, if none has a price as recent as `maxAge`."),
    ] = field(default_factory=list)
