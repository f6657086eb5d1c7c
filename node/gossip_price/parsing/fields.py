"""Value types of the PriceNetwork spec: pairs, durations, and bounded strings and numbers.

Validators raise ValueError with a description of the expected value. Price sources are parsed in
`markets.source_mapping`.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from contextlib import suppress
from decimal import Decimal, InvalidOperation
from typing import Annotated, Final
from urllib.parse import urlsplit

from pydantic import (
    AfterValidator,
    BaseModel,
    BeforeValidator,
    ConfigDict,
    Field,
    StrictInt,
    StrictStr,
    WithJsonSchema,
    model_validator,
)
from pydantic.alias_generators import to_camel

from gossip_price.network.document import DAY_S, PAIR_PATTERN
from gossip_price.network.keys import (
    PEER_ID_KEYS,
    PEER_ID_LENGTH_MAX,
    PEER_ID_PATTERN,
    KeyFormatError,
    parse_peer_id,
)
from gossip_price.parsing.durations import COMPACT_PATTERN, parse_duration
from gossip_price.parsing.empty_sections import omit_empty_sections
from gossip_price.parsing.percentages import parse_percentage
from gossip_price.parsing.problems import make_hidden_error

SOURCES_MAX: Final = 32
#: The longest duration among a source's settings, enough for a value that is published monthly.
SOURCE_AGE_MAX_S: Final = 45 * DAY_S
#: The value of `staleAfter: never`, which no process lives to reach.
NEVER_S: Final = 2**63

_NUMBER_LENGTH_MAX: Final = 40
_EXPONENT_MAX: Final = 20
_BARE_NUMBER: Final = re.compile(r"[0-9]{1,5}(\.[0-9]{1,5})?")
_HOST_PORT: Final = r"(\[[0-9a-fA-F:.]+\]|[A-Za-z0-9._-]+):[0-9]{1,5}/?"
_PROXY: Final = re.compile(rf"https?://([^\s/?#@]+@)?{_HOST_PORT}", re.ASCII)


def parse_deviation(value: object) -> int:
    """Convert a percentage string (`1%`) or an integer in basis points to basis points."""
    is_integer = isinstance(value, int) and not isinstance(value, bool)
    points = value if is_integer else parse_percentage(value)
    if isinstance(points, int) and 1 <= points <= 10_000:
        return points
    if isinstance(value, str | float) and _BARE_NUMBER.fullmatch(str(value)):
        raise ValueError(
            f"a percentage (0.5%) or basis points as an unquoted integer (50); {value} is"
            " ambiguous because it could be either"
        )
    raise ValueError("a percentage from 0.01% to 100%, or basis points from 1 to 10000")


def _parse_jump(value: object) -> int:
    if points := parse_percentage(value):
        return points
    raise ValueError("a percentage from 0.01% to 9999999%, such as 400%")


def _parse_number(value: object) -> Decimal:
    # Floats are rejected: they lose digits, and Kubernetes has no number-or-string type.
    if isinstance(value, int | str | Decimal):
        with suppress(InvalidOperation):
            number = Decimal(str(value))
            is_usable = number.is_finite() and abs(number.adjusted()) <= _EXPONENT_MAX
            if is_usable and number >= 0 and len(f"{number:f}") <= _NUMBER_LENGTH_MAX:
                return number
    raise ValueError('a non-negative integer, or a decimal number in quotes such as "0.01"')


def _parse_source_age(value: object) -> int:
    with suppress(ValueError):
        if 1 <= (seconds := parse_duration(value)) <= SOURCE_AGE_MAX_S:
            return seconds
    raise ValueError(f"a duration from 1s to {SOURCE_AGE_MAX_S // DAY_S}d, such as 90s, 2h or 4d")


def _parse_stale_age(value: object) -> int:
    if value == "never":
        return NEVER_S
    try:
        return _parse_source_age(value)
    except ValueError as error:
        raise ValueError(f"{error}, or never") from None


def check_pair_name(name: object) -> str:
    """Return `name` if it is a valid pair name. Raises ValueError."""
    if not isinstance(name, str) or PAIR_PATTERN.fullmatch(name) is None:
        raise ValueError("BASE-QUOTE in upper-case letters and digits, such as ETH-USD")
    return name


def _check_peer_id(text: str) -> str:
    try:
        return parse_peer_id(text)
    except KeyFormatError as error:
        raise ValueError(f"the peer ID of {PEER_ID_KEYS}") from error


def check_proxy(value: object) -> str:
    """Validate a proxy URL. Errors never include the URL, which may contain a password."""
    if isinstance(value, str) and value.isprintable() and value.isascii():
        match = _PROXY.fullmatch(value)
        if match is not None and (urlsplit(value).port or 0) > 0:
            return value
    raise make_hidden_error("a URL of the form http(s)://[user:password@]host:port")


def _check_plain_proxy(value: object) -> str:
    if "@" in (url := check_proxy(value)):
        raise make_hidden_error("a URL without credentials; put a URL with a password in a Secret")
    return url


def as_tuple(value: object) -> object:
    """Return a list as a tuple. Raises ValueError for any other value."""
    if isinstance(value, str) or not isinstance(value, Sequence):
        raise ValueError("a list")
    return tuple(value)


#: JSON schema for values that may be an integer or a string, which pydantic cannot infer here.
_INT_OR_TEXT: Final = {"anyOf": [{"type": "integer"}, {"type": "string"}]}
_DURATION: Final = {
    **_INT_OR_TEXT,
    "minimum": 1,
    "minLength": 1,
    "maxLength": 21,
    "pattern": f"^([0-9]{{1,9}}|{COMPACT_PATTERN})$",
}

Interval = Annotated[
    int,
    BeforeValidator(parse_duration),
    Field(ge=1, le=DAY_S),
    WithJsonSchema({**_DURATION, "maximum": DAY_S}),
]
SourceAge = Annotated[
    int,
    BeforeValidator(_parse_source_age),
    WithJsonSchema({**_DURATION, "maximum": SOURCE_AGE_MAX_S}),
]
StaleAge = Annotated[
    int,
    BeforeValidator(_parse_stale_age),
    WithJsonSchema(
        {
            **_DURATION,
            "maximum": SOURCE_AGE_MAX_S,
            "pattern": f"^([0-9]{{1,9}}|{COMPACT_PATTERN}|never)$",
        }
    ),
]
Number = Annotated[
    Decimal,
    BeforeValidator(_parse_number),
    WithJsonSchema(
        {
            **_INT_OR_TEXT,
            "minimum": 0,
            "maxLength": _NUMBER_LENGTH_MAX,
            "pattern": r"^[0-9]{1,20}(\.[0-9]{1,18})?$",
        }
    ),
]
SourceCount = Annotated[StrictInt, Field(ge=1, le=SOURCES_MAX)]
Deviation = Annotated[
    int,
    BeforeValidator(parse_deviation),
    WithJsonSchema(
        {
            **_INT_OR_TEXT,
            "minimum": 1,
            "maximum": 10_000,
            "maxLength": 8,
            "pattern": r"^[0-9]{1,3}(\.[0-9]{1,2})? ?%$",
        }
    ),
]
Jump = Annotated[
    int,
    BeforeValidator(_parse_jump),
    WithJsonSchema(
        {"type": "string", "maxLength": 12, "pattern": r"^[0-9]{1,7}(\.[0-9]{1,2})? ?%$"}
    ),
]
Name = Annotated[
    StrictStr, Field(pattern=r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$", min_length=1, max_length=63)
]
Text = Annotated[StrictStr, Field(min_length=1, max_length=1024)]
Listed = BeforeValidator(as_tuple)
Pair = Annotated[
    StrictStr,
    AfterValidator(check_pair_name),
    Field(
        description="A pair name such as ETH-USD, spelled the same for all members and sources.",
        json_schema_extra={"pattern": f"^{PAIR_PATTERN.pattern}$", "maxLength": 25},
    ),
]
PlainProxy = Annotated[
    str,
    BeforeValidator(_check_plain_proxy),
    Field(json_schema_extra={"pattern": f"^https?://{_HOST_PORT}$", "maxLength": 300}),
]
PeerId = Annotated[
    StrictStr,
    AfterValidator(_check_peer_id),
    Field(json_schema_extra={"pattern": PEER_ID_PATTERN, "maxLength": PEER_ID_LENGTH_MAX}),
]


class Part(BaseModel):
    """Base class of spec sections: frozen, with camelCase names, rejecting unknown fields."""

    model_config = ConfigDict(
        frozen=True,
        extra="forbid",
        alias_generator=to_camel,
        populate_by_name=False,
        arbitrary_types_allowed=True,
    )

    @model_validator(mode="before")
    @classmethod
    def _omit_empty_sections(cls, value: object) -> object:
        return omit_empty_sections(value, cls)
