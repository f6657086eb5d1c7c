"""The desired state of a network, which the planner compares with the observed one."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from gossip_price.network.document import (
    NetworkFile,
)
from gossip_price.spec.parts import NetworkSpec
from gossip_price_operator.model.values import Inputs


@dataclass(frozen=True)
class Desired:
    """The desired state of a network: its inputs and the values derived from them.

    `templates` maps each desired node's number to its pod template hash. `bootstrap_addresses`
    lists this network's own bootstraps. `network_id` (32 random bytes) is used only for the first
    epoch. `supplied` is the file referenced by `documentRef`, if any. `lost` lists nodes whose keys
    are lost; they remain members and are not updated.
    """

    inputs: Inputs
    templates: Mapping[int, str]
    bootstrap_addresses: tuple[str, ...]
    network_id: bytes
    supplied: NetworkFile | None = None
    lost: frozenset[int] = frozenset()

    @property
    def spec(self) -> NetworkSpec:
        """The resource's spec."""
        return self.inputs.spec

    @property
    def numbers(self) -> range:
        """The numbers of the desired nodes."""
        return range(self.spec.nodes.count)
