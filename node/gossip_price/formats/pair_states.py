"""The status entries and sentences that say why a pair has no price although nothing has failed."""

from __future__ import annotations

from collections.abc import Mapping

from gossip_price.formats.rfc3339 import format_s
from gossip_price.markets.gates import CLOSED, Gates, Idle
from gossip_price.network.pairs import format_pairs
from gossip_price.network.status_response import StatusIdle, StatusWithheld


def make_idle(
    gates: Gates, idle: Mapping[str, Idle], round_: int, now_s: int
) -> dict[str, StatusIdle]:
    """Return the status of the pairs that `gates` make `idle` in a round, as of `now_s`."""
    openings: dict[str, int | None] = {}
    for schedule in gates.schedules:
        if not schedule.hours.is_open(round_):
            openings |= dict.fromkeys(schedule.pairs, schedule.hours.find_opening(round_))
    return {
        pair: StatusIdle(state="closed", cause=cause, since=now_s, until=openings[cause])
        if state == CLOSED
        else StatusIdle(state="halted", cause=cause, since=now_s)
        for pair, (state, cause) in idle.items()
    }


def describe_idle(idle: Mapping[str, StatusIdle], state: str | None = None) -> list[str]:
    """Return a sentence for each group of pairs with the same future, or only those in `state`."""
    groups: dict[tuple[str, str], list[str]] = {}
    for pair, one in sorted(idle.items()):
        if state in (None, one.state):
            groups.setdefault((one.state, _describe_future(pair, one)), []).append(pair)
    return [
        f"{format_pairs(pairs)} {'is' if len(pairs) == 1 else 'are'} {own_state}{future}"
        for (own_state, future), pairs in groups.items()
    ]


def describe_withheld(pair: str, withheld: StatusWithheld) -> str:
    """Return both prices, and when or how the wait ends."""
    detail = (
        withheld.detail or f"{withheld.price} is too far from the last proven {withheld.proven}"
    )
    text = f"{pair} is withheld: {detail}"
    if withheld.reason != "jump":
        return text
    when = f" before {format_s(withheld.until)}" if withheld.until else ""
    return f"{text}; if it is wrong, halt the pair{when}"


def _describe_future(pair: str, idle: StatusIdle) -> str:
    if idle.state == "returning":
        return f"; a price is due by {format_s(idle.until or 0)}"
    text = "" if idle.cause == pair else f", because {idle.cause} is"
    if idle.is_signed:
        text += " at this node, but the other members still sign it"
    if idle.state == "halted":
        entry = "the entry" if idle.cause == pair else f"the entry of {idle.cause}"
        return f"{text}; to resume, set `halted: false` in {entry} in the manifest"
    if idle.until is None:
        return f"{text}; the hours have no opening in the next weeks"
    return f"{text}; the market opens at {format_s(idle.until)}"
