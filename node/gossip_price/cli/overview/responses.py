"""Fetches and decodes a node's API responses for the `status` command.

The fields declared here are type-checked. Other fields are ignored, because a later release may add
some.
"""

from __future__ import annotations

from contextlib import closing
from datetime import datetime
from typing import Any, Final

import msgspec

from gossip_price.adapters.node_api import NodeError
from gossip_price.cli.node_requests import BlockingNode
from gossip_price.network.status_response import Status, make_status_decoder

#: Maximum response size. A network of 256 members produces about 1 MB.
RESPONSE_BYTES_MAX: Final = 6 << 20
TIMEOUT_S: Final = 5.0
#: The current round, which may still be collecting observations, and two finished ones.
_ROUNDS: Final = 3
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
    ),
    limits={"disagreement.pairs": msgspec.Meta(min_length=1)},
)


class UnreachableError(Exception):
    """The node gave no usable response. The message is written for the user."""


class _Response(msgspec.Struct, frozen=True, rename="camel"):
    pass


class Epoch(_Response, frozen=True):
    """The active epoch."""

    number: int
    hash: str
    start: datetime | None


class Deviation(_Response, frozen=True):
    """A member's largest deviation from the agreed prices, and the pair it occurred in."""

    pair: str
    ratio: float
    rounds_off: int


class Member(_Response, frozen=True):
    """A member of the network. A field is None if the queried node does not know its value."""

    index: int
    address: str
    peer_id: str
    me: bool
    connected: bool
    state: str | None
    version: str | None
    silent_ms: int | None
    clock_offset_ms: int | None
    peers: tuple[int, ...] | None
    database: bool | None
    deviation: Deviation | None
    #: Earlier releases omit it.
    in_other_epoch: bool = False


class Row(_Response, frozen=True):
    """One member's row of the connectivity matrix.

    For each sender, `heard` is the number of messages received and `hears` is whether they are
    still arriving.
    """

    member: str
    heard: tuple[int | None, ...]
    hears: tuple[bool | None, ...]


class Matrix(_Response, frozen=True):
    """The connectivity matrix, with rows and columns in the order of `members`."""

    members: tuple[str, ...]
    rows: tuple[Row, ...]


class Peer(_Response, frozen=True):
    """An open connection of the node."""

    peer_id: str
    direction: str
    since: datetime | None
    ping_ms: float | None


class Connections(_Response, frozen=True):
    """The node's open connections. `list` is truncated, so it may be shorter than `peers`."""

    peers: int
    members: int
    inbound: int
    outbound: int
    list: tuple[Peer, ...]


class Quorum(_Response, frozen=True):
    """The members online, the signatures required, and the spare members that can sign."""

    alive: int | None
    needed: int
    margin: int | None
    #: Earlier releases omit it.
    able: int | None = None

    def format_able(self) -> str:
        """Return a clause to follow the number of online members, if some cannot sign."""
        return "" if self.able in (None, self.alive) else f", only {self.able} can sign"


class Network(_Response, frozen=True):
    """The fields of the `/api/v1/network` response that the command reads."""

    now: datetime
    network_id: str
    me: str | None
    role: str
    simulated: bool | None
    epoch: Epoch
    interval: int
    settle: int
    skew: int
    pairs: tuple[str, ...]
    members: tuple[Member, ...]
    matrix: Matrix
    isolated: tuple[str, ...]
    deaf: tuple[str, ...]
    connections: Connections
    quorum: Quorum
    problems: dict[str, str]


class Observed(_Response, frozen=True):
    """A member's observation. `price` is None if its sources gave none."""

    member: str
    price: str | None


class Round(_Response, frozen=True):
    """The observations of one pair in a round."""

    pair: str
    observed: tuple[Observed, ...]


class _Rounds(_Response, frozen=True):
    rounds: tuple[Round, ...]


class Overview(msgspec.Struct, frozen=True):
    """The decoded responses of the node at `url`.

    `raw` has the complete JSON of `network` and `status`. `rounds` are the latest rounds, newest
    first, of the pair that has gone longest without a price.
    """

    url: str
    network: Network
    status: Status
    raw: dict[str, Any]
    rounds: tuple[Round, ...] = ()


def fetch_overview(url: str) -> Overview:
    """Fetch the network and status responses from the node at `url`.

    The scheme defaults to http://, and a path is kept as a prefix. Raises UnreachableError.
    """
    try:
        node = BlockingNode(url, TIMEOUT_S, RESPONSE_BYTES_MAX)
    except ValueError as error:
        raise UnreachableError(str(error)) from None
    with closing(node):
        try:
            overview = _decode(node, node.get("network"), node.get("status"))
        except NodeError as error:
            raise UnreachableError(node.explain(error)) from None
        return msgspec.structs.replace(overview, rounds=_fetch_rounds(node, overview))


def _decode(node: BlockingNode, network: bytes, status: bytes) -> Overview:
    try:
        return Overview(
            node.origin,
            msgspec.json.decode(network, type=Network),
            _STATUS_DECODER.decode(status),
            {"network": msgspec.json.decode(network), "status": msgspec.json.decode(status)},
        )
    except MALFORMED as error:
        raise UnreachableError(
            f"{node.origin} did not return a valid gossip-price response: {node.describe(error)}"
        ) from error


def _fetch_rounds(node: BlockingNode, overview: Overview) -> tuple[Round, ...]:
    priced = {price.pair: price.round for price in overview.status.prices}
    pair = min(overview.network.pairs, key=lambda pair: priced.get(pair, 0), default="")
    try:
        body = node.get("rounds", {"pair": pair, "limit": str(_ROUNDS)})
        return msgspec.json.decode(body, type=_Rounds).rounds
    except (NodeError, *MALFORMED):
        return ()  # They only explain a missing price, and a bootstrap node has none.
