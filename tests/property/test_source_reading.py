"""The shortcuts for usual responses give the results of the general rules."""

from __future__ import annotations

import json
from contextlib import suppress
from decimal import Decimal
from fractions import Fraction

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from gossip_price.adapters.sources.response import ParsedResponse
from gossip_price.adapters.sources.table import find_table
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.sources import Reading
from gossip_price.pricing.aggregation import aggregate, price_directly
from gossip_price.pricing.quotes import Quote, SourceError, check_range, to_units
from gossip_price.proofs.types import PRICE_MAX
from support.project.property_settings import examples

EXAMPLES = examples(100)
KEYS = st.sampled_from(["a", "b", "0", "1", "*", "a|b"])
DOCUMENTS = st.recursive(
    st.sampled_from(["x", "y", None]),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(KEYS, inner, max_size=3),
    max_leaves=8,
)
ELEMENTS = KEYS | st.sampled_from(["01", "-1", "a=x", "0=y", "b=y|a=x", "1|0"])


def list_entries(value: object, key: str | None) -> dict[str, object]:
    """Return a list's entries by their text at `key`, or by position if `key` is None."""
    if isinstance(value, dict):
        return value
    if not isinstance(value, list):
        return {}
    if key is None:
        return {str(position): entry for position, entry in enumerate(value)}
    names = [list_entries(entry, None).get(key) for entry in value]
    return {name: one for name, one in zip(names, value, strict=True) if isinstance(name, str)}


def select(value: object, element: str) -> object:
    for alternative in element.split("|"):
        key = None
        name = alternative
        if isinstance(value, list) and "=" in alternative:
            key, name = alternative.split("=")
        entries = list_entries(value, key)
        if name == "-1" and isinstance(value, list) and key is None:
            name = str(len(value) - 1)
        if name == "*" and len(entries) == 1:
            (name,) = entries
        if name in entries:
            return entries[name]
    return None


@EXAMPLES
@given(DOCUMENTS, st.lists(st.lists(ELEMENTS, min_size=1, max_size=3), max_size=12))
@example({"a|b": "x", "b": "y"}, [["a|b"]])
@example([{"a": "x", "b": "y"}, ["y", "x"]], [["a=x", "b"], ["0=y", "1"], ["01", "0"], ["2"]])
def test_path_selects_what_the_syntax_defines(document: object, paths: list[list[str]]) -> None:
    parsed = ParsedResponse(json.dumps(document).encode())
    for path in paths:
        value = document
        for element in path:
            value = select(value, element)
        assert parsed.find_text(tuple(path)) == (value if isinstance(value, str) else "")


def read(price: str, time: str = "0", unit: str = "s") -> Quote | str:
    parsed = ParsedResponse(json.dumps([price, time]).encode())
    try:
        return parsed.read_quote(Reading("ETH-USD", ("0",), ("1",)), unit)
    except SourceError as error:
        return error.reason


DIGITS = st.text("0019", min_size=1, max_size=3) | st.text("0001", min_size=39, max_size=43)


@EXAMPLES
@given(DIGITS, DIGITS, st.integers(0, 10**21), st.sampled_from(["s", "ms", "us", "ns"]))
@example("0", "0" * 40 + "1", 0, "s")
@example("1" + "0" * 41, "0", 0, "s")
def test_plain_numbers_read_like_those_with_an_exponent(
    whole: str, fraction: str, time: int, unit: str
) -> None:
    for price in (whole, f"{whole}.{fraction}"):
        assert read(price, str(time), unit) == read(f"{price}e0", f"{time}e0", unit)


@EXAMPLES
@given(st.sampled_from([0, 1, 2, 10**18, PRICE_MAX - 1, PRICE_MAX]), st.integers(0, 19))
def test_units_round_half_to_even_within_the_range(units: int, tenths: int) -> None:
    price = Decimal(f"{10 * units + tenths}e-19")
    expected = round(units + Fraction(tenths, 10))
    if 1 <= expected <= PRICE_MAX:
        check_range(price)
        assert to_units(price) == expected
    else:
        for function in (check_range, to_units):
            with pytest.raises(SourceError, match="out_of_range"):
                function(price)


RATES = st.builds("{}.{}".format, DIGITS, DIGITS) | st.sampled_from(["2", "1e3", "-1", "", None, 7])


@EXAMPLES
@given(st.dictionaries(st.sampled_from(["ETH", "BTC", "EUR"]), RATES), st.booleans())
@example({"ETH": "0.0005", "BTC": "0.00002", "EUR": "0.9"}, True)
def test_table_gives_the_quotes_and_prices_of_single_readings(
    rates: dict[str, object], is_for_usd: bool
) -> None:
    ((_, readings),) = PRESETS["coinbase"].plan(["ETH-USD", "BTC-USD", "USD-EUR"])
    table = find_table(readings)
    assert table is not None
    assert list(table.key_by_pair) == ["ETH-USD", "BTC-USD"], "USD-EUR is not inverted"
    body = {"data": {"currency": "USD" if is_for_usd else "EUR", "rates": rates}}
    parsed = ParsedResponse(json.dumps(body).encode())
    expected = {}
    for reading in readings:
        with suppress(SourceError):
            quote = parsed.read_quote(reading, "s")
            check_range(quote.price)
            if reading.is_inverted and rates[reading.path[-1]] != "1e3":
                expected[reading.pair] = quote
    quotes = parsed.read_table(table)
    assert quotes.items() <= expected.items()
    # Only numbers of unusual length are left to `read_quote`.
    assert all(len(str(rates[pair[:3]])) > 40 for pair in expected.keys() - quotes.keys())
    assert price_directly("a", quotes) == {
        pair: aggregate(pair, {"a": quote}, 1).seen for pair, quote in quotes.items()
    }


def test_prices_with_a_book_or_timestamp_are_not_read_as_a_table() -> None:
    bare = Reading("ETH-USD", ("ETH",))
    assert find_table([bare]) is not None
    for field in ("time_path", "volume_path", "bid_path", "change_path", "path"):
        assert find_table([bare._replace(**{field: ("a|b",)})]) is None
