"""The PriceNetwork spec: the type, limits, default and description of every field.

The parser, the reference documentation and the CRD are all derived from these models. The larger
sections have their own `spec_*` modules. Checks that span several sections are in `spec`.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum
from typing import Annotated, Final, Literal, Self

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

from gossip_price.markets.gates import Gates
from gossip_price.markets.hours import HoursSpec
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.price_bounds import BOUNDED_PAIRS_MAX, BoundsSpec, LimitsSpec
from gossip_price.markets.price_policy import MAX_DEVIATION_BP, UNBOUNDED, PriceBounds, Weights
from gossip_price.markets.source_keys import confine_credentials
from gossip_price.markets.source_mapping import DerivedPairs, SecretKey, SourceValue
from gossip_price.network.bands import add_edges
from gossip_price.network.disagreement import format_basis_points
from gossip_price.network.document import (
    MEMBER_PAIRS_MAX,
    MEMBERS_MAX,
    compute_faulty_default,
    compute_minimum_signers,
)
from gossip_price.network.member_names import NAME_LENGTH_MAX
from gossip_price.network.multiaddrs import HOST_PATTERN, check_host
from gossip_price.network.transports import TransportChoice
from gossip_price.parsing.fields import (
    SOURCES_MAX,
    Deviation,
    Interval,
    Listed,
    Name,
    Pair,
    Part,
    PlainProxy,
    SourceCount,
    Text,
    check_pair_name,
)
from gossip_price.parsing.problems import make_hidden_error
from gossip_price.spec.access import AccessPart
from gossip_price.spec.backup import BackupPart
from gossip_price.spec.ca import CaPart
from gossip_price.spec.history import EvidenceSize, HistoryPart
from gossip_price.spec.ingress import HttpRoutePart, IngressPart
from gossip_price.spec.keys import KeysPart, NetworkId
from gossip_price.spec.member_names import MemberNames
from gossip_price.spec.metadata import InheritedMetadata
from gossip_price.spec.pods import PodPart, SpreadPart, Storage
from gossip_price.spec.postgres import Managed, PostgresPart
from gossip_price.spec.pushers import PUSHERS_MAX, PusherPart
from gossip_price.spec.serving import ApiPart, ReadReplicasPart

BOOTSTRAPS_MAX: Final = 9
#: The default of `price.maxRolloutChange`, in basis points. The field itself has none, because the
#: API server would write it into every resource, and a node on a host warns if the field is set.
MAX_ROLLOUT_CHANGE_BP: Final = 500


class DeletionPolicy(Enum):
    """Whether keys and data are kept when the PriceNetwork is deleted."""

    RETAIN = "Retain"
    DELETE = "Delete"


class Mode(Enum):
    """Values of the deprecated `consensus.mode`."""

    ROUNDS = "Rounds"
    EVERY_NODE = "EveryNode"


class GateSpec(Part):
    """The settings that stop a pair, a component or a conversion rate, without a restart."""

    halted: StrictBool | None = Field(
        default=None,
        description="Whether members drop its price, and those that need it. A change applies"
        " without a restart or a rollout.",
    )
    hours: HoursSpec | None = Field(
        default=None,
        description="When its market is open. In other rounds, members drop its price, and none is"
        " overdue. A change applies without a restart or a rollout.",
    )


class PairSpec(GateSpec, BoundsSpec):
    """A pair name such as ETH-USD, or a mapping with the name and its limits."""

    name: Pair = Field(description="The pair, as BASE-QUOTE in upper case.")
    band: StrictBool | None = Field(
        default=None,
        description="Whether the members also sign a band: a low and a high price that show how"
        " uncertain the price is. Pyth-compatible feeds need one. A band counts as two more pairs"
        " in limits and storage.",
    )
    decimals: Annotated[StrictInt, Field(ge=0, le=18)] | None = Field(
        default=None, description="Deprecated and ignored: all prices have 18 decimals."
    )

    @model_validator(mode="after")
    def _check_band_floor(self) -> Self:
        if self.band_floor is not None and not self.band:
            message = "bandFloor has no effect without a band; set band: true, or remove bandFloor"
            raise make_hidden_error(message, is_sentence=True)
        return self


class ComponentSpec(GateSpec, LimitsSpec):
    """A pair name such as USDT-USD, or a mapping with the name and its limits."""

    name: Pair = Field(description="The component or conversion rate, as BASE-QUOTE in upper case.")

    @model_validator(mode="before")
    @classmethod
    def _refuse_jump_limits(cls, value: object) -> object:
        if isinstance(value, Mapping) and not value.keys().isdisjoint(("maxJump", "jumpDelay")):
            raise make_hidden_error(
                "only published prices are checked for jumps; set maxJump and jumpDelay on the"
                " entries of spec.pairs that use this one",
                is_sentence=True,
            )
        return value


def _allow_name(model: type[LimitsSpec]) -> GetPydanticSchema:
    """Accept a pair's name in place of `model`. A plain union would report every error twice."""

    def parse(value: object) -> str | LimitsSpec:
        if isinstance(value, Mapping | model):
            return model.model_validate(value)
        return check_pair_name(value)

    return GetPydanticSchema(
        lambda _, handler: core_schema.no_info_plain_validator_function(
            parse, json_schema_input_schema=handler(model)
        )
    )


