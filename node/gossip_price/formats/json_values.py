"""Read JSON values that other tools have re-serialised in a different notation.

Normalisation changes only the notation, never the value. `static/verify-input.js` implements the
same rules in JavaScript.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from decimal import Decimal
from functools import cache
from itertools import accumulate
from typing import Any, Final

from msgspec import inspect

from gossip_price.network.keys import format_address, parse_address
from gossip_price.system import user_files

#: Decodes fractions as Decimal so that no digits are lost.
DECODER: Final = json.JSONDecoder(parse_float=Decimal)
#: Maximum number of objects, lists and entries in one document. Bounds the memory for decoding.
ENTRIES_MAX: Final = 5_000_000
#: Maximum number of objects and lists alone, each of which takes up to 200 bytes. Real documents
#: have more than 64 bytes of text for each, so they reach the size limit first.
CONTAINERS_MAX: Final = 1 << 20
#: Maximum nesting depth. Python's recursion limit does not protect the stack, because importing
#: eth-account raises it to 100,000.
DEPTH_MAX: Final = 64

_DEPTH_STEPS: Final = dict(zip(b"[{]}", (1, 1, -1, -1), strict=True))
_NOT_STRUCTURE: Final = bytes(set(range(256)) - set(b'[{]}"'))
_SHOWN_MAX: Final = 80
_NUMBER: Final = re.compile(r"-?[0-9]{1,80}(\.[0-9]{1,120})?([eE][-+]?[0-9]{1,3})?")
_HEX: Final = re.compile(r"(?:0[xX])?([0-9a-fA-F]+)")
_HEX_FIELDS: Final = frozenset(
    {"epoch", "hash", "id", "networkId", "previous", "prices", "proof", "signature"}
)
_ADDRESS_FIELDS: Final = frozenset({"address", "member", "proposer", "signer"})
#: Tools print a 64-bit float with this many significant digits.
_FLOAT_DIGITS: Final = (15, 16, 17)
#: pandas writes ten decimal places by default.
_PANDAS_STEP: Final = Decimal("1e-10")


def decode_json(raw: bytes | str) -> Any:
    """Decode one JSON document in any accepted encoding. Raises ValueError."""
    if len(raw) > user_files.JSON_BYTES_MAX:
        limit = user_files.format_size(user_files.JSON_BYTES_MAX)
        raise ValueError(f"larger than the limit of {limit}")
    try:
        text = user_files.decode(raw) if isinstance(raw, bytes) else raw.lstrip("\ufeff")
    except user_files.UserFileError as error:
        raise ValueError(error.reason) from None
    check_limits(text)
    try:
        return DECODER.decode(text)
    except (ValueError, ArithmeticError) as error:
        raise ValueError(describe_json_error(error)) from None


def check_limits(
    text: str,
    fix: str = "write a long list of prices as JSON Lines",
    entries_max: int | None = None,
) -> None:
    """Raise ValueError if decoding this JSON would take too much memory or stack.

    `fix` is the advice for a document with too many entries. `entries_max` replaces ENTRIES_MAX.
    """
    opened = text.count("{") + text.count("[")
    for count, limit, unit in (
        (opened + text.count(","), entries_max or ENTRIES_MAX, "entries"),
        (opened, CONTAINERS_MAX, "objects and lists"),
    ):
        if count > limit:
            raise ValueError(f"exceeds the limit of {limit:,} {unit} in one JSON document; {fix}")
    if is_too_deep(text.encode("ascii", "replace")):
        raise ValueError(
            f"exceeds the limit of {DEPTH_MAX} levels of nesting; check that it is the right file"
        )


def is_too_deep(raw: bytes, depth_max: int = DEPTH_MAX) -> bool:
    """Return whether a decoder could nest more than `depth_max` levels in this JSON, in UTF-8.

    The JSON need not be valid. Limit its number of objects and lists first, as each takes time.
    """
    if b"\\" in raw:  # much faster than the searches that it saves
        raw = raw.replace(b"\\\\", b"").replace(b'\\"', b"")
    structure = raw.translate(None, _NOT_STRUCTURE).replace(b'""', b"")
    opened = structure.count(b"{") + structure.count(b"[")
    brackets = re.sub(rb'(?:"[^"]*"?)++', b"", structure)[: 2 * opened]  # outside strings
    depths = accumulate(map(_DEPTH_STEPS.__getitem__, brackets))
    return max(depths, default=0) > depth_max


def describe_json_error(error: Exception, lines_before: int = 0) -> str:
    """Return a message with the line and cause of an error that DECODER raised."""
    if isinstance(error, json.JSONDecodeError):
        is_cut = error.pos >= len(error.doc.rstrip()) or error.msg.startswith("Unterminated")
        cause = "unexpected end of input" if is_cut else error.msg.removesuffix(" at")
        return f"line {lines_before + error.lineno}: invalid JSON: {cause}"
    return "invalid JSON: a number is too large"


def read_decimal(value: object) -> Decimal:
    """Read a JSON number or its text, exactly. Raises ValueError."""
    if isinstance(value, int | float | Decimal | str) and _NUMBER.fullmatch(str(value)):
        return Decimal(str(value))
    raise ValueError(f"expected a number such as 2500.25, got {show(value)}")


def read_integer(value: object) -> int:
    """Read a whole number written as 15, 15.0, 1.5e1 or "15". Raises ValueError."""
    number = read_decimal(value)
    if number != int(number):
        raise ValueError(f"expected a whole number, got {show(value)}")
    return int(number)


def read_hex(value: object, size: int) -> bytes:
    """Read `size` bytes of hex in either case, with or without 0x. Raises ValueError."""
    match = _HEX.fullmatch(value.strip()) if isinstance(value, str) else None
    if match is None or len(match[1]) != 2 * size:
        raise ValueError(f"expected 0x and {2 * size} hex digits, got {show(value)}")
    return bytes.fromhex(match[1])


def read_list(value: object) -> list[Any]:
    """Read a list, which PowerShell may have wrapped or reduced to its only item."""
    if isinstance(value, Mapping) and value.keys() == {"value", "Count"}:
        value = value["value"]
    if isinstance(value, list | tuple):
        return list(value)
    return [] if value is None else [value]


def get_field(value: object, name: str) -> Any:
    """Return the field with the lower-case `name` from a JSON object, ignoring case, or None."""
    if not isinstance(value, Mapping):
        return None
    others = (item for key, item in value.items() if str(key).lower() == name)
    return value[name] if name in value else next(others, None)


def normalize_hex(value: Any) -> Any:
    """Return a hex string in lower case with a 0x prefix. Return other values unchanged."""
    match = _HEX.fullmatch(value) if isinstance(value, str) else None
    return "0x" + match[1].lower() if match else value


def normalize_address(value: Any) -> Any:
    """Return an address in EIP-55 form. Other values and wrong checksums are left unchanged."""
    if isinstance(value, str) and (match := _HEX.fullmatch(value)):
        with suppress(ValueError):
            return format_address(parse_address("0x" + match[1]))
    return value


def normalize(value: Any, kind: type) -> Any:
    """Normalise decoded JSON for `msgspec.convert(..., kind)`, which reports remaining errors.

    Handles the case of keys, hex strings and addresses, the notation of integers and lists, and
    null in place of an omitted field. Raises ValueError if PowerShell replaced nested data with
    text, or if a key occurs twice in different case.
    """
    return _get_normalizer(kind)(value)


def may_be_rounded(value: object, exact: Decimal | None = None) -> bool:
    """Return whether `value` could result from rounding `exact` to a 64-bit float.

    If `exact` is None, any original number is considered. A string qualifies only if it is exactly
    what printing a float produces.
    """
    number = read_decimal(value)
    if not isinstance(value, str):
        return exact is None or abs(number - exact) < max(_PANDAS_STEP, exact.scaleb(-14))
    if exact is None and len(number.normalize().as_tuple().digits) not in _FLOAT_DIGITS:
        return False
    nearest = float(number if exact is None else exact)
    return any(number == Decimal(f"{nearest:.{digits}g}") for digits in _FLOAT_DIGITS)


def show(value: object) -> str:
    """Format a decoded value for an error message, truncated and safe to print on a terminal."""
    if isinstance(value, Mapping | list):
        return "a list" if isinstance(value, list) else "an object"
    return (str(value) if isinstance(value, Decimal) else repr(value))[:_SHOWN_MAX]


@cache
def _get_normalizer(kind: type) -> Callable[[Any], Any]:
    return _make_normalizer(inspect.type_info(kind), "")


def _make_normalizer(kind: inspect.Type, name: str) -> Callable[[Any], Any]:
    if isinstance(kind, inspect.UnionType):
        kind = kind.types[0]
    if isinstance(kind, inspect.StructType):
        return _make_object_normalizer(kind, name)
    if isinstance(kind, inspect.CollectionType):
        item = _make_normalizer(kind.item_type, name)
        return lambda value: [item(one) for one in read_list(_require_nested(value, name))]
    if isinstance(kind, inspect.IntType):
        return _normalize_integer
    if name in _ADDRESS_FIELDS:
        return normalize_address
    return normalize_hex if name in _HEX_FIELDS else lambda value: value


def _make_object_normalizer(kind: inspect.StructType, name: str) -> Callable[[Any], Any]:
    fields = {one.encode_name: _make_normalizer(one.type, one.encode_name) for one in kind.fields}
    spellings = {field.lower(): field for field in fields}

    def normalize_object(value: Any) -> Any:
        if not isinstance(value, Mapping):
            return _require_nested(value, name)
        result = {}
        for key, item in value.items():
            field = key if key in fields else spellings.get(str(key).lower())
            if field is None or (field != key and field in value):
                result[key] = item
            elif field in result:
                raise ValueError(f"{field} is given twice, in different case")
            elif item is not None:
                result[field] = fields[field](item)
        return result

    return normalize_object


def _normalize_integer(value: Any) -> Any:
    try:
        return value if isinstance(value, int) else read_integer(value)
    except ValueError:
        return value


def _require_nested(value: Any, name: str) -> Any:
    """Reject the text that PowerShell's ConvertTo-Json writes for data beyond its depth limit."""
    if isinstance(value, str) and (
        not value or " " in value or value.startswith(("@{", "System."))
    ):
        raise ValueError(
            f"{name or 'the value'} is text instead of nested JSON; in PowerShell, use"
            " ConvertTo-Json -Depth 10"
        )
    return value
