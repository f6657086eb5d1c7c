"""Keep a stopped edit from the members of a PriceNetwork that was deleted and created again.

The new PriceNetwork has the old keys, but neither the status that held the stop nor a member with
which to compare prices. The stop is therefore also recorded with the epochs:

1. While a rollout is stopped, the record gets the *stopped settings*: what the edit changed for the
   pairs at stake. It also gets the readings of the pairs whose edit members withhold, because a
   restore onto new disks has no last price. Those of earlier edits in the same stop remain.
2. Another PriceNetwork that has any of them creates and updates no node.
3. The record is removed when the stop ends, or when the user overrides it.

Other settings, such as a memory limit, are not recorded. They give no wrong price, and a recreated
network has no working member to protect from them.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import Final

from gossip_price_operator.model.pair_rules import (
    hash_limits,
    hash_reading,
    hash_settings,
    hash_sources,
    list_changed,
)
from gossip_price_operator.model.stopped_edit import Part, Setting, StoppedEdit
from gossip_price_operator.model.values import (
    ROLLOUT_STOPPED,
    Observed,
    PriceStop,
    Pricing,
    Wait,
    Workload,
)
from gossip_price_operator.plan.desired import Desired, group_nodes
from gossip_price_operator.plan.edits import Edits
from gossip_price_operator.plan.results import Results
from gossip_price_operator.plan.trial import Trial
from gossip_price_operator.plan.trial_messages import make_kept_stop

#: The most pairs that are recorded for one edit. A mistake that affects more is common to them.
_PAIRS_MAX: Final = 32
#: The most settings in the record, which drops the oldest first.
_SETTINGS_MAX: Final = 128
_HASHES: Final = {Part.READING: hash_reading, Part.SOURCES: hash_sources, Part.LIMITS: hash_limits}


def find_kept_stop(desired: Desired, observed: Observed) -> Wait | None:
    """Return a stop if nodes would get settings at which an earlier PriceNetwork had stopped."""
    record = observed.stopped_edit
    if record is None or not _is_being_recreated(desired, observed, record):
        return None
    wanted = [
        setting for setting in _list_in_force(desired, record) if _is_wanted(desired, setting)
    ]
    return make_kept_stop(desired, wanted) if wanted else None


def review_stopped_edit(
    desired: Desired, observed: Observed, trial: Trial, edits: Edits
) -> StoppedEdit | None:
    """Return the record after the members' latest results, or None if there is no stop."""
    record = observed.stopped_edit
    recorded = _list_in_force(desired, record)
    stopped = [
        Setting(Part.READING, hash_reading(desired.pricing, pair), pair, has_moved_price=True)
        for pair in sorted(edits.withheld)[:_PAIRS_MAX]
    ]
    results = trial.results
    is_stopped = trial.wait is not None and trial.wait.reason == ROLLOUT_STOPPED
    if results is not None and is_stopped and not desired.is_forced:
        stopped += _find_stopped_settings(results, trial, recorded)
    if stopped or is_stopped:
        # This stop decides about the settings that the spec still has, since some may work by now.
        earlier = [setting for setting in recorded if not _is_wanted(desired, setting)]
        settings = tuple(dict.fromkeys((*stopped, *earlier)))[:_SETTINGS_MAX]
        return StoppedEdit(desired.inputs.uid, settings) if settings else None
    if record is None or not recorded:
        return None
    is_undecided = trial.wait is not None or bool(trial.record.on_trial) or not edits.is_known
    is_kept = is_undecided or _is_being_recreated(desired, observed, record)
    return StoppedEdit(record.uid, tuple(recorded)) if is_kept else None


def _list_in_force(desired: Desired, record: StoppedEdit | None) -> list[Setting]:
    """Return the recorded settings that the user has not overridden."""
    return [
        setting
        for setting in (record.settings if record else ())
        if not desired.is_forced
        or (setting.needs_confirmation and setting.pair not in desired.confirmed)
    ]


def _is_being_recreated(desired: Desired, observed: Observed, record: StoppedEdit) -> bool:
    """Return whether the record is an earlier PriceNetwork's, and some node lacks this one's spec.

    That includes a node whose keys have yet to arrive, and one that awaits garbage collection.
    """
    _, _, updated = group_nodes(desired, observed)
    return record.uid != desired.inputs.uid and len(updated) < len(desired.numbers)


def _find_stopped_settings(
    results: Results, trial: Trial, recorded: Collection[Setting]
) -> Iterator[Setting]:
    desired = results.desired
    before = _find_unedited(results)
    has_moved_price = isinstance(trial.wait, PriceStop)
    at_stake = trial.record.pairs.union(gap.pair for gap in results.moved) or results.pairs
    changed = list_changed(before.pricing, desired.pricing, sorted(at_stake))
    # Only the first part that differs is recorded, so that correcting it is enough. Another API key
    # can bring back a missing price, but does not correct a wrong one.
    parts = [Part.READING] if has_moved_price else []
    parts += [Part.SOURCES, Part.LIMITS]
    for pair in changed[:_PAIRS_MAX]:
        for part in parts:
            digest = _hash_rules(desired.pricing, part, pair)
            if digest != _hash_rules(before.pricing, part, pair):
                yield Setting(part, digest, pair, has_moved_price)
                break

    if desired.inputs.node_image == before.image:
        return
    digest = hash_settings(desired.inputs.node_image)
    # A new default image counts only if it has stopped alone, so that an edit's revert is enough.
    has_stopped_alone = not changed or any(setting.digest == digest for setting in recorded)
    if desired.spec.nodes.image is not None or has_stopped_alone:
        yield Setting(Part.IMAGE, digest, has_moved_price=has_moved_price)


def _find_unedited(results: Results) -> Workload:
    """Return a node from before the rollout, or else the one that it would reach last."""
    observed = results.observed
    nodes = results.outdated | results.updated
    unedited = [node for node in nodes if not observed.is_edited(node)]
    return observed.nodes[max(unedited or results.outdated)]


def _is_wanted(desired: Desired, setting: Setting) -> bool:
    """Return whether the spec has this setting.

    A pair counts even if the spec no longer lists it, because nodes sign it until the next epoch.
    """
    if setting.part is Part.IMAGE:
        return setting.digest == hash_settings(desired.inputs.node_image)
    return setting.digest == _hash_rules(desired.pricing, setting.part, setting.pair)


def _hash_rules(pricing: Pricing, part: Part, pair: str) -> str:
    return _HASHES[part](pricing, pair)
