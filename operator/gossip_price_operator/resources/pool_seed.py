"""The Secret with the seed that selects the samples of pools, and how the nodes get it.

Whoever knows the seed can set a pool's price with five brief swaps. The PriceNetwork's UID would
not do as a seed, because every Event and owner reference shows it.
"""

from __future__ import annotations

import base64
from typing import Final

from gossip_price.markets.chain_markets import DEFAULT_SEED_VARIABLE
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Inputs, Manifest
from gossip_price_operator.resources.metadata import make_metadata

_KEY: Final = "seed"
#: Pod annotation with the Secret's UID. A node reads the seed once, so a new one must restart it.
_SEED_UID: Final = f"{names.GROUP}/pool-seed-uid"


def make_pool_seed_secret(inputs: Inputs, seed: str) -> Manifest:
    """Return the Secret. It is deleted with the PriceNetwork, because any other seed would do."""
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": make_metadata(inputs, names.pool_seed(inputs.name), names.NETWORK),
        "type": "Opaque",
        "immutable": True,
        "data": {_KEY: base64.b64encode(seed.encode()).decode()},
    }


def make_pool_seed_env(inputs: Inputs) -> list[Manifest]:
    """Return the nodes' variable. Without the Secret, a node starts and draws its own seed."""
    if inputs.pool_seed_uid is None:
        return []
    reference = {"name": names.pool_seed(inputs.name), "key": _KEY, "optional": True}
    return [{"name": DEFAULT_SEED_VARIABLE, "valueFrom": {"secretKeyRef": reference}}]


def make_pool_seed_annotations(inputs: Inputs) -> dict[str, str]:
    """Return the annotations of the nodes' pods."""
    return {} if inputs.pool_seed_uid is None else {_SEED_UID: inputs.pool_seed_uid}
