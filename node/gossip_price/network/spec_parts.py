"""The parts of a PriceNetwork's spec: every field with its type, bounds, default and description.

The one source of the fields: the reader (`spec`), the documentation and the CRD are made from
it. Each field is judged alone here; what several fields say together is judged in `spec`.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum
from typing import Annotated, Literal, Self

from pydantic import (
    AfterValidator,
    BaseModel,
    ConfigDict,
    Field,
    GetPydanticSchema,
    StrictBool,
    StrictInt,
    StrictStr,
    model_validator,
)
from pydantic.alias_generators import to_camel
from pydantic_core import core_schema

from gossip_price.network.document import (
    MEMBER_PAIRS_MAX,
    MEMBERS_MAX,
    compute_faulty_default,
    compute_minimum_signers,
)
from gossip_price.network.multiaddrs import FULL_PATTERN, HOST_PATTERN, check_full, check_host
from gossip_price.network.pod_values import (
    Affinity,
    EgressRule,
    PodTemplate,
    Resources,
    Spread,
    Toleration,
    VolumeSize,
)
from gossip_price.network.presets import PRESETS
from gossip_price.network.price_bounds import UNBOUNDED, BoundsSpec, PriceBounds
from gossip_price.network.problems import make_hidden_error
from gossip_price.network.source_mapping import SOURCES_MAX, SecretKey, SourceValue
from gossip_price.network.spec_values import (
    DerivedPairs,
    Deviation,
    Interval,
    Listed,
    Name,
    Pair,
    Part,
    PeerId,
    PlainProxy,
    Text,
    check_pair_name,
)


class Access(Enum):
    """Who may connect: members and listed listeners only, or anyone to listen."""

    PRIVATE = "Private"
    OPEN = "Open"


class DeletionPolicy(Enum):
    """What becomes of identities and data when the resource is deleted."""

    RETAIN = "Retain"
    DELETE = "Delete"


class Weights(Enum):
    """How much each source counts in the median: the same, or by what is traded there."""

    EQUAL = "Equal"
    VOLUME = "Volume"


class Mode(Enum):
    """Values of the deprecated `consensus.mode`."""

    ROUNDS = "Rounds"
    EVERY_NODE = "EveryNode"


class PairSpec(BoundsSpec):
    """A pair name such as ETH-USD, or a mapping with the name and price bounds."""

    name: Pair = Field(description="The pair, as BASE-QUOTE in capitals.")
    decimals: Annotated[StrictInt, Field(ge=0, le=18)] | None = Field(
        default=None, description="Deprecated and ignored: all prices have 18 decimals."
    )


def _parse_pair(value: object) -> str | PairSpec:
    if isinstance(value, Mapping | PairSpec):
        return PairSpec.model_validate(value)
    return check_pair_name(value)


#: A plain union would report every error once for each alternative.
PairEntry = Annotated[
    str | PairSpec,
    GetPydanticSchema(
        lambda _, handler: core_schema.no_info_plain_validator_function(
            _parse_pair, json_schema_input_schema=handler(PairSpec)
        )
    ),
]


class ProxyPart(Part):
    """The proxy that leads to the price sources: its URL, or a Secret that holds it."""

    url: PlainProxy | None = Field(
        default=None, description="`http://host:port`, or https, without a password"
    )
    secret: SecretKey | None = Field(
        default=None, description="a Secret with the whole URL, where it holds a password"
    )
    port: Annotated[StrictInt, Field(ge=1, le=65535)] | None = Field(
        default=None,
        description="the port in that Secret's URL, which the operator does not read; network"
        " policies let it through",
    )

    @model_validator(mode="before")
    @classmethod
    def _check_choice(cls, value: object) -> object:
        # First of all: pydantic's own errors would repeat a URL that stands in the wrong place.
        if isinstance(value, cls):
            return value
        given = set(value) if isinstance(value, Mapping) else set()
        if not given & {"url", "secret"} or ("url" in given) == bool(given & {"secret", "port"}):
            raise make_hidden_error("url, or else secret and port")
        if "secret" in given and "port" not in given:
            raise make_hidden_error("port beside secret")
        return value


class CaKind(Enum):
    """Where a file for all to read may be in Kubernetes."""

    CONFIG_MAP = "ConfigMap"
    SECRET = "Secret"  # noqa: S105 - the kind


class CaPart(Part):
    """Certificate authorities that price sources may have beside the usual ones, as PEM."""

    kind: CaKind = Field(default=CaKind.CONFIG_MAP, description="`ConfigMap` or `Secret`")
    name: Name = Field(description="its name, in the network's namespace")
    key: Text = Field(default="ca.crt", description="the key in it")


class PricePart(Part):
    """What is observed, how often, and how far members may differ."""

    interval: Interval = Field(default=600, description="length of a round")
    sources: Annotated[
        tuple[SourceValue, ...], Listed, Field(min_length=1, max_length=SOURCES_MAX)
    ] = Field(
        default=(PRESETS["coinbase"],),
        description=f"where prices are asked for: the name of a preset ({', '.join(PRESETS)}), or"
        " name, url and path of one's own",
    )
    min_sources: Annotated[StrictInt, Field(ge=1, le=SOURCES_MAX)] = Field(
        default=1, description="fewer good answers mean that a node saw no price of a pair"
    )
    derived: DerivedPairs = Field(
        default_factory=dict,
        description="pairs that are made of others instead of asked for, as"
        " `ETH-BTC: [ETH-USD, BTC-USD]` or `USD-ETH: [ETH-USD]`",
    )
    weights: Weights = Field(
        default=Weights.EQUAL,
        description="`Equal`: each source counts the same in the median; `Volume`: by what was"
        " traded there in a day",
    )
    streams: StrictBool = Field(
        default=True,
        description="in rounds of up to 30 s, listen to a source's WebSocket where it has one",
    )
    proxy: ProxyPart | None = Field(
        default=None, description="the only way to the price sources, where there is one"
    )
    ca: CaPart | None = Field(
        default=None,
        description="a company's own certificate authorities (PEM), beside the usual ones",
    )
    max_deviation: Deviation = Field(
        default=100,
        description="a price counts where `minimumSigners` members saw it within this distance of"
        " their median: percent as text (`1%`) or basis points",
    )


class ConsensusPart(Part):
    """When a price counts as agreed."""

    minimum_signers: Annotated[StrictInt, Field(ge=1, le=MEMBERS_MAX)] | None = Field(
        default=None,
        description="distinct members that must sign; left out, the smallest safe number for the"
        " members there are, and never under 3",
    )
    settle: Interval = Field(
        default=30, description="a proven price is stored this long after its last new signer"
    )
    mode: Mode | None = Field(
        default=None,
        description="Deprecated: every network agrees on one report per round. With `EveryNode`,"
        " an unsafe `minimumSigners` is raised instead of rejected.",
    )

    def compute_threshold(self, members: int) -> int:
        """Return how many of `members` must sign."""
        faulty = compute_faulty_default(members)
        if self.minimum_signers is None:
            return compute_minimum_signers(members, faulty)
        if self.mode is Mode.EVERY_NODE:
            return max(self.minimum_signers, (members + faulty) // 2 + 1)
        return self.minimum_signers


class Storage(Part):
    """A persistent volume."""

    size: VolumeSize = Field(default="1Gi", description="a Kubernetes quantity")
    storage_class_name: Text | None = Field(default=None, description="default: the cluster's own")


class PodPart(Part):
    """What each kind of pod may be given."""

    resources: Resources = Field(
        default_factory=Resources, description="requests and limits, as in a container"
    )
    affinity: Affinity = Field(default_factory=Affinity, description="as in a pod")
    tolerations: Annotated[tuple[Toleration, ...], Listed, Field(max_length=64)] = Field(
        default=(), description="as in a pod: taints that do not keep it away"
    )
    priority_class_name: Text | None = Field(default=None, description="as in a pod")
    pod_template: PodTemplate = Field(
        default_factory=PodTemplate,
        description="metadata and spec that are laid over the pod's",
    )


class SpreadPart(PodPart):
    """What pods may be given of which there are several."""

    image: Text | None = Field(default=None, description="default: the operator's own version")
    topology_spread_constraints: Annotated[tuple[Spread, ...], Listed, Field(max_length=16)] = (
        Field(
            default=(),
            description="as in a pod; without a labelSelector it is about all pods of this kind",
        )
    )


class ExposeType(Enum):
    """By what kind of Service other clusters reach a node."""

    LOAD_BALANCER = "LoadBalancer"
    NODE_PORT = "NodePort"


class ExposePart(Part):
    """The way in from other clusters: a Service for each node and each bootstrap."""

    type: ExposeType = Field(
        description="`LoadBalancer`, or `NodePort`: a port of the cluster's machines for each"
    )
    host: (
        Annotated[
            StrictStr,
            AfterValidator(check_host),
            Field(max_length=253, json_schema_extra={"pattern": HOST_PATTERN}),
        ]
        | None
    ) = Field(
        default=None,
        description="with `NodePort`: the name or IP address at which others reach the machines;"
        " left out, the one that the pod's machine has within the cluster",
    )
    annotations: dict[StrictStr, StrictStr] = Field(
        default_factory=dict, description="annotations of these Services, for the cloud's balancers"
    )

    @model_validator(mode="after")
    def _check_host(self) -> Self:
        if self.host is not None and self.type is not ExposeType.NODE_PORT:
            raise make_hidden_error("host only with type NodePort: each balancer has its own")
        return self


class NodesPart(SpreadPart):
    """The members' nodes."""

    count: Annotated[StrictInt, Field(ge=1, le=MEMBERS_MAX)] = Field(
        default=4, description="members that we run"
    )
    storage: Storage = Field(default=Storage(), description="each node's journal")
    expose: ExposePart | None = Field(
        default=None,
        description="the way in from other clusters, to each node and each bootstrap; left out,"
        " there is none",
    )


