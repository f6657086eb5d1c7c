"""The file beside the network file, with which the operator or `up` steers running nodes.

An older node never opens it, and a newer one ignores the fields that it does not know.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from hashlib import sha256
from typing import Final

import msgspec

from gossip_price.markets.gates import Gates
from gossip_price.spec.node_settings import SETTINGS

CONTROLS_FILE: Final = "controls.json"
#: The limit of the ConfigMap that holds the file.
CONTROLS_BYTES_MAX: Final = 1 << 20
#: Stands for every pair in a `Confirmation`.
ALL_PAIRS: Final = "all"


class Confirmation(msgspec.Struct, frozen=True):
    """The pairs whose prices the user has confirmed, for the `settings` with this digest."""

    settings: str = ""
    pairs: frozenset[str] = frozenset()

    def __contains__(self, pair: object) -> bool:
        """Return whether the user has confirmed the pair."""
        return pair in self.pairs or ALL_PAIRS in self.pairs


class Controls(msgspec.Struct, frozen=True, omit_defaults=True, rename="camel"):
    """The content of `CONTROLS_FILE`. `max_rollout_change` is in basis points."""

    max_rollout_change: int | None = None
    confirmed: Confirmation | None = None
    gates: Gates | None = None
    #: `Gates.list_needs`, for read replicas.
    needs: dict[str, tuple[str, ...]] = {}

    def format(self) -> str:
        """Return the file's text, which is the same for equal controls."""
        return msgspec.json.encode(self, order="deterministic").decode()


def digest_pricing(variables: Mapping[str, str]) -> str:
    """Return a digest of those of a node's variables that decide its prices."""
    names = (setting.variable for setting in SETTINGS if setting.affects_prices)
    given = {name: variables[name] for name in names if variables.get(name)}
    return sha256(json.dumps(given, sort_keys=True).encode()).hexdigest()[:16]
