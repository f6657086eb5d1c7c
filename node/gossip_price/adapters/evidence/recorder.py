"""Collects each round's evidence from the engine, and writes it in a thread.

The engine's callbacks only keep references, so they neither delay a vote nor fail.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Collection, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from typing import Final

import msgspec

from gossip_price.adapters.evidence.file import EvidenceError, EvidenceFile
from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.network.epochs import EpochChain
from gossip_price.network.status_response import PROBLEM_CHARS_MAX, StatusEvidence
from gossip_price.ports import Clock
from gossip_price.pricing.combining import Combination
from gossip_price.pricing.trace import trace
from gossip_price.proofs.types import ProvenRecord, SourcePrice, pack_prices
from gossip_price.readmodel.evidence import ID_BYTES, Entry

log = logging.getLogger(__name__)

#: The delay before a write. By then, a round has normally been voted on and fits in one entry.
WRITE_DELAY_S: Final = 0.5
#: Rounds with a shorter interval share a write for `BATCH_S`, because most of a small write's cost
#: is fixed. For all others, that would save too little to risk their evidence in a crash.
UNBATCHED_INTERVAL_S: Final = 15
BATCH_S: Final = 29.0
#: A batch ends early with the quotes of this many pairs, or well before either limit below.
BATCH_PAIRS: Final = 128
#: Limits on what awaits a write. Catching up adds many rounds at once, but none with quotes.
PENDING_MAX: Final = 1_024
FETCHED_MAX: Final = 16
#: How long the status shows a failure after it last happened, and how often the log repeats it.
REPORTED_MS: Final = 3_600_000
_OF_REPORTS: Final = (DiagnosticKind.COSIGNED, DiagnosticKind.PROVEN)
_KINDS: Final = (DiagnosticKind.OBSERVED, DiagnosticKind.ROUND_LOST, *_OF_REPORTS)

_Fetched = tuple[Sequence[Combination], Collection[SourcePrice]]
"""A round's quotes, and its withheld prices."""
_Key = tuple[int, bytes]
"""A round and the hash of its epoch."""


