"""The hours of two exchanges and a currency market, in UTC. The rows come from their calendars."""

import random
from datetime import datetime

import pytest

from gossip_price.markets.hours import Hours

NEW_YORK = Hours(
    "America/New_York", ("Mon-Fri 09:30-16:00",), ("2027-01-18", "2027-11-26 13:00-24:00")
)
LONDON = Hours("Europe/London", ("Mon-Fri 08:00-16:30",), ("2027-03-26", "2027-03-29T00:00:00Z"))
CURRENCIES = Hours("America/New_York", ("Sun 17:00-Fri 17:00",))
RIYADH = Hours("Asia/Riyadh", ("Sun-Thu 10:00-15:00",))
TOKYO = Hours(
    "Asia/Tokyo",
    ("Mon-Fri 09:00-11:30", "Mon-Fri 12:30-15:30"),
    ("2026-12-31 00:00-2027-01-03 24:00",),
)


def at(text):
    return int(datetime.fromisoformat(f"{text}+00:00").timestamp())


@pytest.mark.parametrize(
    ("hours", "closing", "opening"),
    [
        (NEW_YORK, "2027-01-12 21:00", "2027-01-13 14:30"),
        (NEW_YORK, "2027-01-15 21:00", "2027-01-19 14:30"),  # a holiday
        (NEW_YORK, "2027-03-12 21:00", "2027-03-15 13:30"),  # the clocks go forward
        (NEW_YORK, "2027-11-05 20:00", "2027-11-08 14:30"),  # and back
        (NEW_YORK, "2027-11-26 18:00", "2027-11-29 14:30"),  # an early close
        (LONDON, "2027-03-12 16:30", "2027-03-15 08:00"),  # only New York's clocks change
        (LONDON, "2027-03-25 16:30", "2027-03-30 07:00"),  # forward, over Easter
        (LONDON, "2027-10-29 15:30", "2027-11-01 08:00"),  # and back
        (CURRENCIES, "2027-01-15 22:00", "2027-01-17 22:00"),
        (CURRENCIES, "2027-03-12 22:00", "2027-03-14 21:00"),
        (CURRENCIES, "2027-11-05 21:00", "2027-11-07 22:00"),
        (RIYADH, "2027-01-14 12:00", "2027-01-17 07:00"),
        (TOKYO, "2027-01-12 02:30", "2027-01-12 03:30"),
        (TOKYO, "2026-12-30 06:30", "2027-01-04 00:00"),
    ],
)
def test_market_is_closed_from_its_closing_until_its_opening(hours, closing, opening):
    closing_s, opening_s = at(closing), at(opening)
    assert hours.is_open(closing_s - 1)
    assert hours.is_open(opening_s)
    for time_s in (*range(closing_s, opening_s, 1_800), opening_s - 1):
        assert not hours.is_open(time_s)
        assert hours.find_opening(time_s) == opening_s


def test_currency_market_stays_open_at_midnight():
    assert all(map(CURRENCIES.is_open, range(at("2027-01-10 22:00"), at("2027-01-15 22:00"), 600)))


@pytest.mark.parametrize("seed", range(40))
def test_opening_is_the_first_open_minute(seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    days = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")

    def make_period():
        start, end = (f"{hour:02}:00" for hour in sorted(rng.sample(range(4, 25), 2)))
        first, last = rng.choices(days, k=2)
        return rng.choice([f"{first}-{last} {start}-{end}", f"{first} {start}-{last} {end}"])

    zone = rng.choice(["America/New_York", "Australia/Lord_Howe", "Asia/Kathmandu"])
    hours = Hours(zone, (make_period(), make_period()), (rng.choice(days),))
    start_s = at("2027-01-01 00:00") + 900 * rng.randrange(35_000)
    ahead = range(start_s, start_s + 15 * 86_400, 900)
    if not hours.is_open(start_s):
        assert hours.find_opening(start_s) == next(filter(hours.is_open, ahead), None)
    else:
        assert hours.measure_longest_s() >= 3_600


@pytest.mark.parametrize(
    ("hours", "longest_s"),
    [(NEW_YORK, 23_400), (CURRENCIES, 5 * 86_400), (Hours("UTC", ("2027-01-18",)), 0)],
)
def test_longest_weekly_period(hours, longest_s):
    assert hours.measure_longest_s() == longest_s


@pytest.mark.parametrize(
    ("zone", "period", "message"),
    [
        ("New York", "Mon", "IANA name"),
        ("../../etc/passwd", "Mon", "IANA name"),
        ("America", "Mon", "IANA name"),
        ("UTC", "Mon-Fri 9:30-16:00", "is not a period"),
        ("UTC", "Monday", "is not a period"),
        ("UTC", "Mon 22:00-06:00", "name both days"),
        ("UTC", "2027-02-30", "is not a date"),
        ("UTC", "2027-01-02 10:00-2027-01-01 10:00", "does not end after"),
    ],
)
def test_mistake_is_named(zone, period, message):
    with pytest.raises(ValueError, match=message):
        Hours(zone, (period,))
