"""The `Watcher` interface and the plain values that describe events in a simulation.

Checkers are watchers that inspect network messages, journal writes and table changes. They share no
code with the core, so this module does not use the core's types.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import ClassVar, Final, NamedTuple

import msgspec

#: A time that no clock reaches.
_NEVER_MS: Final = 1 << 62


class Moment(msgspec.Struct, frozen=True, array_like=True):
    """A point in time: true time and a node's two clock readings, in milliseconds."""

    true_ms: int
    wall_ms: int
    mono_ms: int


class Claim(NamedTuple):
    """A report's unverified fields. `prices` is the root of the Merkle tree of its prices."""

    epoch: bytes
    round: int
    prices: bytes


class Proven(NamedTuple):
    """A proven report as recorded in a journal.

    `prices` follows the order of the epoch's pairs, with 0 for a missing price. `signatures` holds
    (index in the epoch's roster, signature) pairs.
    """

    id: bytes
    claim: Claim
    prices: tuple[int, ...]
    signatures: tuple[tuple[int, bytes], ...]


class Row(NamedTuple):
    """A price row as inserted into the table.

    `id` is the price ID. `signatures` holds the (address, signature) of each claimed signer.
    `observed` is not covered by the signatures: it holds each observer's (address, price), or is
    None if the writer did not have the observations.
    """

    id: bytes
    claim: Claim
    pair: str
    price: int
    proof: tuple[bytes, ...]
    signatures: tuple[tuple[bytes, bytes], ...]
    first_signer: bytes
    observed: tuple[tuple[bytes, int], ...] | None


class LoggedEvent(msgspec.Struct, frozen=True, array_like=True):
    """A diagnostic event that a node emitted: its kind and subject."""

    kind: str
    pair: str
    round: int
    id: bytes
    signers: int
    reason: str
    author: str
    epoch: bytes = b""
    member: bytes = b""
    absent: tuple[bytes, ...] = ()


class AuditRead(NamedTuple):
    """A read by the audit `scope`, which is "receipts", "recent" or "whole".

    `kind` is "compare" for digests that are compared with the journal, "prove" for the digests of a
    sweep, "sweep" for its range reads, and "lookup" for a read by ID. The first two kinds have the
    rounds `first` to `last`. `unchecked` is the report that has awaited a receipt check longest,
    or empty.
    """

    scope: str
    kind: str
    first: int
    last: int
    unchecked: bytes


class EpochParams(NamedTuple):
    """The parameters of one epoch that checkers need. Durations are in seconds."""

    epoch: bytes
    separator: bytes
    start: int
    interval: int
    quorum: int
    faulty: int
    fallback_delay: int
    skew: int
    settle: int
    settle_cap: int
    max_deviation: int
    pairs: tuple[str, ...]
    addresses: tuple[bytes, ...]
    peers: tuple[str, ...]
    protocol: int
    #: The `pairs` that are edges of bands.
    edges: frozenset[str] = frozenset()

    @property
    def window(self) -> int:
        """How long after its start a round may be signed (PROP-6)."""
        last_slot = (len(self.addresses) - self.quorum + 1) * self.fallback_delay
        return min(max(self.interval, last_slot), 32 * self.interval) + self.skew


class Alarms:
    """The times from which watchers want to be notified of each node's next loop iteration.

    Times are in milliseconds on the node's monotonic clock. Alarms let the world skip the
    notification for most iterations. When a node's alarm fires, it is cleared and each watcher must
    set it again.
    """

    def __init__(self) -> None:
        self.mono_ms: dict[int, int] = {}

    def add_node(self, node: int) -> None:
        """Register a node, with an alarm that fires on its first loop iteration."""
        self.mono_ms[node] = 0

    def clear(self, node: int) -> None:
        """Clear a node's alarm."""
        self.mono_ms[node] = _NEVER_MS

    def set_mono(self, node: int, mono_ms: int) -> None:
        """Request the first loop iteration at or after this time on the node's monotonic clock."""
        self.mono_ms[node] = min(self.mono_ms.get(node, 0), mono_ms)


