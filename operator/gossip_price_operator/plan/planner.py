"""Compute the next safe step from a network's observed state towards its desired state.

The planner is a pure function that runs on every reconciliation, so an operator crash between steps
needs no special handling. It enforces these sequences:

- Scaling up: admit the new peer, create its node, wait until it is ready, and then add it to a new
  epoch.
- Scaling down: remove the member in a new epoch. Once that epoch has a proven round and earlier
  rounds have settled, stop admitting the peer and delete its node.
- Rolling update: replace all unready nodes first, since they are already unavailable. Replace the
  others one at a time, each only when all nodes are ready.
- Key rotation: replace the node like any other, wait until it is ready with the new key, and then
  replace its member in new epochs. The next rotation waits until the old member has left.
- Protocol upgrade or new band: update all pods, and then create the epoch that needs it.
- Newer settings: confirm that the image supports them, update all nodes, and then add any pairs.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

import msgspec

from gossip_price.network.bands import add_edges
from gossip_price.network.document import (
    Document,
    DocumentError,
    Member,
    NetworkFile,
    Peers,
    compute_faulty_default,
)
from gossip_price.network.epochs import EpochChain
from gossip_price.network.overlap import get_quorum, is_adopted
from gossip_price.network.pairs import format_pairs, label_pairs
from gossip_price.network.planner import find_last_start, plan_next
from gossip_price.network.protocols import compute_protocol
from gossip_price.spec.node_settings import find_versions
from gossip_price.spec.parse import make_document, make_network_file
from gossip_price.spec.parts import NetworkSpec
from gossip_price_operator.model.conditions import (
    Cause,
    Problem,
    format_nodes,
    format_time,
    join_node_problems,
    shorten,
)
from gossip_price_operator.model.rotation import count_retired, list_member_nodes
from gossip_price_operator.model.values import Inputs, JobState, Observed, Plan, Wait
from gossip_price_operator.plan.protocol_gate import (
    find_band_wait,
    find_epoch_wait,
    find_settings_wait,
    find_supplied_wait,
)

#: Minimum time between creating an epoch and its start. Kubelets are prompted to deliver it within
#: seconds; the remainder allows for retries and for operator failover.
LEAD_S: Final = 60
#: Nodes that have not loaded an epoch this close to its start are reported in the status.
_LATE_S: Final = 20
#: Delivery has failed this long after an epoch's start. A kubelet syncs within two minutes.
_LOST_S: Final = 300
#: Requeue delay while waiting for a settlement, a proven round or the delivery of an epoch.
_RECHECK_S: Final = 5
#: Size limit of the network file. A ConfigMap holds 1 MiB, including names and labels.
FILE_BYTES_MAX: Final = 1_000_000
#: After this many intervals without a settled round, a rollout stops waiting for one.
_IDLE_INTERVALS: Final = 3


@dataclass(frozen=True)
class Desired:
    """The desired state of a network: its inputs and the values derived from them.

    `templates` maps each desired node's number to its pod template hash. `bootstrap_addresses`
    lists this network's own bootstraps. `network_id` (32 random bytes) is used only for the first
    epoch. `supplied` is the file referenced by `documentRef`, if any. `lost` lists nodes whose keys
    are lost; they remain members and are not updated.
    """

    inputs: Inputs
    templates: Mapping[int, str]
    bootstrap_addresses: tuple[str, ...]
    network_id: bytes
    supplied: NetworkFile | None = None
    lost: frozenset[int] = frozenset()

    @property
    def spec(self) -> NetworkSpec:
        """The resource's spec."""
        return self.inputs.spec

    @property
    def numbers(self) -> range:
        """The numbers of the desired nodes."""
        return range(self.spec.nodes.count)


