"""The types that describe an endpoint in the OpenAPI document."""

from __future__ import annotations

from typing import Any, Final, NamedTuple


class Parameter(NamedTuple):
    """A request parameter. `schema` is its JSON Schema and `location` its OpenAPI `in` value."""

    name: str
    description: str
    schema: dict[str, Any]
    location: str = "query"
    required: bool = False


#: An endpoint with this parameter is described as cacheable.
IF_NONE_MATCH: Final = Parameter(
    "If-None-Match",
    "The `ETag` of an earlier response. The status is 304 if nothing has changed.",
    {"type": "string"},
    "header",
)


class Endpoint(NamedTuple):
    """A GET endpoint. `response` is its response type, or the media type of a text response.

    `variants` are alternative response types that some parameters select. `problems` are the
    possible error statuses.
    """

    path: str
    name: str
    title: str
    description: str
    response: Any
    parameters: tuple[Parameter, ...] = ()
    problems: tuple[int, ...] = (400, 429)
    variants: tuple[type, ...] = ()