class Watcher:
    """Base class for observers of a simulation. Override the hooks that you need.

    In every hook, `node` is a node's index.
    """

    #: The kinds of diagnostic event that this watcher receives, or None for all.
    diagnostic_kinds: ClassVar[frozenset[str] | None] = None
    #: Whether to report incoming messages that contain no proposal or vote, and outgoing ones that
    #: also contain no observation. Most messages are of this kind, so False saves time.
    wants_bare_messages: ClassVar[bool] = True
    #: If these are the world's alarms, the watcher is notified of a loop iteration only when an
    #: alarm fires. Otherwise it is notified of every iteration.
    alarms: Alarms | None = None

    def began(self, at: Moment, node: int, *, lost_volume: bool) -> None:
        """Called when a node's process starts."""

    def ended(self, at: Moment, node: int) -> None:
        """Called when a node's process is killed."""

    def iterated(self, at: Moment, node: int) -> None:
        """Called at the start of a node's loop iteration."""

    def peers_changed(self, at: Moment, node: int, peers: frozenset[str]) -> None:
        """Called with the IDs of a node's connected peers when it learns of a change."""

    def received(self, at: Moment, node: int, author: str, data: bytes) -> None:
        """Called when a running node is about to process a gossip message."""

    def response_received(self, at: Moment, node: int, author: str, data: bytes) -> None:
        """Called when a node receives a response; `data` holds its reports as a gossip message."""

    def fetched(self, at: Moment, node: int, epoch: bytes, round_: int) -> None:
        """Called when a node requests a round's prices from its sources."""

    def observed(
        self, at: Moment, node: int, epoch: bytes, round_: int, prices: tuple[int, ...]
    ) -> None:
        """Called with the prices from a node's sources, in the epoch's pair order (0 if
        missing).
        """

    def voted(self, at: Moment, node: int, round_: int, id_: bytes) -> None:
        """Called when a node submits a vote to its journal, which may still reject or lose it."""

    def vote_lost(self, at: Moment, node: int, id_: bytes) -> None:
        """Called when a journal write fails and leaves a submitted vote unrecorded."""

    def sign_requested(self, at: Moment, node: int, digest: bytes, purpose: str) -> None:
        """Called when a node sends a request to its remote signer."""

    def recorded_complete(self, at: Moment, node: int, periods: Sequence[tuple[int, int]]) -> None:
        """Called when a node journals the (start, end) periods in which it lacks no price."""

    def journaled(self, at: Moment, node: int, proven: Proven) -> None:
        """Called when a node submits a proven report to its journal, which may reject or
        lose it.
        """

    def dropped(self, at: Moment, node: int, round_: int, id_: bytes) -> None:
        """Called when a node's journal drops a proven report as damaged."""

    def handed_over(
        self, at: Moment, node: int, epoch: bytes, signatures: tuple[tuple[bytes, bytes], ...]
    ) -> None:
        """Called when a node writes an epoch's handover signatures to the database."""

    def signed(self, at: Moment, node: int, digest: bytes) -> None:
        """Called when a node signs a digest."""

    def published(self, at: Moment, node: int, data: bytes) -> None:
        """Called when a node sends a message. A Byzantine node may send it to only some peers."""

    def penalized(self, at: Moment, node: int, author: str, reason: str) -> None:
        """Called when a node bans a message's author."""

    def logged(self, at: Moment, node: int, event: LoggedEvent) -> None:
        """Called when a node emits a diagnostic event."""

    def write_requested(self, at: Moment, node: int, rows: tuple[Row, ...]) -> None:
        """Called when a node sends rows to the database."""

    def inserted(self, at: Moment, node: int, rows: tuple[Row, ...]) -> None:
        """Called with the rows that a statement added to the table."""

    def connected(self, at: Moment, node: int) -> None:
        """Called when a node learns that the database is available."""

    def audited(self, at: Moment, node: int, count: int, *, is_writing: bool) -> None:
        """Called when a node sends an audit statement that reads `count` rows.

        `is_writing` is true if the node also has a write in flight.
        """

    def read_requested(self, at: Moment, node: int, read: AuditRead) -> None:
        """Called when a node's audit sends a read to the database."""

    def statements_shrunk(self, at: Moment) -> None:
        """Called when each write batch and scan page becomes limited to one report."""

    def queues_shrunk(self, at: Moment) -> None:
        """Called when the write queues become so small that they may evict a new report."""

    def swept(self, at: Moment, node: int, claimed_rounds: Mapping[bytes, int | None]) -> None:
        """Called when a node reads a range of rows, with the round that each invalid one claims."""

    def corrected(
        self, at: Moment, node: int, moved: tuple[bytes, ...], put: tuple[Row, ...]
    ) -> None:
        """Called when a node atomically quarantines the rows `moved` and inserts the rows `put`."""

    def falsified(self, at: Moment, id_: bytes) -> None:
        """Called when an attacker stores an invalid row under this ID."""

    def removed(self, at: Moment, ids: tuple[bytes, ...]) -> None:
        """Called when an attacker deletes these rows."""

    def restored(self, at: Moment, true: tuple[bytes, ...], false: tuple[bytes, ...]) -> None:
        """Called when a backup replaces the table, with the IDs of its valid and invalid rows."""

    def poisoned(self, at: Moment, ids: tuple[bytes, ...]) -> None:
        """Called when the set of row IDs that the database rejects changes."""

    def table_inspected(self, at: Moment, rows: tuple[Row, ...]) -> None:
        """Called with the table's untampered rows at each check after the fault period."""

    def disturbed(self, start_ms: int, end_ms: int, kind: str, nodes: tuple[int, ...]) -> None:
        """Called in advance for a fault that affects `nodes` (all if empty) during this period."""

    def disabled(self, start_ms: int, end_ms: int, node: int, cause: str) -> None:
        """Called in advance for a fault that keeps a running node from signing in this period."""

    def counted(self, at: Moment, node: int, able: set[bytes]) -> None:
        """Called with the members that a node counts as able to sign."""

    def caught_up(self, at: Moment, node: int, gaps: Sequence[tuple[int, int, bool]]) -> None:
        """Called with the (start, end, is being fetched) of each period that a node may lack."""

    def doubted_file(self, at: Moment, node: int, newest: bytes) -> None:
        """Called when a node believes its peers that its file, up to `newest`, is outdated."""

    def epoch_announced(self, at: Moment, params: EpochParams) -> None:
        """Called when a new epoch is announced, before any node has received it."""

    def faults_ended(self, at: Moment) -> None:
        """Called when the fault period ends and all nodes and the database are available again."""

    def inspected(self, at: Moment, node: int, machine: object, journal: object) -> None:
        """Called periodically with a node's state machine and journal, for direct inspection."""
