"""Reconstruct the record of a rollout that an operator before 0.6.0 has left unfinished."""

from __future__ import annotations

from gossip_price_operator.model.rollout_record import RolloutRecord
from gossip_price_operator.model.values import ROLLOUT_STOPPED, find_newest_prices
from gossip_price_operator.plan.results import Results


def infer_record(results: Results) -> RolloutRecord:
    """Put the members that have an unfinished edit on trial. Those that work pass it at once."""
    observed = results.observed
    received = _find_received(results)
    if not received:
        return RolloutRecord()
    ready = frozenset(filter(observed.is_up, received))
    failing = frozenset(node for node in received if not observed.nodes[node].is_stranded)
    pairs = results.find_priced(results.members - received)
    if observed.price_stop is not None:
        pairs.add(observed.price_stop.pair)
    elif observed.stall_reason == ROLLOUT_STOPPED and not pairs:
        pairs = set(find_newest_prices(observed.health.values()) or results.pairs)
    return RolloutRecord(
        received=received,
        on_trial=ready or failing,
        pairs=frozenset(pairs),
        edit_id=results.desired.edit_id,
    )


def _find_received(results: Results) -> frozenset[int]:
    observed = results.observed
    members = results.members & (results.updated | results.outdated)
    edited = frozenset(filter(observed.is_edited, members))
    if edited and edited != members:
        return edited
    # An edit of one node's keys leaves the others up to date too, so this needs a sign of harm.
    updated = members & (results.updated | results.desired.lacks_only_image)
    ready = frozenset(filter(observed.is_up, members))
    is_stopped = observed.stall_reason == ROLLOUT_STOPPED
    is_harmed = is_stopped or (ready and ready.isdisjoint(updated))
    return updated if is_harmed and updated != members else frozenset()
