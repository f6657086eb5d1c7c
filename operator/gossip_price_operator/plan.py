"""What to do now with a network that should become another: a function of what is seen. Pure.

Called again after every change that it asked for; so it holds no state, each answer is one safe
step, and an operator that died between two steps is no special case. Two orders are kept:

- Growing: the newcomer is admitted, its node made, waited for until it is ready, and only then a
  member of a new epoch. Shrinking: out of the epoch first; when that is in force and proven, and
  what was open has settled, the peer is no longer admitted and its node deleted.
- Rolling: nodes that are not ready are replaced first, all of them, because they are missed
  already; of the others one at a time, each only when everybody is ready.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import msgspec

from gossip_price.network.document import Document, DocumentError, Member, NetworkFile, Peers
from gossip_price.network.epochs import EpochChain
from gossip_price.network.overlap import get_quorum, is_taken_up
from gossip_price.network.planner import find_last_start, plan_next
from gossip_price.network.spec import make_document, make_network_file
from gossip_price.network.spec_parts import NetworkSpec
from gossip_price_operator.conditions import format_time, say_each, say_nodes, shorten
from gossip_price_operator.values import Inputs, JobState, Observed, Plan, Wait

#: A new epoch is made so long before it starts. Kubelets are asked to bring it, so that members
#: have it within seconds; the rest is for asking again, by another operator if this one dies.
LEAD_S: Final = 60
#: Who has not read an epoch so shortly before its start is told of.
_LATE_S: Final = 20
#: Who has not read it so long after its start never will: a kubelet takes two minutes at most.
_LOST_S: Final = 300
#: How soon to look again when nothing but a settlement or a proven round is waited for.
_SOON_S: Final = 5
#: A ConfigMap holds a MiB, names and labels included.
FILE_BYTES_MAX: Final = 1_000_000
#: Without a settlement for so many intervals there is no flow that a rollout could disturb.
_DRY_INTERVALS: Final = 3


@dataclass(frozen=True)
class Desired:
    """What is wanted: the inputs, and what was made of them.

    `templates` holds the template hash of every wanted node by its number, `bootstrap_addresses`
    those of our own bootstraps. `network_id` (32 random bytes) is taken where the network has no
    document yet. `supplied` is the file that `documentRef` names, None without one. `lost` are
    nodes whose keys are gone: members still, and left as they are.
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
        """The wanted nodes."""
        return range(self.spec.nodes.count)


def make_plan(desired: Desired, observed: Observed, now: int) -> Plan:
    """Return the next step from what is `observed` to what is `desired`, at `now` (Unix s).

    The same arguments give the same plan.
    """
    if desired.spec.paused:
        wait = Wait("Paused", "spec.paused is true: nothing is touched; set it to false to go on")
        return Plan(observed.file, keep=tuple(sorted(observed.nodes)), waits=(wait,))
    if observed.troubles:
        waits = tuple(
            Wait(trouble.reason, trouble.message, is_stalled=True) for trouble in observed.troubles
        )
        return Plan(observed.file, keep=tuple(sorted(observed.nodes)), waits=waits)
    missing = [number for number in desired.numbers if number not in desired.inputs.nodes]
    if missing:
        # Nobody knows the next epoch's members; what there is goes on with the newest one.
        wait = Wait("IdentitiesMissing", f"{say_nodes(missing)}: the identity is being made")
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
    told = (wait for part in parts for wait in part.waits)
    rechecks = [part.recheck_s for part in parts if part.recheck_s is not None]
    # Each start changes what is live: who may leave, and how many may be missed.
    rechecks += [document.start - now for document in file.epochs if document.start > now]
    return Plan(
        file=file,
        keep=tuple(sorted(keep)),
        apply=rollout.apply,
        remove=removal.remove,
        remind=delivery.remind,
        waits=(*told, *_find_unreachable(desired.inputs)),
        recheck_s=min(rechecks, default=None),
    )


def replace_peers(file: NetworkFile, peers: Peers) -> NetworkFile:
    """Return the file with other peers."""
    return msgspec.structs.replace(file, peers=peers)


