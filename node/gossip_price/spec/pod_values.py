"""Types for the Kubernetes pod and egress settings that a PriceNetwork embeds.

Values are passed through under their Kubernetes names. Only the top levels, where typos are common,
are validated here: field names, value types and quantities. The API server validates deeper levels,
such as containers and affinity terms, when the workload is applied.
"""

from __future__ import annotations

import re
from typing import Annotated, Any, Final, Literal, Required, TypedDict

from pydantic import (
    AfterValidator,
    BeforeValidator,
    Field,
    StrictBool,
    StrictInt,
    StrictStr,
    WithJsonSchema,
)

from gossip_price.parsing.quantities import QUANTITY_PATTERN

BYTES_MIN: Final = 1_000_000
BYTES_ALLOWED: Final = "at least a megabyte, such as 512Mi or 10Gi (a plain number means bytes)"
#: Built-in resource names. Any other name needs a domain prefix or must be a huge page size.
_BUILT_IN_RESOURCES: Final = ("cpu", "memory", "ephemeral-storage")
_RANGE: Final = re.compile(r"[0-9a-fA-F:.]+/[0-9]{1,3}")
_INT_OR_TEXT: Final = {"anyOf": [{"type": "integer"}, {"type": "string"}]}


def _check_quantity(value: object) -> object:
    if isinstance(value, float):  # a Pod accepts `cpu: 0.5`
        value = str(value)
    if isinstance(value, int | str) and QUANTITY_PATTERN.fullmatch(str(value)):
        return value
    raise ValueError("a Kubernetes quantity, such as 500m or 384Mi")


def _check_volume_size(value: object) -> object:
    match = QUANTITY_PATTERN.fullmatch(value) if isinstance(value, str) else None
    if match is None or not match[1].strip("0."):
        raise ValueError("a Kubernetes quantity above 0, such as 1Gi")
    return value


def _check_resources(quantities: dict[str, int | str]) -> dict[str, int | str]:
    for name in quantities:
        if (
            name not in _BUILT_IN_RESOURCES
            and "/" not in name
            and not name.startswith("hugepages-")
        ):
            raise ValueError(
                f"only {', '.join(_BUILT_IN_RESOURCES)}, hugepages-* or resource names"
                " with a domain prefix"
            )
    if str(quantities.get("memory", "")).endswith("m"):
        raise ValueError(
            "a memory quantity such as 384Mi; the suffix m means thousandths of a byte"
        )
    return quantities


def _check_port(value: object) -> object:
    if type(value) is int and value in range(1, 65_536):
        return value
    if isinstance(value, str) and re.search("[a-z]", value):
        return value
    raise ValueError("a port number from 1 to 65535, or a named container port")


def _check_range(value: str) -> str:
    if _RANGE.fullmatch(value) is None:
        raise ValueError("a CIDR range, such as 192.0.2.0/24")
    return value


VolumeSize = Annotated[
    str, BeforeValidator(_check_volume_size), Field(json_schema_extra={"maxLength": 32})
]
_Quantity = Annotated[
    int | str, BeforeValidator(_check_quantity), WithJsonSchema({**_INT_OR_TEXT, "maxLength": 32})
]
_Port = Annotated[
    int | str,
    BeforeValidator(_check_port),
    WithJsonSchema({**_INT_OR_TEXT, "minimum": 1, "maximum": 65_535, "pattern": "[a-z]"}),
]
_Range = Annotated[
    StrictStr,
    AfterValidator(_check_range),
    Field(json_schema_extra={"pattern": f"^{_RANGE.pattern}$"}),
]
_Quantities = Annotated[
    dict[StrictStr, _Quantity], AfterValidator(_check_resources), Field(max_length=16)
]
_Object = dict[str, Any]
_Texts = dict[StrictStr, StrictStr]

# These types inherit the rejection of unknown fields from the model that contains them.


class Resources(TypedDict, total=False):
    """A container's resource requests and limits."""

    requests: _Quantities
    limits: _Quantities
    claims: list[_Object]


class Affinity(TypedDict, total=False):
    """A pod's node affinity, pod affinity and pod anti-affinity."""

    nodeAffinity: _Object
    podAffinity: _Object
    podAntiAffinity: _Object


class Toleration(TypedDict, total=False):
    """A pod's toleration of a node taint."""

    key: StrictStr
    operator: Literal["Exists", "Equal"]
    value: StrictStr
    effect: Literal["NoSchedule", "PreferNoSchedule", "NoExecute"]
    tolerationSeconds: StrictInt


class Spread(TypedDict, total=False):
    """A topology spread constraint."""

    maxSkew: Required[Annotated[StrictInt, Field(ge=1)]]
    topologyKey: Required[StrictStr]
    whenUnsatisfiable: Required[Literal["DoNotSchedule", "ScheduleAnyway"]]
    labelSelector: _Object
    matchLabelKeys: list[StrictStr]
    minDomains: StrictInt
    nodeAffinityPolicy: Literal["Honor", "Ignore"]
    nodeTaintsPolicy: Literal["Honor", "Ignore"]


class _PodMetadata(TypedDict, total=False):
    labels: _Texts
    annotations: _Texts
    finalizers: list[StrictStr]


class _PodSpec(TypedDict, total=False):
    """The fields of a PodSpec that a workload's pod template may set."""

    affinity: _Object
    automountServiceAccountToken: StrictBool
    containers: list[_Object]
    dnsConfig: _Object
    dnsPolicy: StrictStr
    enableServiceLinks: StrictBool
    hostAliases: list[_Object]
    hostIPC: StrictBool
    hostNetwork: StrictBool
    hostPID: StrictBool
    hostUsers: StrictBool
    hostname: StrictStr
    imagePullSecrets: list[_Object]
    initContainers: list[_Object]
    nodeName: StrictStr
    nodeSelector: _Texts
    os: _Object
    overhead: _Object
    preemptionPolicy: StrictStr
    priority: StrictInt
    priorityClassName: StrictStr
    readinessGates: list[_Object]
    resourceClaims: list[_Object]
    resources: _Object
    restartPolicy: StrictStr
    runtimeClassName: StrictStr
    schedulerName: StrictStr
    schedulingGates: list[_Object]
    securityContext: _Object
    serviceAccount: StrictStr
    serviceAccountName: StrictStr
    setHostnameAsFQDN: StrictBool
    shareProcessNamespace: StrictBool
    subdomain: StrictStr
    terminationGracePeriodSeconds: StrictInt
    tolerations: list[_Object]
    topologySpreadConstraints: list[_Object]
    volumes: list[_Object]


class PodTemplate(TypedDict, total=False):
    """Overrides that are merged into a generated pod template."""

    metadata: _PodMetadata
    spec: _PodSpec


# The functional syntax is needed because `except` is a Python keyword.
IpBlock = TypedDict("IpBlock", {"cidr": Required[_Range], "except": list[_Range]}, total=False)


class _EgressPeer(TypedDict, total=False):
    ipBlock: IpBlock
    namespaceSelector: _Object
    podSelector: _Object


class _EgressPort(TypedDict, total=False):
    port: _Port
    endPort: StrictInt
    protocol: Literal["TCP", "UDP", "SCTP"]


class EgressRule(TypedDict, total=False):
    """A NetworkPolicy egress rule, which allows the listed ports at the listed destinations."""

    ports: list[_EgressPort]
    to: list[_EgressPeer]
