"""A spec's reference to CA certificates, shared by price sources and databases."""

from __future__ import annotations

from enum import Enum

from pydantic import Field

from gossip_price.parsing.fields import Name, Part, Text


class CaKind(Enum):
    """The kind of Kubernetes object that contains the CA certificates."""

    CONFIG_MAP = "ConfigMap"
    SECRET = "Secret"  # noqa: S105  # a Kubernetes kind, not a password


class CaPart(Part):
    """CA certificates in PEM format."""

    kind: CaKind = Field(
        default=CaKind.CONFIG_MAP,
        description="Kind of the object that contains the certificates: `ConfigMap` or `Secret`.",
    )
    name: Name = Field(description="Name of the object, in the PriceNetwork's namespace.")
    key: Text = Field(default="ca.crt", description="Key that contains the certificates.")
