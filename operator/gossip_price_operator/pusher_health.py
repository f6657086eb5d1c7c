"""Parse a pusher's `/status` response.

The response is untrusted: it quotes the RPC provider and the nodes, and `image` may be any image.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Annotated, Final

import msgspec
from msgspec import Meta

from gossip_price.network.spec_pushers import CHAIN_ID_MAX
from gossip_price_operator.conditions import make_printable, shorten
from gossip_price_operator.values import Blocker, PusherHealth

DETAIL_LENGTH_MAX: Final = 400
_REASON: Final = re.compile(r"[a-z][a-z0-9_]{0,63}")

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
        problems=_convert(status.problems),
        warnings=_convert(status.warnings),
        # The provider chooses this number, and one that does not fit would fail the status write.
        chain_id=chain_id if chain_id is not None and 0 <= chain_id <= CHAIN_ID_MAX else None,
        contract_version=status.contract_version,
    )


def _convert(findings: Iterable[_Finding]) -> tuple[Blocker, ...]:
    return tuple(
        Blocker(
            one.reason.title().replace("_", "") if _REASON.fullmatch(one.reason) else "Failing",
            shorten(make_printable(one.detail[: 2 * DETAIL_LENGTH_MAX]), DETAIL_LENGTH_MAX),
        )
        for one in findings
    )
