"""The journal's votes, and its record of the rounds whose votes it has deleted.

The `meta` row `forgotten_before` is a lower bound, and the only record in an older journal. It
always covers the more exact row `pruned_votes`, and replaces that row if it is damaged.
"""

from __future__ import annotations

import sqlite3
from contextlib import suppress
from typing import Final

import msgspec

from gossip_price.adapters.journal.file import read_meta
from gossip_price.core.events import UNKNOWN_VOTE, Backdate, VoteRecord
from gossip_price.core.limits import JOURNAL_AGE_S
from gossip_price.core.pruned_votes import PrunedVotes
from gossip_price.legacy.journal import list_voted_rounds

#: A bound that a correct clock set is directly followed by a week of votes.
_HISTORY_S: Final = JOURNAL_AGE_S // 2


def load_pruned(connection: sqlite3.Connection) -> PrunedVotes:
    """Return the rounds whose votes were deleted, by this release or by an earlier one."""
    pruned = PrunedVotes()
    row = connection.execute("SELECT value FROM meta WHERE name = 'pruned_votes'").fetchone()
    if row is not None:
        with suppress(msgspec.MsgspecError, TypeError):
            pruned = msgspec.msgpack.decode(row[0], type=PrunedVotes)
    bound = read_meta(connection, "forgotten_before")
    return pruned if bound <= pruned.end else PrunedVotes(bound, pruned.ranges)


def _save_pruned(connection: sqlite3.Connection, pruned: PrunedVotes) -> None:
    connection.executemany(
        "INSERT OR REPLACE INTO meta VALUES (?, ?)",
        [("pruned_votes", msgspec.msgpack.encode(pruned)), ("forgotten_before", pruned.end)],
    )


def refuse_format1_rounds(connection: sqlite3.Connection) -> None:
    """Record the rounds of format 1 votes as pruned, because `backdate` can lower their cutoff."""
    pruned = load_pruned(connection)
    if not pruned.ranges and (rounds := list_voted_rounds(connection)):
        _save_pruned(connection, pruned.add(rounds))


def find_doubtful_before(connection: sqlite3.Connection, pruned: PrunedVotes) -> int:
    """Return `pruned.before` if a clock that was ahead may have set it, or else 0."""
    first, last = pruned.before, pruned.before + _HISTORY_S
    statement = "SELECT 1 FROM votes WHERE round BETWEEN ? AND ? LIMIT 1"
    has_history = connection.execute(statement, (first, last)).fetchone() or any(
        low <= last and high >= first for low, high in pruned.ranges
    )
    return 0 if has_history else first


def read_vote(connection: sqlite3.Connection, round_: int) -> bytes | None:
    """Return the id voted for in a round, None if there is none, or UNKNOWN_VOTE."""
    pruned = load_pruned(connection)
    # The state machine enforces a doubtful bound itself, because it may yet lower it.
    is_before = round_ < pruned.before and not find_doubtful_before(connection, pruned)
    if is_before or pruned.covers(round_):
        return UNKNOWN_VOTE
    row = connection.execute("SELECT id FROM votes WHERE round = ?", (round_,)).fetchone()
    return None if row is None else bytes(row[0])


def put_vote(connection: sqlite3.Connection, vote: VoteRecord) -> str | None:
    """Insert a vote, or return why it is refused."""
    pruned = load_pruned(connection)
    if vote.round < pruned.before or pruned.covers(vote.round):
        return (
            f"cannot vote in round {vote.round}: its votes have been pruned, so a conflict cannot"
            " be ruled out"
        )
    connection.execute(
        "INSERT INTO votes VALUES (?, ?) ON CONFLICT DO NOTHING", (vote.round, vote.id)
    )
    (first,) = connection.execute("SELECT id FROM votes WHERE round = ?", (vote.round,)).fetchone()
    if first == vote.id:
        return None
    return (
        f"cannot vote for report {vote.id.hex()} in round {vote.round}: this node already voted"
        f" for report {first.hex()}"
    )


def delete_votes(connection: sqlite3.Connection, before: int, rows: int) -> int:
    """Delete up to `rows` votes before a round, refuse their rounds, and return their number."""
    statement = "SELECT round FROM votes WHERE round < ? ORDER BY round LIMIT ?"
    rounds = [round_ for (round_,) in connection.execute(statement, (before, rows))]
    if rounds:
        _save_pruned(connection, load_pruned(connection).add(rounds))
        connection.execute("DELETE FROM votes WHERE round <= ?", (rounds[-1],))
    return len(rounds)


def backdate(connection: sqlite3.Connection, record: Backdate) -> None:
    """Lower the creation time and a doubtful bound, which a clock that was ahead has set."""
    connection.execute(
        "UPDATE meta SET value = min(value, ?) WHERE name = 'birth_ms'", (record.created_ms,)
    )
    pruned = load_pruned(connection)
    if find_doubtful_before(connection, pruned) > record.first_round:
        _save_pruned(connection, PrunedVotes(record.first_round, pruned.ranges))
