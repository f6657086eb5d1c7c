"""Derive Kubernetes Events from the change between two statuses of a PriceNetwork.

An event's name is a hash of its reason and the state that it replaces, so creating it twice has no
effect. Events are created before the status is written. If the operator crashes in between, the
next reconciliation derives the same events, and none is lost or duplicated.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, Final

from gossip_price.network.disagreement import find_deviation_warnings
from gossip_price.network.document import NetworkFile
from gossip_price.network.epochs import EpochChain
from gossip_price.spec.consumer_impact import describe_impact
from gossip_price.spec.deprecations import find_deprecations
from gossip_price.spec.parse import (
    SpecError,
    describe_unlisted,
    parse_network,
)
from gossip_price.spec.parts import NetworkSpec
from gossip_price.spec.price_rules import (
    find_unpriced,
    find_unused_components,
    make_source_problems,
    review_sources,
)
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import UPDATING, format_time
from gossip_price_operator.model.values import ROLLOUT_STOPPED, RULES_PENDING, Manifest, Plan
from gossip_price_operator.resources.metadata import compute_hash
from gossip_price_operator.status.backup import BACKUP_SUCCEEDED
from gossip_price_operator.status.degraded import (
    PAIRS_UNLISTED,
    SOURCE_FAILING,
    read_failing_sources,
)
from gossip_price_operator.status.history import DATA_CONDITIONS
from gossip_price_operator.status.pusher import PUSHERS_READY
from gossip_price_operator.status.replica import REPLICAS_READY
from gossip_price_operator.status.route import AWAITING_REPLICAS, ROUTE_READY
from gossip_price_operator.status.storage import STORAGE_SUFFICIENT

_MESSAGE_CHARS_MAX: Final = 1_000
_SOURCES_AMBIGUOUS: Final = "SourcesAmbiguous"
#: Conditions whose transitions produce events, each with its healthy status.
_HEALTHY_STATUS: Final[Mapping[str, str]] = {
    "Ready": "True",
    "Stalled": "False",
    "PostgresReady": "True",
    "PricesFlowing": "True",
    "Degraded": "False",
    PUSHERS_READY: "True",
    BACKUP_SUCCEEDED: "True",
    ROUTE_READY: "True",
    REPLICAS_READY: "True",
    **dict.fromkeys(DATA_CONDITIONS, "True"),
}
#: Conditions of optional parts, which do not affect Ready.
_PARTS: Final = (PUSHERS_READY, ROUTE_READY, REPLICAS_READY)
#: Conditions that are healthy when False.
_FALSE_IS_GOOD: Final = frozenset({"Stalled", "Degraded"})
#: Conditions that also produce an event when only the reason for a failure changes, as the user
#: must act.
_REASON_MATTERS: Final = ("Stalled", "Degraded", PUSHERS_READY, REPLICAS_READY)
#: Reasons that indicate normal progress and so produce no Warning event.
_PROGRESS_REASONS: Final = frozenset({"Creating", "Starting", "Migrating", UPDATING})
#: Reasons of Reconciling for which a node is expected to be unready.
_NODE_CHANGES: Final = frozenset({"RollingOut", "RollingWithoutSpare", "NewNodesNotReady"})


@dataclass(frozen=True)
class _EventData:
    """The content of one event.

    `since` distinguishes separate occurrences of a reason. `at` is the timestamp, if known.
    """

    reason: str
    message: str
    since: str
    at: str | None
    is_warning: bool = False


def make_events(
    resource: Manifest,
    before: Mapping[str, Any],
    after: Mapping[str, Any],
    database_warnings: Sequence[str] = (),
) -> list[Manifest]:
    """Return the Event objects for the change from status `before` to status `after`."""
    events = _find_events(resource, before, after, database_warnings)
    return [_make_event(resource, event) for event in events]


def make_consumer_events(
    resource: Manifest, spec: NetworkSpec, recorded: NetworkFile, planned: NetworkFile, now: int
) -> Iterator[Manifest]:
    """Yield the Events that say what a new spec, or a newly supplied epoch, does to consumers.

    A spec is reported at once, even if its epoch must wait or the network is paused.
    """
    observed = (resource.get("status") or {}).get("observedGeneration")
    if spec.document_ref is not None:
        links = pairwise(one for one in planned.epochs if one.epoch >= recorded.epochs[-1].epoch)
        changes = [(before, after.pairs, after.interval) for before, after in links]
    elif observed != resource["metadata"]["generation"]:
        changes = [(recorded.epochs[-1], spec.pairs, spec.price.interval)]
    else:
        return
    for before, pairs, interval_s in changes:
        warnings, notes = describe_impact(before, pairs, interval_s)
        for message in (*warnings, *notes):
            is_warning = message in warnings
            reason = "ConsumersAffected" if is_warning else "ConsumerNote"
            since = f"{before.epoch} {message}"
            yield _make_event(
                resource, _EventData(reason, message, since, format_time(now), is_warning)
            )


def make_rule_events(
    resource: Manifest, spec: NetworkSpec, recorded: NetworkFile, plan: Plan, now: int
) -> Iterator[Manifest]:
    """Yield the Events about supplied pairs that lack their rules, after a new spec or epoch."""
    epochs = (plan.file or recorded).epochs
    generation = resource["metadata"]["generation"]
    observed = (resource.get("status") or {}).get("observedGeneration")
    if spec.document_ref is None or (observed == generation and epochs == recorded.epochs):
        return
    warnings = {wait.reason: wait.message for wait in plan.waits if wait.reason == RULES_PENDING}
    if unlisted := describe_unlisted(spec, EpochChain(epochs).list_ahead(now)):
        warnings[PAIRS_UNLISTED] = unlisted
    for reason, message in warnings.items():
        since = f"{generation} {epochs[-1].epoch}"
        yield _make_event(
            resource, _EventData(reason, message, since, format_time(now), is_warning=True)
        )


def _find_events(
    resource: Manifest, before: Mapping[str, Any], after: Mapping[str, Any], warnings: Sequence[str]
) -> Iterator[_EventData]:
    yield from _find_condition_events(
        resource, before.get("conditions") or (), after.get("conditions") or (), warnings
    )
    epoch = after.get("epoch") or {}
    is_new_epoch = epoch.get("hash") != (before.get("epoch") or {}).get("hash")
    if epoch and is_new_epoch:
        yield _announce_epoch(resource, epoch, after.get("minimumSigners"))
    # An operator upgrade leaves the generation unchanged but starts a new epoch.
    if is_new_epoch or after.get("observedGeneration") != before.get("observedGeneration"):
        yield from _warn_about_spec(resource)
    elif _is_stopped(after) and not _is_stopped(before):
        # A new default image changes neither, and its nodes may drop an ambiguous source's quotes.
        yield from (one for one in _warn_about_spec(resource) if one.reason == _SOURCES_AMBIGUOUS)


def _is_stopped(status: Mapping[str, Any]) -> bool:
    return any(item["reason"] == ROLLOUT_STOPPED for item in status.get("conditions") or ())


def _find_condition_events(
    resource: Manifest,
    before: Sequence[Mapping[str, Any]],
    after: Sequence[Mapping[str, Any]],
    warnings: Sequence[str],
) -> Iterator[_EventData]:
    known = {item["type"]: item for item in before}
    for item in after:
        old = known.get(item["type"], {})
        if item["type"] in _HEALTHY_STATUS and _is_notable(item, old):
            yield _describe_change(item, old, after)
        elif item["type"] == "Degraded":
            yield from _warn_about_sources(item, old)
    for item in after:
        if item["type"] == STORAGE_SUFFICIENT and item["status"] == "False":
            yield from _warn_about_storage(resource, item, known.get(STORAGE_SUFFICIENT, {}))
        if item["type"] == "PostgresReady" and item["status"] == "True":
            yield from _warn_about_database(
                resource, item, known.get("PostgresReady", {}), warnings
            )


def _is_notable(item: Mapping[str, Any], old: Mapping[str, Any]) -> bool:
    """Return whether a condition's change from `old`, which may be empty, needs an event."""
    name = item["type"]
    status = item["status"]
    if status == "Unknown" or item["reason"] == PAIRS_UNLISTED:  # see `make_rule_events`
        return False
    is_good = status == _HEALTHY_STATUS[name]
    if status == old.get("status"):
        if name in DATA_CONDITIONS:  # the message names the affected volumes
            return not is_good and item["message"] != old["message"]
        return not is_good and name in _REASON_MATTERS and item["reason"] != old["reason"]
    # A condition that starts out healthy needs no event.
    is_first = not old or (old["status"] == "Unknown" and name in _FALSE_IS_GOOD)
    return not (is_first and is_good) or name == "Ready"