# --- epochs ---------------------------------------------------------------------------------


def _plan_epochs(desired: Desired, observed: Observed, now: int) -> Plan:
    """Return the file with the next epoch, where there is one to be made, and what it waits for."""
    if desired.spec.document_ref is not None:
        return _take_supplied(desired, observed)
    if desired.inputs.has_supplied and desired.inputs.has_others(observed.file):
        said = (
            "spec.documentRef is gone, and the network has members of others, whom no epoch made"
            " here may leave out; remedy: put it back"
        )
        return Plan(observed.file, waits=(Wait("DocumentMissing", said, is_stalled=True),))
    spec, identities = desired.spec, desired.inputs.nodes
    wanted_members = [identities[number].member for number in desired.numbers]
    try:
        if observed.file is None:
            file = make_network_file(spec, wanted_members, network_id=desired.network_id, start=now)
            return Plan(file)
        return _plan_next(desired, observed, observed.file, wanted_members, now)
    except DocumentError as error:
        return Plan(observed.file, waits=(Wait("EpochImpossible", str(error), is_stalled=True),))


def _plan_next(
    desired: Desired, observed: Observed, file: NetworkFile, wanted: Sequence[Member], now: int
) -> Plan:
    newest = file.epochs[-1]
    present = {member.address for member in newest.members}
    newcomers = [
        number for number in desired.numbers if desired.inputs.nodes[number].address not in present
    ]
    late = [number for number in newcomers if not _is_up(observed, number)]
    waits: list[Wait] = []
    spec = desired.spec
    if late:
        waits.append(Wait("NewNodesNotReady", f"{say_nodes(late)}: made a member once ready"))
        # Other changes do not wait for newcomers. What the spec says of the threshold is said
        # for all the nodes that it wants, so for fewer it is derived.
        wanted = [member for member in wanted if member.address in present] or newest.members
        consensus = spec.consensus.model_copy(update={"minimum_signers": None})
        if newcomers:
            spec = spec.model_copy(update={"consensus": consensus})
    document = make_document(spec, wanted, network_id=_get_network_id(file), start=now)
    plan = plan_next(
        newest,
        document,
        is_proven=_is_taken_up(desired, observed, file),
        now_s=now,
        lead_s=LEAD_S,
    )
    if plan.document is not None:
        made = plan.document
        longer = msgspec.structs.replace(file, epochs=(*file.epochs, made))
        if len(longer.encode()) > FILE_BYTES_MAX:
            waits.append(_tell_full(file))
            return Plan(file, waits=tuple(waits))
        waits.append(_wait_for_start(made, plan.steps[1:]))
        return Plan(longer, waits=tuple(waits))
    if now < newest.start:
        waits.append(_wait_for_start(newest, plan.steps))
        return Plan(file, waits=tuple(waits))
    if plan.steps:
        waits.append(_wait_for_members(desired, observed, newest, now))
    return Plan(file, waits=tuple(waits))


def _is_taken_up(desired: Desired, observed: Observed, file: NetworkFile) -> bool:
    """Whether the newest epoch may be followed; the first one always, for there is none before.

    Prices are not needed for it: an epoch that can have none (of a mistyped pair) is left, too.
    """
    newest = file.epochs[-1]
    if len(file.epochs) == 1 or observed.proven_epoch >= newest.epoch:
        return True
    late = observed.find_late(newest.epoch)
    # Who runs nowhere signs nothing, and reads the newest epoch before it ever does, if it can.
    away = {
        number
        for number, workload in observed.nodes.items()
        if observed.is_file_shown and not workload.is_placed
    }
    knowing = {
        identity.address
        for number, identity in desired.inputs.nodes.items()
        if number in away | (observed.health.keys() - late) and identity.address is not None
    }
    return is_taken_up(get_quorum(file.epochs[-2]), get_quorum(newest), knowing)


def _wait_for_start(document: Document, later: Sequence[Document]) -> Wait:
    said = (
        f"epoch {document.epoch} with {len(document.members)} members, of whom"
        f" {document.minimum_signers} must sign, starts at {format_time(document.start)}"
    )
    if later:
        end = find_last_start(document, later, now_s=document.start, lead_s=LEAD_S)
        said += f"; {len(later)} more after it, the last at {format_time(end)} or later"
    return Wait("EpochStarting", said)


