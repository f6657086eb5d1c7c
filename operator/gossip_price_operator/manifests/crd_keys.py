"""The admission rules of `spec.keys`, `spec.memberNames` and `spec.networkId`."""

from __future__ import annotations

from typing import Final

from gossip_price.network.member_names import ADDRESS_ALLOWED, NAME_ALLOWED
from gossip_price.spec.keys import ADDRESS_REQUIRED, KEY_FORMATS
from gossip_price_operator.manifests.crd_unions import Schema


def make_format_rule(pattern: str, allowed: str) -> Schema:
    """Return a CEL rule for a pattern. Unlike a schema's pattern, a rule has its own message."""
    return {"rule": f"self.matches('{pattern}')", "message": f"must be {allowed}"}


#: `is_valid_name` in CEL. The schema limits the length.
_IS_VALID_NAME: Final = (
    r"self.matches(r'^[\pL\pM\pN\pP\pS \x{200C}\x{200D}]*$') &&"
    r" self.matches(r'[^ \x{200C}\x{200D}]')"
)
#: CEL rules by field path within the spec.
KEY_RULES: Final[dict[str, list[Schema]]] = {
    "networkId": [make_format_rule(*KEY_FORMATS["networkId"])],
    "memberNames": [
        {
            "rule": f"self.all(key, key.matches('(?i){KEY_FORMATS['address'][0]}'))",
            "message": f"each key must be {ADDRESS_ALLOWED}",
        }
    ],
    "memberNames{}": [{"rule": _IS_VALID_NAME, "message": f"must be {NAME_ALLOWED}"}],
    "keys.existing[]": [
        {"rule": "!has(self.signer) || has(self.address)", "message": ADDRESS_REQUIRED}
    ],
    "keys.existing[].address": [make_format_rule(*KEY_FORMATS["address"])],
    "keys.existing[].signer": [make_format_rule(*KEY_FORMATS["signer"])],
}
