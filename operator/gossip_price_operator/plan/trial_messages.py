"""The waits with which `trial`, `edits` and `kept_stop` explain their judgement of a rollout."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from decimal import Context, Decimal
from typing import Final

from gossip_price.network.disagreement import format_basis_points
from gossip_price.network.pairs import format_pairs
from gossip_price.parsing.history_limits import format_age
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import Cause, format_nodes, make_printable
from gossip_price_operator.model.stopped_edit import Part, Setting
from gossip_price_operator.model.values import (
    EDIT_WITHHELD,
    ROLLING_OUT,
    ROLLOUT_STOPPED,
    ROLLOUT_WAITING,
    PriceStop,
    Wait,
)
from gossip_price_operator.plan.desired import Desired
from gossip_price_operator.plan.edits import Edits, find_edits
from gossip_price_operator.plan.price_check import Gap
from gossip_price_operator.plan.results import Results

_SHOWN_DIGITS: Final = Context(prec=8)
_REVERT: Final = "revert or correct the edit"
_WAIT: Final = "wait if the fault will pass"
_DELIST: Final = "remove a pair that has been delisted"
_COMMIT: Final = "commit the following annotation if you deploy from Git, or else continue with"


def make_ready_wait(outdated: Collection[int]) -> Wait:
    """Describe the nodes that wait for another to become ready."""
    when = "will be updated one at a time once all other nodes are ready"
    return Wait(ROLLOUT_WAITING, f"{format_nodes(outdated)}: {when}")


def make_report_wait(results: Results, silent: Sequence[int]) -> Wait:
    """Describe the members that have yet to report a query of their sources.

    Every rollout waits for that, so the override is offered only once the report is overdue.
    """
    message = (
        f"{format_nodes(results.outdated)}: will be updated after a report of prices from"
        f" {format_nodes(silent)}"
    )
    if results.observed.progress.is_overdue(results.now):
        message += f"; to continue without one, run {_format_override(results.desired)}"
    return Wait(ROLLING_OUT, message)


def make_loss_stop(results: Results, lost: Mapping[int, set[str]]) -> Wait:
    """Describe the first member that has lost pairs, and whether any other member has them."""
    first, *others = lost
    health = results.observed.health[first]
    if health.source_problem and health.source_problem_pair in lost[first]:
        error = make_printable(health.source_problem)
    elif lost[first] <= results.idle:
        error = "halted or closed, so the edit cannot be tried"
    else:
        error = "run gossip-price sources in its pod for the cause"
    pairs = format_pairs(sorted(lost[first]))
    # A member that has not reported may well have the pairs.
    have_others_reported = bool(results.old.priced) and not results.old.silent
    if have_others_reported and lost[first].isdisjoint(results.find_priced(results.members)):
        message = (
            f"no member has a price for {pairs} now; the rollout has stopped before"
            f" {format_nodes(results.outdated)}, and resumes when an updated member has one"
            f" (node {first}: {error}); {_format_remedy(results, [_WAIT, _DELIST, _REVERT])}"
        )
        return Wait(ROLLOUT_STOPPED, message, is_stalled=True, cause=health.source_cause)
    finding = f"node {first} cannot price {pairs} ({error})"
    if others:
        finding += f", and pairs also fail at {format_nodes(others)}"
    return _make_stop(results, finding, [_WAIT, _DELIST], health.source_cause)


def make_crash_stop(results: Results, node: int) -> Wait:
    """Describe a member that cannot run with the edit."""
    workload = results.observed.nodes[node]
    finding = f"node {node} does not run since the edit ({workload.problem})"
    return _make_stop(results, finding, [_WAIT], workload.cause)


def make_lasting_stop(results: Results, nodes: Collection[int]) -> Wait:
    """Describe a stop whose cause is hidden, for example while the broken member restarts."""
    finding = f"{format_nodes(nodes)} failed after the edit, and no recovery has been confirmed"
    return _make_stop(results, finding, [_WAIT])


def make_departure_stop(results: Results, nodes: Collection[int]) -> Wait:
    """Describe a stop whose broken members can no longer show that the edit works."""
    finding = f"the edit did not work on {format_nodes(nodes)}, which can no longer be updated"
    return _make_stop(results, finding, [])


def make_kept_stop(desired: Desired, settings: Sequence[Setting]) -> Wait:
    """Describe the settings at which the rollout of an earlier PriceNetwork had stopped."""
    parts = []
    for name, kinds in (("sources", (Part.READING, Part.SOURCES)), ("limits", (Part.LIMITS,))):
        pairs = sorted({setting.pair for setting in settings if setting.part in kinds})
        if pairs:
            parts.append(f"the {name} of {format_pairs(pairs)}")
    if any(setting.part is Part.IMAGE for setting in settings):
        parts.append(f"the image {desired.inputs.node_image}")
    has_moved_price = any(setting.has_moved_price for setting in settings)
    moved = [setting.pair for setting in settings if setting.needs_confirmation]
    fault = "moved a price too far" if has_moved_price else "crashed or lacked a price"
    message = (
        "no node is created or updated, because a rollout had stopped before this PriceNetwork was"
        f" recreated or restored: a member {fault} after a change to {' and '.join(parts)}, which"
        f" the spec still has; remedy: revert that change; if it is right, {_COMMIT}"
        f" {_format_override(desired, moved)}"
    )
    return Wait(ROLLOUT_STOPPED, message, is_stalled=True)


def make_withheld_stop(desired: Desired, edits: Edits) -> Wait:
    """Give the prices of the pair that has moved furthest, because the command confirms all."""
    _, pair, node = edits.rank_withheld()[0]
    others = sorted(edits.withheld.keys() - {pair})
    nodes = edits.withheld[pair]
    first = nodes[node]
    age = f", which was {format_age(first.proven_age)} old" if first.proven_age else ""
    further = f" (also withheld, and no further off: {format_pairs(others)})" if others else ""
    message = (
        f"{pair} is withheld at {format_nodes(nodes)}: the edited sources gave"
        f" {_format_price(Decimal(first.price))}, but the last proven price is"
        f" {_format_price(Decimal(first.proven))}{age}{further}; this exceeds"
        f" {_format_limit(desired)}; remedy: {_REVERT}; if the new price is right, {_COMMIT}"
        f" {_format_override(desired, edits.withheld)}"
    )
    return Wait(EDIT_WITHHELD, message, is_stalled=True)


def find_edit_hold(desired: Desired, edits: Edits, newcomers: Collection[int]) -> Wait | None:
    """Return why these nodes must not become members yet, if they could sign an unchecked edit."""
    if not newcomers:
        return None
    if edits.withheld:
        when = "once no member withholds an edit"
    elif pairs := edits.list_at_risk(len(newcomers), len(desired.numbers)):
        when = (
            f"once a member has checked a price of {format_pairs(pairs)} from the edited sources;"
            f" to skip that check, run {_format_override(desired, pairs)}"
        )
    elif edits.is_hidden and not desired.is_forced:
        when = (
            "once the members have reported with the current settings; to continue without that,"
            f" run {_format_override(desired)}"
        )
    else:
        return None
    return Wait("NewNodesNotReady", f"{format_nodes(newcomers)}: will join an epoch {when}")


def _make_stop(
    results: Results, finding: str, remedies: Sequence[str], cause: Cause = Cause.NONE
) -> Wait:
    message = (
        f"{finding}, so the rollout has stopped before {format_nodes(results.outdated)};"
        f" {_format_remedy(results, [_REVERT, *remedies])}"
    )
    return Wait(ROLLOUT_STOPPED, message, is_stalled=True, cause=cause)


def _format_remedy(results: Results, choices: Sequence[str]) -> str:
    return f"remedy: {', '.join(choices)}, or continue with {_format_override(results.desired)}"


def make_price_stop(results: Results, gaps: Sequence[Gap]) -> PriceStop:
    """Describe the gaps that exceed the limit."""
    desired = results.desired
    withheld = find_edits(desired, results.observed, results.now).rank_withheld()
    # The command confirms no price that is further off than the one that the message shows.
    pairs = {pair for _, pair, _ in withheld}
    pairs -= {pair for ratio, pair, _ in withheld if ratio > gaps[0].ratio}
    pairs |= {gap.pair for gap in gaps}
    message = (
        f"{_format_gaps(gaps[0], pairs)}; this exceeds {_format_limit(desired)}, so the rollout has"
        f" stopped before {format_nodes(results.outdated)}; remedy: revert or correct the edit,"
        " wait a round if the market has moved, or remove a pair that has been delisted; if the new"
        f" price is right, {_COMMIT} {_format_override(desired, pairs)}"
    )
    return PriceStop(message=message, override=desired.make_override(pairs), pair=gaps[0].pair)


def _format_limit(desired: Desired) -> str:
    return f"spec.price.maxRolloutChange ({format_basis_points(desired.change_max_bp)})"


def _format_gaps(first: Gap, pairs: set[str]) -> str:
    """Give the prices of the first gap, and name the other pairs."""
    references = []
    if first.signed:
        references.append(f"the last signed price is {_format_price(first.signed)}")
    if first.others:
        references.append(f"the outdated members observe {_format_price(first.others)}")
    text = (
        f"node {first.node} observes {first.pair} at {_format_price(first.price)}, but"
        f" {' and '.join(references)}"
    )
    if further := pairs - {first.pair}:
        text += f" (prices also differ for {format_pairs(sorted(further))})"
    return text


def _format_price(price: Decimal) -> str:
    return f"{price.normalize(_SHOWN_DIGITS):f}"


def _format_override(desired: Desired, pairs: Iterable[str] = ()) -> str:
    """Return the command that continues the rollout, and confirms the prices of these pairs."""
    target = f"-n {desired.inputs.namespace} pn/{desired.inputs.name}"
    code = desired.make_override(pairs).format()
    return f"kubectl annotate --overwrite {target} {names.FORCE_ROLLOUT}={code}"
