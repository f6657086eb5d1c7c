"""Read a network's volume claims, and decide which size to request for them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from gossip_price.parsing.quantities import parse_quantity
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.gather import Gathered
from gossip_price_operator.cluster.workloads import get_number
from gossip_price_operator.model.conditions import make_printable, shorten
from gossip_price_operator.model.values import Manifest, Volume
from gossip_price_operator.resources.pods import merge


def read_volume(live: Manifest | None) -> Volume | None:
    """Summarise a claim, or return None unless it is bound."""
    status = (live or {}).get("status") or {}
    capacity = (status.get("capacity") or {}).get("storage")
    if live is None or capacity is None:
        return None
    conditions = {
        one["type"]: str(one.get("message") or one["type"])
        for one in status.get("conditions") or ()
        if one.get("status") == "True"
    }
    state = (status.get("allocatedResourceStatuses") or {}).get("storage", "")
    error = conditions.get("ControllerResizeError") or conditions.get("NodeResizeError")
    if error is None and state.endswith(("Infeasible", "Failed")):
        error = state
    return Volume(
        name=live["metadata"]["name"],
        requested=parse_quantity(_get_request(live)),
        capacity=parse_quantity(capacity),
        awaits_mount="FileSystemResizePending" in conditions,
        resize_error=None if error is None else shorten(make_printable(error)),
    )


def read_journal_volumes(gathered: Gathered) -> dict[int, Volume]:
    """Return the bound journal claims by node number."""
    return {
        number: volume
        for live in gathered.find(k.VOLUME_CLAIM)
        if (number := get_number(live)) is not None and (volume := read_volume(live)) is not None
    }


def keep_larger_volume(rendered: Manifest, gathered: Gathered) -> Manifest:
    """Return a claim with its live size if that is enough, and any other manifest unchanged.

    The spec's size is a minimum: a volume cannot shrink, and a user or an autoscaler may have
    enlarged it. A request is lowered only to retry an expansion that has failed.
    """
    if k.get_kind(rendered) != k.VOLUME_CLAIM:
        return rendered
    live = gathered.get(k.VOLUME_CLAIM, rendered["metadata"]["name"])
    volume = read_volume(live)
    if live is None or volume is None:
        return rendered
    wanted = parse_quantity(_get_request(rendered))
    is_changed = wanted > volume.requested or volume.resize_error is not None
    if wanted == volume.requested or (wanted > volume.capacity and is_changed):
        return rendered
    request = {"spec": {"resources": {"requests": {"storage": _get_request(live)}}}}
    kept: Manifest = merge(rendered, request)
    return kept


def _get_request(claim: Mapping[str, Any]) -> str:
    return str(claim["spec"]["resources"]["requests"]["storage"])
