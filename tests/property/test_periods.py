"""`Periods` behaves like a set of seconds, and its limit can only add to that set."""

from itertools import pairwise

from hypothesis import given
from hypothesis import strategies as st

from gossip_price.core.periods import Periods

SECONDS = st.integers(0, 40)


@given(
    changes=st.lists(st.tuples(st.booleans(), SECONDS, SECONDS), max_size=20),
    limit=st.sampled_from([1, 3, 100]),
    start=SECONDS,
    stop=SECONDS,
)
def test_periods_follow_a_set(changes, limit, start, stop):
    periods = Periods(limit)
    model = set()
    for is_added, first, end in changes:
        if is_added:
            periods.add(first, end)
            model.update(range(first, end))
        else:
            periods.remove(first, end)
            model.difference_update(range(first, end))
    ranges = list(periods)
    held = {second for period in ranges for second in period}
    assert held == model if limit == 100 else held >= model
    assert len(ranges) <= limit
    assert all(ranges)
    assert all(one.stop < other.start for one, other in pairwise(ranges))
    clipped = {second for period in periods.clip(start, stop) for second in period}
    assert clipped == held.intersection(range(start, stop))
    assert (start in periods) == (start in held)
