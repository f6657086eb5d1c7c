"""Say in one sentence why a pair had its price in a round, or none, given members' evidence."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from statistics import median
from typing import Final, NamedTuple

from gossip_price.core.observations import compute_price
from gossip_price.formats.evidence import Evidence, EvidenceQuote, EvidenceStep
from gossip_price.formats.member_labels import Label, MemberLabels
from gossip_price.pricing.reasons import Reason
from gossip_price.proofs.notation import parse_price

#: The sentence has at most this many clauses after the first. The tables have the rest.
_CLAUSES_MAX: Final = 5
#: The sentence names a price that is this far from its median, and a rate this far from 1.
_NOTABLE: Final = 0.01
_OUTDATED: Final = "the network file of {who} had another epoch"
_FAULTS: Final[dict[str, str]] = {
    Reason.UNLISTED: "had no such market at {who}",
    Reason.ILLIQUID: "had a thin or wide market at {who}",
    Reason.STALE: "had a stale quote at {who}",
    Reason.OUT_OF_RANGE: "quoted outside the limits at {who}",
}


class _Finding(NamedTuple):
    """A clause with places for the members, `{who}`, and for the `{size}` of a difference.

    A size below 10 is a share, where 0.01 is 1%, and a larger one is a factor. The clause
    ends with `suffix`, in which nothing is replaced.
    """

    member: Label
    text: str
    size: float = 0
    source: str = ""
    suffix: str = ""


def summarise(views: Sequence[Evidence], labels: MemberLabels) -> str:
    """Return the sentence for one or more members' views of the same pair and round."""
    # A member that was cut off knows less than one that saw the report.
    best = max(views, key=_rank)
    if best.outdated and not _is_proven(best):
        authors = name_members(map(labels.find_author, views))
        return (
            f"Unknown: the network file of {authors} had"
            " another epoch than the other members', who may have signed a price; ask one of them,"
            " and run `gossip-price status`."
        )
    proven_prices = {view.price for view in views if _is_proven(view)}
    if len(proven_prices) > 1:
        claims = _group(
            _Finding(labels.find_author(one), f"{{who}}: {one.price or 'none'}") for one in views
        )
        return f"Members contradict each other, so verify the price ({'; '.join(claims)})."
    clauses = _group(_list_findings(best, views, labels))
    if len(clauses) > _CLAUSES_MAX:
        clauses[_CLAUSES_MAX:] = [f"and {len(clauses) - _CLAUSES_MAX} more below"]
    return "; ".join([_state_outcome(best, views, labels), *clauses]) + "."


def _state_outcome(best: Evidence, views: Sequence[Evidence], labels: MemberLabels) -> str:
    """Return the first clause, which gives the price or the reason why there is none."""
    if not best.price:
        so_far = " recorded" if all(view.outcome == "open" for view in views) else ""
        return f"No price{so_far}: {_explain_round(best, labels)}"
    has_lost_band = not best.confidence and any(one.band for one in best.observations)
    band = " without its band" if has_lost_band else ""
    signers = name_members(labels.find(best, index) for index in best.signers)
    return f"{best.pair} was {best.price}{band}, signed by {signers}"


def _list_findings(
    best: Evidence, views: Sequence[Evidence], labels: MemberLabels
) -> Iterator[_Finding]:
    """Yield all findings, in the order in which the sentence names them."""
    for view in views:
        if view.outdated:
            yield _Finding(labels.find_author(view), _OUTDATED)
    yield from _compare_sources(views, labels)
    yield from _compare_members(best, views, labels)
    for view in views:
        if _is_proven(best) and not _is_proven(view) and not view.outdated:
            yield _Finding(labels.find_author(view), "{who} saw no signed report")
    for view in views:
        yield from _explain_member(view, labels.find_author(view))
    for view in views:
        yield from _explain_sources(view, labels.find_author(view))


def name_members(members: Iterable[Label]) -> str:
    """Return a phrase such as `members 1 and 3` or `Acme, Globex and member 3`."""
    distinct = set(members)
    parts = sorted(member for member in distinct if isinstance(member, str))
    indices = [member for member in distinct if isinstance(member, int)]
    if indices:
        noun = "member" if len(indices) == 1 else "members"
        parts.append(f"{noun} {join_indices(indices)}")
    return _join(parts) if parts else "no member"


