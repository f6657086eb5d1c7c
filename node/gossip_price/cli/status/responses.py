"""Fetches and decodes a node's API responses for the `status` command."""

from __future__ import annotations

from contextlib import closing
from typing import Any, Final

import msgspec

from gossip_price.adapters.node_api import NodeError
from gossip_price.cli.node_requests import BlockingNode
from gossip_price.network.status_response import make_status_decoder
from gossip_price.readmodel.overview import ROUNDS_EXAMINED, Network, Overview, Round, Rounds

#: Maximum response size. A network of 256 members produces about 1 MB.
RESPONSE_BYTES_MAX: Final = 6 << 20
TIMEOUT_S: Final = 5.0
MALFORMED: Final = (msgspec.MsgspecError, UnicodeDecodeError, RecursionError)
_STATUS_DECODER: Final = make_status_decoder(
    (
        "epoch",
        "prices.pair",
        "prices.round",
        "prices.price",
        "prices.signers",
        "prices.time",
        "settledRound",
        "database",
        "degraded",
        "sources",
        "disagreement",
        "outliers",
        "evidence",
        "networkFile",
        "idle",
        "withheld",
    ),
    limits={"disagreement.pairs": msgspec.Meta(min_length=1)},
)


class UnreachableError(Exception):
    """The node gave no usable response. The message is written for the user."""


class InvalidUrlError(UnreachableError):
    """No request was sent, because the node's URL or that of its proxy is invalid."""


class FetchedOverview(Overview, frozen=True):
    """The overview of the node at `url`. `raw` has the complete JSON of `network` and `status`."""

    url: str
    raw: dict[str, Any]


def fetch_overview(url: str) -> FetchedOverview:
    """Fetch the network and status responses from the node at `url`.

    The scheme defaults to http://, and a path is kept as a prefix. Raises UnreachableError.
    """
    try:
        node = BlockingNode(url, TIMEOUT_S, RESPONSE_BYTES_MAX)
    except ValueError as error:
        raise InvalidUrlError(str(error)) from None
    with closing(node):
        try:
            overview = _decode(node, node.get("network"), node.get("status"))
        except NodeError as error:
            raise UnreachableError(node.explain(error)) from None
        return msgspec.structs.replace(overview, rounds=_fetch_rounds(node, overview))


def _decode(node: BlockingNode, network: bytes, status: bytes) -> FetchedOverview:
    try:
        decoded = _STATUS_DECODER.decode(status)
        return FetchedOverview(
            url=node.origin,
            network=msgspec.json.decode(network, type=Network),
            status=decoded,
            priced={price.pair: price.round for price in decoded.prices},
            raw={"network": msgspec.json.decode(network), "status": msgspec.json.decode(status)},
        )
    except MALFORMED as error:
        raise UnreachableError(
            f"{node.origin} did not return a valid gossip-price response: {node.describe(error)}"
        ) from error


def _fetch_rounds(node: BlockingNode, overview: Overview) -> tuple[Round, ...]:
    pair = overview.find_stalest_pair()
    try:
        body = node.get("rounds", {"pair": pair, "limit": str(ROUNDS_EXAMINED)})
        return msgspec.json.decode(body, type=Rounds).rounds
    except (NodeError, *MALFORMED):
        return ()  # They only explain a missing price, and a bootstrap node has none.
