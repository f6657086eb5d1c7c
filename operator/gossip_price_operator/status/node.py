"""The conditions about nodes and bootstraps: readiness, peers and the quorum."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Final

from gossip_price.network.document import Document
from gossip_price.spec.parts import NetworkSpec
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import (
    UPDATING,
    Cause,
    Condition,
    Problem,
    Truth,
    format_machine_remedy,
    format_nodes,
    join_node_problems,
    make_condition_factory,
    shorten,
)
from gossip_price_operator.model.rotation import list_addresses, list_retired
from gossip_price_operator.model.values import (
    NodeHealth,
    Observed,
    Workload,
)
from gossip_price_operator.status.view import View

#: More claims would not fit into a condition's message.
_CLAIMS_MAX: Final = 6


def check_bootstrap(spec: NetworkSpec, observed: Observed, *, is_late: bool) -> Condition:
    """Return BootstrapReady. `is_late` means that it has been False for too long for an update."""
    condition = make_condition_factory("BootstrapReady")
    workload = observed.bootstrap
    wanted = spec.bootstrap.replicas
    if not wanted:
        return condition(Truth.TRUE, "NotNeeded", "the spec asks for no bootstrap node")
    if workload is None:
        return condition(Truth.FALSE, "Creating", "the bootstrap nodes are being created")
    if workload.is_ready and workload.replicas == wanted:
        return condition(Truth.TRUE, "Ready", f"{wanted} of {wanted} bootstrap nodes are ready")
    is_restarting = (workload.is_updating or not workload.is_current) and not is_late
    has_problem = workload.problem or workload.lost_machine
    if (is_restarting or workload.ready >= wanted) and not has_problem:
        return condition(Truth.FALSE, UPDATING, "the bootstrap nodes are being updated")
    problem = f" ({workload.problem})" if workload.problem else ""
    remedy = format_machine_remedy([workload.lost_machine]) if workload.lost_machine else ""
    return condition(
        Truth.FALSE,
        "NotReady",
        f"{min(workload.ready, wanted)} of {wanted} bootstrap nodes are ready{problem}; new nodes"
        " need at least one to find peers",
        cause=workload.cause,
    ).with_remedy(remedy)


def check_nodes(view: View, spec: NetworkSpec, document: Document | None) -> Condition:
    """Return NodesReady. `document` is the active epoch, if there is one."""
    condition = make_condition_factory("NodesReady")
    observed = view.observed
    count = spec.nodes.count
    bad: dict[int, Problem] = {}
    for number in range(count):
        workload = observed.nodes.get(number)
        health = observed.health.get(number)
        if workload is None:
            bad[number] = Problem("being created")
        elif not workload.is_ready:
            bad[number] = _find_problem(workload, health) or Problem("not ready")
        elif health is not None and not health.ready:
            bad[number] = _find_problem(None, health) or Problem("reports that it is not ready")
    ready = f"{count - len(bad)} of {count} nodes are ready"
    starting = bad.keys() & view.starting
    progress = f"; {format_nodes(starting)}: starting" if starting else ""
    if failed := {number: bad[number] for number in bad.keys() - starting}:
        lost = _find_lost_machines(observed, failed)
        remedy = format_machine_remedy(lost) if lost else ""
        problem = join_node_problems(failed)
        detail = f"{ready}; {problem.text}{progress}"
        return condition(Truth.FALSE, "NotReady", detail, cause=problem.cause).with_remedy(remedy)
    if starting:
        return condition(Truth.FALSE, UPDATING, f"{ready}{progress}")
    crowded = None if document is None else _find_crowded_machine(view, document)
    return condition(Truth.TRUE, *(crowded or ("Ready", ready)))


def _find_problem(workload: Workload | None, health: NodeHealth | None) -> Problem | None:
    """Return the problem that Kubernetes reports or, failing that, those that the node reports."""
    if workload is not None and workload.problem:
        return Problem(workload.problem, workload.cause)
    if health is not None and (text := "; ".join(health.problems.values())):
        return Problem(shorten(text), health.cause)
    return None


def _find_lost_machines(observed: Observed, numbers: Iterable[int]) -> list[str]:
    found = {
        workload.lost_machine
        for number, workload in observed.nodes.items()
        if number in numbers and workload.lost_machine
    }
    return sorted(found)


def _find_crowded_machine(view: View, document: Document) -> tuple[str, str] | None:
    """Return a reason and message if one Kubernetes node's failure would break the quorum."""
    spare = len(document.members) - document.minimum_signers
    held = Counter(
        view.observed.nodes[number].machine
        for number in list_members(view, document)
        if number in view.observed.nodes
    )
    del held[None]
    machine, count = max(held.items(), key=lambda item: item[1], default=("", 0))
    # One member per Kubernetes node is the best possible spread, even without a spare member.
    if count <= max(spare, 1):
        return None
    return (
        "MachineHoldsTooMany",
        f"all nodes are ready, but Kubernetes node {machine} hosts {count} members and the quorum"
        f" can lose only {spare}, so its failure would stop prices; remedy: add Kubernetes nodes,"
        " then change spec.nodes.restartedAt, which reschedules one member at a time",
    )


