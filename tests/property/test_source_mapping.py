"""Price source configuration survives formatting and parsing, and invalid fields are rejected."""

from __future__ import annotations

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gossip_price.markets.presets import PRESETS, customise_preset
from gossip_price.markets.source_mapping import (
    format_source,
    format_sources,
    parse_source,
    parse_sources,
)
from gossip_price.markets.source_syntax import PLACEHOLDERS, Credential
from gossip_price.markets.sources import TIME_UNITS, Source, Stream

PLAIN = st.text(st.characters(codec="utf-8", exclude_characters="{}"), min_size=1, max_size=6)
TEMPLATES = PLAIN | st.sampled_from([f"{{{name}}}" for name in PLACEHOLDERS])
PATHS = st.lists(TEMPLATES, min_size=1, max_size=3).map(tuple)
# Small alphabets are used because generating text from a regular expression is slow.
CURRENCIES = st.text("ABC019", min_size=1, max_size=4)
WORDS = st.text("Ab0/:_-", min_size=1, max_size=4)
HEADERS = st.text("ab-", min_size=1, max_size=3)
CREDENTIALS = st.builds(
    Credential, st.sampled_from(["env", "file"]), st.text("/AZ_", min_size=1, max_size=4)
) | st.just(Credential("secret", "exchange/key"))
ALIASES = st.dictionaries(CURRENCIES, WORDS, max_size=2).map(lambda names: tuple(names.items()))
STREAMS = st.builds(
    Stream,
    url=st.just("wss://a/b"),
    subscribe=TEMPLATES | st.just('{"to": {"pair": "{pair}"}, "how": {}}'),
    market_path=st.tuples(PLAIN),
    market=st.sampled_from(["{pair}", "{base}/{quote}"]),
    path=PATHS,
    time_path=st.none() | PATHS,
    volume_path=st.none() | PATHS,
    aliases=st.none() | ALIASES,
    ping=st.none() | PLAIN,
    bid_path=st.none(),
    ask_path=st.none(),
    burst=st.just(0),
    heartbeat=st.none(),
)
EXCLUSIONS = st.lists(st.sampled_from(["A", "A-*", "*-B", "A-B"]), max_size=2).map(tuple)
CUSTOMISED_PRESETS = st.builds(
    customise_preset,
    st.sampled_from(list(PRESETS)),
    aliases=st.dictionaries(CURRENCIES | st.sampled_from(["BTC", "UST"]), WORDS, max_size=2),
    exclude=EXCLUSIONS,
    headers=st.lists(st.tuples(HEADERS | st.just("x-cg-pro-api-key"), CREDENTIALS), max_size=1),
    query=st.just(()),
    max_age_s=st.none() | st.integers(60, 300),
    poll_interval_s=st.none() | st.integers(1, 60),
    stale_after_s=st.none() | st.sampled_from([60, 900]),
)
SOURCES = st.builds(
    Source,
    name=st.text("abc09", min_size=1, max_size=5),
    url=st.sampled_from(["http://a/", "https://b:8443/c?d={base}", "https://e/{pair}/f"]),
    path=PATHS,
    time_path=st.none() | PATHS,
    simulated=st.booleans(),
    time_unit=st.sampled_from(TIME_UNITS),
    aliases=ALIASES,
    stream=st.none() | STREAMS,
    echoes=st.lists(st.tuples(PATHS, TEMPLATES), max_size=2).map(tuple),
    each=TEMPLATES,
    volume_path=st.none() | PATHS,
    headers=st.dictionaries(HEADERS, CREDENTIALS, max_size=2).map(lambda one: tuple(one.items())),
) | st.builds(
    Source,
    name=st.just("converted"),
    bid_path=PATHS,
    ask_path=PATHS,
    exclude=EXCLUSIONS,
    url=st.just("https://a/{key}/{base}"),
    url_key=CREDENTIALS,
    max_age_s=st.none() | st.integers(60, 300),
    poll_interval_s=st.none() | st.integers(1, 60),
    stale_after_s=st.none() | st.integers(1, 10**6),
    scale=st.none() | st.decimals("1e-9", "1e9", places=9),
    inverted=st.booleans(),
    path=PATHS,
    quotes=st.dictionaries(CURRENCIES, CURRENCIES, max_size=2).map(lambda one: tuple(one.items())),
    query=st.dictionaries(HEADERS, CREDENTIALS, max_size=2).map(lambda one: tuple(one.items())),
)
PAIRS = st.from_regex(r"[A-C]{2}-[A-C]{2}", fullmatch=True)


