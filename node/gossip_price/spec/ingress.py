"""The `ingress` and `httpRoute` sections of the PriceNetwork spec."""

from __future__ import annotations

import re
from enum import Enum
from typing import Annotated, Final

from pydantic import AfterValidator, Field, StrictBool, StrictInt, StrictStr

from gossip_price.parsing.fields import Listed, Name, Part

_LABEL: Final = "[a-z0-9]([-a-z0-9]*[a-z0-9])?"
#: The last label needs a letter, because neither kind of route accepts an IP address.
HOST_PATTERN: Final = f"^({_LABEL}[.])*[a-z]([-a-z0-9]*[a-z0-9])?$"
HOST_ALLOWED: Final = (
    "a DNS name in lower case, such as prices.example.com, without a scheme, port, path or wildcard"
)
EVIDENCE_NEEDS_MEMBERS: Final = (
    "publishEvidence cannot be combined with readReplicas, which have no evidence and keep public"
    " traffic away from the members; remove it, and reach a member with kubectl port-forward"
)


def _check_host(host: str) -> str:
    if re.fullmatch(HOST_PATTERN, host) is None:
        raise ValueError(HOST_ALLOWED)
    return host


_ObjectName = Annotated[StrictStr, Field(pattern=f"^{_LABEL}([.]{_LABEL})*$", max_length=253)]


class RoutePart(Part):
    """The fields that both kinds of route have."""

    host: Annotated[StrictStr, Field(max_length=253), AfterValidator(_check_host)] = Field(
        description="DNS name at which clients reach the API and dashboard."
    )
    annotations: Annotated[dict[StrictStr, StrictStr], Field(max_length=64)] = Field(
        default_factory=dict,
        description="Annotations for the route, for example for certificates or rate limits.",
    )
    # A default would be added to every route, and an operator without this field rejects it.
    publish_evidence: StrictBool | None = Field(
        default=None,
        description="Whether to also publish `/evidence`, which serves the sources' past quotes to"
        " `gossip-price explain`. Check first that your exchanges allow redistribution. Not valid"
        " with `readReplicas`. Off by default.",
    )


class IngressPart(RoutePart):
    """An Ingress for the API and dashboard."""

    class_name: _ObjectName | None = Field(
        default=None, description="Name of the IngressClass. Defaults to the cluster's default."
    )
    tls_secret_name: _ObjectName | None = Field(
        default=None,
        description="Secret with the host's TLS certificate, in the PriceNetwork's namespace. By"
        " default, the Ingress has no TLS section.",
    )


class ParentRef(Part):
    """A Gateway to which the HTTPRoute attaches."""

    name: _ObjectName = Field(description="Name of the Gateway.")
    namespace: Name | None = Field(
        default=None, description="Namespace of the Gateway. Defaults to the PriceNetwork's."
    )
    section_name: _ObjectName | None = Field(
        default=None,
        description="Name of one of the Gateway's listeners. Defaults to all that allow the route.",
    )
    port: Annotated[StrictInt, Field(ge=1, le=65535)] | None = Field(
        default=None, description="Port of the listeners. Defaults to all ports."
    )


class Scheme(Enum):
    """The URL scheme of a Gateway's listener."""

    HTTPS = "https"
    HTTP = "http"


class HttpRoutePart(RoutePart):
    """A Gateway API HTTPRoute for the API and dashboard."""

    parent_refs: Annotated[tuple[ParentRef, ...], Listed, Field(min_length=1, max_length=32)] = (
        Field(description="Gateways to which the route attaches. They terminate TLS.")
    )
    scheme: Scheme = Field(
        default=Scheme.HTTPS,
        description="Scheme of the Gateway's listener, `https` or `http`. It affects only"
        " `status.url`.",
    )
    request_timeout: (
        Annotated[StrictStr, Field(pattern=r"^([0-9]{1,5}(h|m|s|ms)){1,4}$", max_length=28)] | None
    ) = Field(
        default=None,
        description="Time limit for a whole response, which also ends event streams. `0s` turns it"
        " off. Defaults to the Gateway's limit.",
    )