def _wait_for_members(desired: Desired, observed: Observed, newest: Document, now: int) -> Wait:
    """Say why the newest epoch cannot be followed yet; who is not ready is told by the rollout."""
    said = f"the next epoch is made once enough members say that they have epoch {newest.epoch}"
    silent = [n for n in desired.numbers if _is_up(observed, n) and n not in observed.health]
    if not silent or now < newest.start + _LOST_S:
        return Wait("EpochNotTakenUp", said)
    remedy = "remedy: let the operator reach port 8080 of the pods"
    said += f"; {say_nodes(silent)}: ready, and no answer to the operator; {remedy}"
    return Wait("EpochNotTakenUp", said, is_stalled=True)


def _plan_delivery(desired: Desired, observed: Observed, file: NetworkFile, now: int) -> Plan:
    """Say who lacks an epoch that is about to start, or has: it cannot sign in it."""
    newest = file.epochs[-1]
    late = observed.find_late(newest.epoch)
    if not late:
        return Plan(file)
    said = f"{say_nodes(late)}: epoch {newest.epoch} is not read yet"
    if now >= newest.start + _LOST_S:
        said += "; remedy: see in its log why it refuses the network file, and delete the pod"
        # A supplied document may have come long after its epoch began, and just now.
        is_stalled = desired.spec.document_ref is None
        return Plan(file, waits=(Wait("EpochNotRead", said, is_stalled=is_stalled),))
    is_near = now >= newest.start - _LATE_S
    waits = (Wait("EpochNotRead", said),) if is_near else ()
    return Plan(file, remind=tuple(late), waits=waits, recheck_s=_SOON_S)


def _tell_full(file: NetworkFile) -> Wait:
    # Nodes take no file that lost an epoch they know: nobody goes back.
    return Wait(
        "RecordFull",
        f"{len(file.epochs)} epochs fill a ConfigMap, which holds {FILE_BYTES_MAX} bytes;"
        " remedy: go on in a PriceNetwork of another name; what is stored stays provable",
        is_stalled=True,
    )


def _get_network_id(file: NetworkFile) -> bytes:
    return EpochChain(file.epochs).network_id


def _take_supplied(desired: Desired, observed: Observed) -> Plan:
    """Return the supplied file, if it goes on from what the network has."""
    supplied, file = desired.supplied, observed.file
    reference = desired.spec.document_ref
    name = "" if reference is None else f"ConfigMap {reference.name}, key {reference.key}"
    if supplied is None:
        wait = Wait(
            "DocumentMissing", f"{name}: no network document; remedy: put it there", is_stalled=True
        )
        return Plan(file, waits=(wait,))
    if file is not None and not _continues(supplied, file):
        known = file.epochs[-1]
        wait = Wait(
            "DocumentDiffers",
            f"{name}: does not contain epoch {known.epoch} (0x{known.hash.hex()}) that this network"
            " has; remedy: supply a document that goes on from there, or delete the PriceNetwork"
            " and its kept ConfigMaps to begin another network",
            is_stalled=True,
        )
        return Plan(file, waits=(wait,))
    return Plan(supplied)


def _continues(supplied: NetworkFile, file: NetworkFile) -> bool:
    hashes = [document.hash for document in supplied.epochs]
    return all(document.hash in hashes for document in file.epochs)


