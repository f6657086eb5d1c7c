"""Decide which nodes have lost their keys, from their Deployments and the newest epoch."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from gossip_price.network.document import Member, NetworkFile
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.gather import Gathered
from gossip_price_operator.cluster.workloads import get_number
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Identity, Inputs, Manifest
from gossip_price_operator.resources.journal import list_recorded_keys
from gossip_price_operator.resources.keys import read_identity_annotations


def find_deployed_identities(gathered: Gathered) -> dict[int, Identity | None]:
    """Return the public identity recorded on each node's Deployment, or None if it has none."""
    return {
        number: read_identity_annotations(live)
        for live in gathered.find(k.DEPLOYMENT)
        if (number := get_number(live)) is not None
    }


def get_records(gathered: Gathered, name: str) -> list[Manifest | None]:
    """Return a node's Deployment and volume claim, which record the keys that it has had."""
    return [gathered.get(kind, name) for kind in (k.DEPLOYMENT, k.VOLUME_CLAIM)]


def find_lost(
    gathered: Gathered,
    inputs: Inputs,
    file: NetworkFile | None,
    nodes: Mapping[int, Identity],
    wanted: Mapping[int, str],
) -> dict[int, Identity]:
    """Return the last known public identity of each node whose keys are lost.

    `nodes` has the identities that are usable, and `wanted` the name of each node's Secret.
    """
    deployed = find_deployed_identities(gathered)
    members = () if file is None else file.epochs[-1].members
    addresses = {member.address for member in members}

    lost = {}
    for number, known in deployed.items():
        has_entry = inputs.spec.keys.get(number) is not None
        if known is not None and _is_lost(known, nodes.get(number), addresses, has_entry=has_entry):
            lost[number] = replace(known, secret_name=wanted[number])

    remaining = (nodes.keys() & wanted.keys()) - lost.keys()
    lost |= _find_mismatched({number: nodes[number] for number in remaining}, members)

    # The members of a supplied document may run elsewhere.
    if inputs.spec.document_ref is not None or inputs.has_supplied:
        return lost
    # A node without a Deployment is matched to a member that no Secret accounts for.
    accounted = {identity.address for identity in (*nodes.values(), *lost.values())}
    accounted.update(_list_former_keys(gathered, inputs.name, nodes.keys() | deployed.keys()))
    unaccounted = [member for member in members if member.address not in accounted]
    missing = [number for number in wanted if number not in nodes and number not in lost]
    for number, member in _match_members(gathered, inputs.name, missing, unaccounted).items():
        lost[number] = Identity(wanted[number], member.peer_id, member.address)
    return lost


def _match_members(
    gathered: Gathered, network: str, numbers: Sequence[int], members: Iterable[Member]
) -> dict[int, Member]:
    """Give each node the member whose journal it has, and the other nodes the remaining members.

    Any other member would look like a change of keys, which deletes the journal.
    """
    remaining = {member.address: member for member in members}
    matched = {}
    for number in numbers:
        keys = list_recorded_keys(gathered.get(k.VOLUME_CLAIM, names.node(network, number)))
        if keys and keys[0] in remaining:
            matched[number] = remaining.pop(keys[0])
    unmatched = [number for number in numbers if number not in matched]
    return matched | dict(zip(unmatched, remaining.values(), strict=False))


def _is_lost(
    deployed: Identity, found: Identity | None, members: Collection[str], *, has_entry: bool
) -> bool:
    """Return whether a node's Secret is unusable, or has a non-member's keys for a member's.

    The second case is a rotation instead if the node's entry names another Secret. Removing the
    entry is no rotation, because it would bring back the key that the entry replaced.
    """
    if found is None:
        return True
    is_rotation = has_entry and found.secret_name != deployed.secret_name
    return not is_rotation and deployed.address in members and found.address not in members


def _find_mismatched(
    nodes: Mapping[int, Identity], members: Sequence[Member]
) -> dict[int, Identity]:
    """Return the nodes that pair a member's identity key with a non-member's address.

    No transitional epoch could list both addresses, so the member's signing key counts as lost.
    """
    addresses = {member.address for member in members}
    by_peer = {member.peer_id: member for member in members}
    mismatched = {}
    for number, identity in nodes.items():
        member = by_peer.get(identity.peer_id)
        if member is not None and identity.address not in addresses:
            mismatched[number] = replace(identity, address=member.address)
    return mismatched


def _list_former_keys(gathered: Gathered, network: str, numbers: Iterable[int]) -> list[str]:
    """Return the addresses that nodes have had. A replaced key stays a member, but is not lost."""
    addresses: list[str] = []
    for number in numbers:
        for live in get_records(gathered, names.node(network, number)):
            addresses += list_recorded_keys(live)
    return addresses
