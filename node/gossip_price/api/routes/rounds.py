"""`/api/v1/rounds`: the progress of the current round and the outcome of recent ones."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

import msgspec
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from gossip_price.api.http.cacheable import NO_STORE
from gossip_price.api.http.parameters import Parameters
from gossip_price.api.http.problems import ProblemError
from gossip_price.network.bands import omit_edges
from gossip_price.readmodel.live import LiveBoard
from gossip_price.readmodel.live.board import ALL_PAIRS_MAX

LIMIT_DEFAULT: Final = 20
#: Maximum rounds per response. With 256 members, that is 25,000 signers and observations, or 6 MB.
LIMIT_MAX: Final = 100


def make_round_routes(board: LiveBoard) -> list[BaseRoute]:
    """Return the `/api/v1/rounds` route, served from `board`."""

    async def rounds(request: Request) -> Response:
        parameters = Parameters(request, ("pair", "limit"))
        pair = select_pair(parameters, board.list_pairs())
        body = msgspec.json.encode(
            board.describe_rounds(pair, parameters.get_limit(LIMIT_DEFAULT, LIMIT_MAX))
        )
        return Response(body, headers={"cache-control": NO_STORE}, media_type="application/json")

    return [Route("/api/v1/rounds", rounds, methods=["GET"])]


def select_pair(parameters: Parameters, pairs: Collection[str]) -> str | None:
    """Return the requested pair, the network's only pair, or None for all pairs.

    Raises ProblemError if the pair is unknown, or is omitted with more than ALL_PAIRS_MAX pairs.
    """
    pair = parameters.get_pair(pairs)
    if pair is not None:
        return pair
    pairs = omit_edges(pairs)
    if len(pairs) > ALL_PAIRS_MAX:
        detail = (
            f"pair: required because the network has more than {ALL_PAIRS_MAX} pairs; "
            "/api/v1/network lists them"
        )
        raise ProblemError(400, detail, parameter="pair")
    return next(iter(pairs)) if len(pairs) == 1 else None