def list_members(view: View, document: Document) -> list[int]:
    """Return the numbers of this resource's nodes that are members of the epoch."""
    members = {member.address for member in document.members}
    return sorted(n for n, one in view.identities.items() if one.running_address in members)


def check_peers(
    view: View, document: Document | None, responses: Mapping[int, NodeHealth]
) -> Condition:
    """Return PeersConnected from the responses of the desired nodes."""
    condition = make_condition_factory("PeersConnected")
    alone = [number for number, health in responses.items() if health.peers == 0]
    if alone:
        has_one_member = document is not None and len(document.members) == 1
        # A sole member asks for peers if others are announced.
        wants_peers = any("peers" in responses[number].problems for number in alone)
        if has_one_member and not wants_peers:
            return condition(Truth.TRUE, "SoleMember", "the network's only member needs no peer")
        detail = f"{format_nodes(alone)}: no connected peers"
        if view.starting.issuperset(alone):
            return condition(Truth.FALSE, UPDATING, f"{detail} yet")
        return condition(Truth.FALSE, "NodesAlone", detail).with_remedy(
            "check the BootstrapReady condition, that NetworkPolicies allow port 8000 and, if"
            " members run elsewhere, the addresses in spec.access.peers"
        )
    up = [number for number, workload in view.observed.nodes.items() if workload.ready]
    unresponsive = [
        number for number in up if number not in responses or responses[number].peers is None
    ]
    if not up:
        return condition(Truth.UNKNOWN, "Starting", "no node is ready yet")
    if unresponsive:
        return condition(
            Truth.UNKNOWN,
            "NodesNotAsked",
            f"{format_nodes(unresponsive)}: no response to the status request; remedy: allow"
            " the operator to reach the pods on port 8080",
        )
    return condition(Truth.TRUE, "Connected", "every node has at least one peer")


def find_lost_quorum(view: View, document: Document) -> tuple[Problem, str] | None:
    """Return a problem and a remedy if too few members are available to form a quorum.

    A member that is merely starting counts as available, since every rollout restarts them.
    """
    observed = view.observed
    unavailable = {
        number: problem
        for number in list_members(view, document)
        if (problem := _find_absence(observed.nodes.get(number), observed.health.get(number)))
    }
    available = len(document.members) - len(unavailable)
    needed = document.minimum_signers
    retired = list_retired(view.identities.values()) & list_addresses([document])
    if available >= needed > available - len(retired) and not unavailable:
        return Problem(
            f"a key is being rotated and the quorum of {needed} needs the old one, so no price can"
            " be signed until an epoch with the new key starts"
        ), ""
    available -= len(retired)
    if available >= needed:
        return None
    lost = _find_lost_machines(observed, unavailable)
    remedy = format_machine_remedy(lost) if lost else "run kubectl describe on their pods"
    if not unavailable.keys() & observed.nodes.keys():
        remedy = "see the Stalled and Reconciling conditions"  # there is no pod to describe
    if bound := [number for number, one in unavailable.items() if Cause.VOLUME_BOUND in one.cause]:
        # The scheduler says the same if the volume's Kubernetes node is only cordoned or full.
        claims = " ".join(names.node(view.name, number) for number in bound[:_CLAIMS_MAX])
        remedy = (
            f"make the Kubernetes nodes with the volumes of {format_nodes(bound)} schedulable; only"
            f" if they are lost, run kubectl delete pvc {claims} and delete those nodes' pods"
        )
    absent = join_node_problems(unavailable)
    return Problem(
        f"{available} of {len(document.members)} members are available but the quorum is {needed},"
        f" so no price can be signed; {absent.text}",
        absent.cause,
    ), remedy


def _find_absence(workload: Workload | None, health: NodeHealth | None) -> Problem | None:
    """Return why a member is unavailable, or None if it is ready or merely starting."""
    if workload is None:
        return Problem("it has no Deployment")
    if workload.ready:
        return None
    lasting = health is not None and health.has_lasting_problem
    return _find_problem(workload, health if lasting else None)
