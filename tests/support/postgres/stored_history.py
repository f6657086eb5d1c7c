"""Helpers that fill a real database with signed history and run its maintenance job."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence

from gossip_price.adapters.postgres.maintenance import Maintenance, Outcome, Policy
from gossip_price.adapters.postgres.store import PostgresStore
from gossip_price.network.document import Document
from gossip_price.proofs.types import StoredRow
from gossip_price.readmodel.storage import StorageStatus


async def store_rows(
    url: str, documents: Sequence[Document], rows: Iterable[StoredRow]
) -> tuple[bytes, ...]:
    """Insert rows as a node does, and return the ids that were inserted."""
    store = PostgresStore(lambda: url, jitter=lambda: 0.5)
    store.set_epochs(documents)
    is_up = asyncio.Event()
    await store.start(lambda store_id: is_up.set(), lambda reason: None)
    try:
        async with asyncio.timeout(20):
            await is_up.wait()
        return await store.insert(list(rows))
    finally:
        await store.aclose()


async def maintain(
    url: str, now_s: float, compact_after_s: int | None = None, retention_s: int | None = None
) -> StorageStatus:
    """Run a complete maintenance pass as if the time were `now_s`, which must be in the past.

    The clock is trusted, because most tests' prices have long gaps. The pass skips the sweep over
    derived data, and its other checks must find nothing to repair.
    """
    policy = Policy(compact_after_s, retention_s)
    job = Maintenance(
        lambda: url, policy, rest=0, trusts_clock=True, check_s=0, wall_s=lambda: now_s
    )
    assert await job.run_pass() is Outcome.DONE
    assert job.status.repairs == {}
    return job.status
