"""Write generated history to a node's journal."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import closing
from typing import Final

from generator import History

from gossip_price.adapters.journal.space import JournalUsage
from gossip_price.adapters.journal.store import SqliteJournal
from gossip_price.core.events import Record, StoredRecord, VoteRecord
from gossip_price.network.epochs import EpochChain
from gossip_price.network.keys import parse_address
from gossip_price.parsing.quantities import GIB
from gossip_price.proofs.types import ProvenRecord

#: Records per transaction. A node commits each round, which would take too long here.
_BATCH: Final = 96


def write_journal(
    history: History,
    number: int,
    reports: Iterable[ProvenRecord],
    *,
    is_stored: bool = True,
    max_bytes: int = GIB,
) -> JournalUsage:
    """Append a vote and a proven report for each round to the journal of node `number`."""
    node = history.network.nodes[number - 1]
    journal = SqliteJournal(
        node.journal,
        address=parse_address(node.member.address),
        chain=EpochChain((history.document,)),
        now_ms=history.document.start * 1000,
        max_bytes=max_bytes,
    )
    with closing(journal):
        batch: list[Record] = []
        for report in reports:
            batch += [VoteRecord(report.signed.report.round, report.id), report]
            if is_stored:
                batch.append(StoredRecord(report.id))
            if len(batch) >= _BATCH:
                journal.write(batch)
                batch.clear()
        journal.write(batch)
        return journal.get_usage()


def measure_journal(history: History, number: int) -> int:
    """Return the bytes of a node's journal and the files beside it."""
    journal = history.network.nodes[number - 1].journal
    return sum(path.stat().st_size for path in journal.parent.glob(f"{journal.name}*"))
