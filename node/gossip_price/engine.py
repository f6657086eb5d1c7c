"""The event loop that feeds the state machine and executes its effects.

Safety depends on the order of effects: a step's journal records are on disk before anything is
signed, and signing precedes anything that leaves the process. `Stepper` enforces that order
synchronously through the ports, so the simulator can run the same code. `Engine` is the asyncio
loop around it. A request to a remote signer leaves the process, so it too follows the journal.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Coroutine, Iterable
from contextlib import suppress
from typing import Any, Final

from gossip_price.core import events as ev
from gossip_price.core.machine import Machine
from gossip_price.ports import (
    Clock,
    Journal,
    JournalError,
    Observer,
    PriceSource,
    RemoteSigner,
    RequestError,
    Signer,
    SignerError,
    Store,
    StoreRefusedError,
    StoreUnavailableError,
    Transport,
)
from gossip_price.proofs.types import Now

#: Maximum queued events. Further gossip messages are dropped and counted.
INBOX_MAX: Final = 8_192
#: Maximum events per loop iteration. Their records share one synced journal transaction.
ITERATION_EVENTS_MAX: Final = 256
#: Maximum messages queued for the transport. The state machine sends only a few per second.
PUBLISH_MAX: Final = 256

#: Maximum peer requests waiting for the state machine to respond.
PENDING_REQUESTS_MAX: Final = 64
#: Timeout for responding to a peer. If the loop is this slow, the peer should try another node.
RESPOND_S: Final = 5.0
#: Maximum time between loop iterations. The liveness probe watches them, and in a large network the
#: state machine's next deadline can be several minutes away.
IDLE_MAX_S: Final = 60.0
#: Frees a request's slot if a remote signer fails to enforce its own, shorter timeout.
SIGN_TIMEOUT_S: Final = 10.0

#: Effects that leave the process. They run after their iteration's journal writes and signatures.
Outward = (
    ev.Fetch
    | ev.Sign
    | ev.Publish
    | ev.Write
    | ev.KeepHandover
    | ev.ReadHandovers
    | ev.AuditStatement
    | ev.SendRequest
    | ev.SendResponse
    | ev.Penalize
    | ev.Diagnostic
)
_Recall = ev.Recall | ev.RecallVote | ev.RecallRange | ev.RecallPending
#: Sorts after every id, so (round, _AFTER_IDS) is past all reports of the round.
_AFTER_IDS: Final = b"\xff" * 33


class Stepper:
    """Steps the state machine and executes its journal and signing effects in a safe order.

    `signer` is None if the key is remote. The caller then executes the `Sign` effects.
    """

    def __init__(self, machine: Machine, journal: Journal, signer: Signer | None) -> None:
        if signer is None:
            machine.use_remote_signer()
        self.machine = machine
        self._journal = journal
        self._signer = signer
        self._journal_failing = False

    def take(self, events: Iterable[ev.Event], now: Now) -> list[Outward]:
        """Step the state machine with these events and return the effects that leave the process.

        1. Write all records in one synced transaction.
        2. Create the requested signatures, except those of votes and handovers if step 1 failed.
        3. Perform the requested journal reads.
        4. Collect all other effects for the caller to execute.

        The results of steps 1 to 3 are fed back to the state machine as one batch, and the sequence
        repeats until there are no more results.
        """
        effects = self.machine.step(events, now)
        outward: list[Outward] = []
        while effects:
            records: list[ev.Record] = []
            signs: list[ev.Sign] = []
            recalls: list[_Recall] = []
            for effect in effects:
                if isinstance(effect, ev.Diagnostic):
                    # Diagnostics are the most common, so they are tested first.
                    outward.append(effect)
                elif isinstance(effect, ev.Remember):
                    records.append(effect.record)
                elif isinstance(effect, ev.Sign):
                    signs.append(effect)
                elif isinstance(effect, _Recall):
                    recalls.append(effect)
                else:
                    outward.append(effect)
            results: list[ev.Event] = []
            if records:
                results += self._remember(records, signs)
                if self._journal_failing:
                    signs = [sign for sign in signs if not sign.is_commitment]
            if self._signer is None:
                outward += signs
            else:
                results += [ev.Signed(one.digest, self._signer.sign(one.digest)) for one in signs]
            results += map(self._recall, recalls)
            effects = self.machine.step(results, now) if results else []
        return outward

    def _remember(self, records: list[ev.Record], signs: list[ev.Sign]) -> list[ev.Event]:
        """Write records to the journal, and return an event if it failed or has just recovered."""
        try:
            self._journal.write(records)
        except JournalError as error:
            self._journal_failing = True
            unsent = tuple(sign.digest for sign in signs if sign.is_commitment)
            return [ev.JournalFailed(str(error), unsent)]
        if not self._journal_failing:
            return []
        self._journal_failing = False
        return [ev.JournalRecovered()]

    def _recall_vote(self, round_: int) -> ev.Event:
        try:
            return ev.VoteRecalled(round_, self._journal.read_vote(round_))
        except JournalError:
            return ev.VoteRecalled(round_, ev.UNKNOWN_VOTE)

    def _recall(self, recall: _Recall) -> ev.Event:
        """Perform a journal read. On failure, a range yields None and a read by id no records."""
        if isinstance(recall, ev.RecallVote):
            return self._recall_vote(recall.round)
        if isinstance(recall, ev.RecallRange):
            before = (recall.last, _AFTER_IDS)
            try:
                found = self._journal.read_newest(before, recall.first, recall.limit)
            except JournalError:
                return ev.RangeRecalled(recall.token, None)
            unstored = frozenset(record.id for record, is_stored in found if not is_stored)
            return ev.RangeRecalled(recall.token, tuple(record for record, _ in found), unstored)
        if isinstance(recall, ev.RecallPending):
            try:
                return ev.PendingRecalled(self._journal.read_pending(recall.after, recall.limit))
            except JournalError:
                return ev.PendingRecalled(None)
        try:
            records = self._journal.read_proven(recall.ids)
        except JournalError:
            records = ()
        return ev.Recalled(recall.token, records)


class Engine:
    """The asyncio event loop of one node. `run` drives it until `close` is called.

    `remote_signer` is required if the stepper has no signer. The caller closes it. `on_fetched` is
    called as soon as the source has returned a round's prices.
    """

    def __init__(
        self,
        stepper: Stepper,
        *,
        transport: Transport,
        source: PriceSource,
        store: Store,
        clock: Clock,
        observers: Iterable[Observer],
        remote_signer: RemoteSigner | None = None,
        on_fetched: Callable[[ev.Fetch], None] = lambda _fetch: None,
    ) -> None:
        self._on_fetched = on_fetched
        self._remote_signer = remote_signer
        self._stepper = stepper
        self._machine = stepper.machine
        self._transport = transport
        self._source = source
        self._store = store
        self._clock = clock
        self._observers = tuple(observers)
        self._inbox: deque[ev.Event] = deque()
        self._wake = asyncio.Event()
        self._timer: asyncio.TimerHandle | None = None
        self._timer_ms: int | None = None
        self._outgoing: asyncio.Queue[bytes] = asyncio.Queue(PUBLISH_MAX)
        self._unsent = 0
        self._pending_requests: dict[int, asyncio.Future[bytes]] = {}
        self._token = 0
        self._group: asyncio.TaskGroup | None = None
        self._tasks: set[asyncio.Task[None]] = set()
        self._closed = asyncio.Event()
        self._close_timed_out = False
        self._peers: frozenset[str] = frozenset()
        self.dropped = 0
        self.last_iteration_ms = clock.now().mono_ms

    def deliver(self, author: str, data: bytes) -> None:
        """Queue a gossip message from the transport, or drop it if the inbox is full."""
        if len(self._inbox) >= INBOX_MAX:
            self.dropped += 1
            return
        self.offer(ev.Received(author, data))

    async def respond(self, peer: str, data: bytes) -> bytes:
        """Pass a peer's request to the state machine and return the response.

        Returns empty bytes if the request is refused or times out, too many requests are pending,
        or the engine has stopped.
        """
        if len(self._pending_requests) >= PENDING_REQUESTS_MAX or self._closed.is_set():
            return b""
        self._token += 1
        token = self._token
        future: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()
        self._pending_requests[token] = future
        self.offer(ev.RequestReceived(peer, token, data))
        try:
            async with asyncio.timeout(RESPOND_S):
                return await future
        except TimeoutError:
            return b""
        finally:
            del self._pending_requests[token]

    def offer(self, event: ev.Event) -> None:
        """Queue an event regardless of the inbox limit. Events other than gossip are few."""
        self._inbox.append(event)
        self._wake.set()

    def wake(self) -> None:
        """Run a loop iteration soon, so that an idle node notices a peer's restart (PROP-7)."""
        self._wake.set()

    async def run(self) -> None:
        """Run the loop until shutdown completes. Unexpected errors from a port propagate."""
        try:
            async with asyncio.TaskGroup() as group:
                self._group = group
                publisher = group.create_task(self._publish_all())
                self._execute(self._stepper.take([ev.Tick()], self._clock.now()))
                while not self._is_done():
                    await self._wait()
                    self._run_iteration()
                publisher.cancel()
                for task in self._tasks:
                    task.cancel()
        finally:
            self._cancel_timer()
            self._closed.set()
            for future in self._pending_requests.values():
                _resolve(future, b"")

    def _run_iteration(self) -> None:
        count = min(len(self._inbox), ITERATION_EVENTS_MAX)
        events: list[ev.Event] = [self._inbox.popleft() for _ in range(count)]
        if not self._inbox:
            self._wake.clear()
        now = self._clock.now()
        peers = self._transport.get_peers()
        if peers != self._peers:
            self._peers = peers
            events.insert(0, ev.PeersChanged(peers))
        self._execute(self._stepper.take(events or [ev.Tick()], now))
        self.last_iteration_ms = now.mono_ms

    def _is_done(self) -> bool:
        return self._close_timed_out or (self._machine.is_drained() and not self._unsent)

    async def close(self, deadline_s: float) -> None:
        """Stop voting, then send and store whatever is ready, waiting at most `deadline_s`.

        After the timeout, unfinished work is cancelled and `run` returns.
        """
        self.offer(ev.Closing())
        try:
            async with asyncio.timeout(deadline_s):
                await self._closed.wait()
        except TimeoutError:
            self._close_timed_out = True
            self._wake.set()

    async def _wait(self) -> None:
        """Wait for an event or for the state machine's next deadline."""
        now = self._clock.now()
        # Call this even if events are queued, because the next step uses the cached deadline.
        deadline_ms = self._machine.get_deadline_ms(now)
        if self._wake.is_set():
            # Yield so that a full inbox cannot starve other tasks.
            await asyncio.sleep(0)
            return
        # Most events leave the deadline unchanged, so the timer can be kept.
        if deadline_ms != self._timer_ms:
            self._cancel_timer()
            # Add 1 ms so that rounding cannot make the timer fire before the deadline.
            delay_s = min(IDLE_MAX_S, (max(0, deadline_ms - now.mono_ms) + 1) / 1000)
            self._timer = asyncio.get_running_loop().call_later(delay_s, self._on_timer)
            self._timer_ms = deadline_ms
        await self._wake.wait()

    def _on_timer(self) -> None:
        self._timer_ms = None
        self._wake.set()

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()

    def _execute(self, outward: list[Outward]) -> None:  # noqa: PLR0912  # one case per effect type
        for effect in outward:
            match effect:
                case ev.Diagnostic():
                    for observe in self._observers:
                        observe(effect)
                case ev.Publish():
                    self._enqueue(effect.data)
                case ev.Sign():
                    self._start(self._sign(effect))
                case ev.Write():
                    self._start(self._write(effect))
                case ev.KeepHandover():
                    self._start(self._keep_handover(effect))
                case ev.ReadHandovers():
                    self._start(self._read_handovers(effect))
                case ev.ReadDigests() | ev.ReadRows() | ev.ReadPacked() | ev.Correct():
                    self._start(self._audit(effect))
                case ev.Fetch():
                    self._start(self._fetch(effect))
                case ev.SendRequest():
                    self._start(self._request(effect))
                case ev.SendResponse():
                    if effect.token in self._pending_requests:
                        _resolve(self._pending_requests[effect.token], effect.data)
                case ev.Penalize():
                    self._transport.penalize(effect.author, effect.reason)

    def _enqueue(self, data: bytes) -> None:
        try:
            self._outgoing.put_nowait(data)
        except asyncio.QueueFull:
            self.dropped += 1
        else:
            self._unsent += 1

    def _start(self, work: Coroutine[Any, Any, None]) -> None:
        if self._group is None:
            raise RuntimeError("cannot execute an effect: the engine is not running")
        task = self._group.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _publish_all(self) -> None:
        """Pass queued messages to the transport one at a time, in order."""
        while True:
            data = await self._outgoing.get()
            await self._transport.publish(data)
            self._unsent -= 1
            if self._is_done():
                self._wake.set()

    async def _sign(self, effect: ev.Sign) -> None:
        if self._remote_signer is None:
            raise RuntimeError("cannot sign: the engine was given no signer")
        try:
            async with asyncio.timeout(SIGN_TIMEOUT_S):
                signature = await self._remote_signer.sign_message(effect.message)
        except SignerError as error:
            self.offer(ev.SignFailed(effect.digest, str(error)))
        except TimeoutError:
            self.offer(ev.SignFailed(effect.digest, f"no response within {SIGN_TIMEOUT_S:g} s"))
        else:
            self.offer(ev.Signed(effect.digest, signature))

    async def _write(self, effect: ev.Write) -> None:
        try:
            inserted = await self._store.insert(effect.rows)
        except StoreUnavailableError as error:
            self.offer(ev.StoreDown(str(error)))
        except StoreRefusedError as error:
            self.offer(ev.StoreRefused(effect.reports, str(error)))
        else:
            self.offer(ev.Stored(effect.reports, inserted))

    async def _keep_handover(self, effect: ev.KeepHandover) -> None:
        """Store a handover, ignoring failures. The state machine retries after a reconnect."""
        with suppress(StoreUnavailableError, StoreRefusedError):
            await self._store.keep_handover(effect.epoch, effect.signatures)

    async def _read_handovers(self, effect: ev.ReadHandovers) -> None:
        found = None
        with suppress(StoreUnavailableError, StoreRefusedError):
            found = await self._store.read_handovers(effect.epochs)
        self.offer(ev.HandoversRead(effect.epochs[-1], found))

    async def _audit(self, effect: ev.AuditStatement) -> None:
        """Execute an audit statement and queue its result.

        A failure affects only the audit. The store reports a lost connection separately.
        """
        token = effect.token
        try:
            self.offer(await run_audit_statement(self._store, effect))
        except StoreUnavailableError as error:
            self.offer(ev.AuditFailed(token, str(error)))
        except StoreRefusedError as error:
            self.offer(ev.AuditFailed(token, str(error), is_refusal=True))

    async def _fetch(self, effect: ev.Fetch) -> None:
        deadline_s = effect.deadline_ms / 1000
        last_s = effect.last_ms / 1000
        prices = await self._source.observe(
            effect.pairs, deadline_s, last_s, effect.max_deviation_bp
        )
        self.offer(ev.Observed(effect.epoch, effect.round, prices))
        self._on_fetched(effect)

    async def _request(self, effect: ev.SendRequest) -> None:
        deadline_s = effect.deadline_ms / 1000
        try:
            response = await self._transport.request(effect.peer, effect.data, deadline_s)
        except RequestError as error:
            self.offer(ev.RequestFailed(effect.peer, error.reason, error.detail))
        else:
            self.offer(ev.ResponseReceived(effect.peer, response))