def _describe_change(
    item: Mapping[str, Any], old: Mapping[str, Any], conditions: Sequence[Mapping[str, Any]]
) -> _EventData:
    name = item["type"]
    status = item["status"]
    affected = item["message"] if name in DATA_CONDITIONS else ""
    return _EventData(
        item["reason"],
        f"{name}: {item['message']}",
        # Use the previous transition time, which stays the same if this write is retried.
        since=f"{name} {status} {old.get('lastTransitionTime')}{affected}",
        at=None if status == old.get("status") else item["lastTransitionTime"],
        is_warning=status != _HEALTHY_STATUS[name] and not _is_expected(item, old, conditions),
    )


def _announce_epoch(resource: Manifest, epoch: Mapping[str, Any], quorum: object) -> _EventData:
    message = (
        f"epoch {epoch['number']} is active with {epoch['members']} members and a quorum of"
        f" {quorum}"
    )
    # The first epoch starts on a round boundary, which can precede the resource's creation.
    at = max(epoch["start"], resource["metadata"].get("creationTimestamp") or "")
    return _EventData("EpochInForce", message, epoch["hash"], at)


def _warn_about_sources(item: Mapping[str, Any], old: Mapping[str, Any]) -> Iterator[_EventData]:
    """Announce the sources that start to fail while the network is already degraded."""
    added = read_failing_sources(item["message"]) - read_failing_sources(old.get("message", ""))
    if added:
        since = f"{item['lastTransitionTime']} {item['observedGeneration']} {sorted(added)}"
        yield _EventData(SOURCE_FAILING, item["message"], since, None, is_warning=True)


