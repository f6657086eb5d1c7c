"""Say in one sentence why a pair had its price in a round, or none, given members' evidence."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from statistics import median
from typing import Final

from gossip_price.core.observations import compute_price
from gossip_price.formats.evidence import Evidence, EvidenceQuote, EvidenceStep
from gossip_price.proofs.notation import parse_price

#: The sentence has at most this many clauses about sources. The table has the rest.
_CLAUSES_MAX: Final = 4
#: A quote or an observation that is this far from its median is named.
_NOTABLE: Final = 0.01


def summarise(views: Sequence[Evidence]) -> str:
    """Return the sentence for one or more members' views of the same pair and round."""
    # A member that was cut off knows less than one that saw the report.
    best = max(views, key=lambda one: (_is_proven(one), len(one.signers), len(one.observations)))
    if len({one.price for one in views if _is_proven(one)}) > 1:
        claims = _group((one.member, f"{{}}: {one.price or 'no price'}") for one in views)
        return f"Members contradict each other, so verify the price ({'; '.join(claims)})."
    unaware = [one for one in views if _is_proven(best) and not _is_proven(one)]
    clauses = [
        *_group((one.member, "{} saw no signed report") for one in unaware),
        *_group(_explain_observations(best)),
        *_group((one.member, clause) for one in views for clause in _explain_member(one.steps)),
        *_group((one.member, clause) for one in views for clause in _explain_sources(one.steps)),
    ]
    if len(clauses) > _CLAUSES_MAX:
        clauses[_CLAUSES_MAX:] = [f"and {len(clauses) - _CLAUSES_MAX} more below"]
    if best.price:
        head = f"{best.pair} was {best.price}, signed by {name_members(best.signers)}"
    else:
        so_far = " recorded" if all(one.outcome == "open" for one in views) else ""
        head = f"No price{so_far}: {_explain_round(best)}"
    return "; ".join([head, *clauses]) + "."


def name_members(indices: Iterable[int]) -> str:
    """Return a phrase such as `members 1 and 3`."""
    if not (names := [str(index) for index in sorted(set(indices))]):
        return "no member"
    return f"members {', '.join(names[:-1])} and {names[-1]}" if names[1:] else f"member {names[0]}"


def _is_proven(view: Evidence) -> bool:
    return view.outcome in ("priced", "unpriced")


def _group(clauses: Iterable[tuple[int, str]]) -> list[str]:
    """Merge equal clauses, and put their members in the place of `{}`."""
    members: dict[str, list[int]] = {}
    for member, clause in clauses:
        members.setdefault(clause, []).append(member)
    return [clause.replace("{}", name_members(found), 1) for clause, found in members.items()]


def _explain_round(view: Evidence) -> str:
    """Return the first rule of the round that was not met."""
    needed, seen = view.needed, [one for one in view.observations if one.used is not False]
    prices = [parse_price(one.price) for one in seen if one.price]
    if _is_proven(view) and not any(one.used for one in seen):
        return "the signed report lacks this pair"
    if len(seen) < needed:
        heard = name_members(one.member for one in seen)
        return f"no quorum, as member {view.member} saw {heard} take part, and {needed} must"
    if len(prices) < needed:
        return f"{len(prices)} of the {needed} required members observed one"
    if not compute_price(prices, needed, view.max_deviation):
        allowed = f"{needed} must be within {view.max_deviation / 100:g}% of their median"
        return f"the members' observations were {_format_spread(prices)} apart, and {allowed}"
    if view.reason == "split":
        return "the members' votes were split between reports"
    return f"the observations agreed, but {name_members(view.signers)} signed, and {needed} must"


def _explain_observations(view: Evidence) -> Iterator[tuple[int, str]]:
    """Yield the members whose observations were far from the signed price."""
    for one in view.observations:
        if one.price and view.price and (off := _format_distance(one.price, view.price, _NOTABLE)):
            yield one.member, f"{{}} observed a price {off}"


def _explain_member(steps: Sequence[EvidenceStep]) -> Iterator[str]:
    """Yield why a member had no price, if it had none."""
    if not steps or steps[0].price:
        return
    if lacking := next((one for one in _select_used(steps)[1:] if not one.price), None):
        yield f"{{}} had no {lacking.pair} {lacking.role}"
        return
    live = [one for one in steps[0].quotes if one.reason in (None, "outlier")]
    prices = [float(one.price) for one in live if one.price]
    if steps[0].reason == "out_of_range":
        yield "{} had a price outside the pair's limits"
    elif any(one.reason for one in live) and prices[1:]:
        yield f"{{}} had {len(prices)} sources, {_format_spread(prices)} apart"
    else:
        yield f"{{}} had too few usable sources ({len(prices)} of {len(steps[0].quotes)})"


def _select_used(steps: Sequence[EvidenceStep]) -> list[EvidenceStep]:
    """Omit the rates if there was no quote to convert, as they then explain nothing."""
    has_use = any(one.rate and one.quoted for step in steps for one in step.quotes)
    return [step for step in steps if has_use or step.role != "rate"]


def _explain_sources(steps: Sequence[EvidenceStep]) -> Iterator[str]:
    """Yield the sources' faults, naming each source once and those with the same fault together."""
    faults: dict[str, str] = {}
    for step in _select_used(steps):
        for quote in step.quotes:
            if fault := _explain_quote(quote, step):
                subject = "" if step is steps[0] else f" for {step.pair}"
                faults.setdefault(quote.source, fault + subject)
    sources: dict[str, list[str]] = {}
    for source, fault in faults.items():
        sources.setdefault(fault, []).append(source)
    return (f"{', '.join(names)} {fault}" for fault, names in sources.items())


def _explain_quote(quote: EvidenceQuote, step: EvidenceStep) -> str | None:
    if quote.reason == "no_rate" or (quote.reason == "unlisted" and step.price):
        return None
    if quote.price and step.price and (quote.counted or quote.reason == "outlier"):
        off = _format_distance(
            quote.price, step.price, 0 if quote.reason == "outlier" else _NOTABLE
        )
        return off and f"quoted {off} at {{}}"
    if status := re.match("status ([0-9]{3})", quote.detail or ""):
        return f"answered {{}} with {status[1]}"
    if quote.reason == "outlier":
        return None if step.role == "price" else "disagreed at {}"
    return quote.reason and f"failed at {{}} ({quote.reason})"


def _format_distance(price: str, reference: str, least: float) -> str | None:
    ratio = float(price) / float(reference)
    factor, way = max(ratio, 1 / ratio), "high" if ratio > 1 else "low"
    size = f"{factor:,.0f} times" if factor > 10 else _format_share(abs(ratio - 1))
    return f"{size} too {way}" if abs(ratio - 1) >= least else None


def _format_spread(prices: Sequence[float]) -> str:
    return _format_share((max(prices) - min(prices)) / median(prices))


def _format_share(share: float) -> str:
    return f"{share:.0%}" if share >= 0.1 else f"{100 * share:.2g}%"
