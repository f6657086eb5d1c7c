"""Each warning that lasts, and would lose prices or prevent a start, reaches the status."""

import ast
import logging
from pathlib import Path
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

import gossip_price
from gossip_price.adapters.journal.space import JournalUsage
from gossip_price.core.storage.write_queue import Backlog
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.types import Now
from gossip_price.runtime.own_problems import (
    BACKLOG_OLD_MS,
    DROP_REPORTED_MS,
    StorageProblems,
    find_epoch_problems,
)
from gossip_price.telemetry.diagnostic_log import _LEVELS
from support.protocol.networks import make_network

#: Every warning and error of a node, by the way in which the status covers it.
EVENTS = {
    "the node's own problems": """
        network_file_refused epoch_refused restart_would_fail manifest_invalid protocol_unknown
        journal_damaged journal_dropped poison format1_reports_pending format1_reports_unreadable
        key_copied key_elsewhere report_damaged round_repeated price_withheld""",
    "readiness": """
        key_in_use journal_failed journal_backdated peerstore_not_kept signer_failed signer_error
        signature_dropped clock_stepped""",
    "the database and the network file": """
        store_down store_connect_failed store_watch_failed network_file_outdated""",
    "sources, members and overdue prices, once prices are affected": """
        not_observed source_failing proxy_not_used deviation disagreement unpriced round_lost
        rejected peer_refused validator_failed peer_handler_failed manifest_differs
        """,
    "none, because the event does not last": """
        journal_in_use journal_rescued not_closed_cleanly source_failed_briefly price_jumped
        equivocation restored quarantined derived_data_repaired""",
    "none, because it neither loses a price nor prevents a start": """
        simulated_prices streams_limited stream_failing max_deviation_high evidence_failed
        manifest_overridden manifest_ignored manifest_without_sources manifest_needs_restart
        maintenance_failed maintenance_blocked retention_held_back audit_failed left_alone
        sources_ambiguous sources_fragile sources_not_independent member_names_refused
        history_read_failed wait_file_failed frozen_timers_not_kept stream_differs
        controls_refused""",
}


def list_logged(path):
    """Yield the names of the events that a module logs as literals at `warning` or above."""
    text = path.read_text()
    for call in ast.walk(ast.parse(text)) if "getLogger" in text else ():
        method = getattr(getattr(call, "func", None), "attr", None)
        if method in ("warn", "warning", "error", "exception", "log") and call.args:
            event = call.args[-1 if method == "log" else 0]
            if isinstance(event, ast.Constant):
                yield event.value


def test_every_warning_has_been_considered_for_the_status():
    logged = {kind.value for kind, level in _LEVELS.items() if level >= logging.WARNING}
    for package in ("adapters", "config", "readmodel", "runtime"):
        for path in Path(gossip_price.__file__).with_name(package).rglob("*.py"):
            logged.update(list_logged(path))
    assert "network_file_refused" in logged
    assert logged - set(" ".join(EVENTS.values()).split()) == set()


class Storage:
    """Stands in for the journal, the state machine and the clock."""

    is_damaged = False
    store = bytes(32)
    dropped = 0
    unstored_age_ms = 0
    mono_ms = 0

    def __init__(self, *, is_writer=True):
        self.problems = StorageProblems(
            self, self, lambda: Now(0, self.mono_ms), is_writer=is_writer
        )

    def get_usage(self):
        return JournalUsage(dropped_stored=9, dropped_pending=self.dropped)

    def describe_backlog(self, _now):
        return Backlog(0, 0, 1, self.unstored_age_ms, 0)

    def find(self, after_ms=0):
        self.mono_ms += after_ms
        self.problems.poll()
        return [problem for problem, _ in self.problems.find()]


def test_dropped_prices_are_reported_for_an_hour():
    storage = Storage()
    assert storage.find() == []
    storage.dropped = 1
    assert storage.find() == ["has dropped unstored prices from its full journal"]
    assert storage.find(DROP_REPORTED_MS - 1)
    assert storage.find(1) == []


def test_damaged_report_is_reported_for_an_hour():
    storage = Storage(is_writer=False)
    storage.problems.take_damaged_report()
    assert storage.find(DROP_REPORTED_MS - 1) == ["has found a damaged report in its journal"]
    assert storage.find(1) == []


def test_old_backlog_counts_only_at_a_connected_database_and_not_after_a_restart():
    storage = Storage()
    storage.unstored_age_ms = 9 * BACKLOG_OLD_MS
    assert storage.find(BACKLOG_OLD_MS) == []
    assert storage.find(1) == ["has prices that its database has not accepted"]
    storage.store = None
    assert storage.find() == []


def test_format1_backlog_is_reported_until_it_is_stored():
    storage = Storage()
    storage.problems.take_format1_result("format1_reports_pending")
    assert storage.find() == ["cannot store its format 1 prices"]
    storage.problems.take_format1_result("")
    assert storage.find() == []


def test_listener_reports_only_damage():
    storage = Storage(is_writer=False)
    storage.dropped = 1
    storage.is_damaged = True
    assert storage.find() == ["has a damaged journal"]


@pytest.mark.parametrize(("protocol", "count"), [(2, 0), (9, 1)])
def test_unsupported_protocol_is_reported_before_its_epoch_starts(protocol, count):
    first = make_network(4)
    pending = replace(first.follow(start_index=4).document, protocol=protocol)
    chain = EpochChain([first.document, pending])
    watch = SimpleNamespace(chain=chain, get_current=lambda: first.document)
    assert len(list(find_epoch_problems(watch))) == count
