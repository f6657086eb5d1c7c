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
from gossip_price_operator.cluster.workloads import is_owned
from gossip_price_operator.model import names
from gossip_price_operator.model.rotation import RECENT_EPOCHS, list_addresses
from gossip_price_operator.model.values import Identity, Inputs, Manifest, Wait
from gossip_price_operator.reconcile.identity_waits import (
    make_lost_bootstrap_wait,
    make_lost_keys_wait,
    make_missing_secret_wait,
    make_other_keys_wait,
)
from gossip_price_operator.reconcile.lost_keys import (
    find_deployed_identities,
    find_lost,
    get_records,
)
from gossip_price_operator.reconcile.signer_status import find_signer_waits
from gossip_price_operator.resources.journal import follow_key
from gossip_price_operator.resources.keys import (
    IdentityError,
    get_node_secret,
    list_key_secrets,
    make_bootstrap_identity,
    make_node_identity,
    make_secret_metadata,
    read_identity,
    read_node_identity,
)
from gossip_price_operator.resources.metadata import is_unclaimed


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
    keys = inputs.spec.keys
    deployed = find_deployed_identities(gathered)
    leaving = _find_leaving(inputs, deployed)
    numbers = sorted({*range(inputs.spec.nodes.count), *deployed} - leaving.keys())
    wanted = {number: get_node_secret(inputs.network, number) for number in numbers}
    secret_names = list(dict.fromkeys([*list_key_secrets(inputs.network), *wanted.values()]))
    mounted = [known.secret_name for known in deployed.values() if known is not None]
    await gather_named(kube, gathered, ((k.SECRET, name) for name in secret_names + mounted))
    network_id = _find_network_id(gathered, secret_names, file) or secrets.token_bytes(32)
    id_text = "0x" + network_id.hex()

    waits: list[Wait] = []
    nodes = _read_all(
        gathered, wanted, waits, lambda live, number: read_node_identity(live, keys.get(number))
    )
    _drop_duplicates(nodes, deployed, waits)
    lost = find_lost(gathered, inputs, file, nodes | leaving, wanted)
    for number, name in wanted.items():
        live = gathered.get(k.SECRET, name)
        is_given = keys.get(number) is not None
        if live is None and number in lost:
            waits.append(make_lost_keys_wait(gathered, inputs, number, name))
        elif live is None and is_given:
            waits.append(make_missing_secret_wait(name, number))
        elif live is None:
            if may_create and (made := await _generate(writer, inputs, number, id_text)):
                nodes[number] = made
        elif number not in nodes:
            continue  # Its Secret is unreadable or a duplicate, which has been reported.
        elif number in lost:
            running = deployed.get(number) or lost[number]
            waits.append(make_other_keys_wait(inputs, number, nodes[number], lost[number], running))
        elif may_create and is_given:
            await _label_given_secret(writer, inputs, live, nodes[number], number)

    bootstraps = await _ensure_bootstraps(
        writer, gathered, inputs, file, waits, network_id=id_text if may_create else None
    )
    lost |= leaving
    nodes = {
        number: _follow(gathered, names.node(inputs.name, number), one, deployed.get(number), file)
        for number, one in (nodes | lost).items()
    }
    waits += find_signer_waits(inputs, gathered.pods)
    return Identities(nodes, bootstraps, network_id, frozenset(lost), tuple(waits))


def _find_leaving(inputs: Inputs, deployed: Mapping[int, Identity | None]) -> dict[int, Identity]:
    """Return the nodes that were removed together with their entries. They keep their keys."""
    leaving = {}
    for number, known in deployed.items():
        if known is None or number < inputs.spec.nodes.count:
            continue
        if known.secret_name != get_node_secret(inputs.network, number):
            leaving[number] = known
    return leaving


async def _generate(
    writer: Writer, inputs: Inputs, number: int, network_id: str
) -> Identity | None:
    """Create a new node's Secret, and return its identity unless the write was refused."""
    manifest = make_node_identity(
        inputs,
        number,
        signing=generate_secret(),
        identity=generate_secret(),
        network_id=network_id,
    )
    made = await writer.create_unowned(manifest, f"node {number} is new")
    return None if made is None else read_identity(made)


async def _label_given_secret(
    writer: Writer, inputs: Inputs, live: Manifest, identity: Identity, number: int
) -> None:
    """Update the metadata of a Secret that `spec.keys.existing` references."""
    if is_owned(live, inputs.uid):
        # The Secret was generated, and is now the user's. This removes its owner.
        await writer.apply(make_secret_metadata(inputs, identity, number))
        return
    # Backups by label must find a rotated key. A refused write stalls nothing.
    labelled = make_secret_metadata(inputs, identity, number, is_generated=False)
    if is_unclaimed(live, labelled):
        await writer.fork().apply(labelled)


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
            waits.append(make_lost_bootstrap_wait(name))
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
    identity = follow_key(identity, list_addresses(recent), *get_records(gathered, name))
    if known is None or known.member == identity.member:
        return identity
    has_secret = gathered.get(k.SECRET, known.secret_name) is not None
    return replace(identity, replaces=known.member, has_replaced_secret=has_secret)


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


def _find_known_bootstrap(file: NetworkFile | None, name: str) -> str | None:
    """Return the peer ID that the network file lists for the named bootstrap, if any."""
    for known in () if file is None else file.peers.bootstrap:
        if f"/dns/{name}." in known:
            return known.rpartition("/p2p/")[2]
    return None