async def run_audit_statement(store: Store, effect: ev.AuditStatement) -> ev.AuditEvent:
    """Execute an audit statement and return its result. Raises the errors of `Store`."""
    if isinstance(effect, ev.Correct):
        return ev.Corrected(effect.token, *await store.correct(effect.corrections))
    deadline_s = effect.deadline_ms / 1000
    if isinstance(effect, ev.ReadDigests):
        return ev.DigestsRead(effect.token, *await store.read_digests(effect.query, deadline_s))
    if isinstance(effect, ev.ReadPacked):
        return ev.RowsRead(effect.token, (), await store.read_packed(effect.range, deadline_s))
    rows = await store.read_rows(effect.ids if effect.range is None else effect.range, deadline_s)
    packed = await store.read_packed(effect.reports, deadline_s) if effect.reports else ()
    return ev.RowsRead(effect.token, rows, packed)


def _resolve(future: asyncio.Future[bytes], data: bytes) -> None:
    if not future.done():
        future.set_result(data)


def watch_store(engine: Engine) -> tuple[Callable[[bytes], None], Callable[[str], None]]:
    """Return the (up, down) callbacks for `Store.start`, which queue events in the engine."""
    return (
        lambda store: engine.offer(ev.StoreUp(store)),
        lambda reason: engine.offer(ev.StoreDown(reason)),
    )
