"""The pod and volume settings that several sections of the PriceNetwork spec share."""

from __future__ import annotations

from typing import Annotated

from pydantic import Field

from gossip_price.parsing.fields import Listed, Part, Text
from gossip_price.spec.pod_values import (
    Affinity,
    PodTemplate,
    Resources,
    Spread,
    Toleration,
    VolumeSize,
)


class PodPart(Part):
    """Resource and scheduling settings that every workload accepts."""

    resources: Resources = Field(
        default_factory=Resources,
        description="Resource requests and limits, in the format of a container's `resources`.",
    )
    affinity: Affinity = Field(
        default_factory=Affinity,
        description="Affinity rules, in the format of a Pod's `spec.affinity`.",
    )
    tolerations: Annotated[tuple[Toleration, ...], Listed, Field(max_length=64)] = Field(
        default=(), description="Tolerations, in the format of a Pod's `spec.tolerations`."
    )
    priority_class_name: Text | None = Field(
        default=None, description="Name of the pods' PriorityClass."
    )
    pod_template: PodTemplate = Field(
        default_factory=PodTemplate,
        description="Pod `metadata` and `spec` to merge into the generated pod template.",
    )


class SpreadPart(PodPart):
    """Pod settings for workloads that have several replicas."""

    image: Text | None = Field(
        default=None,
        description="Container image. Defaults to the node image configured in the operator"
        " (`GPO_NODE_IMAGE`).",
    )
    topology_spread_constraints: Annotated[tuple[Spread, ...], Listed, Field(max_length=16)] = (
        Field(
            default=(),
            description="Topology spread constraints, in the format of a Pod's"
            " `spec.topologySpreadConstraints`. An omitted `labelSelector` selects all pods of"
            " this component.",
        )
    )


class Storage(Part):
    """A persistent volume."""

    size: VolumeSize = Field(
        default="1Gi", description="Size of the volume, as a Kubernetes quantity."
    )
    storage_class_name: Text | None = Field(
        default=None,
        description="StorageClass of the volume. Defaults to the cluster's default StorageClass.",
    )
