"""The admission rules of `spec.keys` and `spec.networkId`."""

from __future__ import annotations

from typing import Final

from gossip_price.spec.keys import ADDRESS_REQUIRED, KEY_FORMATS
from gossip_price_operator.manifests.crd_unions import Schema


def make_format_rule(pattern: str, allowed: str) -> Schema:
    """Return a CEL rule for a pattern. Unlike a schema's pattern, a rule has its own message."""
    return {"rule": f"self.matches('{pattern}')", "message": f"must be {allowed}"}


#: CEL rules by field path within the spec.
KEY_RULES: Final[dict[str, list[Schema]]] = {
    "networkId": [make_format_rule(*KEY_FORMATS["networkId"])],
    "keys.existing[]": [
        {"rule": "!has(self.signer) || has(self.address)", "message": ADDRESS_REQUIRED}
    ],
    "keys.existing[].address": [make_format_rule(*KEY_FORMATS["address"])],
    "keys.existing[].signer": [make_format_rule(*KEY_FORMATS["signer"])],
}
