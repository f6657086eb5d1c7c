"""Create and read the Secrets that hold the identities of nodes and bootstraps.

Each Secret is created once under a fixed name and read back afterwards. A lost identity is reported
and never regenerated, because a new key would be a different member.
"""

from __future__ import annotations

import secrets
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace

from gossip_price.network.document import NetworkFile
from gossip_price.network.keys import generate_secret
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.applying import Writer
from gossip_price_operator.cluster.gather import Gathered, gather_named
from gossip_price_operator.cluster.kube import Kube
from gossip_price_operator.cluster.workloads import get_number, is_owned
from gossip_price_operator.model import names
from gossip_price_operator.model.rotation import RECENT_EPOCHS, list_addresses
from gossip_price_operator.model.values import Identity, Inputs, Manifest, Wait
from gossip_price_operator.reconcile.signer_status import find_signer_waits
from gossip_price_operator.resources.journal import follow_key, list_recorded_keys
from gossip_price_operator.resources.keys import (
    IDENTITY_KEY,
    SIGNING_KEY,
    IdentityError,
    get_node_secret,
    list_key_secrets,
    make_bootstrap_identity,
    make_node_identity,
    make_secret_metadata,
    read_identity,
    read_identity_annotations,
    read_node_identity,
)
from gossip_price_operator.resources.metadata import is_unclaimed
from gossip_price_operator.resources.node import KEYS_PATH


@dataclass(frozen=True)
class Identities:
    """The network's node and bootstrap identities, by node number and by ordinal.

    `waits` describes missing or invalid identities. `lost` lists nodes whose Secret is missing,
    holds different keys or has left the spec with them. Only their public identity is known, and
    their Deployments must not be changed.
    """

    nodes: Mapping[int, Identity]
    bootstraps: Mapping[int, Identity]
    network_id: bytes
    lost: frozenset[int]
    waits: tuple[Wait, ...]


async def ensure_identities(
    kube: Kube,
    writer: Writer,
    gathered: Gathered,
    inputs: Inputs,
    file: NetworkFile | None,
    *,
    may_create: bool,
) -> Identities:
    """Read all identities and, if `may_create`, generate those that never existed.

    Raises KubeError.
    """
    spec = inputs.spec
    network = inputs.name
    deployed = _find_deployed_identities(gathered)
    # A node that is being removed keeps its keys, even if its entry was removed in the same edit.
    leaving = {
        number: known
        for number, known in deployed.items()
        if number >= spec.nodes.count
        and known is not None
        and known.secret_name != get_node_secret(inputs.network, number)
    }
    numbers = sorted({*range(spec.nodes.count), *deployed} - leaving.keys())
    wanted = {number: get_node_secret(inputs.network, number) for number in numbers}
    secret_names = list(dict.fromkeys([*list_key_secrets(inputs.network), *wanted.values()]))
    await gather_named(kube, gathered, ((k.SECRET, name) for name in secret_names))
    network_id = _find_network_id(gathered, secret_names, file) or secrets.token_bytes(32)
    id_text = "0x" + network_id.hex()

    waits: list[Wait] = []
    nodes = _read_all(
        gathered, wanted, waits, lambda live, n: read_node_identity(live, spec.keys.get(n))
    )
    _drop_duplicates(nodes, deployed, waits)
    lost = _find_lost(gathered, inputs, file, nodes | leaving, wanted)
    for number, name in wanted.items():
        is_given = spec.keys.get(number) is not None
        if (live := gathered.get(k.SECRET, name)) is not None:
            if number in lost and number in nodes:
                mounted = (deployed.get(number) or lost[number]).secret_name
                waits.append(
                    _make_wrong_keys_wait(number, nodes[number], lost[number])
                    if is_given or mounted == name
                    else _make_lost_entry_wait(number, mounted, name)
                )
            elif may_create and is_given and number in nodes and is_owned(live, inputs.uid):
                # The Secret was generated, and is now the user's. This removes its owner.
                await writer.apply(make_secret_metadata(inputs, nodes[number], number))
            elif may_create and is_given and number in nodes:
                # Backups by label must find a rotated key. A refused write stalls nothing.
                labelled = make_secret_metadata(inputs, nodes[number], number, is_generated=False)
                if is_unclaimed(live, labelled):
                    await writer.fork().apply(labelled)
        elif number in lost:
            waits.append(_make_lost_keys_wait(gathered, inputs, number, name))
        elif is_given:
            waits.append(
                _make_missing_secret_wait(
                    name, f"spec.keys.existing references it for node {number}"
                )
            )
        elif may_create:
            manifest = make_node_identity(
                inputs,
                number,
                signing=generate_secret(),
                identity=generate_secret(),
                network_id=id_text,
            )
            if (made := await writer.create_unowned(manifest, f"node {number} is new")) is not None:
                nodes[number] = read_identity(made)

    bootstraps = await _ensure_bootstraps(
        writer, gathered, inputs, file, waits, network_id=id_text if may_create else None
    )
    lost |= leaving
    nodes = {
        number: _follow(gathered, names.node(network, number), one, deployed.get(number), file)
        for number, one in (nodes | lost).items()
    }
    waits += find_signer_waits(inputs, gathered.pods)
    return Identities(nodes, bootstraps, network_id, frozenset(lost), tuple(waits))