def join_indices(indices: Iterable[int]) -> str:
    """Return one or more distinct numbers in ascending order, as in `1, 3 and 4`."""
    return _join(map(str, sorted(indices)))


def _join(parts: Iterable[str]) -> str:
    *others, last = parts
    return f"{', '.join(others)} and {last}" if others else last


def _is_proven(view: Evidence) -> bool:
    return view.outcome in ("priced", "unpriced")


def _rank(view: Evidence) -> tuple[bool, bool, int, int]:
    return _is_proven(view), not view.outdated, len(view.signers), len(view.observations)


def _group(findings: Iterable[_Finding]) -> list[str]:
    """Merge the members that have the same finding, and then the sources that do."""
    alike: dict[tuple[str, str, str], list[_Finding]] = {}
    for one in findings:
        alike.setdefault((one.source, one.text, one.suffix), []).append(one)
    sources: dict[str, list[str]] = {}
    for (source, text, suffix), found in alike.items():
        sizes = sorted(one.size for one in found)
        size = " to ".join(dict.fromkeys(map(_format_size, (sizes[0], sizes[-1]))))
        who = name_members(one.member for one in found)
        # Names go in last, because one may contain a placeholder.
        clause = text.replace("{size}", size).replace("{who}", who) + suffix
        sources.setdefault(clause, []).append(source)
    return [f"{', '.join(names)} {clause}".lstrip() for clause, names in sources.items()]


def _explain_round(view: Evidence, labels: MemberLabels) -> str:
    """Return the first rule of the round that was not met."""

    def name(indices: Iterable[int]) -> str:
        return name_members(labels.find(view, index) for index in indices)

    needed = view.needed
    prices = [parse_price(one.price) for one in view.observations if one.price]
    if _is_proven(view) and not any(one.used for one in view.observations):
        return "the signed report lacks this pair"
    if len(view.observations) < needed:
        author = name([view.member])
        heard = name(one.member for one in view.observations)
        return f"no quorum, as {author} saw {heard} take part, and {needed} are needed"
    if len(prices) < needed:
        return f"{len(prices)} of the {needed} required members observed a price"
    if not compute_price(prices, needed, view.max_deviation):
        spread = _format_size(_measure(min(prices), max(prices), median(prices)))
        allowed = f"{needed} must be within {view.max_deviation / 100:g}% of their median"
        return f"the members' observations were {spread} apart, and {allowed}"
    if _is_proven(view):
        omitted = name(one.member for one in view.observations if not one.used)
        return f"enough members agreed, but the report was made without {omitted}"
    if view.reason == "split":
        return "the members' votes were split between reports"
    return f"the observations agreed, but {name(view.signers)} signed, and {needed} are needed"


def _compare_sources(views: Sequence[Evidence], labels: MemberLabels) -> Iterator[_Finding]:
    """Yield the sources that only some of the members have for the pair."""
    sources = {
        labels.find_author(view): {
            quote.source for step in view.steps if step.role != "rate" for quote in step.quotes
        }
        for view in views
        if view.steps
    }
    for source in sorted(set().union(*sources.values())):
        for member in (member for member, names in sources.items() if source not in names):
            yield _Finding(member, "missing from the sources of {who}", source=source)


def _compare_members(
    best: Evidence, views: Sequence[Evidence], labels: MemberLabels
) -> Iterator[_Finding]:
    """Yield the members that observed a distant price and, in a round without one, the absent."""
    observed = {observation.member: observation.price for observation in best.observations}
    if not observed:
        return
    queried = {labels.find_author(view) for view in views if view.steps}
    middle = median([float(price) for price in observed.values() if price] or [0])
    reference = float(best.price or middle)
    receiver = name_members([labels.find_author(best)])
    for index in range(best.members):
        member = labels.find(best, index)
        if price := observed.get(index):
            size, way = _find_distance(float(price), reference)
            if size >= _NOTABLE:
                yield _Finding(member, f"{{who}} observed a price {{size}} {way}", size)
        elif best.price:
            continue
        elif index in observed:
            # The evidence of a member that was queried has the cause instead.
            if member not in queried:
                yield _Finding(member, "{who} had no price")
        elif member in queried:
            yield _Finding(member, "{who} took part but did not reach ", suffix=receiver)
        else:
            yield _Finding(member, "nothing from {who} reached ", suffix=receiver)