def make_plan(desired: Desired, observed: Observed, now: int) -> Plan:
    """Return the next step from the `observed` to the `desired` state at Unix time `now`.

    The result depends only on the arguments.
    """
    if desired.spec.paused:
        wait = Wait("Paused", "reconciliation is paused; set spec.paused to false to resume")
        return Plan(observed.file, keep=tuple(sorted(observed.nodes)), waits=(wait,))
    if observed.blockers:
        waits = tuple(
            Wait(problem.reason, problem.message, is_stalled=True) for problem in observed.blockers
        )
        return Plan(observed.file, keep=tuple(sorted(observed.nodes)), waits=waits)
    missing = [number for number in desired.numbers if number not in desired.inputs.nodes]
    if missing:
        # The next epoch's members are unknown, so existing nodes continue with the newest epoch.
        wait = Wait(
            "IdentitiesMissing", f"{format_nodes(missing)}: waiting for the Secret with keys"
        )
        epochs = Plan(observed.file, waits=(wait,))
    else:
        epochs = _plan_epochs(desired, observed, now)
    if epochs.file is None:
        return Plan(None, keep=tuple(sorted(observed.nodes)), waits=epochs.waits)
    removal = _plan_removal(desired, observed, epochs.file, now)
    file = replace_peers(epochs.file, _make_peers(desired, observed, epochs.file, removal.remove))
    rollout = _plan_rollout(desired, observed, file, now)
    delivery = _plan_delivery(desired, observed, file, now)
    keep = {*desired.numbers, *observed.nodes} - set(removal.remove)
    parts = (epochs, removal, rollout, delivery)
    pending = (wait for part in parts for wait in part.waits)
    rechecks = [part.recheck_s for part in parts if part.recheck_s is not None]
    # An epoch's start changes which nodes may be removed and how many may be unavailable.
    rechecks += [document.start - now for document in file.epochs if document.start > now]
    return Plan(
        file=file,
        keep=tuple(sorted(keep)),
        apply=rollout.apply,
        remove=removal.remove,
        remind=delivery.remind,
        waits=(*pending, *_find_unreachable(desired.inputs)),
        recheck_s=min(rechecks, default=None),
    )


def replace_peers(file: NetworkFile, peers: Peers) -> NetworkFile:
    """Return a copy of the network file with its peers replaced."""
    return msgspec.structs.replace(file, peers=peers)


# --- Epochs ---


def _plan_epochs(desired: Desired, observed: Observed, now: int) -> Plan:
    """Return a plan whose network file includes the next epoch, if one is needed and allowed."""
    if desired.spec.document_ref is not None:
        return _take_supplied(desired, observed)
    if desired.inputs.has_supplied and desired.inputs.has_external_members(observed.file):
        message = (
            "spec.documentRef was removed, but the network has members that run elsewhere, which"
            " an epoch built from this spec would remove; remedy: restore spec.documentRef"
        )
        return Plan(observed.file, waits=(Wait("DocumentMissing", message, is_stalled=True),))
    spec, identities = desired.spec, desired.inputs.nodes
    # A new key becomes a member only once its node runs with it.
    wanted_members = [identities[n].replaces or identities[n].member for n in desired.numbers]
    try:
        if observed.file is None:
            file = make_network_file(spec, wanted_members, network_id=desired.network_id, start=now)
            return Plan(file)
        return _plan_next(desired, observed, observed.file, wanted_members, now)
    except DocumentError as error:
        message = f"cannot build an epoch from the spec: {error}; remedy: correct the spec"
        return Plan(observed.file, waits=(Wait("EpochImpossible", message, is_stalled=True),))