class BootstrapPart(SpreadPart):
    """The nodes that introduce newcomers and never sign."""

    replicas: Annotated[StrictInt, Field(ge=1, le=9)] = Field(
        default=1, description="bootstrap nodes"
    )


class Managed(PodPart):
    """A Postgres that the operator runs."""

    image: Text | None = Field(default=None, description="default: the operator's own version")
    storage: Storage = Field(default=Storage(size="10Gi"), description="the database's volume")


class External(Part):
    """A Postgres that somebody else runs."""

    secret_name: Name = Field(
        description="the Secret that holds its URL; migrations take the one under `owner-url`, if"
        " there is one, so that nodes need not own the tables"
    )
    key: Text = Field(default="url", description="the key in that Secret")


class CloudNativePG(Part):
    """A Cluster of CloudNativePG."""

    cluster_name: Name = Field(description="the Cluster, in the same namespace")


class PostgresPart(Part):
    """Where prices are stored: exactly one of the three; left out, `managed`."""

    managed: Managed | None = Field(default=None, description="run by the operator")
    external: External | None = Field(default=None, description="run by somebody else")
    cloud_native_pg: CloudNativePG | None = Field(
        default=None, alias="cloudNativePG", description="run by CloudNativePG"
    )

    @model_validator(mode="before")
    @classmethod
    def _check_choice(cls, value: object) -> object:
        if not isinstance(value, Mapping):
            return value
        known = ("managed", "external", "cloudNativePG")
        given = [name for name in known if value.get(name) is not None]
        if len(given) > 1 or (value and not given and set(value) <= set(known)):
            said = f"{' and '.join(given) or 'an empty choice'} given"
            raise make_hidden_error(f"exactly one of {', '.join(known)}; {said}")
        return value if value else {"managed": {}}


