"""Judge a rollout by its result: whether updated members price what the outdated ones price.

The evidence is each member's latest query of its sources. A member makes one when it starts, so a
rollout need not wait for a round. Nothing is remembered, so a stopped rollout resumes by itself.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import dataclass

from gossip_price.network.epochs import EpochChain
from gossip_price.network.pairs import format_pairs
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import format_nodes, make_printable
from gossip_price_operator.model.rotation import list_member_nodes
from gossip_price_operator.model.values import NodeHealth, Observed, Wait
from gossip_price_operator.plan.desired import Desired, group_nodes


@dataclass(frozen=True)
class Trial:
    """What the results of the ready members mean for a rollout."""

    #: Why no further node may be updated.
    wait: Wait | None = None
    #: A node that joins now may have settings that lose prices, so it must not raise the quorum.
    holds_joining: bool = False
    #: An updated member has prices.
    has_prices: bool = False
    #: The outdated members that lack prices which others have, the worst first.
    lagging: tuple[int, ...] = ()
    #: The outdated members without any price. Restarting them costs none.
    priceless: tuple[int, ...] = ()


def judge_rollout(desired: Desired, observed: Observed, now: int) -> Trial:
    """Compare the results of the updated and the outdated members of the active epoch."""
    _, outdated, steady = group_nodes(desired, observed)
    if observed.file is None or not outdated:
        return Trial()
    active = EpochChain(observed.file.epochs).get_current(now)
    pairs = {*active.listed_pairs} & {*desired.list_pairs(observed.file)}
    members = {*list_member_nodes(desired.inputs, [active])}
    ready = [n for n in (*outdated, *steady) if n in members and observed.is_up(n)]
    results = {n: one for n in ready if (one := observed.health.get(n)) and one.priced is not None}
    priced = {n: _select_priced(one, pairs) for n, one in results.items()}
    old = {n: priced[n] for n in outdated if n in priced}
    new = {n: priced[n] for n in steady if n in priced}

    support = _count(priced)
    lag = {n: sum(support[pair] for pair in pairs - old[n]) for n in old}
    # After a revert, most members have the wanted settings, and price what an outdated one cannot.
    working = {pair for pair, count in _count(new).items() if 2 * count > len(members)}
    is_waived = desired.is_forced or any(working - one for one in old.values())
    at_risk = {*_count(old)}
    if not old and any(n in outdated for n in ready):
        at_risk = pairs  # a missed status response must not release the rollout
    wait = None
    if lost := {n: missing for n in new if (missing := at_risk - new[n])}:
        wait = _make_stop(desired, lost, results[min(lost)], outdated)
    elif any(old.values()) and (silent := [n for n in ready if n in steady and n not in new]):
        message = (
            f"{format_nodes(outdated)}: will be updated after a report of prices from"
            f" {format_nodes(silent)}; to continue without one, run {_format_override(desired)}"
        )
        wait = Wait("RollingOut", message)
    wait = None if is_waived else wait
    is_untried = (any(old.values()) and not new) or not members.issuperset(outdated)
    return Trial(
        wait=wait,
        holds_joining=not desired.is_forced and (wait is not None or is_untried),
        has_prices=any(results[n].priced for n in new),
        lagging=tuple(sorted(filter(lag.get, lag), key=lambda n: -lag[n])),
        priceless=tuple(n for n in old if not results[n].priced),
    )


def _select_priced(health: NodeHealth, pairs: set[str]) -> set[str]:
    return pairs - health.unpriced if health.priced else set()


def _count(priced: Mapping[int, set[str]]) -> Counter[str]:
    return Counter(pair for pairs in priced.values() for pair in pairs)


def _make_stop(
    desired: Desired, lost: Mapping[int, set[str]], health: NodeHealth, outdated: Collection[int]
) -> Wait:
    """Describe the first member that has lost pairs, whose status is `health`."""
    first, *others = lost
    error = make_printable(health.source_problem or "")
    if error.partition(":")[0] not in lost[first]:
        error = "run gossip-price sources in its pod for the cause"
    message = (
        f"node {first} cannot price {format_pairs(sorted(lost[first]))} ({error})"
        + (f", and pairs also fail at {format_nodes(others)}" if others else "")
        + f", so the rollout has stopped before {format_nodes(outdated)}; remedy: revert or correct"
        f" the edit, wait if the fault will pass, or continue with {_format_override(desired)}"
    )
    return Wait("RolloutStopped", message, is_stalled=True, cause=health.source_cause)


def _format_override(desired: Desired) -> str:
    target = f"-n {desired.inputs.namespace} pn/{desired.inputs.name}"
    return f"kubectl annotate --overwrite {target} {names.FORCE_ROLLOUT}={desired.rollout_id}"
