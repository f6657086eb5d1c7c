"""A network's objects as the operator writes them, and archives of those objects."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from gossip_price.backup.archive import DUMP, write_archive
from gossip_price.backup.kubectl import Object
from gossip_price.backup.objects import KINDS, Contents, clean
from support.kube.fake_api_server import FakeCluster

DUMP_BYTES = b"PGDMP" + bytes(range(256))


def list_objects(spec: dict[str, Any] | None = None) -> list[Object]:
    """Return the PriceNetwork `prices/eth`, followed by its Secrets and ConfigMaps."""
    cluster = FakeCluster(spec)
    asyncio.run(cluster.start())
    found = [one for one in cluster.server.objects.values() if one["kind"] in KINDS]
    return sorted(found, key=lambda one: KINDS.index(one["kind"]))


def select(objects: Sequence[Object]) -> Contents:
    """Return what a backup saves of the result of `list_objects`."""
    network, *others = (clean(one, "test") for one in objects)
    return Contents.select(network, others)


def save(path: Path, objects: Sequence[Object]) -> Path:
    """Write an archive with the objects and `DUMP_BYTES`."""
    with path.open("wb") as file, write_archive(file) as archive:
        archive.add(DUMP, lambda write: write(DUMP_BYTES))
        archive.finish(objects, "cluster-a", "store")
    return path
