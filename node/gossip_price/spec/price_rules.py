"""Check a spec's sources and limits against its pairs: the errors, and the warnings."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Final

import msgspec

from gossip_price.markets.coverage import (
    assign_pairs,
    find_coverage_problem,
    list_excluded,
    resolve_derived,
)
from gossip_price.markets.plan import Plan
from gossip_price.markets.price_bounds import (
    BOUNDED_PAIRS_MAX,
    BOUNDS_BYTES_MAX,
    explain_short_list,
    find_bounds_problems,
    format_bounds,
)
from gossip_price.markets.price_policy import UNBOUNDED
from gossip_price.markets.source_warnings import SourceWarnings, find_source_warnings
from gossip_price.network.pairs import format_pairs
from gossip_price.parsing.problems import Problem
from gossip_price.spec.parts import NetworkSpec, get_name

#: The gates must fit into a ConfigMap beside the largest network file. That is 3,000 pairs or so.
_GATES_BYTES_MAX: Final = 40 * 1024
#: A price is overdue at most three rounds after an opening.
_OPEN_ROUNDS_MIN: Final = 4
COMPONENTS: Final = "spec.price.components"


def make_plan(spec: NetworkSpec) -> Plan:
    """Return the plan of a node with this spec. It lacks the pairs that only a network file has."""
    price = spec.price
    pairs = spec.pairs if spec.names_pairs else ()
    return Plan(pairs, price.sources, price.derived, price.min_sources, spec.price_bounds)


def review_sources(spec: NetworkSpec) -> SourceWarnings:
    """Return the warnings about a valid spec's sources, without asking which pairs they list."""
    return find_source_warnings(make_plan(spec))


def find_unpriced(spec: NetworkSpec) -> list[Problem]:
    """Return a warning for each pair of a valid spec that all its sources exclude."""
    pairs = spec.listed_pairs if spec.names_pairs else ()
    sources = assign_pairs(spec.price.sources, spec.price_bounds)
    return make_source_problems(list_excluded(pairs, sources, spec.price.derived))


def find_unused_components(spec: NetworkSpec) -> list[Problem]:
    """Return a warning if a valid spec has entries in `price.components` that no pair needs."""
    if not spec.price.components or not spec.names_pairs:
        return []
    plan = make_plan(spec)
    used = set().union(*map(plan.list_inputs, plan.pairs))
    unused = [pair for pair in map(get_name, spec.price.components) if pair not in used]
    if not unused:
        return []
    message = (
        f"no pair needs {format_pairs(unused)} as a component or conversion rate; correct the name,"
        " or remove the entry"
    )
    return [Problem(COMPONENTS, None, message, is_sentence=True)]


def make_source_problems(messages: Iterable[str]) -> list[Problem]:
    """Return messages about the sources with the path of their field."""
    return [Problem("spec.price.sources", None, one, is_sentence=True) for one in messages]


def check_prices(spec: NetworkSpec) -> list[Problem]:
    """Return the errors in the sources, derived pairs and limits.

    The nodes check the pairs that only a supplied network file names.
    """
    problems = [*_check_bounds(spec), *_check_gates(spec)]
    price = spec.price
    try:
        derived = resolve_derived(price.derived, price.sources)
    except ValueError as error:
        return [Problem("spec.price.derived", None, str(error), is_sentence=True), *problems]
    pairs = spec.listed_pairs if spec.names_pairs else ()
    sources = assign_pairs(price.sources, spec.price_bounds)
    if problem := find_coverage_problem(pairs, sources, derived):
        return make_source_problems([problem]) + problems
    # Both shortages follow from a list of sources, and the operator parses in every reconciliation.
    if not problems and any(source.named_by for source in sources):
        plan = make_plan(spec)
        problems += _find_short_lists(plan)
        problems += make_source_problems(islice(_find_reserved_shortages(plan), 1))
    return problems


def _check_gates(spec: NetworkSpec) -> Iterator[Problem]:
    gates = spec.gates
    if (size := len(msgspec.json.encode(gates))) > _GATES_BYTES_MAX:
        allowed = f"halted and hours in at most {_GATES_BYTES_MAX // 1024} KiB; share hours"
        yield Problem("spec.pairs", f"{size // 1024} KiB of them", allowed)
    # With documentRef, the interval is in the network file.
    for schedule in gates.schedules if spec.document_ref is None else ():
        if schedule.hours.measure_longest_s() < _OPEN_ROUNDS_MIN * spec.price.interval:
            pair = min(schedule.pairs)
            message = (
                f"no weekly period in the hours of {pair} lasts {_OPEN_ROUNDS_MIN} rounds, so a"
                " missing price would never be overdue; shorten price.interval, or widen the hours"
            )
            yield _locate(message, is_published=pair in spec.listed_pairs)


def _check_bounds(spec: NetworkSpec) -> list[Problem]:
    bounds = spec.price_bounds
    price = spec.price
    if len(bounds) > BOUNDED_PAIRS_MAX or len(format_bounds(bounds)) > BOUNDS_BYTES_MAX:
        allowed = f"limits on at most {BOUNDED_PAIRS_MAX} pairs, in {BOUNDS_BYTES_MAX // 1024} KiB"
        return [Problem("spec.pairs", f"{len(bounds)} pairs with bounds", allowed)]
    published = set(spec.listed_pairs if spec.names_pairs else ())
    problems = []
    for pair in map(get_name, price.components):
        if pair in published:
            message = f"{pair} is also in spec.pairs; set its limits there, and remove this entry"
            problems.append(Problem(COMPONENTS, None, message, is_sentence=True))
    for pair, limits in bounds.items():
        messages = find_bounds_problems({pair: limits}, price.sources, price.derived)
        problems += (_locate(message, is_published=pair in published) for message in messages)
    return problems


def _find_short_lists(plan: Plan) -> Iterator[Problem]:
    for row in plan.prices.values():
        named = plan.bounds.get(row.pair, UNBOUNDED).sources
        if named and len(named) < row.needed:
            message = explain_short_list(row.pair, row.needed, len(named))
            yield _locate(message, is_published=row.is_published)


def _find_reserved_shortages(plan: Plan) -> Iterator[str]:
    """Yield an error for each pair that needs a source that serves only the pairs that name it."""
    reserved = [source.name for source in plan.sources if source.is_reserved]
    others = [source for source in plan.sources if not source.is_reserved]
    for pair, row in plan.prices.items():
        if not reserved or len(others) >= row.needed or plan.bounds.get(pair, UNBOUNDED).sources:
            continue
        if row.ambiguous or any(source.find_chain_market(pair) for source in others):
            continue  # a warning explains it, and the other pairs keep their prices
        remedy = f"add a source, or set minSources: {len(others)}" if others else "add a source"
        yield (
            f"{pair} has {len(others)} of the {row.needed} sources that it needs (minSources),"
            f" because {', '.join(reserved)} can serve only the pairs that name it; {remedy}"
        )


def _locate(message: str, *, is_published: bool) -> Problem:
    return Problem("spec.pairs" if is_published else COMPONENTS, None, message, is_sentence=True)
