"""The network document in two ConfigMaps: the one that nodes watch, and the record. Pure.

The record holds every epoch made so far and is mounted nowhere; the other is made from it. So an
edit or a deletion of what the nodes see is put back, and only the loss of both is a loss. With
`deletionPolicy: Retain` both stay with the identities: a new network of the same name goes on
with the network id that its stored prices bear.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final

from gossip_price.legacy.documents import parse_network_file
from gossip_price.network.document import NetworkFile
from gossip_price.network.spec_parts import DeletionPolicy
from gossip_price_operator import names
from gossip_price_operator.resources.metadata import make_metadata
from gossip_price_operator.values import Inputs, Manifest

FILE_KEY: Final = "network.json"
#: Whose pods mount it.
_READERS: Final = (names.NODE, names.BOOTSTRAP)
#: A kubelet needs a second or two, and the node two more; and each reminder is a look more.
_ASK_AGAIN_S: Final = 10


def make_network_files(inputs: Inputs, file: NetworkFile) -> list[Manifest]:
    """Return the record and the nodes' ConfigMap, in the order in which they are written."""
    text = file.encode().decode()
    annotations = {names.NETWORK_ID: file.epochs[0].network_id}
    is_supplied = inputs.has_supplied or inputs.spec.document_ref is not None
    if is_supplied and inputs.has_others(file):
        annotations[names.SUPPLIED] = "true"
    return [
        {
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": make_metadata(
                inputs,
                name,
                names.NETWORK,
                annotations=annotations,
                is_owned=inputs.spec.deletion_policy is DeletionPolicy.DELETE,
            ),
            "data": {FILE_KEY: text},
        }
        for name in (names.epochs_record(inputs.name), names.network_file(inputs.name))
    ]


def read_network_file(config_map: Mapping[str, Any], key: str = FILE_KEY) -> NetworkFile:
    """Return the network file in a ConfigMap. Raises DocumentError, which names the field."""
    return parse_network_file((config_map.get("data") or {}).get(key, ""))


def is_supplied(record: Mapping[str, Any] | None) -> bool:
    """Tell whether the epochs on record came from outside, by `documentRef`."""
    annotations = ((record or {}).get("metadata") or {}).get("annotations") or {}
    return names.SUPPLIED in annotations


def make_reminders(
    pods: Iterable[Manifest], late: Collection[int], now: int, *, is_changed: bool
) -> list[Manifest]:
    """Return pods' annotations that make kubelets bring them the network file at once.

    A kubelet looks again at what a pod mounts when the pod changes, else after a minute or two.
    An annotation of the pod itself restarts nothing. Where the file has just changed all that
    mount it are reminded; nodes that are `late` again, for their kubelet may have heard of the
    pod's change before the file's.
    """
    reminders = []
    for pod in pods:
        metadata = pod["metadata"]
        labels = metadata.get("labels") or {}
        if metadata.get("deletionTimestamp") or labels.get(names.COMPONENT) not in _READERS:
            continue
        asked = (metadata.get("annotations") or {}).get(names.FILE_ASKED, "")
        was_just_asked = asked.isdecimal() and now < int(asked) + _ASK_AGAIN_S
        is_late = labels.get(names.NODE_LABEL) in {str(number) for number in late}
        if is_changed or (is_late and not was_just_asked):
            # With its uid, so that a pod that has gone is not made anew.
            identity = {key: metadata[key] for key in ("name", "namespace", "uid")}
            note = {names.FILE_ASKED: str(now)}
            head = {"apiVersion": "v1", "kind": "Pod"}
            reminders.append({**head, "metadata": {**identity, "annotations": note}})
    return reminders
