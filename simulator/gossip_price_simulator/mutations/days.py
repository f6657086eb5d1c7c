"""Mutants of catch-up: what the day hashes cover, and how they are compared and trusted."""

from __future__ import annotations

from contextlib import AbstractContextManager
from typing import Any

from gossip_price.core import consensus
from gossip_price.core.days import ProvenDays
from gossip_price.core.lacking_rounds import LackingRounds
from gossip_price.core.machine import Machine
from gossip_price.core.sync.catchup import Catchup
from gossip_price.core.sync.complete_history import CompleteHistory
from gossip_price.core.sync.inquiry import Inquiry
from gossip_price.core.sync.missed_rounds import MissedRounds
from gossip_price.core.sync.reqresp import Requests
from gossip_price.proofs.types import ACCEPT
from gossip_price_simulator.mutations.patching import change_all, changed


def trust_responses() -> AbstractContextManager[None]:
    """Accept reports in a response without checking their form or signatures."""
    original = Requests._take_reports

    def take_reports(self: Any, *given: Any) -> Any:
        with change_all(
            changed(consensus, "check_signature", lambda *given: ACCEPT),
            changed(consensus, "check_form", lambda *given: ACCEPT),
        ):
            original(self, *given)

    return changed(Requests, "_take_reports", take_reports)


def never_compare_days() -> AbstractContextManager[None]:
    return changed(Catchup, "compare", lambda self, *given: None)


def list_only_closed_rounds() -> AbstractContextManager[None]:
    return changed(ProvenDays, "list_all_reports", ProvenDays.list_reports)


def conclude_without_responses() -> AbstractContextManager[None]:
    return changed(Inquiry, "is_conclusive", lambda self: True)


def never_ask_for_overdue_rounds() -> AbstractContextManager[None]:
    return changed(Inquiry, "advance", lambda self, *given: True)


def trust_new_journals() -> AbstractContextManager[None]:
    """Rely on a few witnesses even for rounds from before this node's journal."""
    original = Inquiry._includes_holder

    def includes_holder(self: Any, count: int) -> bool:
        self.had_journal = True
        return original(self, count)

    return changed(Inquiry, "_includes_holder", includes_holder)


def conclude_by_the_local_clock() -> AbstractContextManager[None]:
    """Take a conclusion for final even if no later round is proven."""
    return changed(LackingRounds, "presume", LackingRounds.remove)


def confirm_by_a_late_report() -> AbstractContextManager[None]:
    return changed(LackingRounds, "doubt", lambda self, stop: self.presumed.remove(0, stop))


def cut_by_the_local_clock() -> AbstractContextManager[None]:
    original = MissedRounds._find_peers_cut
    return changed(
        MissedRounds, "_find_peers_cut", lambda self, now, **_: original(self, now, is_past=False)
    )


def record_lacking_rounds_as_complete() -> AbstractContextManager[None]:
    def extend(self: Any, first: int, last: int) -> None:
        self._periods = [range(first, self._clock.highest + 1)]

    return changed(CompleteHistory, "_extend", extend)


def ignore_dropped_reports() -> AbstractContextManager[None]:
    return changed(Machine, "_replace_dropped", lambda self, dropped: None)


def leave_hours_unsorted() -> AbstractContextManager[None]:
    # The day hashes then agree only while all members prove reports in the same order.
    def list_reports(self: Any, hour: int) -> Any:
        return tuple([key for key in self._hours.get(hour, ()) if key[0] < self.cut])

    return changed(ProvenDays, "list_reports", list_reports)


def omit_late_reports() -> AbstractContextManager[None]:
    """Omit a report from the day hashes if it arrives after its round has closed."""
    original = ProvenDays.add

    def add(self: Any, round_: int, id_: bytes) -> None:
        if round_ >= self.cut:
            original(self, round_, id_)

    return changed(ProvenDays, "add", add)