def _plan_next(
    desired: Desired, observed: Observed, file: NetworkFile, wanted: Sequence[Member], now: int
) -> Plan:
    newest = file.epochs[-1]
    identities = desired.inputs.nodes
    late = [
        number
        for number, member in enumerate(wanted)
        if member not in newest.members
        and (identities[number].replaces or not _is_up(observed, number))
    ]
    waits: list[Wait] = []
    spec = desired.spec
    if late:
        waits.append(
            Wait("NewNodesNotReady", f"{format_nodes(late)}: will join an epoch once ready")
        )
        # Other changes do not wait for new nodes, and a replaced key stays until its successor
        # works. The spec's minimumSigners applies to the full node count, so the current threshold
        # stays until all of them have joined.
        leaving = {one.address for n, one in identities.items() if n not in desired.numbers}
        wanted = [one for one in newest.members if one.address not in leaving] or newest.members
        if (asked := spec.consensus.minimum_signers) is not None:
            count = len(wanted)
            safe = (count + compute_faulty_default(count)) // 2 + 1
            kept = max(safe, min(asked, newest.minimum_signers, count))
            consensus = spec.consensus.model_copy(update={"minimum_signers": kept})
            spec = spec.model_copy(update={"consensus": consensus})
    document = make_document(spec, wanted, network_id=_get_network_id(file), start=now)
    if held := _find_pairs_wait(desired, observed, newest):
        waits.append(held)
        pairs = tuple(sorted(set(spec.pairs) & set(newest.pairs))) or newest.pairs
        document = msgspec.structs.replace(document, protocol=compute_protocol(pairs), pairs=pairs)
    if document.protocol > newest.protocol and (
        held := find_epoch_wait(desired.inputs, observed, document.protocol)
    ):
        waits.append(held)
        document = msgspec.structs.replace(document, protocol=newest.protocol, pairs=newest.pairs)
    added = sorted(document.bands.keys() - newest.bands.keys())
    if added and (held := find_band_wait(desired.inputs, observed, added)):
        waits.append(held)
        pairs = add_edges(document.listed_pairs, document.bands.keys() - added)
        document = msgspec.structs.replace(document, pairs=tuple(sorted(pairs)))
    plan = plan_next(
        newest,
        document,
        is_proven=_is_adopted(desired, observed, file),
        now_s=now,
        lead_s=LEAD_S,
    )
    if plan.document is not None:
        made = plan.document
        longer = msgspec.structs.replace(file, epochs=(*file.epochs, made))
        if len(longer.encode()) > FILE_BYTES_MAX:
            waits.append(_make_record_full_wait(file))
            return Plan(file, waits=tuple(waits))
        waits.append(_wait_for_start(made, plan.steps[1:]))
        return Plan(longer, waits=tuple(waits))
    if now < newest.start:
        waits.append(_wait_for_start(newest, plan.steps))
        return Plan(file, waits=tuple(waits))
    if plan.steps:
        waits.append(_wait_for_members(desired, observed, newest, now))
    return Plan(file, waits=tuple(waits))


def _find_pairs_wait(desired: Desired, observed: Observed, newest: Document) -> Wait | None:
    """Return a wait if a node could price an added pair without a setting such as `scale`."""
    behind = [
        number
        for number, workload in observed.nodes.items()
        if number not in desired.lost and workload.template_hash != desired.templates.get(number)
    ]
    if newest.pair_set >= {*desired.spec.pairs} or not (behind and find_versions(desired.spec)):
        return None
    added = sorted({*label_pairs(desired.spec.pairs)} - {*label_pairs(newest.pairs)})
    message = (
        f"{format_pairs(added)}: will be added once all nodes have restarted with the new"
        f" settings; waiting for {format_nodes(behind)}"
    )
    return Wait("PairsPending", message)


def _is_adopted(desired: Desired, observed: Observed, file: NetworkFile) -> bool:
    """Return whether the newest epoch is adopted widely enough for another to follow it.

    The first epoch always qualifies. A proven round is sufficient but not required, so that an
    epoch that cannot produce prices, for example because of a mistyped pair, can be replaced.
    """
    newest = file.epochs[-1]
    if len(file.epochs) == 1 or observed.proven_epoch >= newest.epoch:
        return True
    late = observed.find_late(newest.epoch)
    # An unscheduled node cannot sign, and will load the newest epoch at startup if it is published.
    unscheduled = {
        number
        for number, workload in observed.nodes.items()
        if observed.is_file_published and not workload.is_placed
    }
    adopters = {
        address
        for number, identity in desired.inputs.nodes.items()
        if number in unscheduled | (observed.health.keys() - late)
        and (address := identity.running_address) is not None
    }
    return is_adopted(get_quorum(file.epochs[-2]), get_quorum(newest), adopters)


def _wait_for_start(document: Document, later: Sequence[Document]) -> Wait:
    message = (
        f"epoch {document.epoch} with {len(document.members)} members and a quorum of"
        f" {document.minimum_signers} starts at {format_time(document.start)}"
    )
    if later:
        end = find_last_start(document, later, now_s=document.start, lead_s=LEAD_S)
        message += f"; {len(later)} more will follow, the last at {format_time(end)} or later"
    return Wait("EpochStarting", message)


