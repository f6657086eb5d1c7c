"""Kubernetes' own forms, as far as a PriceNetwork checks them: of pods, and of what they may reach.

They are passed on as they were given, under Kubernetes' names. Checked are the first levels, where
people mistype: names, kinds of values, quantities. What lies deeper (a container, a term of an
affinity) the API server judges when the pod's workload is applied. Pure.
"""

from __future__ import annotations

import re
from typing import Annotated, Any, Final, Literal, Required

from pydantic import (
    AfterValidator,
    BeforeValidator,
    Field,
    StrictBool,
    StrictInt,
    StrictStr,
    WithJsonSchema,
)
from typing_extensions import TypedDict  # pydantic takes typing's from Python 3.12 on

QUANTITY_PATTERN: Final = re.compile(
    r"\+?([0-9]+(?:\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?", re.ASCII
)
#: What Kubernetes itself gives to containers; all else has a domain before it, or is a huge page.
_GIVEN: Final = ("cpu", "memory", "ephemeral-storage")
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


def _check_given(quantities: dict[str, int | str]) -> dict[str, int | str]:
    for name in quantities:
        if name not in _GIVEN and "/" not in name and not name.startswith("hugepages-"):
            raise ValueError(f"{', '.join(_GIVEN)}, and names with a domain before them")
    if str(quantities.get("memory", "")).endswith("m"):
        raise ValueError("memory in bytes, such as 384Mi: m is a thousandth of one")
    return quantities


def _check_port(value: object) -> object:
    if type(value) is int and value in range(1, 65_536):
        return value
    if isinstance(value, str) and re.search("[a-z]", value):
        return value
    raise ValueError("a number from 1 to 65535, or the name that a pod gives its port")


def _check_range(value: str) -> str:
    if _RANGE.fullmatch(value) is None:
        raise ValueError("a range of addresses, such as 192.0.2.0/24")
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
    dict[StrictStr, _Quantity], AfterValidator(_check_given), Field(max_length=16)
]
_Object = dict[str, Any]
_Texts = dict[StrictStr, StrictStr]

# Unknown fields are refused in all of them, as in the part of the spec that holds them.


class Resources(TypedDict, total=False):
    """What a container is given."""

    requests: _Quantities
    limits: _Quantities
    claims: list[_Object]


class Affinity(TypedDict, total=False):
    """Near to or far from which machines and pods a pod runs."""

    nodeAffinity: _Object
    podAffinity: _Object
    podAntiAffinity: _Object


class Toleration(TypedDict, total=False):
    """A taint that does not keep the pod away."""

    key: StrictStr
    operator: Literal["Exists", "Equal"]
    value: StrictStr
    effect: Literal["NoSchedule", "PreferNoSchedule", "NoExecute"]
    tolerationSeconds: StrictInt


class Spread(TypedDict, total=False):
    """How unevenly pods may be spread."""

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
    """What is laid over a pod of ours."""

    metadata: _PodMetadata
    spec: _PodSpec


# `except` is no name that a class's field can have.
_IpBlock = TypedDict("_IpBlock", {"cidr": Required[_Range], "except": list[_Range]}, total=False)


class _EgressPeer(TypedDict, total=False):
    ipBlock: _IpBlock
    namespaceSelector: _Object
    podSelector: _Object


class _EgressPort(TypedDict, total=False):
    port: _Port
    endPort: StrictInt
    protocol: Literal["TCP", "UDP", "SCTP"]


class EgressRule(TypedDict, total=False):
    """What pods may reach: any of these ports at any of these places."""

    ports: list[_EgressPort]
    to: list[_EgressPeer]
