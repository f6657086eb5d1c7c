"""Compute the StorageSufficient condition, which is advice and never affects readiness."""

from __future__ import annotations

from typing import Final

from gossip_price.network.document import NetworkFile
from gossip_price.parsing.quantities import MIB, format_quantity, parse_quantity
from gossip_price.spec.parts import NetworkSpec, NodesPart
from gossip_price.spec.pods import Storage
from gossip_price.spec.postgres import Managed
from gossip_price.spec.postgres_parameters import read_shared_buffers
from gossip_price.spec.sizing import JOURNAL_DAYS, Shape
from gossip_price.spec.space_warnings import WARNING_DAYS, find_volume_warnings
from gossip_price_operator.model.conditions import (
    Cause,
    Condition,
    Truth,
    format_nodes,
    make_condition_factory,
)
from gossip_price_operator.model.values import Observed, Volume
from gossip_price_operator.resources.postgres import find_memory_limit
from gossip_price_operator.status.postgres import describe_full_database, is_database_full

STORAGE_SUFFICIENT: Final = "StorageSufficient"


def check_storage(
    spec: NetworkSpec, file: NetworkFile | None, observed: Observed | None = None
) -> Condition:
    """Report volumes that are full or being resized, or too small for what the network will write.

    A managed database with too little memory for its buffers is reported too.

    With `documentRef`, the newest epoch of `file` defines the network instead of the spec.
    """
    observed = observed or Observed()
    if current := _check_volumes(spec, observed):
        return current
    spec, larger = _use_actual_sizes(spec, observed)
    if spec.document_ref is None:
        shape = Shape(len(spec.pairs), spec.nodes.count, spec.price.interval)
    elif file is not None:
        shape = Shape.of(file.epochs[-1])
    else:
        message = "the network file has not been read yet"
        return Condition(STORAGE_SUFFICIENT, Truth.UNKNOWN, "Creating", message)
    volumes = find_volume_warnings(spec, shape)
    memory = _check_memory(spec.postgres.managed)
    if volumes or memory:
        reason = "VolumeTooSmall" if volumes else "MemoryTooSmall"
        return Condition(STORAGE_SUFFICIENT, Truth.FALSE, reason, "; ".join(volumes + memory))
    database = (
        "the size of the external database is not checked"
        if spec.postgres.managed is None
        else f"the database volume holds at least {WARNING_DAYS} days"
    )
    message = f"the journal volumes hold {JOURNAL_DAYS} days, and {database}{larger}"
    return Condition(STORAGE_SUFFICIENT, Truth.TRUE, "Sufficient", message)


def _check_memory(managed: Managed | None) -> list[str]:
    """Warn if the buffers take more than half of the memory, as /dev/shm may take the rest."""
    if managed is None:
        return []
    buffers = read_shared_buffers(managed.parameters)
    limit = find_memory_limit(managed)
    if not limit or 2 * buffers <= limit:
        return []
    return [
        f"shared_buffers takes {buffers / limit:.0%} of the database's memory limit, so Postgres"
        " may be killed as its buffers fill; remedy: set shared_buffers to"
        f" {max(1, limit // 4 // MIB)}MB in spec.postgres.managed.parameters, or"
        f" spec.postgres.managed.resources.limits.memory to {format_quantity(4 * buffers)}"
    ]


def _list_journals(spec: NetworkSpec, observed: Observed) -> list[Volume]:
    """Return the journal volumes in use. Those of removed nodes are kept, but never resized."""
    return [one for n, one in sorted(observed.journal_volumes.items()) if n < spec.nodes.count]


def _check_volumes(spec: NetworkSpec, observed: Observed) -> Condition | None:
    """Return the condition for a volume that is being resized or is full, if there is one."""
    condition = make_condition_factory(STORAGE_SUFFICIENT)
    database = observed.database_volume if spec.postgres.managed else None
    volumes = [*([database] if database else []), *_list_journals(spec, observed)]
    growing = [volume for volume in volumes if volume.capacity < volume.requested]
    if failed := next((volume for volume in growing if volume.resize_error), None):
        return condition(
            Truth.FALSE,
            "ResizeFailed",
            f"volume {failed.name} cannot grow to {format_quantity(failed.requested)}"
            f" ({failed.resize_error}); remedy: fix the cause, or set a smaller size above"
            f" {format_quantity(failed.capacity)}",
        )
    if growing:
        volume = next((one for one in growing if one.awaits_mount), growing[0])
        more = f" (and {len(growing) - 1} more)" if len(growing) > 1 else ""
        remedy = (
            "its file system has not grown yet; if this lasts, delete the pod that mounts it"
            if volume.awaits_mount
            else f"if this lasts, run kubectl describe pvc {volume.name}"
        )
        size = format_quantity(volume.requested)
        message = f"volume {volume.name}{more} is growing to {size}; {remedy}"
        return condition(Truth.UNKNOWN, "Resizing", message)
    if is_database_full(observed):
        return condition(Truth.FALSE, "VolumeFull", describe_full_database(spec, observed))
    if unwritable := [n for n in range(spec.nodes.count) if _is_journal_unwritable(observed, n)]:
        return condition(
            Truth.FALSE,
            "JournalUnwritable",
            f"{format_nodes(unwritable)}: cannot write to the journal, and therefore cannot sign;"
            " remedy: if the volume is full, raise spec.nodes.storage.size; otherwise, or if the"
            " StorageClass does not allow expansion, delete the node's PVC and then its pod",
        )
    return None


def _is_journal_unwritable(observed: Observed, number: int) -> bool:
    if (health := observed.health.get(number)) is not None:
        return "journal" in health.problems
    workload = observed.nodes.get(number)
    return workload is not None and Cause.JOURNAL_FULL in workload.cause


def _use_actual_sizes(spec: NetworkSpec, observed: Observed) -> tuple[NetworkSpec, str]:
    """Return the spec with the sizes of volumes that exceed it, and a remark about them."""
    larger: list[Volume] = []

    def enlarge[P: (Managed, NodesPart)](part: P, volumes: list[Volume]) -> P:
        wanted = parse_quantity(part.storage.size)
        larger.extend(volume for volume in volumes if volume.requested > wanted)
        actual = min((volume.capacity for volume in volumes), default=0)
        if actual <= wanted:
            return part
        return part.model_copy(update={"storage": Storage(size=format_quantity(actual))})

    postgres = spec.postgres
    if postgres.managed is not None and observed.database_volume is not None:
        managed = enlarge(postgres.managed, [observed.database_volume])
        postgres = postgres.model_copy(update={"managed": managed})
    nodes = enlarge(spec.nodes, _list_journals(spec, observed))
    remark = "".join(
        f"; volume {volume.name} keeps its {format_quantity(volume.requested)}, which exceeds the"
        " spec, because volumes cannot shrink"
        for volume in larger[:1]
    )
    return spec.model_copy(update={"postgres": postgres, "nodes": nodes}), remark
