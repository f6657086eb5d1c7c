"""The waits and warnings with which `trial` explains its judgement of a rollout."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from decimal import Context, Decimal
from typing import Final

from gossip_price.network.pairs import format_pairs
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import format_nodes, make_printable
from gossip_price_operator.model.values import PRICE_MOVED, NodeHealth, PriceStop, Wait
from gossip_price_operator.plan.desired import Desired
from gossip_price_operator.plan.price_check import Gap

_SHOWN_DIGITS: Final = Context(prec=8)


def make_report_wait(desired: Desired, silent: Sequence[int], outdated: Sequence[int]) -> Wait:
    """Describe the members that have yet to report a query of their sources."""
    message = (
        f"{format_nodes(outdated)}: will be updated after a report of prices from"
        f" {format_nodes(silent)}; to continue without one, run {_format_override(desired)}"
    )
    return Wait("RollingOut", message)


def make_loss_stop(
    desired: Desired, lost: Mapping[int, set[str]], health: NodeHealth, outdated: Collection[int]
) -> Wait:
    """Describe the first member that has lost pairs, whose status is `health`."""
    first, *others = lost
    if health.source_problem and health.source_problem_pair in lost[first]:
        error = make_printable(health.source_problem)
    else:
        error = "run gossip-price sources in its pod for the cause"
    message = (
        f"node {first} cannot price {format_pairs(sorted(lost[first]))} ({error})"
        + (f", and pairs also fail at {format_nodes(others)}" if others else "")
        + f", so the rollout has stopped before {format_nodes(outdated)}; remedy: revert or correct"
        f" the edit, wait if the fault will pass, or continue with {_format_override(desired)}"
    )
    return Wait("RolloutStopped", message, is_stalled=True, cause=health.source_cause)


def make_price_stop(desired: Desired, gaps: Sequence[Gap], outdated: Collection[int]) -> PriceStop:
    """Describe the gaps that exceed the spec's limit."""
    message = (
        f"{_format_gaps(gaps)}; this exceeds spec.price.maxRolloutChange, so the rollout has"
        f" stopped before {format_nodes(outdated)}; remedy: revert or correct the edit, or wait a"
        " round if the market has moved; if the edit corrects a wrong price, commit the following"
        f" annotation if you deploy from Git, or else continue with {_format_override(desired)}"
    )
    return PriceStop(message=message, rollout_id=desired.rollout_id, pair=gaps[0].pair)


def make_price_warning(gaps: Sequence[Gap]) -> Wait:
    """Describe gaps for which the spec has no limit."""
    message = (
        f"{_format_gaps(gaps)}; this does not stop the rollout, so revert the edit now if it is"
        " wrong; set spec.price.maxRolloutChange to stop such an edit at the first member"
    )
    return Wait(PRICE_MOVED, message)


def _format_gaps(gaps: Sequence[Gap]) -> str:
    """Give the prices of the first gap, and the pairs of the others."""
    first = gaps[0]
    references = []
    if first.signed:
        references.append(f"the last signed price is {_format_price(first.signed)}")
    if first.others:
        references.append(f"the outdated members observe {_format_price(first.others)}")
    text = (
        f"node {first.node} observes {first.pair} at {_format_price(first.price)}, but"
        f" {' and '.join(references)}"
    )
    if further := {gap.pair for gap in gaps} - {first.pair}:
        text += f" (prices also differ for {format_pairs(sorted(further))})"
    return text


def _format_price(price: Decimal) -> str:
    return f"{price.normalize(_SHOWN_DIGITS):f}"


def _format_override(desired: Desired) -> str:
    target = f"-n {desired.inputs.namespace} pn/{desired.inputs.name}"
    return f"kubectl annotate --overwrite {target} {names.FORCE_ROLLOUT}={desired.rollout_id}"
