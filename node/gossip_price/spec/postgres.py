"""The `postgres` section of the PriceNetwork spec."""

from __future__ import annotations

from collections.abc import Mapping

from pydantic import (
    Field,
    model_validator,
)

from gossip_price.parsing.fields import (
    Name,
    Part,
    Text,
)
from gossip_price.parsing.problems import make_hidden_error
from gossip_price.spec.ca import CaPart
from gossip_price.spec.pods import PodPart, Storage
from gossip_price.spec.postgres_parameters import Parameters


class Managed(PodPart):
    """A PostgreSQL server that the operator runs."""

    image: Text | None = Field(
        default=None,
        description="Container image of PostgreSQL 13 or later. Defaults to the image configured in"
        " the operator (`GPO_POSTGRES_IMAGE`).",
    )
    storage: Storage = Field(
        default=Storage(size="10Gi"), description="Persistent volume for the database."
    )
    parameters: Parameters = Field(
        default_factory=dict,
        description="PostgreSQL parameters, such as `shared_buffers: 256MB`. Changing them restarts"
        " the server.",
    )


class External(Part):
    """An existing PostgreSQL database that the operator does not manage."""

    secret_name: Name = Field(
        description="Name of the Secret that contains the database URL. If it also has the key"
        " `owner-url`, migrations use that URL, so the nodes' role need not own the tables."
    )
    key: Text = Field(default="url", description="Key that contains the URL for the nodes.")
    ca: CaPart | None = Field(
        default=None,
        description="CA certificates of the server. If set, connections require TLS and verify the"
        " server's certificate and host name. A URL with `sslmode=verify-ca` skips the host name;"
        " weaker modes are overridden.",
    )


class CloudNativePG(Part):
    """An existing CloudNativePG Cluster."""

    cluster_name: Name = Field(description="Name of the Cluster, in the PriceNetwork's namespace.")
    writer_secret_name: Name | None = Field(
        default=None,
        description="Name of the Secret with the `username` and `password` for the nodes. The role"
        " must be `<database>_writer` or a member of it. Defaults to the `passwordSecret` of such"
        " a role in the Cluster's `managed.roles`; without one, nodes use the database's owner.",
    )
    ca: CaPart | None = Field(
        default=None,
        description="CA certificates that verify the server. Defaults to the Cluster's server CA.",
    )


class PostgresPart(Part):
    """The database that stores prices: exactly one option, `managed` by default."""

    managed: Managed | None = Field(
        default=None,
        description="Has the operator run PostgreSQL. This is the default if `postgres` is"
        " omitted.",
    )
    external: External | None = Field(
        default=None, description="Uses an existing PostgreSQL database."
    )
    cloud_native_pg: CloudNativePG | None = Field(
        default=None, alias="cloudNativePG", description="Uses an existing CloudNativePG Cluster."
    )

    @model_validator(mode="before")
    @classmethod
    def _check_choice(cls, value: object) -> object:
        if not isinstance(value, Mapping):
            return value
        known = ("managed", "external", "cloudNativePG")
        given = [name for name in known if value.get(name) is not None]
        if len(given) > 1 or (value and not given and set(value) <= set(known)):
            found = " and ".join(given) or "only empty values"
            raise make_hidden_error(f"exactly one of {', '.join(known)}; found {found}")
        return value if value else {"managed": {}}
