from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gossip_price.parsing.durations import format_duration, parse_duration
from gossip_price.parsing.history_limits import format_age


@pytest.mark.parametrize(
    ("given_value", "seconds"),
    [
        ("10m", 600),
        ("30s", 30),
        ("1h30m", 5400),
        ("1h0m5s", 3605),
        ("90", 90),
        (" 15s ", 15),
        (600, 600),
        (0, 0),
        ("0s", 0),
        ("1d", 86_400),
        ("1d12h", 129_600),
        ("7 days", 604_800),
        ("5 hours", 18_000),
        ("232 s", 232),
        ("1\u00a0h 30\u00a0min", 5400),
    ],
)
def test_duration_is_parsed_to_seconds(given_value: object, seconds: int) -> None:
    assert parse_duration(given_value) == seconds


@pytest.mark.parametrize(
    "given_value",
    [
        *("", " ", "s", "m10", "1 0m", "30m1h", "1.5h", "1h30", "-5s", "5ms", "1 month", "10M"),
        *("٣s", "9" * 20, -1, 1.5, True, None, []),
    ],
)
def test_invalid_duration_error_shows_the_expected_format(given_value: object) -> None:
    with pytest.raises(ValueError, match="30s, 10m or 1h30m"):
        parse_duration(given_value)


@given(st.integers(0, 10**8))
def test_formatted_duration_round_trips(seconds: int) -> None:
    assert parse_duration(format_duration(seconds)) == seconds
    assert parse_duration(format_age(seconds)) == seconds
