"""Decide which requests a round sends if a source's rate limit does not allow them all.

The choice depends on the round's number and not on when a node started. Members therefore request
the same markets in the same rounds, and reuse quotes of the same age in between.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from fractions import Fraction
from math import ceil, floor
from typing import NamedTuple

from gossip_price.adapters.sources.retries import Retries
from gossip_price.adapters.sources.stream import compute_pairs_max
from gossip_price.markets.sources import Request, Source
from gossip_price.network.document import Document, compute_fallback_delay, compute_skew
from gossip_price.parsing.durations import format_duration


class Timing(NamedTuple):
    """A network's interval, the time that a round gives the sources, and the permitted skew."""

    interval_s: int
    deadline_s: float
    skew_s: int

    @classmethod
    def of(cls, epoch: Document) -> Timing:
        """Return the timing of an epoch (OBS-1)."""
        return cls(epoch.interval, epoch.fallback_delay / 2, epoch.skew)

    @classmethod
    def from_interval(cls, interval_s: int) -> Timing:
        """Return the timing of a network that is created with this interval."""
        return cls(interval_s, compute_fallback_delay(interval_s) / 2, compute_skew(interval_s))


class Observation(NamedTuple):
    """What the queries of all sources share. `rates` are the pairs that convert other quotes."""

    timing: Timing
    rates: Collection[str]
    retries: Retries
    #: False for a command that queries the sources once, for which no stream is worth opening.
    is_repeated: bool


class Turns(NamedTuple):
    """The requests that are `due` in a round, in order. Each request is due within `rounds`."""

    due: Sequence[Request]
    waiting: Sequence[Request] = ()
    rounds: int = 1


class Misfit(NamedTuple):
    """A warning about a source that is too slow for the rounds, or else too limited."""

    message: str
    is_slow: bool


def take_turns(
    requests: Sequence[Request], rates: Collection[str], capacity: Fraction | None, number: int
) -> Turns:
    """Return the turns in the round with this `number`, given `capacity` requests per round."""
    first: list[Request] = []
    rest: list[Request] = []
    for request in requests:
        is_rate = rates and any(one.pair in rates for one in request.readings)
        (first if is_rate else rest).append(request)
    if capacity is None or len(requests) <= capacity:
        return Turns(first + rest)
    # Other sources' quotes need the rates, so they go in every round unless nothing else could.
    if len(first) + 1 > capacity:
        rest = first + rest
        first = []
    share = capacity - len(first)
    start = floor(number * share)
    count = floor((number + 1) * share) - start
    at = start % len(rest)
    rest = rest[at:] + rest[:at]
    return Turns(first + rest[:count], rest[count:], ceil(len(rest) / share))


def explain_slow(source: Source, timing: Timing) -> Misfit:
    """Describe a source whose responses miss the deadline."""
    message = (
        f"{source.name} needs longer than the {timing.deadline_s:g} s that rounds of"
        f" {format_duration(timing.interval_s)} give a source, so expect its quotes to be late"
        " or missing; use a faster endpoint, fewer pairs or longer rounds"
    )
    return Misfit(message, is_slow=True)


def explain_limited(
    source: Source, timing: Timing, requests: Sequence[Request], rounds: int, max_age_s: int
) -> Misfit:
    """Describe a source whose rate limit spreads one round's `requests` over several `rounds`."""
    age_s = (rounds - 1) * timing.interval_s
    effect = f"quotes up to {format_duration(min(age_s, max_age_s))} old"
    if age_s >= max_age_s:
        effect += " and rounds without one"
    remedy = (
        "take fewer pairs from it" if len(requests) > 1 else "use longer rounds or another source"
    )
    if source.stream is not None:
        pairs = [reading.pair for request in requests for reading in request.readings]
        pairs_max = compute_pairs_max(source, pairs)
        remedy += (
            f", or let it use its stream, which serves up to {pairs_max} pairs that trade often"
        )
    message = (
        f"the rate limit of {source.name} does not allow all its requests in each round of"
        f" {format_duration(timing.interval_s)}, so expect {effect}; {remedy}"
    )
    return Misfit(message, is_slow=False)