class PeersPart(Part):
    """Who is there besides the members that we run."""

    bootstrap: Annotated[
        tuple[
            Annotated[
                StrictStr,
                AfterValidator(check_full),
                Field(max_length=330, json_schema_extra={"pattern": FULL_PATTERN}),
            ],
            ...,
        ],
        Listed,
        Field(max_length=64),
    ] = Field(default=(), description="others' bootstrap addresses, with /p2p/<peer id>")
    admitted: Annotated[tuple[PeerId, ...], Listed, Field(max_length=MEMBERS_MAX)] = Field(
        default=(), description="peer ids of members-to-be"
    )
    listeners: Annotated[tuple[PeerId, ...], Listed, Field(max_length=1024)] = Field(
        default=(), description="peer ids that may listen and never count"
    )


class AccessPart(Part):
    """Who gets in."""

    mode: Access = Field(
        default=Access.PRIVATE,
        description="`Private`: only listed peer ids; `Open`: anyone may listen",
    )
    peers: PeersPart = Field(default=PeersPart(), description="peers beside our own nodes")
    extra_egress: Annotated[tuple[EgressRule, ...], Listed, Field(max_length=32)] = Field(
        default=(),
        description="egress rules of a NetworkPolicy, for what nodes must reach beside peers,"
        " Postgres, DNS and the ports of their price sources",
    )