def _wait_for_members(desired: Desired, observed: Observed, newest: Document, now: int) -> Wait:
    """Report that too few members have loaded the newest epoch for another to follow it.

    Unready nodes are reported by the rollout instead.
    """
    message = f"the next epoch will be created once enough members have loaded epoch {newest.epoch}"
    unresponsive = [n for n in desired.numbers if _is_up(observed, n) and n not in observed.health]
    if not unresponsive or now < newest.start + _LOST_S:
        return Wait("EpochNotTakenUp", message)
    remedy = "remedy: allow the operator to reach the pods on port 8080"
    message += f"; {format_nodes(unresponsive)}: ready but not responding to the operator; {remedy}"
    return Wait("EpochNotTakenUp", message, is_stalled=True)


def _plan_delivery(desired: Desired, observed: Observed, file: NetworkFile, now: int) -> Plan:
    """Plan reminders for nodes that have not loaded the newest epoch and so cannot sign in it."""
    newest = file.epochs[-1]
    late = observed.find_late(newest.epoch)
    if not late:
        return Plan(file)
    message = f"{format_nodes(late)}: epoch {newest.epoch} is not loaded yet"
    if now >= newest.start + _LOST_S:
        # A node that rejects the file keeps signing in its old epoch, but could not start again.
        message += (
            "; remedy: if this lasts, check the node's log for a rejected network file and its"
            " pod's events for a failed mount; do not restart it, because it may not start again"
        )
        if desired.spec.document_ref is None:
            return Plan(file, waits=(Wait("EpochNotRead", message, is_stalled=True),))
        # A supplied document may have only just arrived, long after its epoch started.
        return Plan(file, waits=(Wait("EpochNotRead", message),))
    is_near = now >= newest.start - _LATE_S
    waits = (Wait("EpochNotRead", message),) if is_near else ()
    return Plan(file, remind=tuple(late), waits=waits, recheck_s=_RECHECK_S)


def _make_record_full_wait(file: NetworkFile) -> Wait:
    # Old epochs cannot be pruned, because nodes reject a file that lacks an epoch they know.
    return Wait(
        "RecordFull",
        f"cannot add an epoch: {len(file.epochs)} epochs fill the ConfigMap ({FILE_BYTES_MAX}"
        " bytes); remedy: create a PriceNetwork with another name; stored prices stay verifiable",
        is_stalled=True,
    )


def _get_network_id(file: NetworkFile) -> bytes:
    return EpochChain(file.epochs).network_id


def _take_supplied(desired: Desired, observed: Observed) -> Plan:
    """Plan to use the `documentRef` file, provided that it contains every existing epoch."""
    supplied, file = desired.supplied, observed.file
    reference = desired.spec.document_ref
    name = "" if reference is None else f"ConfigMap {reference.name}, key {reference.key}"
    if supplied is None:
        wait = Wait(
            "DocumentMissing",
            f"{name}: no readable network file; remedy: store the network file under that key",
            is_stalled=True,
        )
        return Plan(file, waits=(wait,))
    if file is not None and not _continues(supplied, file):
        known = file.epochs[-1]
        wait = Wait(
            "DocumentDiffers",
            f"{name}: does not contain this network's epoch {known.epoch} (0x{known.hash.hex()});"
            " remedy: supply a file that extends the existing epochs; a different network needs a"
            " PriceNetwork with another name",
            is_stalled=True,
        )
        return Plan(file, waits=(wait,))
    if held := find_supplied_wait(desired.inputs, observed, supplied):
        return Plan(file, waits=(held,))
    return Plan(supplied)


def _continues(supplied: NetworkFile, file: NetworkFile) -> bool:
    hashes = [document.hash for document in supplied.epochs]
    return all(document.hash in hashes for document in file.epochs)


def _make_peers(
    desired: Desired, observed: Observed, file: NetworkFile, removed: Sequence[int]
) -> Peers:
    """Return the network file's peer lists, admitting nodes that are joining or leaving."""
    spec, identities = desired.spec, desired.inputs.nodes
    given = desired.supplied.peers if desired.supplied is not None else Peers()
    if desired.supplied is None and desired.inputs.has_supplied and observed.file is not None:
        given = observed.file.peers  # keep the supplied peers if documentRef was removed
    members = {member.peer_id for member in file.epochs[-1].members}
    ours = [
        identities[number].peer_id
        for number in sorted({*desired.numbers, *observed.nodes} - set(removed))
        if number in identities
    ]
    replicas = desired.inputs.replicas
    # The given peers may be a copy of an earlier file, with replicas that have since been removed.
    listeners = [peer for peer in given.listeners if peer not in replicas.peer_ids]
    listeners += [*spec.access.peers.listeners, *replicas.peer_ids[: replicas.count]]
    admitted = (*given.admitted, *spec.access.peers.admitted, *ours)
    return Peers(
        bootstrap=_unique(
            (*desired.bootstrap_addresses, *given.bootstrap, *spec.access.peers.bootstrap)
        ),
        admitted=_unique(peer for peer in admitted if peer not in members),
        listeners=_unique(listeners),
        announced=tuple(
            address for _, found in sorted(desired.inputs.addresses.items()) for address in found
        ),
    )


