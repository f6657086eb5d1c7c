"""Error responses in the RFC 9457 problem details format."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from http import HTTPStatus
from typing import Final

from msgspec import UNSET, to_builtins
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from gossip_price.formats.responses.prices import MissingPrice
from gossip_price.formats.responses.problem import Problem

#: Maximum number of characters of client input that an error response echoes.
ECHO_CHARS_MAX: Final = 200
#: Hints for the errors that the router raises, by status.
_HINTS: Final = {
    404: "unknown path; see /docs for the API reference",
    405: "method not allowed; use GET or HEAD",
}


class ProblemError(HTTPException):
    """An HTTP error with a message for the client.

    `parameter` names the invalid input, if any. `missing` lists pairs without a recent price.
    """

    def __init__(
        self,
        status: int,
        detail: str,
        *,
        parameter: str | None = None,
        headers: Mapping[str, str] | None = None,
        missing: Sequence[MissingPrice] = (),
    ) -> None:
        super().__init__(status, detail, headers)
        self.parameter = parameter
        self.missing = missing


def make_problem(
    status: int,
    detail: str,
    *,
    parameter: str | None = None,
    missing: Sequence[MissingPrice] = (),
    headers: Mapping[str, str] | None = None,
) -> Response:
    """Build an `application/problem+json` response."""
    problem = Problem(
        type="about:blank",
        title=HTTPStatus(status).phrase,
        status=status,
        detail=detail,
        parameter=UNSET if parameter is None else parameter,
        missing=list(missing),
    )
    return JSONResponse(
        to_builtins(problem),
        status_code=status,
        headers={"cache-control": "no-store", **(headers or {})},
        media_type="application/problem+json",
    )


async def handle_http_error(request: Request, error: Exception) -> Response:
    """Convert an exception from a route or the router to a problem response."""
    if isinstance(error, ProblemError):
        return make_problem(
            error.status_code,
            error.detail,
            parameter=error.parameter,
            missing=error.missing,
            headers=error.headers,
        )
    status = error.status_code if isinstance(error, HTTPException) else 500
    headers = error.headers if isinstance(error, HTTPException) else None
    detail = f"{request.method} {request.url.path[:ECHO_CHARS_MAX]}"
    if status in _HINTS:
        detail = f"{detail}: {_HINTS[status]}"
    return make_problem(status, detail, headers=headers)


async def handle_internal_error(request: Request, error: Exception) -> Response:
    """Respond to an unexpected exception with 500, without revealing its message.

    Starlette then re-raises the exception, and the server logs its traceback.
    """
    return await handle_http_error(request, error)
