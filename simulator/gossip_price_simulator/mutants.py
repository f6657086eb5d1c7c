"""Mutants: small bugs injected into the real core to show that each checker can fail.

Each mutant is a context manager that patches one bug in and removes it on exit. `catch` reports how
many seeds were needed to detect it.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any, Final, NamedTuple

from gossip_price_simulator.mutations import (
    absence,
    audits,
    clocks,
    days,
    proofs,
    rounds,
    signers,
    storing,
    trust,
    votes,
)
from gossip_price_simulator.plan import Options, make_plan
from gossip_price_simulator.run import Outcome, run_plan


class Mutant(NamedTuple):
    """A bug, the checker that must detect it, and scenario options likely to trigger it."""

    name: str
    checker: str
    make: Callable[[], AbstractContextManager[None]]
    options: Options = Options()


def _only(*faults: str, **fixed: Any) -> Options:
    """Return options limited to these faults, so that fewer seeds are needed."""
    return Options(faults=faults, **fixed)


def _sparse(fault: str) -> Options:
    """Return options with long rounds, which make the wait for an hourly audit cheap."""
    return _only(fault, members=4, interval=300, rounds=6, byzantine=False)


def _honest(*faults: str) -> Options:
    """Return options for the `ability` checker, which exempts Byzantine runs and epoch changes."""
    return _only(*faults, members=4, interval=15, byzantine=False)


_CRASHES: Final = _only("kill", behaviours=("split", "flood"), interval=30)
_ABSENCES: Final = _only("kill", "stop", members=4, interval=5, byzantine=False)
_ROTATION: Final = _only(members=4, epochs=True, byzantine=False)

MUTANTS: Final = (
    # --- observe and compute the price
    Mutant("query the sources twice", "cost", rounds.fetch_twice, _only("blind", "sources")),
    Mutant("give up on the sources after one delay", "observing", rounds.give_up_early,
           _only("outage")),
    Mutant("wait for the sources past a fallback slot", "observing", rounds.wait_past_fallback,
           _only("outage")),
    Mutant("ignore the deviation limit", "promise", rounds.take_any_median, _only("disagree")),
    Mutant("use the mean instead of the median", "promise", rounds.take_mean, _only("disagree")),
    # --- propose
    Mutant("propose the leader's own observation", "blame", rounds.propose_own),
    Mutant("propose before the leader slot", "slots", rounds.propose_before_slot),
    Mutant("wait for every member's observation", "liveness", rounds.await_all,
           _only("sources", "slowsource", byzantine=False)),
    Mutant("disable fallback leaders", "liveness", rounds.never_follow,
           _only("kill", "stop", byzantine=False)),
    Mutant("keep only the previous round open", "liveness", votes.close_older_rounds,
           _only("stop", members=4, interval=2, byzantine=False)),
    Mutant("end a round before its last fallback slot", "liveness", votes.omit_overtime,
           _only("stop", members=7, interval=1, rounds=20, byzantine=False)),
    Mutant("wait for the edges of a band", "liveness", rounds.await_edges,
           _only("kill", byzantine=False, banded=True)),
    Mutant("propose a report with only edges", "votes", rounds.propose_only_edges,
           _only("blind", "disagree", byzantine=False, banded=True)),
    # --- absent members
    Mutant("count a silent member as present", "slots", absence.ignore_silence, _ABSENCES),
    Mutant("count a disconnected member as present", "slots", absence.ignore_connections,
           _ABSENCES),
    Mutant("judge absence by a round just proven", "slots", absence.judge_at_once,
           _only("far", "stop", members=4, interval=1, byzantine=False)),
    Mutant("wait for an absent member", "liveness", absence.await_absent, _ABSENCES),
    Mutant("never stand in", "liveness", absence.never_stand_in, _ABSENCES),
    Mutant("stand in without waiting", "slots", absence.stand_in_at_once, _ABSENCES),
    Mutant("stand in for a leader that has observed", "slots", absence.overlook_return,
           _only(behaviours=("withhold",), interval=5)),
    Mutant("accept any rank as the stand-in", "slots", absence.follow_any_stand_in,
           _only("kill", "stop", behaviours=("hurry",), interval=5)),
    # --- check, then sign
    Mutant("sign a report with only edges", "votes", rounds.sign_only_edges,
           _only(behaviours=("drop",), banded=True)),
    Mutant("sign without checking the derivation", "votes", rounds.sign_anything,
           _only(behaviours=("invent",))),
    Mutant("count an observer twice", "votes", rounds.count_observer_twice,
           _only(behaviours=("invent",))),
    Mutant("accept another round's observations", "votes", rounds.take_old_observations,
           _only(behaviours=("invent",))),
    Mutant("accept unsigned observations", "votes", rounds.take_unsigned_observations,
           _only(behaviours=("invent",))),
    Mutant("vote before any leader slot", "slots", rounds.sign_before_slot,
           _only(behaviours=("hurry",))),
    Mutant("sign a second report of a round", "votes", votes.sign_fallback_too,
           _only(behaviours=("split",))),
    Mutant("sign in an inactive epoch", "votes", votes.keep_old_rounds,
           _only("slow", epochs=True)),
    Mutant("vote again in each epoch", "votes", votes.vote_in_each_epoch,
           _only("slow", epochs=True)),
    Mutant("accept an epoch rollback", "votes", votes.accept_epoch_rollback,
           _only("oldfile", epochs=True)),
    Mutant("sign under an unknown protocol version", "votes", votes.know_all_protocols,
           _only("slow", epochs=True)),
    Mutant("sign rounds that are closed", "votes", votes.sign_closed_rounds,
           _only("disk", "kill")),
    Mutant("sign before the journal is synced", "votes", votes.sign_before_journal, _CRASHES),
    Mutant("skip the journal sync", "votes", votes.skip_sync, _CRASHES),
    Mutant("retry expired votes after a full disk", "votes", votes.sign_again_however_late,
           _only("disk", interval=15, members=4, byzantine=False)),
    Mutant("forget votes on restart", "votes", votes.forget_votes, _CRASHES),
    Mutant("forget the journal's creation time", "votes", votes.forget_journal_creation,
           _only("volume", behaviours=("split", "flood"), interval=30)),
    # --- remote signers
    Mutant("ask the signer despite a journal failure", "votes",
           signers.ask_despite_journal_failure, _honest("remote", "disk")),
    Mutant("never retry the signer", "ability", signers.never_retry, _honest("remote")),
    Mutant("drop a vote for the proven report", "ability", signers.drop_votes_for_proven_reports,
           _honest("remote")),
    Mutant("retry the signer without a limit", "cost", signers.retry_without_limit,
           _honest("nosigner")),
    Mutant("keep stale requests for the signer", "bounds", signers.keep_stale_requests,
           _honest("nosigner")),
    Mutant("blame a second signature of one report", "votes", signers.blame_second_signature,
           _only("remote", behaviours=("resign",))),
    # --- clock corrections, and who can sign
    Mutant("never follow the clock back", "ability", clocks.never_rewind, _honest("jump")),
    Mutant("vote without looking up the round", "votes", clocks.skip_vote_lookup, _only("rewind")),
    Mutant("observe in a round after voting", "votes", clocks.observe_after_voting,
           _only("rewind")),
    Mutant("vote in a pruned round", "votes", clocks.vote_in_pruned_rounds, _only("rewind")),
    Mutant("refuse all rounds before the pruning bound", "ability", clocks.prune_by_one_bound,
           _only("rewind")),
    Mutant("repeat a round that the journal proves", "votes", clocks.ignore_journaled_rounds,
           _only("relive")),
    Mutant("repeat a round that the database proves", "votes", clocks.ignore_stored_rounds,
           _only("amnesia")),
    Mutant("never read ahead in the database", "votes", clocks.never_read_ahead, _only("amnesia")),
    Mutant("never backdate the journal", "ability", clocks.never_backdate, _honest("jumpvolume")),
    Mutant("backdate the journal without witnesses", "votes", clocks.backdate_without_witnesses,
           _honest("jumpvolume")),
    Mutant("forget a later boot time", "ability", clocks.forget_boot_time, _honest("jumpboot")),
    Mutant("do not announce an obstacle", "ability", clocks.hide_obstacle, _honest("disk")),
    Mutant("count a member with a wrong clock", "ability", clocks.count_wrong_clocks,
           _honest("jump")),
    Mutant("count a member that does not vote", "ability", clocks.count_silent_voters,
           _honest("novotes")),
    # --- merge: which signatures are accepted and counted
    Mutant("count messages instead of members", "proof", proofs.count_messages),
    Mutant("count members of another epoch", "proof", proofs.count_other_epoch,
           _only("kill", behaviours=("impersonate",), epochs=True)),
    Mutant("use another epoch's quorum size", "proof", proofs.use_small_quorum,
           _only("kill", "partition", members=7)),
    Mutant("skip the roster check", "proof", proofs.skip_roster_check,
           _only(behaviours=("impersonate",))),
    Mutant("accept high-s signatures", "proof", proofs.take_high_s,
           _only("slow", "oneway", "loss", behaviours=("malleate",))),
    Mutant("do not merge signature sets", "liveness", storing.drop_union),
    Mutant("keep a handover before a quorum has signed", "proof", proofs.hand_over_alone,
           _only("slow", epochs=True)),
    Mutant("sign a rival of a stored handover", "proof", proofs.sign_rival_handover, _only("fork")),
    Mutant("believe one member about the epochs", "adoption", proofs.believe_one_member,
           _only(behaviours=("forge",))),
    Mutant("penalise a new observation after a restart", "blame", proofs.reject_second_observation,
           _only("kill")),
    Mutant("penalise messages from a slow clock", "blame", proofs.reject_stale,
           _only("clock", "stop", "slow")),
    Mutant("delay a heartbeat until a distant round", "announcing", rounds.announce_in_any_round,
           _honest()),
    # --- settle
    Mutant("store before settlement", "settling", storing.store_unsettled),
    Mutant("settle on first proven", "settling", storing.settle_on_first_proven),
    Mutant("settle by the wall clock", "settling", storing.settle_by_wall_clock,
           _only("clock")),
    Mutant("ignore the settle cap", "settling", storing.ignore_cap, _only("slow", capped=True)),
    Mutant("wait for all members until the deadline", "settling", storing.await_all_until_cap,
           _only("kill")),
    Mutant("settle a second after it is due", "settling", storing.settle_a_second_late),
    Mutant("omit the settlement timer", "settling", storing.omit_settle_timer),
    Mutant("settle one report at a time", "settling", storing.settle_one_of_many, _only("stop")),
    Mutant("correct rows of unsettled reports", "settling", audits.correct_unsettled,
           _only("squat")),
    # --- store
    Mutant("prune on a receipt", "keeping", audits.unaudited(storing.let_receipts_prune),
           _only("database", behaviours=("receipts",))),
    Mutant("never check a receipt", "liveness", storing.forget_receipted,
           _only("blind", behaviours=("insist",), interval=15)),
    Mutant("keep trusting false receipts", "liveness", storing.keep_trusting_receipts,
           _only("blind", behaviours=("insist",), interval=15)),
    Mutant("forget what waits when the database goes away", "keeping",
           audits.unaudited(storing.drop_backlog_on_disconnect), _only("database")),
    Mutant("never refill the write queue", "keeping", storing.never_refill,
           _sparse("backlog")),
    Mutant("write the backlog before new reports", "priority", storing.write_in_due_order,
           _only("crawl")),
    Mutant("do not journal proven reports", "keeping", storing.keep_proven_in_memory,
           _only("blackout", "database")),
    Mutant("let a bad row block its batch", "liveness", storing.set_batch_aside,
           _only("poison", "database", interval=15, byzantine=False)),
    Mutant("drop rejected rows", "keeping", audits.unaudited(storing.drop_refused),
           _only("poison")),
    Mutant("never take over", "liveness", storing.never_take_over,
           _only("blind", behaviours=("bend",))),
    Mutant("write from every member", "cost", storing.write_from_all_members, Options(faults=())),
    Mutant("write simultaneously after an outage", "cost", storing.write_as_a_herd,
           _only("database", byzantine=False)),
    Mutant("send on each merge", "cost", storing.send_on_each_merge),
    # --- audit
    Mutant("never audit", "keeping", audits.never_audit,
           _only("failover", interval=15, rounds=400)),
    Mutant("trust a row because its id exists", "keeping", audits.trust_existing_rows,
           _only("squat", "tamper")),
    Mutant("trust a digest's row count", "keeping", audits.trust_row_count, _sparse("tamper")),
    Mutant("trust a digest's signatures", "keeping", audits.trust_quorums, _sparse("tamper")),
    Mutant("read rows despite equal digests", "cost", audits.read_every_row, Options(faults=())),
    Mutant("ignore rows that are not in the journal", "keeping", audits.never_sweep,
           _sparse("invent")),
    Mutant("end a scan at a flood", "keeping", audits.stop_at_flood, _sparse("flood")),
    Mutant("scan oldest first", "scanning", audits.scan_oldest_first, _only("pages")),
    Mutant("sweep before the journal is compared", "scanning", audits.sweep_at_once,
           _only("pages")),
    Mutant("sweep one range at a time", "scanning", audits.sweep_without_turns, _only("pages")),
    Mutant("finish a scan before a receipt check", "scanning", audits.scan_without_turns,
           _only("crawl")),
    Mutant("restore rounds older than 7 days", "keeping", audits.restore_expired, _only("expire")),
    Mutant("trust a packed row because it exists", "keeping", audits.trust_packed_rows,
           _sparse("packed")),
    Mutant("ignore the packed tier", "cost", audits.ignore_packed_tier,
           _only("compact", byzantine=False)),
    Mutant("quarantine without restoring the row", "keeping", audits.quarantine_alone,
           _only("tamper")),
    Mutant("never replace a row that had a false round", "keeping", audits.bar_misdated_ids,
           _only("squat", "backlog", members=4, interval=15, byzantine=False)),
    Mutant("search only the expected round range", "keeping", audits.trust_range,
           _only("tamper", "squat")),
    Mutant("quarantine rows of unknown epochs", "keeping", audits.quarantine_unknown_epochs,
           _only("database", epochs=True)),
    Mutant("read while a write is under way", "cost", audits.read_while_writing,
           _only("slowbase")),
    Mutant("read before each write", "cost", audits.read_before_writing, Options(faults=())),
    Mutant("audit all the time", "cost", audits.audit_all_the_time, _only("tamper")),
    # --- prune and catch up
    Mutant("never forget rounds", "bounds", storing.never_forget_rounds),
    Mutant("never drop unproven reports", "bounds", storing.never_drop_unproven,
           _only("blind", behaviours=("split", "withhold"))),
    Mutant("omit late reports from day hashes", "agreement", days.omit_late_reports,
           _only("away", long=True)),
    Mutant("trust an id without signatures", "proof", days.trust_responses,
           _only("away", behaviours=("days",), long=True)),
    Mutant("never compare days", "agreement", days.never_compare_days, _only("mislead")),
    Mutant("leave an hour's reports unsorted", "agreement", days.leave_hours_unsorted,
           _only("away", long=True)),
    Mutant("list only an hour's closed rounds", "completeness", days.list_only_closed_rounds,
           _honest("kill")),
    Mutant("take a round for lost without a response", "completeness",
           days.conclude_without_responses, _only("mislead")),
    Mutant("never ask for overdue rounds", "completeness", days.never_ask_for_overdue_rounds,
           _honest("kill")),
    Mutant("take other new journals for witnesses", "completeness", days.trust_new_journals,
           _only("mislead")),
    Mutant("conclude by the local clock alone", "completeness", days.conclude_by_the_local_clock,
           _only("ahead")),
    Mutant("let a late report confirm the clock", "completeness", days.confirm_by_a_late_report,
           _only("ahead")),
    Mutant("take the local cut for the peers'", "completeness", days.cut_by_the_local_clock,
           _only("ahead")),
    Mutant("record lacking rounds as complete", "completeness",
           days.record_lacking_rounds_as_complete, _honest("partition")),
    Mutant("ignore a report that the journal dropped", "replacing", days.ignore_dropped_reports,
           _sparse("damage")),
    # --- verify as a consumer
    Mutant("forget expiry after a rival handover", "revocation", trust.date_by_trusted_epochs,
           _ROTATION),
    Mutant("read rivals behind the trusted hash", "revocation", trust.follow_from_first_epoch,
           _ROTATION),
    Mutant("accept a current price despite a conflict", "revocation", trust.ignore_conflicts,
           _ROTATION),
    Mutant("accept a replaced epoch as current", "revocation", trust.keep_previous_epoch,
           _ROTATION),
    Mutant("accept a current price of any age", "revocation", trust.ignore_age, _ROTATION),
)  # fmt: skip


class Catch(NamedTuple):
    """The number of seeds tried for a mutant and the checkers that detected it.

    `outcome` is the detecting run, or None if the expected checker never detected the mutant.
    """

    mutant: Mutant
    seeds: int
    caught_by: tuple[str, ...]
    outcome: Outcome | None


def catch(mutant: Mutant, seeds_max: int, first: int = 0) -> Catch:
    """Run up to `seeds_max` seeds with the mutant, stopping when its checker detects it."""
    for seed in range(first, first + seeds_max):
        outcome = run_plan(make_plan(seed, mutant.options), bug=mutant.make(), hashed=False)
        checkers = tuple(sorted({violation.checker for violation in outcome.violations}))
        if mutant.checker in checkers:
            return Catch(mutant, seed - first + 1, checkers, outcome)
    return Catch(mutant, seeds_max, (), None)