async def _ensure_bootstraps(
    writer: Writer,
    gathered: Gathered,
    inputs: Inputs,
    file: NetworkFile | None,
    waits: list[Wait],
    *,
    network_id: str | None,
) -> dict[int, Identity]:
    """Read the bootstraps' identities and, if `network_id` is given, generate new ones."""
    ordinals = {
        ordinal: names.bootstrap_identity(inputs.name, ordinal)
        for ordinal in range(inputs.spec.bootstrap.replicas)
    }
    bootstraps = _read_all(
        gathered, ordinals, waits, lambda live, _: read_identity(live, signs=False)
    )
    for ordinal, name in ordinals.items():
        if gathered.get(k.SECRET, name) is not None:
            continue
        if (peer_id := _find_known_bootstrap(file, name)) is not None:
            bootstraps[ordinal] = Identity(name, peer_id)
            waits.append(_make_lost_bootstrap_wait(name))
        elif network_id is not None:
            manifest = make_bootstrap_identity(
                inputs, ordinal, identity=generate_secret(), network_id=network_id
            )
            if (
                made := await writer.create_unowned(manifest, "the bootstrap node is new")
            ) is not None:
                bootstraps[ordinal] = read_identity(made, signs=False)
    return bootstraps


def _follow(
    gathered: Gathered,
    name: str,
    identity: Identity,
    known: Identity | None,
    file: NetworkFile | None,
) -> Identity:
    """Add the journal's name and the earlier keys of a node whose Deployment has `known`."""
    recent = () if file is None else file.epochs[-RECENT_EPOCHS:]
    identity = follow_key(identity, list_addresses(recent), *_get_records(gathered, name))
    if known is None or known.member == identity.member:
        return identity
    return replace(identity, replaces=known.member)


def _get_records(gathered: Gathered, name: str) -> list[Manifest | None]:
    return [gathered.get(kind, name) for kind in (k.DEPLOYMENT, k.VOLUME_CLAIM)]


def _find_deployed_identities(gathered: Gathered) -> dict[int, Identity | None]:
    """Return the public identity recorded on each node's Deployment, or None if it has none."""
    return {
        number: read_identity_annotations(live)
        for live in gathered.find(k.DEPLOYMENT)
        if (number := get_number(live)) is not None
    }


def _find_network_id(
    gathered: Gathered, secret_names: Iterable[str], file: NetworkFile | None
) -> bytes | None:
    """Return the existing network ID from the first epoch, or else from an identity Secret."""
    if file is not None:
        return bytes.fromhex(file.epochs[0].network_id[2:])
    for name in secret_names:
        live = gathered.get(k.SECRET, name) or {}
        annotations = live.get("metadata", {}).get("annotations") or {}
        try:
            found = bytes.fromhex(annotations.get(names.NETWORK_ID, "").removeprefix("0x"))
        except ValueError:
            continue
        if len(found) == 32:
            return found
    return None


