"""Which pairs are *idle*, that is halted or closed, and so are meant to have no price.

The two settings, `halted` and `hours`, are the *gates*. Unlike the other settings of a pair, they
apply at once, which is safe because they only ever remove a price.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple, Self

from msgspec import Struct

from gossip_price.markets.conversions import Derived
from gossip_price.markets.hours import Hours
from gossip_price.markets.plan import Plan

HALTED: Final = "halted"
CLOSED: Final = "closed"


class Idle(NamedTuple):
    """Whether a pair is `HALTED` or `CLOSED`, and the pair, component or rate with that setting."""

    state: str
    cause: str


class Schedule(Struct, frozen=True):
    """The pairs that have the same hours."""

    hours: Hours
    pairs: frozenset[str]


class Gates(Struct, frozen=True, omit_defaults=True):
    """The settings of all pairs, components and conversion rates."""

    halted: frozenset[str] = frozenset()
    schedules: tuple[Schedule, ...] = ()

    @classmethod
    def of(cls, halted: Iterable[str], hours: Mapping[str, Hours]) -> Self:
        """Return the gates of these pairs. Equal settings give equal gates."""
        grouped: dict[Hours, set[str]] = {}
        for pair in sorted(hours):
            grouped.setdefault(hours[pair], set()).add(pair)
        schedules = (Schedule(shared, frozenset(pairs)) for shared, pairs in grouped.items())
        return cls(frozenset(halted), tuple(schedules))

    def list_hours(self) -> dict[str, Hours]:
        """Return the hours by pair."""
        return {pair: schedule.hours for schedule in self.schedules for pair in schedule.pairs}

    def find_idle(self, round_: int) -> dict[str, Idle]:
        """Return the pairs that their own settings stop in a round."""
        idle: dict[str, Idle] = {}
        for schedule in self.schedules:
            if not schedule.hours.is_open(round_):
                idle |= {pair: Idle(CLOSED, pair) for pair in schedule.pairs}
        return idle | {pair: Idle(HALTED, pair) for pair in self.halted}

    def list_needs(self, plan: Plan) -> dict[str, tuple[str, ...]]:
        """Return which inputs with a gate can stop each pair, for a node that has no plan."""
        needs: dict[str, set[str]] = {}
        for group in (self.halted, *(schedule.pairs for schedule in self.schedules)):
            idle = spread({pair: Idle(CLOSED, pair) for pair in group}, plan)
            for pair in (idle.keys() - group) & {*plan.pairs}:
                needs.setdefault(pair, set()).add(idle[pair].cause)
        return {pair: tuple(sorted(needs[pair])) for pair in sorted(needs)}


def find_with_components(pair: str, own: Mapping[str, Idle], derived: Derived) -> Idle | None:
    """Return the state that a pair has from its own settings, or from those of a component."""
    components = (find_with_components(part, own, derived) for part in derived.get(pair, ()))
    return _choose([own.get(pair), *components])


def spread(own: Mapping[str, Idle], plan: Plan) -> dict[str, Idle]:
    """Return the idle ones among a plan's pairs, components and rates, given `Gates.find_idle`.

    A pair takes the state of a component, and that of a rate without which it has too few sources.
    Only the settings decide that, so that a delisting or a wrong alias never looks like a halt.
    """
    if not own:
        return {}

    def find(pair: str) -> Idle | None:
        causes = [own.get(pair), *map(find, plan.derived.get(pair, ()))]
        if row := plan.prices.get(pair):
            stopped = {}
            for name in row.origins:
                rate = plan.by_source[name].rates.get(pair)
                if rate and (idle := find_with_components(rate, own, plan.derived)):
                    stopped[name] = idle
            if stopped and row.count_quotes(list(row.origins.keys() - stopped)) < row.needed:
                causes += stopped.values()
        return _choose(causes)

    pairs = dict.fromkeys((*plan.pairs, *plan.all_pairs, *plan.factors))
    return {pair: idle for pair in pairs if (idle := find(pair))}


def _choose(causes: Iterable[Idle | None]) -> Idle | None:
    """A halt comes first, because it does not end by itself."""
    return max(filter(None, causes), key=lambda idle: idle.state == HALTED, default=None)