def _explain_member(view: Evidence, author: Label) -> Iterator[_Finding]:
    """Yield why a member had no price, or else the rates that moved it."""
    if not view.steps:
        return
    main, *inputs = _select_used(view.steps) or view.steps
    live = [one for one in main.quotes if one.reason in (None, Reason.OUTLIER)]
    prices = [float(one.price) for one in live if one.price]
    if main.price:
        for one in inputs:
            if one.role == "rate" and one.price and abs(float(one.price) - 1) >= _NOTABLE:
                yield _Finding(author, f"{{who}} converted at {one.pair} {float(one.price):.3g}")
    elif main.reason in (Reason.JUMP, Reason.EDIT):
        yield _Finding(author, "{who} withheld the price: ", suffix=main.detail or "")
    elif main.reason in (Reason.HALTED, Reason.CLOSED):
        yield _Finding(author, "{who} dropped the price: ", suffix=main.detail or "")
    elif lacking := next((one for one in inputs if not one.price), None):
        yield _Finding(author, f"{{who}} had no {lacking.pair} {lacking.role}")
    elif main.reason == Reason.OUT_OF_RANGE:
        yield _Finding(author, "{who} had a price outside the pair's limits")
    elif main.reason == Reason.SETTINGS:
        yield _Finding(author, "{who} lacked a setting for the pair")
    elif any(one.reason for one in live) and prices[1:]:
        spread = _measure(min(prices), max(prices), median(prices))
        yield _Finding(author, f"{{who}} had {len(prices)} sources, {{size}} apart", spread)
    else:
        yield _Finding(author, "{who} had too few usable sources")


def _select_used(steps: Sequence[EvidenceStep]) -> list[EvidenceStep]:
    """Omit the rates if there was no quote to convert, as they then explain nothing."""
    has_use = any(one.rate and one.quoted for step in steps for one in step.quotes)
    return [step for step in steps if has_use or step.role != "rate"]


def _explain_sources(view: Evidence, author: Label) -> Iterable[_Finding]:
    """Return the first fault of each source."""
    faults: dict[str, _Finding] = {}
    for step in _select_used(view.steps):
        subject = "" if step.role == "price" else f" for {step.pair}"
        for quote in step.quotes:
            text, size = _explain_quote(quote, step)
            if text and quote.source not in faults:
                faults[quote.source] = _Finding(author, text + subject, size, quote.source)
    return faults.values()


def _explain_quote(quote: EvidenceQuote, step: EvidenceStep) -> tuple[str, float]:
    reason = quote.reason
    if quote.price and step.price and (quote.counted or reason == Reason.OUTLIER):
        size, way = _find_distance(float(quote.price), float(step.price))
        is_off = size >= _NOTABLE or reason == Reason.OUTLIER
        return f"quoted {{size}} {way} at {{who}}" if is_off else "", size
    if reason is None or reason == Reason.NO_RATE or (reason == Reason.UNLISTED and step.price):
        return "", 0
    if reason == Reason.OUTLIER:
        return "" if step.role == "price" else "disagreed at {who}", 0
    status = re.match("status ([0-9]{3})", quote.detail or "")
    failure = f"answered {{who}} with {status[1]}" if status else f"failed at {{who}} ({reason})"
    return _FAULTS.get(reason, failure), 0


def _find_distance(price: float, middle: float) -> tuple[float, str]:
    low, high = sorted((price, middle))
    return _measure(low, high, middle), f"{'above' if price > middle else 'below'} the median"


def _measure(low: float, high: float, middle: float) -> float:
    return high / low if high >= 10 * low else (high - low) / middle


def _format_size(size: float) -> str:
    if size >= 10:
        return f"{size:,.0f} times"
    return f"{size:.0%}" if size >= 0.1 else f"{100 * size:.2g}%"