PairEntry = Annotated[str | PairSpec, _allow_name(PairSpec)]
ComponentEntry = Annotated[str | ComponentSpec, _allow_name(ComponentSpec)]


def get_name(entry: str | PairSpec | ComponentSpec) -> str:
    """Return the pair of an entry of `pairs` or `price.components`."""
    return entry if isinstance(entry, str) else entry.name


class ProxyPart(Part):
    """The HTTP proxy for price sources, given as a URL or as a Secret that contains the URL."""

    url: PlainProxy | None = Field(
        default=None,
        description="Proxy URL without credentials: `http://host:port` or `https://host:port`.",
    )
    secret: SecretKey | None = Field(
        default=None,
        description="Secret key that contains the proxy URL. Use it instead of `url` if the URL"
        " has credentials.",
    )
    port: Annotated[StrictInt, Field(ge=1, le=65535)] | None = Field(
        default=None,
        description="The proxy's port, which the NetworkPolicy opens. Required with `secret`,"
        " because the operator does not read that Secret.",
    )

    @model_validator(mode="before")
    @classmethod
    def _check_choice(cls, value: object) -> object:
        # This runs first because pydantic's errors would quote a misplaced URL and its password.
        if isinstance(value, cls):
            return value
        given = set(value) if isinstance(value, Mapping) else set()
        if not given & {"url", "secret"} or ("url" in given) == bool(given & {"secret", "port"}):
            raise make_hidden_error("either url, or both secret and port")
        if "secret" in given and "port" not in given:
            raise make_hidden_error("port is required when secret is set", is_sentence=True)
        return value


class PricePart(Part):
    """Price sources, round interval and the tolerated deviation between members."""

    interval: Interval = Field(
        default=600,
        description="Length of a round, from 1s to 24h: a duration such as `30s` or `10m`, or a"
        " number of seconds.",
    )
    sources: Annotated[
        tuple[SourceValue, ...],
        Listed,
        Field(min_length=1, max_length=SOURCES_MAX),
        # Applied while parsing, so that no reader of a manifest sees a forbidden location.
        AfterValidator(confine_credentials),
    ] = Field(
        default=(PRESETS["coinbase"],),
        description="Price sources that each node queries. An entry is a preset name"
        f" ({', '.join(PRESETS)}) or a custom source with `name`, `url` and `path`.",
    )
    min_sources: SourceCount = Field(
        default=1,
        description="Number of sources that must give a usable price before a node reports its own"
        " price for a pair. 1 counts as unset. docs/reference/pricing.md has the rules.",
    )
    derived: DerivedPairs = Field(
        default_factory=dict,
        description="Pairs that are computed from other pairs instead of fetched, such as"
        " `ETH-BTC: [ETH-USD, BTC-USD]` or `USD-ETH: [ETH-USD]`.",
    )
    components: Annotated[
        tuple[ComponentEntry, ...], Listed, Field(max_length=BOUNDED_PAIRS_MAX)
    ] = Field(
        default=(),
        description="Sources and limits of the components of derived pairs, and of conversion"
        " rates, without adding them to `pairs`. An entry has the form of one in `pairs`, without"
        " `band`.",
    )
    weights: Weights = Field(
        default=Weights.EQUAL,
        description="How sources are weighted in a node's median: `Equal`, or `Volume` for daily"
        " trading volume.",
    )
    streams: StrictBool = Field(
        default=True,
        description="Whether to use the WebSocket stream of sources that have one. Applies to"
        " intervals of up to 30s, and to a source whose requests do not fit in a round.",
    )
    proxy: ProxyPart | None = Field(
        default=None,
        description="HTTP proxy for all connections to price sources. By default, nodes connect"
        " directly.",
    )
    ca: CaPart | None = Field(
        default=None,
        description="CA certificates (PEM) to trust for price sources, in addition to the default"
        " ones.",
    )
    max_deviation: Deviation = Field(
        default=MAX_DEVIATION_BP,
        description="How far a member's price may be from the median of all members, as a"
        " percentage (`1%`) or in basis points (`100`) of that median. A pair gets a price only if"
        " `minimumSigners` members are within it. A value above 20% causes a warning.",
    )
    max_rollout_change: Deviation | None = Field(
        default=None,
        description="How far an edit may move a price, such as `10%`. A member withholds a price"
        " that an edit has moved further from the last proven price, until you confirm it. The"
        " operator also stops a rollout while an updated member is this far from both the last"
        " signed price and the outdated members' prices. Changing this field restarts no pod."
        " Defaults to"
        f" `{format_basis_points(MAX_ROLLOUT_CHANGE_BP)}`.",
    )


