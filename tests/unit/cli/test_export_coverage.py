"""The export's summary counts exactly the scheduled rounds that have no row."""

import math
import random
import tracemalloc
from itertools import groupby

import pytest
from msgspec.structs import replace

from gossip_price.cli.export.coverage import CoverageCounter
from gossip_price.cli.export.schedule import Schedule
from gossip_price.cli.verify.stored import Selection
from gossip_price.network.document import DAY_S
from support.protocol.networks import PAIR, START, make_network

FIRST = make_network(4, interval=10).document
PAIRS = ("BTC-USD", PAIR, "SOL-USD")
EVERYTHING = Selection()
TIMES = range(START - 100, START + 2_000)


def count(epochs, rounds, now_s, selection=EVERYTHING):
    counter = CoverageCounter(Schedule(epochs, selection.pairs), selection, now_s)
    for round_ in rounds:
        counter.take_round(round_)
    return counter.finish()


def generate_epochs(rng):
    epochs = []
    start = START
    for _ in range(rng.randint(1, 5)):
        interval = rng.choice([1, 4, 10, 15, 60])
        if epochs:
            boundary = math.lcm(interval, epochs[-1].interval)
            start = (start + rng.randint(0, 300)) // boundary * boundary + boundary
        pairs = tuple(sorted(rng.sample(PAIRS, rng.randint(1, 2))))
        settle_cap = rng.choice([30, 200])
        epochs.append(
            replace(FIRST, start=start, interval=interval, pairs=pairs, settle_cap=settle_cap)
        )
    return epochs


def generate_rounds(rng, epochs):
    """Return rounds with outages between them. Some are on the grid of another epoch."""
    rounds = []
    is_up = rng.random() < 0.5
    change_rate = rng.choice([0, 0.005, 0.05, 0.5])
    for time in TIMES:
        is_up ^= rng.random() < change_rate
        if is_up and any(time % one.interval == 0 for one in epochs):
            rounds.append(time)
    return rounds


def count_by_brute_force(epochs, rounds, now_s, selection):
    """Return the number of scheduled rounds, and (start, end, rounds) of each empty period."""
    states = []
    for time in TIMES:
        active = next((one for one in reversed(epochs) if one.start <= time), None)
        if active is None or time % active.interval:
            continue
        if time + active.voting_window + active.settle_cap > now_s:
            break
        is_in_range = (selection.first or 0) <= time < (selection.before or math.inf)
        has_pair = not selection.pairs or any(pair in active.pairs for pair in selection.pairs)
        state = "present" if time in rounds else "missing"
        states.append((state if is_in_range and has_pair else "other", time, active.interval))
    periods = []
    for state, group in groupby(states, lambda one: one[0]):
        run = list(group)
        if state == "missing":
            (_, first, _), (_, last, interval) = run[0], run[-1]
            periods.append((first, last + interval, len(run)))
    return sum(state != "other" for state, _, _ in states), periods


@pytest.mark.parametrize("seed", range(200))
def test_count_equals_a_brute_force_count_in_both_orders(seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    epochs = generate_epochs(rng)
    rounds = generate_rounds(rng, epochs)
    since, until = sorted(rng.sample(TIMES, 2))
    pairs = frozenset(rng.sample(PAIRS, rng.randint(0, 2)))
    selection = Selection(rng.choice([None, since]), rng.choice([None, until]), pairs)
    now_s = rng.choice(TIMES)

    scheduled, periods = count_by_brute_force(epochs, set(rounds), now_s, selection)
    longest = sorted(periods, key=lambda one: one[0] - one[1])[:3]
    rng.shuffle(epochs)
    for ordered in (rounds, reversed(rounds)):
        coverage = count(epochs, ordered, now_s, selection)
        assert coverage.scheduled == scheduled
        assert coverage.missing == sum(missing for _, _, missing in periods)
        assert [(one.start, one.stop, missing) for one, missing in coverage.longest] == longest


def test_summary_names_the_range_and_the_longest_periods_first():
    rounds = [START + second for second in (10, 40, 60, 4_000)]
    assert count([FIRST], rounds, START + DAY_S, Selection(0, START + 4_015)).to_lines() == [
        "range: 2027-01-16T00:00:00Z until 2027-01-16T01:07:00Z",
        "scheduled rounds without a row: 398 of 402",
        "longest periods without a row:",
        "  2027-01-16T00:01:10Z until 2027-01-16T01:06:40Z (1h5m30s, 393 rounds)",
        "  2027-01-16T00:00:20Z until 2027-01-16T00:00:40Z (20s, 2 rounds)",
        "  2027-01-16T00:00:00Z until 2027-01-16T00:00:10Z (10s, 1 round)",
    ]


@pytest.mark.parametrize(
    ("epochs", "selection"),
    [
        ([FIRST], Selection(first=START + 2 * DAY_S)),
        ([FIRST], Selection(before=START)),
        ([FIRST], Selection(START + 1, START + 9)),
        ([], EVERYTHING),
    ],
    ids=["future", "before the first epoch", "between two rounds", "no epoch"],
)
def test_range_without_rounds_is_not_reported_as_complete(epochs, selection):
    (line,) = count(epochs, [], START + DAY_S, selection).to_lines()
    assert "no scheduled round" in line


def test_memory_grows_with_neither_the_range_nor_the_gaps():
    century_s = 36_500 * DAY_S
    tracemalloc.start()
    try:
        coverage = count([FIRST], range(START, START + 100_000, 20), START + century_s)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert coverage.missing == coverage.scheduled - 5_000 > 300_000_000
    assert peak < 50_000