def _find_unreachable(inputs: Inputs) -> Iterable[Wait]:
    """Yield a wait if any exposed Service has no external address yet."""
    missing = sorted(name for name, found in inputs.addresses.items() if not found)
    if missing:
        yield Wait(
            "AddressMissing",
            f"Service {', '.join(missing)}: no external address is assigned yet, so other clusters"
            " cannot connect; remedy: run kubectl describe on the Service; if the cluster has no"
            " load balancer, set spec.nodes.expose.type: NodePort",
        )


def _unique(values: Iterable[str]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(values))


# --- Scaling down ---


def _plan_removal(desired: Desired, observed: Observed, file: NetworkFile, now: int) -> Plan:
    """Plan which surplus nodes can be deleted now, and report why the others must stay."""
    newest = file.epochs[-1]
    live = EpochChain(file.epochs).list_ahead(now)
    waits: list[Wait] = []
    remove: list[int] = []
    recheck = None
    for number in sorted(set(observed.nodes) - set(desired.numbers)):
        identity = desired.inputs.nodes.get(number)
        address = None if identity is None else identity.address
        past = [document for document in file.epochs if _has(document, address)]
        if _has(newest, address):
            message = (
                "the network file in spec.documentRef lists it as a member"
                if desired.spec.document_ref is not None
                else f"it remains a member until the epoch after {newest.epoch}"
            )
            waits.append(Wait("NodeStillMember", f"node {number} is kept: {message}"))
        elif any(_has(document, address) for document in live):
            waits.append(
                Wait(
                    "NodeLeaving",
                    f"node {number} is a member until {format_time(newest.start)}",
                )
            )
        elif past and not _is_drained(observed, file, past[-1], now):
            waits.append(
                Wait(
                    "NodeDraining",
                    f"node {number} is no longer a member, and will be deleted once the others have"
                    " signed a price without it and its last rounds have ended",
                )
            )
            recheck = _RECHECK_S
        else:
            remove.append(number)
    return Plan(file, remove=tuple(remove), waits=tuple(waits), recheck_s=recheck)


def _has(document: Document, address: str | None) -> bool:
    return any(member.address == address for member in document.members)


def _is_drained(observed: Observed, file: NetworkFile, last: Document, now: int) -> bool:
    """Return whether all rounds of epoch `last` have settled and a later epoch is proven."""
    after = next(document for document in file.epochs if document.epoch == last.epoch + 1)
    settled_at = after.start + last.overtime + last.skew + last.settle_cap
    return observed.proven_epoch >= after.epoch and now >= settled_at


# --- Rolling updates ---


def _plan_rollout(desired: Desired, observed: Observed, file: NetworkFile, now: int) -> Plan:
    """Plan which node Deployments to apply now, and report why the others must wait."""
    missing, outdated, steady = _group_nodes(desired, observed)
    if (outdated or missing) and (held := observed.image_waits.get(None)):
        # The settings are not omitted instead, because a source would then give a wrong price.
        message = f"{format_nodes([*outdated, *missing])}: not created or updated; {held.message}"
        return Plan(file, apply=tuple(steady), waits=(replace(held, message=message),))
    if outdated and (
        held := find_settings_wait(desired.inputs, observed) or _find_swap_wait(desired, file)
    ):
        return Plan(file, apply=(*missing, *steady), waits=(held,))
    down = _list_unready(desired, observed, outdated)
    update = _plan_update(desired, observed, file, sorted({*outdated} - {*down}), now)
    waits = update.waits
    if unready := _list_unready(desired, observed, desired.numbers):
        waits = (_describe_unready(observed, unready), *waits)
    return replace(update, apply=(*missing, *down, *steady, *update.apply), waits=waits)


