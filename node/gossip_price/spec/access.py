"""The `access` section of the PriceNetwork spec."""

from __future__ import annotations

from typing import Annotated, Final, Literal, Self

from pydantic import AfterValidator, Field, StrictBool, StrictStr, model_validator

from gossip_price.network.admission import Access
from gossip_price.network.document import MEMBERS_MAX
from gossip_price.network.multiaddrs import FULL_PATTERN, check_full
from gossip_price.parsing.fields import Listed, Part, PeerId
from gossip_price.parsing.problems import make_hidden_error
from gossip_price.spec.pod_values import EgressRule

READER_FORM: Final = "set either ipBlock, or one or both of namespaceSelector and podSelector"
READER_TOO_WIDE: Final = (
    "an empty selector would admit every pod or namespace; give it a label, as in"
    " namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}"
)
#: Kubernetes allows a prefix of 253 characters, a slash and 63 more.
_LABEL_NAME_MAX: Final = 317
_LabelValue = Annotated[StrictStr, Field(max_length=63)]
_Range = Annotated[StrictStr, Field(pattern=r"^[0-9a-fA-F:.]+/[0-9]{1,3}$", max_length=49)]


class PeersPart(Part):
    """Peers that this PriceNetwork does not run."""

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
    ] = Field(
        default=(),
        description="Multiaddresses of external bootstrap nodes, each ending in `/p2p/<peer ID>`.",
    )
    admitted: Annotated[tuple[PeerId, ...], Listed, Field(max_length=MEMBERS_MAX)] = Field(
        default=(),
        description="Peer IDs of prospective members, which may connect before an epoch lists"
        " them.",
    )
    listeners: Annotated[tuple[PeerId, ...], Listed, Field(max_length=1024)] = Field(
        default=(), description="Peer IDs of listeners, which receive prices but do not sign."
    )


class Requirement(Part):
    """A condition on the values of one label."""

    key: Annotated[StrictStr, Field(max_length=_LABEL_NAME_MAX)] = Field(
        description="Name of the label."
    )
    operator: Literal["In", "NotIn", "Exists", "DoesNotExist"] = Field(
        description="`In`, `NotIn`, `Exists` or `DoesNotExist`."
    )
    values: Annotated[tuple[_LabelValue, ...], Listed, Field(max_length=64)] = Field(
        default=(), description="Values for `In` and `NotIn`."
    )


class Selector(Part):
    """A Kubernetes label selector."""

    match_labels: Annotated[dict[StrictStr, _LabelValue], Field(max_length=16)] = Field(
        default_factory=dict, description="Labels that must all be present."
    )
    match_expressions: Annotated[tuple[Requirement, ...], Listed, Field(max_length=16)] = Field(
        default=(), description="Conditions that must all hold."
    )


class IpBlock(Part):
    """A range of IP addresses."""

    cidr: _Range = Field(description="The range, such as `192.0.2.0/24`.")
    excluded: Annotated[tuple[_Range, ...], Listed, Field(max_length=32)] = Field(
        default=(), alias="except", description="Parts of the range that are not admitted."
    )


class Reader(Part):
    """Pods or addresses that may connect to the managed database, as a NetworkPolicy peer."""

    namespace_selector: Selector | None = Field(
        default=None, description="Namespaces of the pods. Defaults to the PriceNetwork's."
    )
    pod_selector: Selector | None = Field(
        default=None, description="Pods in those namespaces. Defaults to all."
    )
    ip_block: IpBlock | None = Field(default=None, description="Addresses outside the pod network.")

    @model_validator(mode="after")
    def _check_scope(self) -> Self:
        widest = self.namespace_selector or self.pod_selector
        if (widest is None) == (self.ip_block is None):
            raise make_hidden_error(READER_FORM, is_sentence=True)
        if widest is not None and not (widest.match_labels or widest.match_expressions):
            raise make_hidden_error(READER_TOO_WIDE, is_sentence=True)
        return self


class AccessPart(Part):
    """Which peers may connect, and what the NetworkPolicies allow."""

    mode: Access = Field(
        default=Access.PRIVATE,
        description="`Private` admits only members and listed peers. `Open` also admits any other"
        " peer as a listener.",
    )
    peers: PeersPart = Field(
        default=PeersPart(), description="Peers that this PriceNetwork does not run."
    )
    extra_egress: Annotated[tuple[EgressRule, ...], Listed, Field(max_length=32)] = Field(
        default=(),
        description="Additional NetworkPolicy egress rules for the nodes and Jobs. Peers,"
        " PostgreSQL, DNS, price sources and remote signers are already allowed.",
    )
    database_readers: Annotated[tuple[Reader, ...], Listed, Field(max_length=32)] = Field(
        default=(),
        description="Pods or addresses, such as Grafana's, that may connect to the managed"
        " database, in the format of a NetworkPolicy's `from`. The operator does not restrict the"
        " clients of other databases.",
    )
    # A default would be added to every resource, and an operator without this field rejects it.
    network_policies: StrictBool | None = Field(
        default=None,
        description="Set to `false` to remove all NetworkPolicies of the network and its pushers."
        " By default, they are created.",
    )

    @property
    def has_policies(self) -> bool:
        """Whether the operator creates NetworkPolicies."""
        return self.network_policies is not False
