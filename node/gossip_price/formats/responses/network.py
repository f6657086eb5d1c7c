"""The response of `/api/v1/network`."""

from __future__ import annotations

from typing import Annotated, Literal, NamedTuple

from msgspec import Meta, field

from gossip_price.network.status_response import (
    Address,
    Count,
    EpochName,
    Hash,
    IdlePairs,
    LatestDisagreement,
    Pair,
    ResponseBody,
    Role,
    StatusNetworkFile,
    Time,
    WithheldPairs,
)

FaultKind = Literal[
    "network_file",
    "not_ready",
    "bootstrap",
    "quorum",
    "sources",
    "withheld",
    "outlier",
    "disagreement",
    "member",
    "relay",
    "node",
    "storage",
    "database",
    "no_database",
    "price",
    "waiting",
]


class EpochStart(EpochName):
    """The number, hash and start time of an epoch."""

    start: Time


class Deviation(ResponseBody):
    """A member's largest deviation from the agreed prices in the latest settled round."""

    pair: Annotated[Pair, Meta(description="The pair with the largest deviation.")]
    ratio: Annotated[float, Meta(description="Signed relative deviation: 0.05 is 5% above.")]
    rounds_off: Annotated[
        int,
        Meta(
            ge=0, description="Consecutive rounds in which the deviation exceeded `maxDeviation`."
        ),
    ]


class NetworkMember(ResponseBody):
    """A member, as described by its latest heartbeat and by this node's own measurements."""

    index: Count
    address: Address
    peer_id: str
    me: bool
    connected: Annotated[bool, Meta(description="Whether it is directly connected to this node.")]
    version: Annotated[str | None, Meta(description="Self-reported. Treat it as untrusted text.")]
    boot: Time | None
    last_seen: Time | None
    silent_ms: Count | None
    peers: Annotated[
        list[Count] | None, Meta(description="Indices of the members that it is connected to.")
    ]
    database: bool | None
    state: Annotated[
        Literal["alive", "late", "silent", "never"] | None,
        Meta(description="Null on a bootstrap node, which receives no heartbeats."),
    ]
    cannot_sign: Annotated[
        Literal["journal", "clock", "signer", "protocol", "not_voting"] | None,
        Meta(description="Why an online member cannot sign. Null if it can, or if it is offline."),
    ]
    adoption: Annotated[
        Literal["adopted", "missing", "different", "ahead"] | None,
        Meta(description="Whether it has this node's newest epoch. Null if that is unknown."),
    ]
    in_other_epoch: Annotated[
        bool,
        Meta(description="It runs, but in another epoch, so its `state` becomes `silent` here."),
    ]
    clock_offset_ms: int | None
    deviation: Annotated[
        Deviation | None, Meta(description="Null if the member observed no price.")
    ]
    name: Annotated[
        str | None, Meta(description="This node's own label for the member. It is not signed.")
    ] = None
    disconnected: Annotated[
        bool,
        Meta(
            description="Its latest heartbeat reports a connection to this node that has closed"
            " since. It then counts as offline, although its `state` takes minutes to change."
        ),
    ] = False


class MatrixRow(ResponseBody):
    """The number of messages that one member reports receiving from each member since it
    started.
    """

    member: Address
    heard: list[Count | None]
    hears: Annotated[
        list[bool | None],
        Meta(description="Whether it is currently receiving messages from each member."),
    ]


class Matrix(ResponseBody):
    """The connectivity matrix. Each row is a receiver and each column a sender."""

    members: list[Address]
    rows: list[MatrixRow]


class Connection(ResponseBody):
    """An open libp2p connection of this node."""

    peer_id: str
    member: Annotated[
        int | None, Meta(description="The peer's member index. Null for a non-member.")
    ]
    direction: Literal["inbound", "outbound"]
    since: Time | None
    ping_ms: float | None


class Connections(ResponseBody):
    """Counts of this node's open libp2p connections, and a list of at most 512 of them."""

    peers: Count
    members: Count
    inbound: Count
    outbound: Count
    listed: list[Connection] = field(name="list")


class Quorum(ResponseBody):
    """The members that are online, those of them that can sign, and the signatures required.

    `margin` is `able` minus `needed`, but at most 0 unless the links between the members keep a
    quorum connected without any one of them.
    """

    alive: Count | None
    able: Count | None
    needed: Count
    margin: int | None


class NetworkFault(ResponseBody):
    """A reason why `gossip-price status` would not call this node's network healthy."""

    kind: Annotated[FaultKind, Meta(description="The kind of fault. Later releases may add some.")]
    member: Annotated[Address | None, Meta(description="The member that it concerns, if any.")]
    text: Annotated[str, Meta(description="A description for people, whose wording may change.")]
    pairs: Annotated[
        list[Pair],
        Meta(description="The pairs of a `sources`, `withheld`, `price` or `waiting` fault."),
    ] = field(default_factory=list)
    missing: Annotated[
        list[Address], Meta(description="The members that a `quorum` fault names as missing.")
    ] = field(default_factory=list)


class Verdict(NamedTuple):
    """The fields of `Network` that are computed from its other fields and from the status."""

    faults: list[NetworkFault]
    idle: IdlePairs = None
    withheld: WithheldPairs = None


class NetworkHealth(ResponseBody):
    """This node has nothing to report."""

    health: Literal["healthy"]


class Network(ResponseBody):
    """The active epoch, its members and their connectivity, as seen by this node."""

    now: Time
    network_id: Hash
    me: Address | None
    role: Role
    simulated: Annotated[
        bool | None,
        Meta(description="Whether this node uses simulated prices. Null if it has no sources."),
    ]
    epoch: EpochStart
    interval: Annotated[int, Meta(ge=1, description="Seconds between rounds.")]
    minimum_signers: Annotated[int, Meta(ge=1)]
    settle: Annotated[int, Meta(ge=1, description="Seconds to wait for more signatures.")]
    overdue_age: Annotated[
        int,
        Meta(ge=1, description="Age in seconds above which the latest settled price is overdue."),
    ]
    skew: Annotated[int, Meta(ge=1, description="Permitted clock skew in seconds.")]
    max_deviation: Annotated[
        int,
        Meta(
            ge=1,
            description="Permitted deviation of an observation from the price, in basis points.",
        ),
    ]
    jump_ratio: Annotated[
        float,
        Meta(
            description="Relative change between consecutive prices above which a jump is reported."
        ),
    ]
    pairs: list[Pair]
    bands: Annotated[list[Pair], Meta(description="The pairs that have a band.")]
    members: list[NetworkMember]
    matrix: Matrix
    isolated: Annotated[
        list[Address],
        Meta(description="Members from which most other members receive no messages."),
    ]
    deaf: Annotated[
        list[Address],
        Meta(
            description="Members that receive no messages at all, or none from a member that "
            "most others receive from."
        ),
    ]
    relays: Annotated[
        list[Address],
        Meta(description="Members without which the others would not be a connected quorum."),
    ]
    connections: Connections
    quorum: Quorum
    problems: Annotated[dict[str, str], Meta(description="The reasons why `/readyz` returns 503.")]
    disagreement: LatestDisagreement = None
    network_file: StatusNetworkFile | None = None
    uptime_ms: Annotated[Count | None, Meta(description="Time since this node started.")] = None
    faults: Annotated[
        list[NetworkFault],
        Meta(description="Empty if the network is healthy. Updated at most once a second."),
    ] = field(default_factory=list)
    idle: IdlePairs = None
    withheld: WithheldPairs = None