class KeySecret(Part):
    """A Secret of the user's own for one node."""

    node: Annotated[StrictInt, Field(ge=0, lt=MEMBERS_MAX)] = Field(description="the node's number")
    secret_name: Name = Field(description="a Secret with signing.key and identity.key")


class KeysPart(Part):
    """Identities that are not to be generated."""

    existing: Annotated[tuple[KeySecret, ...], Listed, Field(max_length=MEMBERS_MAX)] = Field(
        default=(), description="Secrets by node"
    )


class MonitoringPart(Part):
    """Objects of the Prometheus operator; made only where their kinds exist."""

    pod_monitor: StrictBool = Field(default=False, description="scrape every node")
    rules: StrictBool = Field(default=False, description="alerts")
    labels: dict[StrictStr, StrictStr] = Field(
        default_factory=dict, description="labels that a Prometheus selects by"
    )


class DocumentRef(Part):
    """A network document of several organisations, in a ConfigMap."""

    name: Name = Field(description="the ConfigMap, in the same namespace")
    key: Text = Field(default="network.json", description="the key in that ConfigMap")


class NetworkSpec(Part):
    """What somebody wants a network to be."""

    pair_entries: Annotated[
        tuple[PairEntry, ...], Listed, Field(min_length=1, max_length=MEMBER_PAIRS_MAX)
    ] = Field(
        default=("ETH-USD",),
        alias="pairs",
        description="Pairs to agree on: each is a name (BASE-QUOTE in capitals) or a mapping with"
        " `name` and price bounds",
    )
    document_ref: DocumentRef | None = Field(
        default=None, description="a supplied document: then no epochs are made here"
    )
    price: PricePart = Field(
        default=PricePart(),
        description="what is observed, how often, and how far members may differ",
    )
    consensus: ConsensusPart = Field(
        default=ConsensusPart(), description="when a price counts as agreed"
    )
    nodes: NodesPart = Field(default=NodesPart(), description="the members that we run")
    bootstrap: BootstrapPart = Field(
        default=BootstrapPart(), description="the nodes that introduce newcomers and never sign"
    )
    postgres: PostgresPart = Field(
        default=PostgresPart(managed=Managed()),
        description="where prices are stored: exactly one of the three; left out, `managed`",
    )
    migration: PodPart = Field(
        default=PodPart(),
        description="the pod that makes the tables: it runs where `nodes` may, and this is laid"
        " over that",
    )
    access: AccessPart = Field(
        default=AccessPart(), description="who gets in, and what may be reached"
    )
    keys: KeysPart = Field(
        default=KeysPart(), description="identities that are not to be generated"
    )
    monitoring: MonitoringPart = Field(
        default=MonitoringPart(),
        description="objects of the Prometheus operator; made only where their kinds exist",
    )
    deletion_policy: DeletionPolicy = Field(
        default=DeletionPolicy.RETAIN,
        description="`Retain` leaves identities, the database's password and volume",
    )
    paused: StrictBool = Field(default=False, description="the operator touches nothing")

    @property
    def pairs(self) -> tuple[str, ...]:
        """The names of the pairs."""
        return tuple(entry if isinstance(entry, str) else entry.name for entry in self.pair_entries)

    @property
    def price_bounds(self) -> dict[str, PriceBounds]:
        """The bounds of the pairs that have any."""
        return {
            entry.name: entry.bounds
            for entry in self.pair_entries
            if isinstance(entry, PairSpec) and entry.bounds != UNBOUNDED
        }


class Metadata(BaseModel):
    """Name and namespace; Kubernetes' own further fields are not ours to judge."""

    model_config = ConfigDict(frozen=True, extra="ignore")

    name: Name
    namespace: Name | None = None


class PriceNetwork(BaseModel):
    """The whole resource; `status` is the operator's and ignored here."""

    model_config = ConfigDict(
        frozen=True, extra="forbid", alias_generator=to_camel, populate_by_name=False
    )

    api_version: Literal["gossip-price.io/v1alpha1"]
    kind: Literal["PriceNetwork"]
    metadata: Metadata
    spec: NetworkSpec
    status: object = Field(default=None, exclude=True, repr=False)
