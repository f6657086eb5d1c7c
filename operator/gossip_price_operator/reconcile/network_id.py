"""Stop a PriceNetwork from silently becoming a different network.

A network is its chain of epochs. Without an epoch record, the reconciler founds a new network, so
that is allowed only if nothing shows that one existed: not `spec.networkId`, the status, the status
in an applied backup, retained keys or a retained database volume.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable
from contextlib import suppress
from typing import Final

from gossip_price.network.document import DocumentError, NetworkFile
from gossip_price.spec.parts import NetworkSpec, PriceNetwork
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.drift import APPLIED_HASH
from gossip_price_operator.cluster.gather import Gathered, gather_named
from gossip_price_operator.cluster.kube import Kube
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Blocker, Manifest
from gossip_price_operator.reconcile.journal_owners import list_journal_claims
from gossip_price_operator.resources.keys import CREATED_FOR, list_key_secrets
from gossip_price_operator.resources.network_file import read_network_file

_RESTORE: Final = "restore the network from a backup (docs/run/backup.md)"
_LAST_APPLIED: Final = "kubectl.kubernetes.io/last-applied-configuration"
_LISTED_MAX: Final = 4


def find_deleted_record(gathered: Gathered, files: Iterable[str], uid: str) -> Blocker | None:
    """Block while a deleted PriceNetwork's epochs await garbage collection.

    Its keys may be gone already, so adopting the epochs would stall the new network for good. A
    copy that another client restored is not covered: reading it puts its ID into the status.
    """
    for name in files:
        metadata = (gathered.get(k.CONFIG_MAP, name) or {}).get("metadata", {})
        owners = metadata.get("ownerReferences") or ()
        managers = {entry.get("manager") for entry in metadata.get("managedFields") or ()}
        if names.FIELD_MANAGER in managers and any(
            owner["kind"] == names.KIND and owner["uid"] != uid for owner in owners
        ):
            return Blocker(
                "DeletionPending",
                f"ConfigMap {name} belongs to a deleted PriceNetwork with deletionPolicy Delete;"
                " remedy: wait until Kubernetes has deleted it, and a new network starts",
            )
    return None


async def check_network_id(
    kube: Kube,
    gathered: Gathered,
    resource: Manifest,
    network: PriceNetwork,
    file: NetworkFile | None,
) -> Blocker | None:
    """Return a blocker if reconciling would change the network's identity. Raises KubeError.

    `file` is the epoch record, or None if there is none.
    """
    spec = network.spec
    name = network.metadata.name
    expected = spec.network_id or (resource.get("status") or {}).get("networkId")
    source = f"ConfigMap {names.epochs_record(name)}"
    if file is None and spec.document_ref is not None:
        # The supplied file has every epoch, so it can take the place of a lost record.
        source = f"ConfigMap {spec.document_ref.name}"
        live = await kube.get(k.CONFIG_MAP, gathered.namespace, spec.document_ref.name)
        with suppress(DocumentError):
            file = read_network_file(live or {}, spec.document_ref.key)
    if expected and file is None:
        return _make_missing_blocker(spec, source, expected)
    if expected and file is not None and file.epochs[0].network_id != expected:
        return _make_differs_blocker(spec, source, expected, file.epochs[0].network_id)
    if spec.document_ref is not None:
        return await _check_shared_keys(kube, gathered, network) if expected else None
    if file is None:
        uid = resource["metadata"]["uid"]
        return _check_applied(resource, source) or await _check_retained(
            kube, gathered, network, uid
        )
    return None


def _check_applied(resource: Manifest, source: str) -> Blocker | None:
    """Block a PriceNetwork that was applied from the `kubectl get` output of an earlier one.

    The API server drops the status of a new resource, but `kubectl apply` keeps it in an
    annotation. That is the only trace left when restored objects name their former owner and are
    garbage-collected.
    """
    try:
        found = json.loads(_get_annotations(resource)[_LAST_APPLIED])["status"]["networkId"]
    except (LookupError, TypeError, ValueError, RecursionError):
        return None
    if not re.fullmatch("0x[0-9a-f]{64}", str(found)):
        return None
    return Blocker(
        "RecordMissing",
        f"this PriceNetwork was applied from a backup of network {found}, but its epochs are not"
        f" in {source}, so nothing is created; remedy: pass the backup's files to gossip-price"
        " restore (docs/run/backup.md), or apply the manifest without its status to start a"
        " different network",
    )


def _make_missing_blocker(spec: NetworkSpec, source: str, expected: str) -> Blocker:
    reset = "remove spec.networkId"
    if spec.network_id is None:
        reset = "delete the PriceNetwork and create it again"
    return Blocker(
        "RecordMissing",
        f"{_describe_expected(spec, expected)}, but its epochs are not in {source}, so nothing is"
        f" created; remedy: {_RESTORE}, or {reset} to start a different network",
    )


def _make_differs_blocker(spec: NetworkSpec, source: str, expected: str, found: str) -> Blocker:
    return Blocker(
        "NetworkIdDiffers",
        f"{_describe_expected(spec, expected)}, but {source} has the epochs of network {found}, so"
        " nothing is changed; remedy: restore the expected network's epochs or, if the other"
        " network is the right one, set spec.networkId to its ID",
    )


def _describe_expected(spec: NetworkSpec, expected: str) -> str:
    subject = "this PriceNetwork last ran" if spec.network_id is None else "spec.networkId expects"
    return f"{subject} network {expected}"


async def _check_shared_keys(
    kube: Kube, gathered: Gathered, network: PriceNetwork
) -> Blocker | None:
    """Block the generation of keys for a known shared network that has no nodes yet.

    A supplied file does not say which members run here, so lost keys would look like new nodes.
    """
    if gathered.find(k.DEPLOYMENT) or network.spec.network_id is None:
        return None
    wanted = list_key_secrets(network)[: network.spec.nodes.count]
    await gather_named(kube, gathered, ((k.SECRET, name) for name in wanted))
    missing = [name for name in wanted if gathered.get(k.SECRET, name) is None]
    if not missing:
        return None
    return Blocker(
        "IdentityMissing",
        f"Secret {_format_names(missing)} does not exist, and spec.networkId forbids generating"
        f" the nodes' keys; remedy: {_RESTORE}, or reference a Secret for each node in"
        " spec.keys.existing",
    )


async def _check_retained(
    kube: Kube, gathered: Gathered, network: PriceNetwork, uid: str
) -> Blocker | None:
    """Block a new network that would take over the keys or the database of an earlier one.

    Objects that were created for this PriceNetwork are left over from an interrupted first
    reconciliation, which may continue.
    """
    name = network.metadata.name
    keys = [(k.SECRET, secret) for secret in list_key_secrets(network)]
    volume = (k.VOLUME_CLAIM, names.postgres(name))
    await gather_named(kube, gathered, [*keys, volume])
    marks = {key: _get_annotations(gathered.get(*key)) for key in (*keys, volume)}
    ours = [key for key in keys if marks[key].get(CREATED_FOR) == uid]
    earlier = [key for key in keys if names.NETWORK_ID in marks[key] and key not in ours]
    found = []
    resets = []
    if earlier:
        listed = _format_names([secret for _, secret in earlier])
        found.append(f"Secret {listed} has keys of network {marks[earlier[0]][names.NETWORK_ID]}")
        resets.append(f"remove the annotation {names.NETWORK_ID} from those Secrets or delete them")
    was_used = marks[volume].keys() & {APPLIED_HASH, names.POSTGRES_MAJOR}
    if was_used and not ours and network.spec.postgres.managed is not None:
        found.append(f"PersistentVolumeClaim {volume[1]} has the database of an earlier network")
        resets.append("delete that claim with its stored prices")
    if not found:
        return None
    if journals := list_journal_claims(gathered, name):
        # A node refuses the journal that its key kept for another network.
        listed = _format_names(sorted(live["metadata"]["name"] for live in journals))
        resets.append(f"delete PersistentVolumeClaim {listed} with the journals")
    return Blocker(
        "RecordMissing",
        f"{' and '.join(found)}, but its epochs are not in ConfigMap {names.epochs_record(name)},"
        f" so nothing is created; remedy: {_RESTORE}; to start a different network instead, give"
        f" the PriceNetwork another name and other keys, or {', and '.join(resets)}",
    )


def _get_annotations(live: Manifest | None) -> dict[str, str]:
    """Return the annotations of an object, unless it is missing or being deleted."""
    metadata = (live or {}).get("metadata", {})
    return {} if metadata.get("deletionTimestamp") else metadata.get("annotations") or {}


def _format_names(objects: list[str]) -> str:
    more = len(objects) - _LISTED_MAX
    return ", ".join(objects[:_LISTED_MAX]) + (f" (and {more} more)" if more > 0 else "")