class ConsensusPart(Part):
    """The signature threshold and the time to wait for further signatures."""

    minimum_signers: Annotated[StrictInt, Field(ge=1, le=MEMBERS_MAX)] | None = Field(
        default=None,
        description="Number of distinct members that must sign a report. Defaults to the smallest"
        " safe threshold for the number of members, but at least 3.",
    )
    settle: Interval = Field(
        default=30,
        description="How long to keep collecting signatures once a quorum has signed. The price is"
        " stored when no new one has arrived for this long.",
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


class ExposeType(Enum):
    """The type of Service through which other clusters reach a node."""

    LOAD_BALANCER = "LoadBalancer"
    NODE_PORT = "NodePort"


class ExposePart(Part):
    """Access from other clusters, through one Service per node and per bootstrap node."""

    type: ExposeType = Field(description="Type of the Services: `LoadBalancer` or `NodePort`.")
    host: (
        Annotated[
            StrictStr,
            AfterValidator(check_host),
            Field(max_length=253, json_schema_extra={"pattern": HOST_PATTERN}),
        ]
        | None
    ) = Field(
        default=None,
        description="DNS name or IP address at which peers reach the node ports. Valid only with"
        " `NodePort`. Defaults to the IP address of the Kubernetes node that runs the pod.",
    )
    annotations: dict[StrictStr, StrictStr] = Field(
        default_factory=dict,
        description="Annotations for the Services, for example to configure a cloud load balancer.",
    )

    @model_validator(mode="after")
    def _check_host(self) -> Self:
        if self.host is not None and self.type is not ExposeType.NODE_PORT:
            raise make_hidden_error(
                "host is valid only with type NodePort, because each load balancer has its own"
                " address; remove host",
                is_sentence=True,
            )
        return self


class NodesPart(SpreadPart):
    """The member nodes, which observe and sign prices."""

    count: Annotated[StrictInt, Field(ge=1, le=MEMBERS_MAX)] = Field(
        default=4, description="Number of member nodes to run."
    )
    storage: Storage = Field(
        default=Storage(),
        description="Persistent volume for each node's journal, which holds its votes and recent"
        " prices.",
    )
    evidence_size: EvidenceSize | None = Field(
        default=None,
        description="Size limit of each member's evidence: the record of past quotes that"
        " `gossip-price explain` shows. At least `64Ki`, or `0` to turn it off and delete it."
        " Evidence never takes more than 7% of the volume. Defaults to `64Mi`.",
    )
    expose: ExposePart | None = Field(
        default=None,
        description="Exposes each node and bootstrap node to other clusters through its own"
        " Service. By default, nothing is exposed.",
    )
    restarted_at: Text | None = Field(
        default=None,
        description="Any text, usually the current time. Changing it restarts the nodes one at a"
        " time, which keeps the quorum.",
    )


class BootstrapPart(SpreadPart):
    """The bootstrap nodes, which provide peer discovery and never sign."""

    replicas: Annotated[StrictInt, Field(ge=0, le=BOOTSTRAPS_MAX)] = Field(
        default=1,
        description="Number of bootstrap nodes. It can be 0 if the network file in `documentRef`,"
        " or `access.peers.bootstrap`, names bootstrap peers that run elsewhere. Nodes use an"
        " added bootstrap node only after a restart, so also set `nodes.restartedAt`.",
    )


class MonitoringPart(Part):
    """Prometheus Operator resources, which are created only if their CRDs are installed."""

    pod_monitor: StrictBool = Field(
        default=False,
        description="Whether to create PodMonitors that scrape every node, replica and pusher.",
    )
    rules: StrictBool = Field(
        default=False, description="Whether to create a PrometheusRule with the alerting rules."
    )
    labels: dict[StrictStr, StrictStr] = Field(
        default_factory=dict,
        description="Labels to add to the PodMonitor and PrometheusRule so that Prometheus"
        " selects them.",
    )


class DocumentRef(Part):
    """A ConfigMap with the network file of a network shared by several organisations."""

    name: Name = Field(description="Name of the ConfigMap, in the PriceNetwork's namespace.")
    key: Text = Field(default="network.json", description="Key that contains the network file.")


class NetworkSpec(Part):
    """The desired state of a price network."""

    pair_entries: Annotated[
        tuple[PairEntry, ...], Listed, Field(min_length=1, max_length=MEMBER_PAIRS_MAX)
    ] = Field(
        default=("ETH-USD",),
        alias="pairs",
        description="Pairs to price. An entry is a name (BASE-QUOTE in upper case) or a mapping"
        " with `name` and optional settings, such as `band` or `minSources`.",
    )
    network_id: NetworkId | None = Field(
        default=None,
        description="Protects an existing network from being replaced by accident. Set it to"
        " `status.networkId`, in quotes. If the network file is then lost or has another network"
        " ID, the operator reports `Stalled` instead of creating a new network. Omit it to create a"
        " network.",
    )
    document_ref: DocumentRef | None = Field(
        default=None,
        description="ConfigMap with a network file that you maintain yourself, as when several"
        " organisations run the members. If set, the operator creates no epochs, and `pairs` only"
        " gives the rules of that file's pairs. `consensus`, `price.interval` and"
        " `price.maxDeviation` must be omitted.",
    )
    price: PricePart = Field(
        default=PricePart(),
        description="Price sources, round interval and the tolerated deviation between members.",
    )
    consensus: ConsensusPart = Field(
        default=ConsensusPart(),
        description="The signature threshold and the time to wait for further signatures.",
    )
    nodes: NodesPart = Field(
        default=NodesPart(), description="The member nodes, which observe and sign prices."
    )
    member_names: MemberNames = Field(
        default_factory=dict,
        description="Names to show for members, by signing address in any letter case: at most"
        f" {MEMBERS_MAX}, each of 1 to {NAME_LENGTH_MAX} printable characters. Names are public,"
        " because the API and the dashboard show them. They are local and unsigned: peers never"
        " receive them, and a change starts no epoch and restarts no node. By default, the"
        " operator and `up` name their own nodes.",
    )
    bootstrap: BootstrapPart = Field(
        default=BootstrapPart(),
        description="The bootstrap nodes, which provide peer discovery and never sign.",
    )
    postgres: PostgresPart = Field(
        default=PostgresPart(managed=Managed()),
        description="The database that stores prices. Set exactly one of `managed`, `external`"
        " and `cloudNativePG`. Defaults to `managed`.",
    )
    # A default would be added to every resource, and an operator without this field rejects it.
    history: HistoryPart | None = Field(
        default=None,
        description="Compaction and retention of stored prices, which the nodes carry out in any"
        " kind of database. By default, nothing is compacted or deleted.",
    )
    backup: BackupPart | None = Field(
        default=None,
        description="Scheduled dumps of the managed database. They contain no keys; save those with"
        " `gossip-price backup`. By default, there are none.",
    )
    migration: PodPart = Field(
        default=PodPart(),
        description="Pod settings for the Job that migrates the database schema. The Job inherits"
        " the scheduling settings of `nodes`, and these are merged into them.",
    )
    pushers: Annotated[tuple[PusherPart, ...], Listed, Field(max_length=PUSHERS_MAX)] = Field(
        default=(),
        description="Processes that submit prices to contracts on EVM chains, each in its own"
        " Deployment. Only the operator starts them.",
    )
    transport: TransportChoice | None = Field(
        default=None,
        description="The libp2p implementation of the nodes and bootstrap nodes: `Builtin` (the"
        " default), `PyLibp2p`, or `Mixed` for py-libp2p on the even-numbered nodes only. Changing"
        " it restarts the affected nodes without losing the quorum.",
    )
    access: AccessPart = Field(
        default=AccessPart(),
        description="Which peers may connect, and what the NetworkPolicies allow.",
    )
    api: ApiPart | None = Field(
        default=None,
        description="Trusted proxies and limits of the HTTP API. Changing them restarts the nodes"
        " and read replicas one at a time.",
    )
    read_replicas: ReadReplicasPart | None = Field(
        default=None,
        description="Nodes that serve the API but hold no signing key. If set, `ingress` and"
        " `httpRoute` send public traffic to them instead of the members. Only the operator starts"
        " them. By default, there are none.",
    )
    ingress: IngressPart | None = Field(
        default=None,
        description="Publishes the API and dashboard through an Ingress. By default, there is"
        " none.",
    )
    http_route: HttpRoutePart | None = Field(
        default=None,
        description="Publishes the API and dashboard through a Gateway API HTTPRoute. By default,"
        " there is none.",
    )
    keys: KeysPart = Field(
        default=KeysPart(), description="Existing node keys to use instead of generated ones."
    )
    monitoring: MonitoringPart = Field(
        default=MonitoringPart(),
        description="Prometheus Operator resources, which are created only if their CRDs are"
        " installed.",
    )
    inherited_metadata: InheritedMetadata | None = Field(
        default=None,
        description="Labels and annotations to add to all objects and pods that the operator"
        " creates. Changing them restarts the pods, including the managed database's. The nodes"
        " restart one at a time.",
    )
    deletion_policy: DeletionPolicy = Field(
        default=DeletionPolicy.RETAIN,
        description="`Retain` keeps the keys, the journals, the network file and the managed"
        " database's password and volume when the PriceNetwork is deleted. `Delete` removes them.",
    )
    paused: StrictBool = Field(
        default=False,
        description="Suspends reconciliation: the operator changes none of the network's"
        " resources, except to pass on `halted` and `hours`.",
    )

    @property
    def listed_pairs(self) -> tuple[str, ...]:
        """The names in `pairs`, which exclude the edges of bands."""
        return tuple(map(get_name, self.pair_entries))

    @property
    def names_pairs(self) -> bool:
        """Whether `listed_pairs` applies. With `documentRef`, an omitted `pairs` has no default."""
        return self.document_ref is None or self.has_written_pairs

    @property
    def gates(self) -> Gates:
        """The pairs, components and conversion rates that are halted or have hours."""
        halted = []
        hours = {}
        for entry in (*self.pair_entries, *self.price.components):
            if not isinstance(entry, str) and entry.halted:
                halted.append(entry.name)
            if not isinstance(entry, str) and entry.hours:
                hours[entry.name] = entry.hours.hours
        return Gates.of(halted, hours)

    @property
    def has_written_pairs(self) -> bool:
        """Whether the manifest has `pairs`, instead of leaving it to its default."""
        return "pair_entries" in self.model_fields_set

    @property
    def banded_pairs(self) -> tuple[str, ...]:
        """The names of the pairs that have a band."""
        return tuple(
            entry.name for entry in self.pair_entries if isinstance(entry, PairSpec) and entry.band
        )

    @property
    def pairs(self) -> tuple[str, ...]:
        """The pairs of an epoch: the listed pairs and the edges of their bands."""
        return add_edges(self.listed_pairs, self.banded_pairs)

    @property
    def has_route(self) -> bool:
        """Whether the API is published through an Ingress or an HTTPRoute."""
        return self.ingress is not None or self.http_route is not None

    @property
    def sets_trusted_proxies(self) -> bool:
        """Whether `api.trustedProxies` is set, even if only to an empty list."""
        return self.api is not None and self.api.trusted_proxies is not None

    @property
    def price_bounds(self) -> dict[str, PriceBounds]:
        """The bounds of the pairs, components and conversion rates that have any."""
        return {
            entry.name: entry.bounds
            for entry in (*self.price.components, *self.pair_entries)
            if not isinstance(entry, str) and entry.bounds != UNBOUNDED
        }


class Metadata(BaseModel):
    """The resource's name and namespace. Other metadata fields are ignored."""

    model_config = ConfigDict(frozen=True, extra="ignore")

    name: Name
    namespace: Name | None = None


class PriceNetwork(BaseModel):
    """The PriceNetwork resource. `status` belongs to the operator and is not validated."""

    model_config = ConfigDict(
        frozen=True, extra="forbid", alias_generator=to_camel, populate_by_name=False
    )

    api_version: Literal["gossip-price.io/v1alpha1"]
    kind: Literal["PriceNetwork"]
    metadata: Metadata
    spec: NetworkSpec
    status: object = Field(default=None, exclude=True, repr=False)
