"""Keep `spec.inheritedMetadata` current on the objects that server-side apply cannot update.

An apply removes only the entries that it added, not those with which an object was created or
restored. Some objects, such as the keys and journal of a removed node, are not applied at all.
Secrets, ConfigMaps and volume claims therefore record their inherited keys in an annotation.
"""

from __future__ import annotations

from typing import Final

from gossip_price.spec.metadata import InheritedMetadata
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.workloads import get_labels, get_number
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Inputs, Manifest
from gossip_price_operator.reconcile.context import Context

#: Annotations with the comma-separated keys that an object has inherited.
_RECORDS: Final = {part: f"{names.GROUP}/inherited-{part}" for part in ("labels", "annotations")}


async def ensure_inherited(ctx: Context) -> None:
    """Add and remove inherited entries on the generated Secrets, ConfigMaps and volume claims."""
    # A different write to an object that is failing would reset its backoff.
    if ctx.writer.waits or not ctx.may_write:
        return
    wanted = ctx.inputs.spec.inherited_metadata or InheritedMetadata()
    for kind in (k.SECRET, k.CONFIG_MAP, k.VOLUME_CLAIM):
        for live in ctx.gathered.find(kind):
            if _is_generated(ctx.inputs, live) and (changes := _find_changes(wanted, live)):
                await ctx.writer.patch_metadata(live, changes, "spec.inheritedMetadata differs")


def _is_generated(inputs: Inputs, live: Manifest) -> bool:
    labels = get_labels(live)
    name = live["metadata"]["name"]
    number = get_number(live)
    # A user's key Secret has the operator's labels too, even after it has left the spec.
    is_given = live["kind"] == k.SECRET.kind and (
        any(one.secret_name == name for one in inputs.spec.keys.existing)
        or (number is not None and name != names.node(inputs.name, number))
    )
    is_ours = labels.get(names.MANAGED_BY) == names.FIELD_MANAGER
    return is_ours and labels.get(names.INSTANCE) == inputs.name and not is_given


def _find_changes(wanted: InheritedMetadata, live: Manifest) -> Manifest:
    """Return a merge patch for the object's metadata, in which None removes an entry."""
    has = {part: live["metadata"].get(part) or {} for part in _RECORDS}
    entries: Manifest = wanted.model_dump()
    records = {_RECORDS[part]: ",".join(sorted(entries[part])) or None for part in _RECORDS}
    entries["annotations"] |= records
    changes = {}
    for part, record in _RECORDS.items():
        before = dict.fromkeys(has["annotations"].get(record, "").split(","))
        after = (before | entries[part]).items()
        if differing := {key: value for key, value in after if has[part].get(key) != value}:
            changes[part] = differing
    return changes