def _read_all(
    gathered: Gathered,
    wanted: Mapping[int, str],
    waits: list[Wait],
    read: Callable[[Manifest, int], Identity],
) -> dict[int, Identity]:
    found = {}
    for number, name in wanted.items():
        live = gathered.get(k.SECRET, name)
        if live is None:
            continue
        try:
            found[number] = read(live, number)
        except IdentityError as error:
            waits.append(Wait("IdentityUnreadable", str(error), is_stalled=True))
    return found


def _drop_duplicates(
    nodes: dict[int, Identity], deployed: Mapping[int, Identity | None], waits: list[Wait]
) -> None:
    """Remove and report nodes that share a key with another node.

    The node already deployed with the key keeps it, until it is deployed with another; otherwise
    the lowest number does. Two nodes with one key would sign conflicting messages.
    """
    holders = {
        key: number
        for number, known in sorted(deployed.items(), reverse=True)
        if known is not None
        for key in (known.address, known.peer_id)
    }
    for number in sorted(nodes, key=lambda number: (nodes[number] != deployed.get(number), number)):
        identity = nodes[number]
        found = {holders.get(key, number) for key in (identity.address, identity.peer_id)}
        holder = min(found - {number}, default=None)
        if holder is None:
            holders |= {identity.address: number, identity.peer_id: number}
            continue
        del nodes[number]
        detail = (
            f"Secret {identity.secret_name} would give node {number} a key that node {holder}"
            f" already uses; remedy: set a different Secret for node {number} in spec.keys.existing"
        )
        waits.append(Wait("IdentityTwice", detail, is_stalled=True))


def _find_lost(
    gathered: Gathered,
    inputs: Inputs,
    file: NetworkFile | None,
    nodes: Mapping[int, Identity],
    wanted: Mapping[int, str],
) -> dict[int, Identity]:
    """Return the last known public identity of each node whose keys are lost.

    Keys are lost if a Deployment records an identity whose Secret is unusable, or if that Secret
    now holds a non-member's keys in place of a member's. So are they if a member's identity key is
    paired with another address, because no transitional epoch could list both, and if a rotated
    member's entry is removed, which would bring back the key that it replaced.

    A node without a Deployment is matched to a member of the newest epoch that no Secret accounts
    for. That match is skipped for a supplied document, whose members may run elsewhere.
    """
    deployed = _find_deployed_identities(gathered)
    members = set() if file is None else {member.address for member in file.epochs[-1].members}
    lost = {}
    for number, known in deployed.items():
        found = nodes.get(number)
        if known is None or found == known:
            continue
        is_replaced = (
            found is not None
            and (found.secret_name == known.secret_name or inputs.spec.keys.get(number) is None)
            and known.address in members
            and found.address not in members
        )
        if found is None or is_replaced:
            lost[number] = replace(known, secret_name=wanted[number])
    by_peer = {} if file is None else {one.peer_id: one for one in file.epochs[-1].members}
    for number in (nodes.keys() & wanted.keys()) - lost.keys():
        if (member := by_peer.get(nodes[number].peer_id)) and nodes[number].address not in members:
            lost[number] = replace(nodes[number], address=member.address)
    if file is None or inputs.spec.document_ref is not None or inputs.has_supplied:
        return lost
    ours = {identity.address for identity in (*nodes.values(), *lost.values())}
    # A replaced key stays a member for a while, but is not lost.
    for number in nodes.keys() | deployed.keys():
        for live in _get_records(gathered, names.node(inputs.name, number)):
            ours.update(list_recorded_keys(live))
    others = [member for member in file.epochs[-1].members if member.address not in ours]
    missing = [number for number in wanted if number not in nodes and number not in lost]
    for number, member in zip(missing, others, strict=False):
        lost[number] = Identity(wanted[number], member.peer_id, member.address)
    return lost


