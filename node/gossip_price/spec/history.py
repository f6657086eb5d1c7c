"""How much a PriceNetwork keeps: the `history` section and `nodes.evidenceSize`."""

from __future__ import annotations

from typing import Annotated, Final

from pydantic import BeforeValidator, Field, ValidationInfo, WithJsonSchema, field_validator

from gossip_price.parsing.durations import COMPACT_PATTERN
from gossip_price.parsing.fields import Part
from gossip_price.parsing.history_limits import (
    check_order,
    parse_compact_after,
    parse_evidence_size,
    parse_retention,
)
from gossip_price.parsing.quantities import QUANTITY_PATTERN

_AGE: Final = WithJsonSchema(
    {"type": "string", "minLength": 2, "maxLength": 32, "pattern": f"^{COMPACT_PATTERN}$"}
)
_SIZE: Final = WithJsonSchema(
    {
        "anyOf": [{"type": "integer"}, {"type": "string"}],
        "maxLength": 32,
        "pattern": f"^{QUANTITY_PATTERN.pattern}$",
    }
)
EvidenceSize = Annotated[int, BeforeValidator(parse_evidence_size), _SIZE]


class HistoryPart(Part):
    """When stored prices are compacted and deleted. The ages are in seconds, or None for never."""

    compact_after: Annotated[int, BeforeValidator(parse_compact_after), _AGE] | None = Field(
        default=None,
        description="Age at which stored prices move from the table `prices` to compact storage,"
        " such as `6h` or `30d`; at least `1h`. They stay verifiable. Off by default.",
    )
    retention: Annotated[int, BeforeValidator(parse_retention), _AGE] | None = Field(
        default=None,
        description="Age at which stored prices are permanently deleted, such as `365d`; at least"
        " `8d`, and more than `compactAfter`. By default, prices are kept forever.",
    )

    @field_validator("retention")
    @classmethod
    def _check_order(cls, retention: int | None, info: ValidationInfo) -> int | None:
        check_order(info.data.get("compact_after"), retention)
        return retention
