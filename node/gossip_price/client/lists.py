"""Reads the JSON lists that nodes send, with the results of JavaScript's JSON.parse (VERIFY-4).

msgspec's decoder is faster, but it distinguishes 1 from 1.0 and validates a key that is repeated
later. The JavaScript client can see neither, and the two clients must agree.
"""

from __future__ import annotations

import json
from typing import Any, Final, NoReturn

from gossip_price.adapters.node_api import NodeError
from gossip_price.formats.json_values import is_too_deep

#: Parsing many tiny values takes far more time and memory than their size suggests.
_CONTAINERS_MAX: Final = 500_000
_COMMAS_MAX: Final = 2_000_000
#: The lowest limit that VERIFY-4 allows.
_DEPTH_MAX: Final = 100


def check_structure(body: bytes) -> None:
    """Raise ValueError if decoding a node's JSON would take too much time, memory or stack.

    A RecursionError does not protect the stack if the application has raised Python's limit, as
    web3 does. The process would crash instead.
    """
    if len(body) > _CONTAINERS_MAX and (
        body.count(b"[") + body.count(b"{") > _CONTAINERS_MAX or body.count(b",") > _COMMAS_MAX
    ):
        raise ValueError("it has too many values")
    if is_too_deep(body, _DEPTH_MAX):
        raise ValueError(f"it has more than {_DEPTH_MAX} levels of nesting")


def parse_list(body: bytes, field: str, limit: int) -> list[dict[str, Any]]:
    """Return the at most `limit` objects under `field`. Numbers are floats. Raises NodeError."""
    try:
        check_structure(body)
        value = json.loads(
            body.decode(errors="replace"),
            parse_int=float,
            parse_constant=_refuse,
            object_hook=_repair_keys if b"\\" in body else None,
        )
        items = value.get(field) if isinstance(value, dict) else None
        if not isinstance(items, list) or len(items) > limit or set(map(type, items)) - {dict}:
            raise ValueError(f"expected at most {limit} objects")
    except (ValueError, RecursionError) as error:
        raise NodeError(f"invalid list of {field}: {error}") from None
    return items


def read_integer(value: Any) -> Any:
    """Return a whole number as an int, and any other value unchanged."""
    return int(value) if isinstance(value, float) and value.is_integer() else value


def _repair_keys(fields: dict[str, Any]) -> dict[str, Any]:
    """Replace lone surrogates, which only an escape can produce and msgspec refuses in any key."""
    return {key.encode(errors="replace").decode(): value for key, value in fields.items()}


def _refuse(constant: str) -> NoReturn:
    raise ValueError(f"{constant} is not JSON")
