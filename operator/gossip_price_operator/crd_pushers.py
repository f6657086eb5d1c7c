"""The admission rules of `spec.pushers`."""

from __future__ import annotations

from typing import Any, Final

from gossip_price.network.spec_pushers import (
    FORMATS,
    RESERVED_MESSAGE,
    RESERVED_PATTERN,
    SHARED_WALLET_REMEDY,
)

Schema = dict[str, Any]

#: CEL rules by field path within the spec. Unlike a schema's pattern, a rule has its own message.
PUSHER_RULES: Final[dict[str, list[Schema]]] = {
    "pushers": [
        {
            "rule": "self.all(a, self.all(b, a.name == b.name ||"
            " a.walletSecret.name != b.walletSecret.name ||"
            " a.walletSecret.key != b.walletSecret.key ||"
            " (has(a.chainId) && has(b.chainId) && a.chainId != b.chainId)))",
            "message": f"a walletSecret is used twice: {SHARED_WALLET_REMEDY}",
        }
    ],
    "pushers[].name": [
        {"rule": f"!self.matches('{RESERVED_PATTERN}')", "message": RESERVED_MESSAGE}
    ],
    **{
        f"pushers[].{field}": [
            {"rule": f"self.matches('{pattern}')", "message": f"must be {allowed}"}
        ]
        for field, (pattern, allowed) in FORMATS.items()
    },
}
