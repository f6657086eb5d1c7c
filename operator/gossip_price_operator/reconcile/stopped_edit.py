"""Read and write the record of a stopped edit, an annotation on the ConfigMaps with the epochs.

It is patched, because an apply could not remove an annotation with which an object was restored.
"""

from __future__ import annotations

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.drift import is_ours
from gossip_price_operator.model import names
from gossip_price_operator.model.stopped_edit import StoppedEdit
from gossip_price_operator.model.values import Manifest
from gossip_price_operator.reconcile.context import Context


def read_stopped_edit(ctx: Context) -> StoppedEdit | None:
    """Return the record in the epoch record, or else in the copy that nodes mount."""
    texts = filter(None, map(_get_text, _list_config_maps(ctx)))
    return next(filter(None, map(StoppedEdit.parse, texts)), None)


async def write_stopped_edit(ctx: Context, record: StoppedEdit | None) -> None:
    """Store the record in both ConfigMaps, or remove it. Raises KubeError."""
    text = None if record is None else record.format()
    why = "no rollout is stopped" if record is None else "a rollout has stopped"
    for live in _list_config_maps(ctx):
        if is_ours(live) and _get_text(live) != text:
            changes = {"annotations": {names.STOPPED_EDIT: text}}
            await ctx.writer.patch_metadata(live, changes, why)


def _list_config_maps(ctx: Context) -> list[Manifest]:
    files = (names.epochs_record(ctx.inputs.name), names.network_file(ctx.inputs.name))
    return [live for name in files if (live := ctx.gathered.get(k.CONFIG_MAP, name))]


def _get_text(live: Manifest) -> str | None:
    annotations: dict[str, str] = live["metadata"].get("annotations") or {}
    return annotations.get(names.STOPPED_EDIT)