def _make_peers(
    desired: Desired, observed: Observed, file: NetworkFile, removed: Sequence[int]
) -> Peers:
    """Return whom nodes may meet besides members: newcomers, and who is on the way out."""
    spec, identities = desired.spec, desired.inputs.nodes
    given = desired.supplied.peers if desired.supplied is not None else Peers()
    if desired.supplied is None and desired.inputs.has_supplied and observed.file is not None:
        given = observed.file.peers  # a document that was left out takes nobody away
    members = {member.peer_id for member in file.epochs[-1].members}
    ours = [
        identities[number].peer_id
        for number in sorted({*desired.numbers, *observed.nodes} - set(removed))
        if number in identities
    ]
    admitted = (*given.admitted, *spec.access.peers.admitted, *ours)
    return Peers(
        bootstrap=_unique(
            (*desired.bootstrap_addresses, *given.bootstrap, *spec.access.peers.bootstrap)
        ),
        admitted=_unique(peer for peer in admitted if peer not in members),
        listeners=_unique((*given.listeners, *spec.access.peers.listeners)),
        announced=tuple(
            address for _, found in sorted(desired.inputs.addresses.items()) for address in found
        ),
    )


def _find_unreachable(inputs: Inputs) -> Iterable[Wait]:
    """Yield that other clusters cannot reach some of those that they should."""
    missing = sorted(name for name, found in inputs.addresses.items() if not found)
    if missing:
        yield Wait(
            "AddressMissing",
            f"Service {', '.join(missing)}: the cluster has given no address yet, so other clusters"
            " do not reach what is behind; remedy: kubectl describe the Service; where there is no"
            " load balancer, nodes.expose.type: NodePort",
        )


def _unique(values: Iterable[str]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(values))


# --- scaling down ---------------------------------------------------------------------------


def _plan_removal(desired: Desired, observed: Observed, file: NetworkFile, now: int) -> Plan:
    """Return which of the nodes that nobody wants any more may go now."""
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
            said = (
                "the supplied document lists it as a member"
                if desired.spec.document_ref is not None
                else f"it is a member until an epoch after {newest.epoch}"
            )
            waits.append(Wait("NodeStillMember", f"node {number} is kept: {said}"))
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
                    f"node {number} is kept until a round was proven without it and what was open"
                    " before has settled",
                )
            )
            recheck = _SOON_S
        else:
            remove.append(number)
    return Plan(file, remove=tuple(remove), waits=tuple(waits), recheck_s=recheck)


def _has(document: Document, address: str | None) -> bool:
    return any(member.address == address for member in document.members)


def _is_drained(observed: Observed, file: NetworkFile, last: Document, now: int) -> bool:
    """Whether `last`, the last epoch that had the node, is over for good."""
    after = next(document for document in file.epochs if document.epoch == last.epoch + 1)
    settled_at = after.start + last.settle_cap + last.skew
    return observed.proven_epoch >= after.epoch and now >= settled_at


# --- rolling --------------------------------------------------------------------------------


def _plan_rollout(desired: Desired, observed: Observed, file: NetworkFile, now: int) -> Plan:
    """Return which Deployments to apply now, and why others are left as they are."""
    known = [number for number in desired.numbers if number in desired.inputs.nodes]
    ours = [number for number in known if number not in desired.lost]
    missing = [number for number in ours if number not in observed.nodes]
    outdated = [
        number
        for number in ours
        if number in observed.nodes and _is_outdated(desired, observed, number)
    ]
    steady = [number for number in ours if number not in missing and number not in outdated]
    down = [number for number in outdated if not _is_up(observed, number)]
    up = [number for number in outdated if number not in down]
    apply = [*missing, *down, *steady]
    waits: list[Wait] = []
    not_up = [number for number in known if not _is_up(observed, number)]
    if not_up:
        waits.append(Wait("NodesNotReady", _say_troubles(observed, not_up)))
    recheck = None
    if format1 := [number for number in up if observed.nodes[number].is_format1]:
        # The two formats share no quorum, so replacing nodes one by one would prolong the gap.
        is_migrated = observed.migration is JobState.DONE
        apply += format1 if is_migrated else []
        said = f"{say_nodes(format1)}: release c496f34 is replaced at once after the migration"
        waits.append(Wait("RollingOut" if is_migrated else "Migrating", said))
        recheck = _SOON_S
    elif up and _find_gone(desired, observed, file, now).issuperset(not_up):
        chosen, wait = _choose_next(desired, observed, file, up, now)
        if wait is not None:
            waits.append(wait)
            recheck = _SOON_S
        if chosen is not None:
            apply.append(chosen)
    elif up:
        waits.append(
            Wait(
                "RolloutWaiting",
                f"{say_nodes(up)}: changed one at a time, once all others are ready",
            )
        )
    return Plan(file, apply=tuple(apply), waits=tuple(waits), recheck_s=recheck)