def _group_nodes(desired: Desired, observed: Observed) -> tuple[list[int], list[int], list[int]]:
    """Return the missing, the outdated and the up-to-date nodes among those that have keys."""
    missing: list[int] = []
    outdated: list[int] = []
    steady: list[int] = []
    for number in sorted((desired.inputs.nodes.keys() & desired.numbers) - desired.lost):
        if (workload := observed.nodes.get(number)) is None:
            missing.append(number)
        elif workload.is_drifted or workload.template_hash != desired.templates[number]:
            outdated.append(number)
        else:
            steady.append(number)
    return missing, outdated, steady


def _list_unready(desired: Desired, observed: Observed, numbers: Iterable[int]) -> list[int]:
    """Return those of the nodes that have an identity but are not up."""
    return [n for n in numbers if n in desired.inputs.nodes and not _is_up(observed, n)]


def _plan_update(
    desired: Desired, observed: Observed, file: NetworkFile, up: Sequence[int], now: int
) -> Plan:
    """Plan which of the ready but outdated nodes in `up` to update now."""
    if not up:
        return Plan(file)
    if held := _find_retiring_wait(desired, observed, file, up, now):
        return Plan(file, waits=(held,))
    unready = _list_unready(desired, observed, desired.numbers)
    if format1 := tuple(number for number in up if observed.nodes[number].is_format1):
        # The two formats share no quorum, so replacing nodes one by one would prolong the gap.
        apply = format1 if observed.migration is JobState.DONE else ()
        message = f"{format_nodes(format1)}: upgrading from format 1 together, after the migration"
        wait = Wait("RollingOut" if apply else "Migrating", message)
    elif _find_gone(desired, observed, file, now).issuperset(unready):
        chosen, wait = _choose_next(desired, observed, file, up, now)
        apply = () if chosen is None else (chosen,)
    else:
        when = "will be updated one at a time once all other nodes are ready"
        return Plan(file, waits=(Wait("RolloutWaiting", f"{format_nodes(up)}: {when}"),))
    return Plan(file, apply=apply, waits=(wait,), recheck_s=_RECHECK_S)


def _find_swap_wait(desired: Desired, file: NetworkFile) -> Wait | None:
    """Return a wait if the spec replaces all pairs while the new ones wait for a rollout.

    The old pairs would stay in the epoch, and updated nodes may misprice them or refuse to start.
    """
    spec, current = desired.spec, file.epochs[-1].pairs
    is_swap = spec.document_ref is None and set(spec.pairs).isdisjoint(current)
    if not (is_swap and find_versions(spec)):
        return None
    message = (
        "nodes are not updated, because the spec removes every current pair, and the new pairs can"
        f" be added only after the update; remedy: keep {current[0]} in spec.pairs, wait until the"
        " network is Ready, and then remove it"
    )
    return Wait("PairsReplaced", message, is_stalled=True)


def _find_retiring_wait(
    desired: Desired, observed: Observed, file: NetworkFile, numbers: Sequence[int], now: int
) -> Wait | None:
    """Return a wait while the nodes still sign a removed pair that may need their old settings.

    Without the pair's own list of sources, its last price could be that of a namesake. Without a
    source's `scale` or `inverted`, it would be in another unit.
    """
    if desired.spec.document_ref is not None:
        return None
    nodes, live = [observed.nodes[n] for n in numbers], EpochChain(file.epochs).list_ahead(now)
    signed = {pair for one in live for pair in one.pairs}
    affected = {pair for node in nodes for pair in node.restricted_pairs}
    # If the spec also adds a pair, waiting could apply the old scale to that one.
    if any(node.rescales_prices for node in nodes) and live[0].pair_set >= {*desired.spec.pairs}:
        affected = signed
    if not (retiring := sorted((affected & signed) - {*desired.spec.pairs})):
        return None
    message = (
        f"{format_nodes(numbers)}: will be updated once an epoch without {format_pairs(retiring)}"
        " has started; to update them sooner, put those pairs back in spec.pairs"
    )
    return Wait("RolloutWaiting", message)


def _find_gone(desired: Desired, observed: Observed, file: NetworkFile, now: int) -> set[int]:
    """Return the nodes that a rollout does not wait for because they may never recover.

    Nodes with lost keys are always included. Nodes on an unreachable Kubernetes node are included
    only if the quorum can tolerate one more unavailable member.
    """
    lost = {number for number, workload in observed.nodes.items() if workload.lost_machine}
    gone = lost | desired.lost
    return gone if EpochChain(file.epochs).count_spare(now) > len(gone) else set(desired.lost)