class EvidenceRecorder:
    """Records the rounds of the epochs in which the address `me` is a member."""

    def __init__(
        self,
        file: EvidenceFile,
        me: bytes,
        *,
        get_chain: Callable[[], EpochChain],
        find_proven: Callable[[bytes], ProvenRecord | None],
        clock: Clock,
    ) -> None:
        self.file = file
        self._me = me
        self._get_chain = get_chain
        self._find_proven = find_proven
        self._clock = clock
        self._thread = ThreadPoolExecutor(1, "evidence")
        self._pending: dict[_Key, Entry] = {}
        self._fetched: dict[_Key, _Fetched] = {}
        self._fetched_pairs = 0
        self._changed = asyncio.Event()
        self._is_batch_full = asyncio.Event()
        self._problem: str | None = None
        self._shown_until_ms = self._quiet_until_ms = self._failures = 0

    def take_quotes(
        self,
        epoch: bytes,
        round_: int,
        *outcomes: Combination,
        withheld: Collection[SourcePrice] = (),
    ) -> None:
        """Record what the sources returned for a round, and which prices were withheld."""
        if self._get_entry(epoch, round_):
            self._fetched[round_, epoch] = outcomes, withheld
            self._fetched_pairs += sum(len(outcome.plan.pairs) for outcome in outcomes)
            if self._fetched_pairs >= BATCH_PAIRS or len(self._fetched) >= FETCHED_MAX // 2:
                self._is_batch_full.set()

    def observe(self, event: Diagnostic) -> None:
        """Record an observation, a vote or an outcome."""
        if event.kind not in _KINDS or not (document := self._get_chain().find(event.epoch)):
            return
        # Catching up must not fill the file with reports from before its first round. That round
        # is in the future if the clock was ahead.
        current = document.get_round(self._clock.now().wall_ms // 1000)
        is_early = event.round < min(self.file.oldest or current, current)
        if event.kind in _OF_REPORTS and is_early:
            return
        if not (entry := self._get_entry(event.epoch, event.round)):
            return
        index = document.index_by_address
        if event.kind is DiagnosticKind.OBSERVED:
            entry.observations.setdefault(index[event.member], pack_prices(event.prices))
        elif event.kind is DiagnosticKind.COSIGNED:
            entry.votes.append((index[event.member], event.id[:ID_BYTES]))
        elif event.kind is DiagnosticKind.ROUND_LOST:
            entry.lost = event.reason
        elif record := self._find_proven(event.id):
            entry.report = event.id[:ID_BYTES]
            entry.prices = record.signed.prices
            # The report may have observations that this node missed, or that a member sent twice.
            entry.used = [one.member for one in record.signed.observations]
            entry.observations |= {one.member: one.prices for one in record.signed.observations}

    def _get_entry(self, epoch: bytes, round_: int) -> Entry | None:
        document = self._get_chain().find(epoch)
        if not self.file.max_bytes or document is None or self._me not in document.index_by_address:
            return None
        if len(self._pending) >= PENDING_MAX or len(self._fetched) >= FETCHED_MAX:
            self._report("rounds arrive faster than they are written; check the journal's volume")
            return None
        self._changed.set()
        if len(self._pending) >= PENDING_MAX // 4:
            self._is_batch_full.set()
        entry = Entry(epoch, document.index_by_address[self._me])
        return self._pending.setdefault((round_, epoch), entry)

    async def run(self) -> None:
        """Apply the size limit, then write new evidence until cancelled."""
        loop = asyncio.get_running_loop()
        batch_end_s = loop.time()
        await self.flush()
        while True:
            await self._changed.wait()
            document = self._get_chain().get_current(self._clock.now().wall_ms // 1000)
            if document.interval < UNBATCHED_INTERVAL_S:
                with suppress(TimeoutError):
                    async with asyncio.timeout_at(batch_end_s):
                        await self._is_batch_full.wait()
            batch_end_s = loop.time() + BATCH_S
            await asyncio.sleep(WRITE_DELAY_S)
            await self.flush()

    async def flush(self) -> None:
        """Write what is pending, or report why it is lost. Cancelling does not stop the write."""
        written = self._thread.submit(self._write, self._pending, self._fetched)
        self._pending = {}
        self._fetched = {}
        self._fetched_pairs = 0
        self._changed.clear()
        self._is_batch_full.clear()
        await asyncio.shield(self._finish_write(written))

    async def _finish_write(self, written: Future[None]) -> None:
        try:
            await asyncio.wrap_future(written)
        except EvidenceError as error:
            self._report(str(error))
        except Exception as error:  # noqa: BLE001  # even a bug here must not stop the signing
            self._report(f"internal error: {error!r}")

    def _write(self, entries: dict[_Key, Entry], fetched: dict[_Key, _Fetched]) -> None:
        encode = msgspec.msgpack.encode
        for key, (outcomes, withheld) in fetched.items():
            steps = trace(*outcomes, withheld=withheld).items()
            entries[key].steps = {name: msgspec.Raw(encode(step)) for name, step in steps}
        self.file.append([(round_, encode(one)) for (round_, _), one in entries.items()])

    async def read(self, unix_s: int) -> tuple[int, list[Entry]]:
        """Return the last round that starts by `unix_s`, and its entries. Raises EvidenceError."""
        batch = self._pending
        if any(round_ <= unix_s for round_, _ in batch):
            await asyncio.sleep(WRITE_DELAY_S)  # requests must not cause writes in quick succession
            if self._pending is batch:
                await self.flush()
        try:
            round_, bodies = await asyncio.wrap_future(self._thread.submit(self.file.read, unix_s))
        except EvidenceError as error:
            self._report(str(error))
            raise
        return round_, [msgspec.msgpack.decode(body, type=Entry) for body in bodies]

    def describe(self) -> StatusEvidence:
        """Return how far back the evidence reaches, and any recent failure."""
        return StatusEvidence(
            oldest_round=self.file.oldest,
            bytes=self.file.size,
            max_bytes=self.file.limit,
            failures=self._failures,
            problem=self._problem if self._clock.now().mono_ms < self._shown_until_ms else None,
        )

    def _report(self, problem: str) -> None:
        now_ms = self._clock.now().mono_ms
        self._failures += 1
        self._problem = problem[:PROBLEM_CHARS_MAX]
        self._shown_until_ms = now_ms + REPORTED_MS
        if now_ms >= self._quiet_until_ms:
            self._quiet_until_ms = now_ms + REPORTED_MS
            log.warning("evidence_failed", extra={"reason": problem, "count": self._failures})

    async def aclose(self) -> None:
        """Write what is pending, and stop the thread."""
        await self.flush()
        self._thread.shutdown(wait=False)