@given(SOURCES | CUSTOMISED_PRESETS | st.sampled_from(list(PRESETS.values())))
def test_source_round_trips(source: Source) -> None:
    assert parse_source(format_source(source)) == source


@pytest.mark.slow
@given(st.lists(SOURCES, min_size=1, max_size=4, unique_by=lambda source: source.name))
def test_source_list_round_trips_through_text(sources: list[Source]) -> None:
    assert parse_sources(format_sources(sources)) == tuple(sources)


@given(st.lists(PAIRS, unique=True), st.sampled_from(list(PRESETS.values())))
def test_plan_requests_each_pair_once(pairs: list[str], source: Source) -> None:
    requests = source.plan(pairs)
    read = [reading.pair for request in requests for reading in request.readings]
    assert sorted(read) == sorted(pairs)
    assert len({request.url for request in requests}) == len(requests)


def test_preset_is_formatted_by_name_and_a_modified_preset_in_full() -> None:
    coinbase = PRESETS["coinbase"]
    assert format_source(coinbase) == {"name": "coinbase"}
    other = Source(coinbase.name, coinbase.url, coinbase.path)
    assert format_source(other) == {
        "name": "coinbase",
        "url": coinbase.url,
        "path": ["data", "rates", "{quote}"],
    }


@pytest.mark.parametrize(
    ("echoes", "message"),
    [
        ("data", "echoes: expected a list"),
        ([{"path": ["a"]}], r"echoes\[0\].text: required but not set"),
        ([{"path": [], "text": "x"}], "echoes: .* expected 1 to 16 keys"),
        ([{"path": ["a"], "text": "{bse}"}], "echoes: unknown placeholder {bse}"),
        ([{"path": ["a"], "text": ""}], r"echoes\[0\].text: "),
        ([{"path": ["a"], "text": "x"}] * 17, "echoes: got 17, expected at most 16"),
    ],
)
def test_rejects_invalid_echoes(echoes: object, message: str) -> None:
    source = {"name": "mine", "url": "https://h/x", "path": ["p"], "echoes": echoes}
    for read in (lambda: parse_source(source), lambda: parse_sources(json.dumps([source]))):
        with pytest.raises(ValueError, match=message):
            read()


@pytest.mark.parametrize(
    ("wrong", "message"),
    [
        ({"url": "https://h/"}, "stream.url: expected ws:// or wss://"),
        ({"url": "ws://h/"}, "stream.url: must use wss:// if the source uses https://"),
        ({"url": "WS://h/"}, "stream.url: must use wss:// if the source uses https://"),
        ({"url": "wss://me:pw@h/"}, "stream.url: must not contain a user name or password"),
        ({"url": "wss://h/{pair}"}, "stream.url: must not contain a placeholder"),
        ({"subscribe": '{"to": "{pairs}"}'}, "stream.subscribe: unknown placeholder {pairs}"),
        ({"market": "{base}"}, "stream.market: must contain {quote} or {pair}"),
        ({"marketPath": ["{pair}"]}, "stream.market_path: must not contain a placeholder"),
        ({"path": ["{bse}"]}, "stream.path: unknown placeholder {bse}"),
    ],
)
def test_rejects_invalid_stream(wrong: dict[str, object], message: str) -> None:
    stream = {"url": "wss://h/", "subscribe": "{pair}", "marketPath": ["s"], "path": ["p"]} | wrong
    with pytest.raises(ValueError, match=message):
        parse_source({"name": "mine", "url": "https://h/{pair}", "path": ["p"], "stream": stream})