def _choose_next(
    desired: Desired, observed: Observed, file: NetworkFile, up: Sequence[int], now: int
) -> tuple[int | None, Wait]:
    """Choose the next of the ready but outdated nodes in `up` to update, or None to wait."""
    gate = _find_migration_wait(desired, observed, up)
    if gate is not None:
        return None, gate
    chain = EpochChain(file.epochs)
    live = chain.list_ahead(now)
    members = list_member_nodes(desired.inputs, live)
    others = [number for number in up if number not in members]
    gone = _find_gone(desired, observed, file, now)
    unavailable = [
        number
        for number in {*observed.nodes, *gone}
        if (number not in desired.numbers or number in gone)
        and number in members
        and not _is_up(observed, number)
    ]
    retired = count_retired(desired.inputs, live)
    has_spare = chain.count_spare(now) > len(unavailable) + retired
    # A replaced key is offline for minutes, so a second one must wait even if there is a spare.
    allowed = others or [n for n in up if not (retired and desired.inputs.nodes[n].replaces)]
    if not others and retired and not (allowed and has_spare):
        message = f"{format_nodes(up)}: will be updated once the current key rotation is done"
        return None, Wait("RotationWaiting", message)
    first = allowed[0]
    message = f"{format_nodes(up)}: updating one at a time, currently node {first}"
    if others or has_spare:
        return first, Wait("RollingOut", message)
    effect = "each is updated right after a round settles and a round may be lost"
    if desired.inputs.nodes[first].replaces:
        effect = f"prices stop until an epoch with the new key of node {first} starts"
    remedy = "increase spec.nodes.count by one"
    if unavailable:
        remedy = f"restore {format_nodes(unavailable)}"
    elif desired.spec.document_ref is not None or len(live[-1].members) == 1:
        remedy = "add members until they outnumber the quorum"
    message = (
        f"{format_nodes(up)}: the quorum needs all {live[-1].minimum_signers} available members, so"
        f" {effect}; {remedy} to avoid this"
    )
    wait = Wait("RollingWithoutSpare", message)
    return (first if _is_just_settled(observed, live[0], now) else None), wait


def _is_just_settled(observed: Observed, document: Document, now: int) -> bool:
    """Return whether a restart is safe now: the latest round settled or prices have stopped."""
    rounds = [
        health.settled_round
        for health in observed.health.values()
        if health.settled_round is not None
    ]
    interval = document.interval
    newest = max(rounds, default=None)
    if newest is None or newest < now - _IDLE_INTERVALS * interval - document.settle_cap:
        return True
    # Rounds overlap if settling outlasts the interval; then use the newest that must have settled.
    lag = 0 if document.settle_cap < interval else document.settle_cap + interval
    return newest >= document.get_round(now - lag)


def _find_migration_wait(
    desired: Desired, observed: Observed, numbers: Sequence[int]
) -> Wait | None:
    """Return a wait if ready nodes need a new image whose schema migration has not finished.

    Unready nodes are not held back: they lose nothing, and retry until the schema is migrated.
    """
    image = desired.inputs.node_image
    if all(observed.nodes[number].image == image for number in numbers):
        return None
    if observed.migration is JobState.DONE:
        return None
    return Wait("Migrating", f"waiting for the schema migration of {image} before updating nodes")


def _is_up(observed: Observed, number: int) -> bool:
    """Return whether a node's Deployment is ready and its status, if available, agrees."""
    workload = observed.nodes.get(number)
    health = observed.health.get(number)
    return workload is not None and workload.is_ready and (health is None or health.ready)


def _describe_unready(observed: Observed, numbers: Sequence[int]) -> Wait:
    problems = {}
    for number in numbers:
        workload, health = observed.nodes.get(number), observed.health.get(number)
        problem = None if workload is None else workload.problem
        if problem is None and health is not None:
            problem = "; ".join(health.problems.values())
        cause = Cause.NONE if workload is None else workload.cause
        problems[number] = Problem(shorten(problem or "not ready"), cause)
    joined = join_node_problems(problems)
    return Wait("NodesNotReady", joined.text, cause=joined.cause)