def _warn_about_storage(
    resource: Manifest, item: Mapping[str, Any], old: Mapping[str, Any]
) -> Iterator[_EventData]:
    """Warn when the estimate changes, and again for each spec that does not fix it."""
    generation = item["observedGeneration"]
    if (item["message"], generation) != (old.get("message"), old.get("observedGeneration")):
        at = max(item["lastTransitionTime"], _find_last_write(resource) or "")
        since = f"{generation} {item['message']}"
        yield _EventData(item["reason"], item["message"], since, at, is_warning=True)


def _warn_about_database(
    resource: Manifest, item: Mapping[str, Any], old: Mapping[str, Any], warnings: Sequence[str]
) -> Iterator[_EventData]:
    """Announce the warnings that the previous PostgresReady condition did not show."""
    shown = old.get("message", "")
    for warning in warnings:
        # A long message is truncated, so an unchanged one may lack a warning that is not new.
        if item["message"] != shown and warning not in shown:
            since = f"{item['observedGeneration']} {warning}"
            at = max(item["lastTransitionTime"], _find_last_write(resource) or "")
            yield _EventData("DatabaseWarning", warning, since, at, is_warning=True)


def _find_last_write(resource: Manifest) -> str | None:
    writes = resource["metadata"].get("managedFields") or ()
    return max((write["time"] for write in writes if "time" in write), default=None)


def _warn_about_spec(resource: Manifest) -> Iterator[_EventData]:
    try:
        spec = parse_network(resource).spec
    except SpecError:
        return  # reported as InvalidSpec
    at = _find_last_write(resource)
    for warning in find_deprecations(spec):
        since = f"{warning.path} {resource['metadata']['generation']}"
        yield _EventData("DeprecatedField", str(warning), since, at, is_warning=True)
    ambiguous, dependent, fragile = map(make_source_problems, review_sources(spec))
    for reason, problems in ((_SOURCES_AMBIGUOUS, ambiguous), ("SourcesFragile", fragile)):
        for warning in problems:
            since = f"{warning} {resource['metadata']['generation']}"
            yield _EventData(reason, str(warning), since, at, is_warning=True)
    for reason, warnings in (
        ("PairExcluded", find_unpriced(spec)),
        ("ComponentUnused", find_unused_components(spec)),
        ("SourcesNotIndependent", dependent),
        ("MaxDeviationHigh", find_deviation_warnings(spec.price.max_deviation)),
    ):
        if warnings:
            more = f" (and {len(warnings) - 1} more)" if len(warnings) > 1 else ""
            since = str(resource["metadata"]["generation"])
            yield _EventData(reason, f"{warnings[0]}{more}", since, at, is_warning=True)


def _is_expected(
    item: Mapping[str, Any], old: Mapping[str, Any], conditions: Sequence[Mapping[str, Any]]
) -> bool:
    """Return whether an unhealthy condition is normal for a new or updating network."""
    if item["type"] in (*_FALSE_IS_GOOD, *DATA_CONDITIONS):
        return False
    if item["type"] in _PARTS:
        return item["reason"] in (*_PROGRESS_REASONS, AWAITING_REPLICAS)
    if not old or item["reason"] in _PROGRESS_REASONS:
        return True
    # If only Ready is False, the operator is still carrying out a requested change.
    ignored = {"Ready", "Reconciling", STORAGE_SUFFICIENT, *_PARTS, *DATA_CONDITIONS}
    if any(one["type"] == "Reconciling" and one["reason"] in _NODE_CHANGES for one in conditions):
        ignored.add("NodesReady")
    is_bad = any(
        other["status"] == ("True" if other["type"] in _FALSE_IS_GOOD else "False")
        for other in conditions
        if other["type"] not in ignored and other["reason"] != UPDATING
    )
    return item["type"] == "Ready" and not is_bad


def _make_event(resource: Manifest, event: _EventData) -> Manifest:
    metadata = resource["metadata"]
    digest = compute_hash([metadata["uid"], event.reason, event.since], length=16)
    # `kubectl describe` needs these timestamps to show an event's age and to sort events.
    times = {} if event.at is None else {"firstTimestamp": event.at, "lastTimestamp": event.at}
    return {
        "apiVersion": "v1",
        "kind": "Event",
        "metadata": {
            "name": names.make_name(metadata["name"], digest),
            "namespace": metadata["namespace"],
        },
        "involvedObject": {
            "apiVersion": resource["apiVersion"],
            "kind": resource["kind"],
            "name": metadata["name"],
            "namespace": metadata["namespace"],
            "uid": metadata["uid"],
            "resourceVersion": metadata["resourceVersion"],
        },
        "type": "Warning" if event.is_warning else "Normal",
        "reason": event.reason,
        "message": event.message[:_MESSAGE_CHARS_MAX],
        **times,
        "source": {"component": names.FIELD_MANAGER},
        "reportingComponent": names.FIELD_MANAGER,
        "reportingInstance": names.FIELD_MANAGER,
        "count": 1,
    }
