"""The admission rules of `spec.pushers`."""

from __future__ import annotations

from typing import Final

from gossip_price.spec.keys import KEY_FORMATS
from gossip_price.spec.pushers import (
    EMPTY_THRESHOLD_MESSAGE,
    FORMATS,
    HANDOVERS_MESSAGE,
    LARGE_FEE_MESSAGE,
    LARGE_MOVE_MESSAGE,
    ONE_WALLET_MESSAGE,
    RESERVED_MESSAGE,
    RESERVED_PATTERN,
    SHARED_WALLET_REMEDY,
)
from gossip_price_operator.manifests.crd_keys import make_format_rule
from gossip_price_operator.manifests.crd_unions import Schema

#: CEL rules by field path within the spec.
PUSHER_RULES: Final[dict[str, list[Schema]]] = {
    "pushers": [
        {
            "rule": "self.all(a, self.all(b, a.name == b.name ||"
            " !has(a.walletSecret) || !has(b.walletSecret) ||"
            " a.walletSecret.name != b.walletSecret.name ||"
            " a.walletSecret.key != b.walletSecret.key ||"
            " (has(a.chainId) && has(b.chainId) && a.chainId != b.chainId)))",
            "message": f"a walletSecret is used twice: {SHARED_WALLET_REMEDY}",
        },
        {
            "rule": "self.all(a, self.all(b, a.name == b.name ||"
            " !has(a.wallet) || !has(b.wallet) || a.wallet.address != b.wallet.address ||"
            " (has(a.chainId) && has(b.chainId) && a.chainId != b.chainId)))",
            "message": f"a wallet.address is used twice: {SHARED_WALLET_REMEDY}",
        },
    ],
    "pushers[]": [
        {"rule": "has(self.wallet) != has(self.walletSecret)", "message": ONE_WALLET_MESSAGE},
        {
            "rule": "!has(self.largeMove) || has(self.largeMoveMaxFee)",
            "message": LARGE_MOVE_MESSAGE,
        },
        {
            "rule": "!has(self.largeMoveMaxFee) ||"
            " double(self.largeMoveMaxFee.find('[0-9.]+')) > double(self.maxFee.find('[0-9.]+'))",
            "message": LARGE_FEE_MESSAGE,
        },
        {
            "rule": "!has(self.handoversOnly) || !self.handoversOnly || !(has(self.standby) ||"
            " has(self.largeMoveMaxFee) || (has(self.pairs) && size(self.pairs) > 0) ||"
            " (has(self.thresholds) && size(self.thresholds) > 0))",
            "message": HANDOVERS_MESSAGE,
        },
    ],
    "pushers[].thresholds[]": [
        {"rule": "has(self.deviation) || has(self.heartbeat)", "message": EMPTY_THRESHOLD_MESSAGE}
    ],
    "pushers[].thresholds[].deviation": [make_format_rule(*FORMATS["deviation"])],
    "pushers[].name": [
        {"rule": f"!self.matches('{RESERVED_PATTERN}')", "message": RESERVED_MESSAGE}
    ],
    **{f"pushers[].{field}": [make_format_rule(*form)] for field, form in FORMATS.items()},
    **{
        f"pushers[].wallet.{field}": [make_format_rule(*KEY_FORMATS[field])]
        for field in ("signer", "address")
    },
}
