"""Read prices from JSON text: any sequence of prices, arrays and API pages.

An empty list is valid, but empty input is an error because it suggests that the producing command
failed. Values are read one at a time, so JSON Lines input of any length needs constant memory.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, Final

from gossip_price.formats.json_stream import JsonStreamError, read_values
from gossip_price.formats.json_values import get_field, read_list
from gossip_price.formats.price_json import PriceFormatError

#: Maximum number of characters quoted from a node's error response.
_ERROR_LENGTH_MAX: Final = 400
#: Fields, in lower case, that a response saved from `/prices/latest` of 0.7.0 repeats at the top
#: level for one price. Scripts may rely on them, so they must be verified too.
_REPEATED: Final = frozenset(
    {"id", "pair", "price", "time", "observedat", "networkid", "report", "proof", "signatures"}
)
_SHAPES: Final = "expected a price, a JSON array of prices, an API response, or one price per line"


def parse_object[T](place: str, value: dict[str, Any], parse: Callable[[dict[str, Any]], T]) -> T:
    """Return `parse(value)`. Raises PriceFormatError with the location and the field."""
    try:
        return parse(value)
    except PriceFormatError as error:
        raise PriceFormatError(f"{place}: {_explain(value) or error}") from error


def list_objects(chunks: Iterator[str]) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield each price's location and JSON object, with Decimal in place of float."""
    line = 0
    try:
        for line, value in read_values(chunks):
            for place, item in _list_prices(value, f"line {line}"):
                if not isinstance(item, dict):
                    raise PriceFormatError(f"{place}: not a JSON object; {_SHAPES}")
                yield place, item
    except JsonStreamError as error:
        raise PriceFormatError(str(error)) from error
    if not line:
        raise PriceFormatError(
            "the input is empty; check the command that produced it (curl -fsS prints the cause of"
            " a failed request)"
        )


def _list_prices(value: Any, place: str) -> Iterator[tuple[str, Any]]:
    """Yield the prices in a top-level value. An array may hold pages, as `jq --slurp` writes."""
    # null is what jq prints for a path that does not exist, so it is not an empty list here.
    for index, item in enumerate([None] if value is None else read_list(value)):
        where = place if item is value else f"{place}: [{index}]"
        page = get_field(item, "prices")
        if item is None or page is None:
            yield where, item
            continue
        listed = read_list(page)
        first = listed[0] if listed and isinstance(listed[0], dict) else {}
        if _is_another_price(item, first):
            yield where, item
        for position, price in enumerate(listed):
            yield f"{where}: prices[{position}]", price


def _is_another_price(page: dict[str, Any], first: dict[str, Any]) -> bool:
    """Return whether a page has top-level price fields that differ from its first listed price."""
    if {"price", "report"}.isdisjoint(map(str.lower, page)):
        return False  # an export's own `id` or `time` is not a claim about a price
    return any(page[name] != first.get(name) for name in page if name.lower() in _REPEATED)


def _explain(value: dict[str, Any]) -> str | None:
    """Return a specific error message if the object is a common mistake, and otherwise None."""
    if isinstance(value.get("id"), dict) or "columns" in value or "0" in value:
        return 'a table, not a list of prices; in pandas, use to_json(orient="records")'
    if "report.round" in value:
        return "nested fields were flattened; verify the JSON as the API returned it"
    return _describe_error_response(value)


def _describe_error_response(value: Any) -> str | None:
    """Return a message quoting a node's RFC 9457 error response, or None for any other value."""
    if not isinstance(value, dict) or "report" in value:
        return None
    parts = [value[name] for name in ("title", "detail") if isinstance(value.get(name), str)]
    if not parts:
        return None
    text = ": ".join(parts)[:_ERROR_LENGTH_MAX]
    # The text is untrusted, so remove terminal control characters.
    text = "".join(letter if letter.isprintable() else " " for letter in text)
    return f"expected a price, got an error response from a node: {text}"
