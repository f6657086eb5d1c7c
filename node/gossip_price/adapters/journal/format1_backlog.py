"""Store the format 1 reports that were still pending in the journal when a node was upgraded."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from typing import Final

from gossip_price.adapters.journal.store import SqliteJournal
from gossip_price.adapters.postgres.connection import open_connection
from gossip_price.adapters.postgres.errors import WRITE_ERRORS, describe
from gossip_price.legacy.documents import Format1Document
from gossip_price.legacy.journal import mark_stored, read_pending
from gossip_price.legacy.rows import insert_epochs, insert_reports
from gossip_price.ports import JournalError, StoreUnavailableError

log = logging.getLogger(__name__)

_RETRY_MAX_S: Final = 300


async def store_format1_backlog(
    journal: SqliteJournal,
    documents: Sequence[Format1Document],
    url: Callable[[], str],
    writer: bytes,
    on_result: Callable[[str], None] = lambda _event: None,
) -> None:
    """Insert the pending reports, retrying with exponential backoff until all are stored.

    After each attempt, `on_result` receives the log event of its problem, or "".
    """
    delay_s = 1
    logged = ""
    while True:
        try:
            unreadable = await _store(journal, documents, url, writer)
        except (*WRITE_ERRORS, StoreUnavailableError, JournalError) as error:
            if describe(error) != logged:
                logged = describe(error)
                detail = "the reports stay in the journal until the upgraded database accepts them"
                log.warning("format1_reports_pending", extra={"reason": logged, "detail": detail})
            on_result("format1_reports_pending")
        else:
            on_result("format1_reports_unreadable" if unreadable else "")
            return
        await asyncio.sleep(delay_s)
        delay_s = min(2 * delay_s, _RETRY_MAX_S)


async def _store(
    journal: SqliteJournal,
    documents: Sequence[Format1Document],
    url: Callable[[], str],
    writer: bytes,
) -> int:
    """Store the pending reports, and return the number that cannot be read."""
    with journal.transaction(synced=False) as file:
        batch = read_pending(file, documents, after=b"")
    if not batch:
        return 0
    stored = unreadable = 0
    database = await open_connection(url())
    try:
        await insert_epochs(database, documents)
        while batch:
            reports = [report for report in batch.values() if report is not None]
            await insert_reports(database, reports, writer)
            stored += len(reports)
            unreadable += len(batch) - len(reports)
            with journal.transaction(synced=False) as file:
                mark_stored(file, reports)
                batch = read_pending(file, documents, after=max(batch))
    finally:
        database.terminate()
    log.info("format1_reports_stored", extra={"count": stored})
    if unreadable:
        detail = (
            "the reports are damaged or their epoch is missing from the network file;"
            " they stay in the journal"
        )
        log.warning("format1_reports_unreadable", extra={"count": unreadable, "detail": detail})
    return unreadable