def _find_known_bootstrap(file: NetworkFile | None, name: str) -> str | None:
    """Return the peer ID that the network file lists for the named bootstrap, if any."""
    for known in () if file is None else file.peers.bootstrap:
        if f"/dns/{name}." in known:
            return known.rpartition("/p2p/")[2]
    return None


def _make_wrong_keys_wait(number: int, found: Identity, known: Identity) -> Wait:
    detail = (
        f"node {number} is member {known.address}, but Secret {found.secret_name} and the spec give"
        f" it the address {found.address}; remedy: restore the original key or address; to rotate"
        " the key, reference another Secret with a new identity.key in spec.keys.existing"
    )
    return Wait("IdentityDiffers", detail, is_stalled=True)


def _make_lost_entry_wait(number: int, mounted: str, default: str) -> Wait:
    detail = (
        f"spec.keys.existing has no entry for node {number}, which keeps running with Secret"
        f" {mounted}, because Secret {default} has a key that is not a member; remedy: restore the"
        f" entry or, to rotate to that key, add an entry that names {default}"
    )
    return Wait("IdentityDiffers", detail, is_stalled=True)


def _make_lost_keys_wait(gathered: Gathered, inputs: Inputs, number: int, name: str) -> Wait:
    """Report a member's missing Secret, with a recovery command if its pod is still running."""
    namespace = inputs.namespace
    detail = f"Secret {name} with the keys of member node {number} does not exist"
    if _has_running_pod(gathered, number) and not _has_running_pod(gathered, number, name):
        detail = (
            f"Secret {name} does not exist, so node {number} keeps running with its previous"
            " Secret; remedy: create it, or correct the node's entry in spec.keys.existing"
        )
        return Wait("IdentityMissing", detail, is_stalled=True)
    if not _has_running_pod(gathered, number, name):
        detail += (
            "; remedy: restore it from a backup, or reference a Secret with new keys in"
            " spec.keys.existing"
        )
        return Wait("IdentityMissing", detail, is_stalled=True)
    if (entry := inputs.spec.keys.get(number)) is not None and entry.signer is not None:
        detail += '; remedy: follow "Recover keys" in docs/keys.md while its pod is running'
        return Wait("IdentityMissing", detail, is_stalled=True)
    read = f"kubectl exec -n {namespace} deploy/{names.node(inputs.name, number)} -c node -- cat"
    # `echo` is a shell builtin, so no process has a key in its arguments. A failed read creates
    # no Secret. There are no quotes or backslashes, which kubectl's JSON and YAML would escape.
    detail += (
        "; the keys can be recovered while its pod is running; remedy:"
        f" (s=$({read} {KEYS_PATH}/{SIGNING_KEY}) && i=$({read} {KEYS_PATH}/{IDENTITY_KEY})"
        f" && (echo {SIGNING_KEY}=$s; echo {IDENTITY_KEY}=$i)"
        f" | kubectl create secret generic -n {namespace} {name} --from-env-file=/dev/stdin)"
    )
    return Wait("IdentityMissing", detail, is_stalled=True)


def _make_lost_bootstrap_wait(name: str) -> Wait:
    detail = (
        f"Secret {name} does not exist, so its bootstrap node cannot restart, and new nodes need it"
        " to find peers; remedy: restore it from a backup, or replace the key as"
        ' described under "Rotate a bootstrap key" in docs/keys.md'
    )
    return Wait("IdentityMissing", detail, is_stalled=True)


def _has_running_pod(gathered: Gathered, number: int, secret_name: str | None = None) -> bool:
    return any(
        get_number(pod) == number
        and (pod.get("status") or {}).get("phase") == "Running"
        and not pod["metadata"].get("deletionTimestamp")
        and any(
            secret_name in (None, (volume.get("secret") or {}).get("secretName"))
            for volume in pod["spec"].get("volumes") or ()
        )
        for pod in gathered.pods
    )


def _make_missing_secret_wait(name: str, why: str) -> Wait:
    return Wait(
        "IdentityMissing",
        f"Secret {name} does not exist ({why}); remedy: create it, or restore it from a backup",
        is_stalled=True,
    )
