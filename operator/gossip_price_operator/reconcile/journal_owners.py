"""Make the journals that server-side apply does not reach follow `spec.deletionPolicy`.

The claim of a node that was scaled down is no longer applied. An apply also cannot remove an owner
that another request added, such as this module's patch before the node came back.
"""

from __future__ import annotations

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.drift import is_ours
from gossip_price_operator.cluster.gather import Gathered
from gossip_price_operator.cluster.workloads import get_number, is_owned
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Inputs, Manifest
from gossip_price_operator.reconcile.context import Context
from gossip_price_operator.resources.metadata import RETAINED, make_owner_reference


async def ensure_journal_owners(ctx: Context) -> None:
    """Add the PriceNetwork to the owners of its journals' claims, or remove it from them."""
    # A different write to an object that is failing would reset its backoff.
    if ctx.writer.waits or not ctx.may_write:
        return
    for live in list_journal_claims(ctx.gathered, ctx.inputs.name):
        if is_owned(live, ctx.inputs.uid) != ctx.inputs.owns_data:
            changes = _make_changes(ctx.inputs, live)
            await ctx.writer.patch_metadata(live, changes, "spec.deletionPolicy differs")


def list_journal_claims(gathered: Gathered, network: str) -> list[Manifest]:
    """Return the claims of a network's current and former nodes, unless they are being deleted."""
    claims = []
    for live in gathered.find(k.VOLUME_CLAIM):
        metadata = live["metadata"]
        number = get_number(live)
        # A user's copy of a claim may have its labels.
        is_journal = number is not None and metadata["name"] == names.node(network, number)
        if is_journal and is_ours(live) and not metadata.get("deletionTimestamp"):
            claims.append(live)
    return claims


def _make_changes(inputs: Inputs, live: Manifest) -> Manifest:
    """Return a merge patch for the claim's metadata, which replaces the whole list of owners."""
    owners = live["metadata"].get("ownerReferences") or ()
    others = [owner for owner in owners if owner["uid"] != inputs.uid]
    if inputs.owns_data:
        return {
            "ownerReferences": [*others, make_owner_reference(inputs)],
            "annotations": dict.fromkeys(RETAINED),
        }
    return {"ownerReferences": others, "annotations": RETAINED}
