"""The Prometheus counter for each kind of diagnostic event."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from gossip_price.core.events import DiagnosticKind
from gossip_price.telemetry.families import Family


def _count(name: str, description: str, labels: tuple[str, ...] = ()) -> Family:
    return Family("counter", name, description, labels)


COUNTERS: Final[Mapping[DiagnosticKind, Family]] = {
    DiagnosticKind.OBSERVED: _count(
        "gossip_price_observations_total",
        "Observations accepted from each member, including this node.",
        ("member",),
    ),
    DiagnosticKind.NOT_OBSERVED: _count(
        "gossip_price_observations_missing_total",
        "Times this node's sources returned no price for a pair, by reason.",
        ("reason",),
    ),
    DiagnosticKind.PROPOSED: _count(
        "gossip_price_reports_proposed_total", "Reports proposed by this node."
    ),
    DiagnosticKind.SIGNED: _count(
        "gossip_price_signatures_given_total",
        "Reports proposed by other members that this node signed.",
    ),
    DiagnosticKind.COSIGNED: _count(
        "gossip_price_signatures_merged_total",
        "Valid signatures added to reports from each member, including this node.",
        ("member",),
    ),
    DiagnosticKind.PROVEN: _count(
        "gossip_price_reports_proven_total", "Reports that reached a quorum of signatures."
    ),
    DiagnosticKind.SETTLED: _count(
        "gossip_price_reports_settled_total",
        "Proven reports that finished waiting for more signatures and became ready to store.",
    ),
    DiagnosticKind.EPOCH_KNOWN: _count(
        "gossip_price_epochs_learnt_total", "Epochs loaded since the process started."
    ),
    DiagnosticKind.EPOCH_ENTERED: _count(
        "gossip_price_epochs_entered_total", "Epochs that became active since the process started."
    ),
    DiagnosticKind.EPOCH_REFUSED: _count(
        "gossip_price_epochs_refused_total",
        "Network file updates rejected because they do not continue the known epochs.",
    ),
    DiagnosticKind.PROTOCOL_UNKNOWN: _count(
        "gossip_price_epochs_unknown_protocol_total",
        "Epochs loaded whose protocol version this release does not support.",
    ),
    DiagnosticKind.HANDED_OVER: _count(
        "gossip_price_epochs_handed_over_total",
        "Epochs whose handover was signed by a quorum of the previous epoch.",
    ),
    DiagnosticKind.STORED: _count(
        "gossip_price_reports_stored_total",
        "Reports that this node wrote to the database or found already stored.",
    ),
    DiagnosticKind.RECEIPT: _count(
        "gossip_price_receipts_total",
        "Reports that each member claimed to have stored.",
        ("member",),
    ),
    DiagnosticKind.ROUND_LOST: _count(
        "gossip_price_rounds_lost_total",
        "Rounds that ended without a proven report, by reason.",
        ("reason",),
    ),
    DiagnosticKind.ROUND_REPEATED: _count(
        "gossip_price_rounds_repeated_total",
        "Rounds that this member skipped because they already had a proven report.",
    ),
    DiagnosticKind.UNPRICED: _count(
        "gossip_price_pairs_unpriced_total",
        "Pairs that had no price in a proven report, by reason.",
        ("reason",),
    ),
    DiagnosticKind.BAND_MISSING: _count(
        "gossip_price_reports_missing_band_total",
        "Proven reports in which a pair had its price but not its band.",
    ),
    DiagnosticKind.DEVIATION: _count(
        "gossip_price_own_prices_off_total",
        "Proven prices that differed from this node's observation by more than maxDeviation.",
    ),
    DiagnosticKind.WITHHELD: _count(
        "gossip_price_signatures_withheld_total",
        "Well-formed reports that this node declined to sign, by reason.",
        ("reason",),
    ),
    DiagnosticKind.EQUIVOCATION: _count(
        "gossip_price_equivocations_total",
        "Times each member signed two different reports for the same round.",
        ("member",),
    ),
    DiagnosticKind.KEY_COPIED: _count(
        "gossip_price_keys_copied_total",
        "Times another process started with this member's key.",
    ),
    DiagnosticKind.IGNORED: _count(
        "gossip_price_ignored_total",
        "Messages or message parts that were ignored without blaming the sender, by reason.",
        ("reason",),
    ),
    DiagnosticKind.REJECTED: _count(
        "gossip_price_rejected_total",
        "Messages or message parts from peers that were rejected as provably invalid, by reason.",
        ("reason",),
    ),
    DiagnosticKind.PUBLISHED: _count(
        "gossip_price_messages_published_total", "Gossip messages published by this node."
    ),
    DiagnosticKind.ASKED: _count(
        "gossip_price_questions_asked_total",
        "Requests sent to peers for data announced in heartbeats but not received by gossip.",
    ),
    DiagnosticKind.UNANSWERED: _count(
        "gossip_price_questions_unanswered_total",
        "Requests to peers that received no response, by reason.",
        ("reason",),
    ),
    DiagnosticKind.ANSWERED: _count(
        "gossip_price_questions_answered_total", "Requests from peers that this node responded to."
    ),
    DiagnosticKind.REPAIRED: _count(
        "gossip_price_reports_repaired_total",
        "Reports that gained signatures through a request to a peer.",
    ),
    DiagnosticKind.CAUGHT_UP: _count(
        "gossip_price_catchups_total",
        "Times this node found that it lacked reports of a day, and fetched them from a peer.",
    ),
    DiagnosticKind.POISON: _count(
        "gossip_price_reports_refused_total", "Reports that the database rejected permanently."
    ),
    DiagnosticKind.AUDITED: _count(
        "gossip_price_audits_total",
        "Completed comparisons of the database with the journal: of two hours (`recent`), seven"
        " days (`whole`), or the reports that other members claim to have stored (`receipts`).",
        ("reason",),
    ),
    DiagnosticKind.AUDIT_FAILED: _count(
        "gossip_price_audit_failures_total",
        "Times an audit failed to read or repair a batch of database rows.",
    ),
    DiagnosticKind.RESTORED: _count(
        "gossip_price_rows_restored_total",
        "Rows missing from the database that this node inserted again.",
    ),
    DiagnosticKind.QUARANTINED: _count(
        # No `reason` label: the series must start at zero for an alert to detect the first
        # increase. The log and the `quarantine` table record the reason.
        "gossip_price_rows_quarantined_total",
        "Invalid rows that this node moved to the quarantine table.",
    ),
    DiagnosticKind.LEFT_ALONE: _count(
        "gossip_price_rows_left_alone_total",
        "Rows that audits skipped because their epoch is unknown, expired or uses an unsupported"
        " protocol.",
    ),
    DiagnosticKind.CLOCK_STEPPED: _count(
        "gossip_price_clock_steps_total", "Jumps of the host's wall clock."
    ),
    DiagnosticKind.SIGNER_RESPONDED: _count(
        "gossip_price_signer_requests_total",
        "Requests to the remote signer, by purpose: vote, observation, heartbeat, handover or"
        " receipt.",
        ("reason",),
    ),
    DiagnosticKind.SIGNER_ERROR: _count(
        "gossip_price_signer_errors_total", "Requests to the remote signer that failed."
    ),
    DiagnosticKind.SIGNATURE_DROPPED: _count(
        "gossip_price_signatures_dropped_total",
        "Messages not sent because the remote signer did not sign them in time, by purpose.",
        ("reason",),
    ),
    DiagnosticKind.JOURNAL_FAILED: _count(
        "gossip_price_journal_failures_total", "Times writing to the journal failed."
    ),
    DiagnosticKind.STORE_DOWN: _count(
        "gossip_price_store_failures_total", "Times the database was found to be unavailable."
    ),
}
