"""Parse a pusher's `/status` response.

The response is untrusted: it quotes the RPC provider and the nodes, and `image` may be any image.
"""

from __future__ import annotations

import re
from typing import Annotated, Final

import msgspec
from msgspec import Meta

from gossip_price.spec.pushers import CHAIN_ID_MAX
from gossip_price_operator.cluster.causes import classify
from gossip_price_operator.model.conditions import make_printable, shorten
from gossip_price_operator.model.values import Blocker, PusherHealth

DETAIL_LENGTH_MAX: Final = 400
_REASON: Final = re.compile(r"[a-z][a-z0-9_]{0,63}")
#: The pusher's remedies name its options, which a user of the operator sets through these fields.
_FIELDS: Final = {
    "--chain-id": "chainId",
    "--contract": "the field contract",
    "--every": "pollInterval",
    "--fee-max": "maxFee",
    "--large-move-fee-max": "largeMoveMaxFee",
    "--node": "the network policies",
    "--pair": "the field pairs",
    "--pairs": "the field pairs",
    "--retired-pairs": "retiredPairs",
}
_OPTION: Final = re.compile(r"--[a-z][-a-z]*")

_Number = Annotated[int, Meta(ge=0, le=CHAIN_ID_MAX)]


class _Finding(msgspec.Struct):
    reason: str
    detail: str


class _Status(msgspec.Struct, rename="camel"):
    problems: list[_Finding]
    warnings: list[_Finding] = []
    chain_id: int | None = None
    contract_version: _Number | None = None


def parse_pusher_health(raw: bytes) -> PusherHealth | None:
    """Return the response's content, or None if it is malformed."""
    try:
        status = msgspec.json.decode(raw, type=_Status)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError):
        return None
    chain_id = status.chain_id
    return PusherHealth(
        problems=tuple(map(_convert, status.problems)),
        warnings=tuple(map(_convert, status.warnings)),
        # The provider chooses this number, and one that does not fit would fail the status write.
        chain_id=chain_id if chain_id is not None and 0 <= chain_id <= CHAIN_ID_MAX else None,
        contract_version=status.contract_version,
    )


def _convert(finding: _Finding) -> Blocker:
    is_valid = _REASON.fullmatch(finding.reason)
    reason = finding.reason.title().replace("_", "") if is_valid else "Failing"
    text = make_printable(finding.detail[: 2 * DETAIL_LENGTH_MAX])
    text = _OPTION.sub(lambda found: _FIELDS.get(found[0], found[0]), text)
    text = shorten(text, DETAIL_LENGTH_MAX)
    return Blocker(reason, text, classify(f"{reason} {text}"))
