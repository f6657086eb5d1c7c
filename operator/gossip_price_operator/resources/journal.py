"""The journal file of a node's signing key, and the keys that the node had before.

A journal belongs to one key, and a node refuses another key's. A volume's first key uses the
default file. Each later key gets a file of its own, and an init container deletes the previous one,
whose space it needs. The new key takes over the waits, the last prices and the timers of frozen
sources. The Deployment records the current file and the earlier keys, and so does the volume, which
outlives it.
"""

from __future__ import annotations

from collections.abc import Set
from dataclasses import replace
from typing import Final

from gossip_price_operator.model import names
from gossip_price_operator.model.values import Identity, Manifest

JOURNAL_PATH: Final = "/var/lib/gossip-price"
_DEFAULT_FILE: Final = "journal.sqlite"
_ANNOTATION: Final = f"{names.GROUP}/journal"
_RETIRED: Final = f"{names.GROUP}/retired"


def follow_key(identity: Identity, members: Set[str], *records: Manifest | None) -> Identity:
    """Add a node's journal file and its earlier keys to its identity.

    `records` are the node's live Deployment and volume claim. The first with an address decides.
    When the key changes, only the earlier keys among `members` are kept, which bounds the list.
    """
    address = identity.member.address
    own = f"journal-{address.lower()}.sqlite"
    for live in filter(None, records):
        if not (keys := list_recorded_keys(live)):
            continue
        if keys[0] != address:
            retired = tuple(key for key in keys if key in members and key != address)
            return replace(identity, journal=own, retired=retired)
        is_first = _ANNOTATION not in live["metadata"]["annotations"]
        return replace(identity, journal=None if is_first else own, retired=keys[1:])
    return identity


def list_recorded_keys(live: Manifest | None) -> tuple[str, ...]:
    """Return the current address on a node's Deployment or claim, followed by the earlier ones."""
    annotations = (live or {}).get("metadata", {}).get("annotations") or {}
    if names.ADDRESS not in annotations:
        return ()
    return (annotations[names.ADDRESS], *annotations.get(_RETIRED, "").split())


def make_journal_annotations(identity: Identity) -> dict[str, str]:
    """Return the annotations that `follow_key` reads."""
    optional = {_ANNOTATION: identity.journal, _RETIRED: " ".join(identity.retired)}
    return {names.ADDRESS: str(identity.address)} | {
        name: value for name, value in optional.items() if value
    }


def get_journal_file(identity: Identity) -> str:
    """Return the path of a node's journal in its container."""
    return f"{JOURNAL_PATH}/{identity.journal or _DEFAULT_FILE}"


def make_journal_cleanup(identity: Identity, node: Manifest) -> Manifest:
    """Return the pod fields that delete other keys' journals before the container `node` starts."""
    if identity.journal is None:
        return {}
    # The patterns include the write-ahead log, the lock and the reserved space.
    others = ["-name", "journal*.sqlite*", "!", "-name", f"{identity.journal}*"]
    actions = []
    for suffix in (".waits", ".unchanged"):
        target = f"{get_journal_file(identity)}{suffix}"
        actions += ["-name", f"*{suffix}", "-exec", "mv", "{}", target, ";", "-o"]
    actions = ["(", *actions, "-delete", ")"]
    shared = ("image", "imagePullPolicy", "resources", "securityContext")
    container = {
        "name": "delete-old-journal",
        "command": ["find", JOURNAL_PATH, "-maxdepth", "1", "-type", "f", *others, *actions],
        "volumeMounts": [{"name": "journal", "mountPath": JOURNAL_PATH}],
        **{field: node[field] for field in shared},
    }
    return {"initContainers": [container]}
