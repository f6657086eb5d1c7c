"""A node's own lasting problems, which would lose prices or prevent its next start.

This is the one way from such a warning in the log to `degraded` in the status. Each problem is read
from the state of its component. The status may be public, and an error can quote a secret, so most
details only name the log event.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final

from gossip_price.adapters.network_file import NetworkWatch
from gossip_price.network.protocols import PROTOCOLS_KNOWN
from gossip_price.network.status_response import HAS_BACKLOG, HAS_DROPPED
from gossip_price.proofs.types import Now
from gossip_price.runtime.restart_check import RestartCheck

if TYPE_CHECKING:
    from gossip_price.adapters.journal.store import SqliteJournal
    from gossip_price.core.machine import Machine

#: The wait for the database that counts as a problem, as in the alert GossipPriceBacklogOld.
BACKLOG_OLD_MS: Final = 600_000
#: How long dropped reports are reported, as in the alert GossipPriceJournalDropping.
DROP_REPORTED_MS: Final = 3_600_000

OwnProblem = tuple[str, str]
"""A phrase that stays constant while the problem lasts, and its details."""


def find_file_problems(watch: NetworkWatch, restart: RestartCheck) -> Iterator[OwnProblem]:
    """Yield the problems of any node's network file, manifest and settings."""
    if watch.is_refused:
        problem = "has refused its network file, and may not start again"
        yield problem, _refer_to("network_file_refused")
    if restart.culprit is not None:
        yield f"would not start again with its {restart.culprit}", _refer_to("restart_would_fail")


def find_epoch_problems(watch: NetworkWatch) -> Iterator[OwnProblem]:
    """Yield a problem if the node will stop signing at a pending epoch."""
    newest = watch.chain.newest
    if newest.protocol not in PROTOCOLS_KNOWN and newest.epoch > watch.get_current().epoch:
        detail = f"(protocol {newest.protocol}); upgrade it before epoch {newest.epoch} starts"
        yield "does not support the protocol of a pending epoch", detail


def find_round_problems(machine: Machine, now: Now) -> Iterator[OwnProblem]:
    """Yield a problem while the member skips rounds. Their earlier prices can look current."""
    if machine.is_repeating(now):
        problem = "signs no new prices, because it has signed this round before"
        yield problem, "(its clock is behind, or was ahead; check the system time)"


class StorageProblems:
    """Finds the problems of the journal, and of writes to a database that is connected.

    `is_writer` is False for a node that never stores prices, and so cannot lose any.
    """

    def __init__(
        self,
        journal: SqliteJournal,
        machine: Machine,
        now: Callable[[], Now],
        *,
        is_writer: bool,
    ) -> None:
        self._journal = journal
        self._machine = machine
        self._now = now
        self._started_ms = now().mono_ms
        self._is_writer = is_writer
        #: The unstored reports that the journal has dropped, and until when to report that.
        self._dropped = 0
        self._report_until_ms = 0
        #: Until when to report that the journal has dropped a damaged report.
        self._damaged_until_ms = 0
        self._format1_event = ""

    def poll(self) -> None:
        """Note when the journal drops unstored reports. Call this periodically."""
        dropped = self._journal.get_usage().dropped_pending
        if dropped > self._dropped:
            self._dropped = dropped
            self._report_until_ms = self._now().mono_ms + DROP_REPORTED_MS

    def take_damaged_report(self) -> None:
        """Note that a report was damaged. It is replaced, but the same disk holds the votes."""
        self._damaged_until_ms = self._now().mono_ms + DROP_REPORTED_MS

    def take_format1_result(self, event: str) -> None:
        """Record the log event that says why format 1 reports are not stored, or "" if they are."""
        self._format1_event = event

    def find(self) -> Iterator[OwnProblem]:
        """Yield the current problems."""
        if self._journal.is_damaged:
            yield "has a damaged journal", _refer_to("journal_damaged")
        now = self._now()
        if now.mono_ms < self._damaged_until_ms:
            yield "has found a damaged report in its journal", _refer_to("report_damaged")
        if not self._is_writer:
            return
        if now.mono_ms < self._report_until_ms:
            yield HAS_DROPPED, _refer_to("journal_dropped")
        if self._machine.store is None:
            return  # The status has the cause under `database`.
        # Reports from before a restart are old, although this process has yet to try them.
        uptime_ms = now.mono_ms - self._started_ms
        waited_ms = min(uptime_ms, self._machine.describe_backlog(now).unstored_age_ms)
        if waited_ms > BACKLOG_OLD_MS:
            minutes = waited_ms // 60_000
            detail = f"(for {minutes} minutes; see poison and store_down in its log)"
            yield HAS_BACKLOG, detail
        if self._format1_event:
            yield "cannot store its format 1 prices", _refer_to(self._format1_event)


def _refer_to(event: str) -> str:
    return f"(see {event} in its log)"
