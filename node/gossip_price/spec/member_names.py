"""The value type of `memberNames` in the PriceNetwork spec."""

from __future__ import annotations

from typing import Annotated

from pydantic import AfterValidator, Field, StrictStr

from gossip_price.network.document import MEMBERS_MAX
from gossip_price.network.member_names import NAME_LENGTH_MAX, parse_names
from gossip_price.parsing.problems import make_hidden_error


def _parse(entries: dict[str, str]) -> dict[str, str]:
    try:
        return parse_names(entries)
    except ValueError as error:
        raise make_hidden_error(str(error), is_sentence=True) from None


_Name = Annotated[StrictStr, Field(json_schema_extra={"maxLength": NAME_LENGTH_MAX})]
#: Names by EIP-55 address.
MemberNames = Annotated[
    dict[StrictStr, _Name], Field(max_length=MEMBERS_MAX), AfterValidator(_parse)
]