def _find_gone(desired: Desired, observed: Observed, file: NetworkFile, now: int) -> set[int]:
    """Return who may never be back, without its keys or machine: the others do not wait for it.

    For a machine they do, where nobody else may be missed.
    """
    lost = {number for number, workload in observed.nodes.items() if workload.lost_machine}
    gone = lost | desired.lost
    return gone if EpochChain(file.epochs).count_spare(now) > len(gone) else set(desired.lost)


def _choose_next(
    desired: Desired, observed: Observed, file: NetworkFile, up: Sequence[int], now: int
) -> tuple[int | None, Wait | None]:
    """Return the one node to change now, of those that are `up` and outdated; all are ready."""
    gate = _find_migration_wait(desired, observed, up)
    if gate is not None:
        return None, gate
    chain = EpochChain(file.epochs)
    live = chain.list_ahead(now)
    members = {member.address for document in live for member in document.members}
    others = [number for number in up if desired.inputs.nodes[number].address not in members]
    first = (others or list(up))[0]
    said = f"{say_nodes(up)}: changed one at a time, now node {first}"
    gone = _find_gone(desired, observed, file, now)
    missed = [
        number
        for number in {*observed.nodes, *gone}
        if (number not in desired.numbers or number in gone)
        and number in desired.inputs.nodes
        and desired.inputs.nodes[number].address in members
        and not _is_up(observed, number)
    ]
    if others or chain.count_spare(now) > len(missed):
        return first, Wait("RollingOut", said)
    said = (
        f"{say_nodes(up)}: all {live[-1].minimum_signers} signers are needed, so they are changed"
        " one at a time just after a settlement, and a round may be lost; one more node in"
        " spec.nodes.count would avoid it"
    )
    wait = Wait("RollingWithoutSpare", said)
    return (first if _is_just_settled(observed, live[0], now) else None), wait


def _is_just_settled(observed: Observed, document: Document, now: int) -> bool:
    """Whether a node may be missed now: the round is settled, or no prices flow anyway."""
    rounds = [
        health.settled_round
        for health in observed.health.values()
        if health.settled_round is not None
    ]
    interval = document.interval
    newest = max(rounds, default=None)
    if newest is None or newest < now - _DRY_INTERVALS * interval - document.settle_cap:
        return True
    # Rounds that are shorter than settling overlap: then it is the newest that can be settled.
    lag = 0 if document.settle_cap < interval else document.settle_cap + interval
    return newest >= document.get_round(now - lag)


def _find_migration_wait(
    desired: Desired, observed: Observed, numbers: Sequence[int]
) -> Wait | None:
    """Return what keeps a new image from nodes that work: the schema that it needs.

    Nodes that don't work are not kept: they lose nothing, and meet an older schema with patience.
    """
    image = desired.inputs.node_image
    if all(observed.nodes[number].image == image for number in numbers):
        return None
    if observed.migration is JobState.DONE:
        return None
    return Wait("Migrating", f"the schema for {image} comes before the nodes")


def _is_outdated(desired: Desired, observed: Observed, number: int) -> bool:
    workload = observed.nodes[number]
    return workload.is_drifted or workload.template_hash != desired.templates[number]


def _is_up(observed: Observed, number: int) -> bool:
    """Ready, and connected as far as it can be asked (a node without a peer is not ready)."""
    workload = observed.nodes.get(number)
    health = observed.health.get(number)
    return workload is not None and workload.is_ready and (health is None or health.ready)


def _say_troubles(observed: Observed, numbers: Sequence[int]) -> str:
    said = {}
    for number in numbers:
        workload, health = observed.nodes.get(number), observed.health.get(number)
        trouble = None if workload is None else workload.trouble
        if trouble is None and health is not None:
            trouble = "; ".join(health.problems.values())
        said[number] = shorten(trouble or "not ready")
    return say_each(said)
