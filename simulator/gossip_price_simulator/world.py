"""The simulated world: a set of nodes driven by one event queue.

It runs the real state machine and the engine's real effect ordering (`engine.Stepper`). Only I/O is
simulated: gossip and price sources here, requests in `streams`, and the database in
`database_server`. This module never sleeps or draws random numbers; randomness comes from the
links, the market and the faults.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Final

import msgspec

from gossip_price.core import events as ev
from gossip_price.core import reachability
from gossip_price.core.machine import Machine
from gossip_price.engine import ITERATION_EVENTS_MAX, Outward, Stepper
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.types import Now, SourcePrice
from gossip_price_simulator.checkers.evidence import is_of_rounds, names_reports
from gossip_price_simulator.clock import SimulatedClock
from gossip_price_simulator.database import Table
from gossip_price_simulator.database_server import DatabaseServer
from gossip_price_simulator.disk import PowerCutError, SimulatedJournal
from gossip_price_simulator.fact_conversion import WatchedJournal
from gossip_price_simulator.facts import Alarms, LoggedEvent, Moment, Watcher
from gossip_price_simulator.links import Links
from gossip_price_simulator.market import Market
from gossip_price_simulator.nodes import Node, SimulatedSigner
from gossip_price_simulator.schedule import Schedule
from gossip_price_simulator.scheme import REAL, Scheme
from gossip_price_simulator.streams import Streams

#: Default initial monotonic time. It differs from the wall clock so that mixing them up fails.
MONO_START_MS: Final = 1_000_000
#: Maximum number of consecutive deadlines in the past. Each makes the real engine wake after 1 ms,
#: so more than this counts as a busy loop.
SPINS_MAX: Final = 3

Action = Callable[[], None]
Entry = tuple[int, int, ev.Event | Action | None]
"""A queue entry: (node, its incarnation or -1, an event or None for a tick) or (-1, -1, action)."""
_TICK: Final = ev.Tick()
GossipHandler = Callable[[str, bytes], None]
"""A Byzantine node's gossip handler, called with (author, data)."""


class _Bare(ev.Received, frozen=True):
    """A message without proposals or votes, which most watchers skip."""


class SpinError(AssertionError):
    """A state machine repeatedly returned a deadline in the past."""


class World:
    """Simulated nodes that share a table and a timeline. `run_until_ms` advances time.

    `true_ms` is the reference time, which nodes cannot read. A node with an entry in
    `gossip_handlers` runs no state machine; its handler receives the gossip instead. Watchers
    that share the world's `alarms` are notified of a loop iteration only when an alarm fires;
    other watchers are notified of every iteration.
    """

    def __init__(
        self,
        *,
        true_ms: int,
        links: Links,
        market: Market,
        table: Table,
        watchers: Sequence[Watcher] = (),
        scheme: Scheme = REAL,
        version: str = "simulated",
        batch_size: int = ITERATION_EVENTS_MAX,
        write_ms: tuple[int, int] = (0, 5),
        alarms: Alarms | None = None,
    ) -> None:
        self.true_ms = true_ms
        self.links = links
        self.market = market
        self.table = table
        self.scheme = scheme
        self.version = version
        self.nodes: list[Node] = []
        self.gossip_handlers: dict[int, GossipHandler] = {}
        self.server = self.make_server(write_ms)
        self.streams = Streams(self)
        self._batch_size = batch_size
        self._schedule: Schedule[Entry] = Schedule()
        self.watchers = tuple(watchers)
        # For speed, the most frequent events go only to the watchers that use them.
        self._alarms = alarms or Alarms()
        with_alarms = [one for one in watchers if one.alarms is self._alarms]
        self._alarm_hooks = _find_hooks(Watcher.iterated, with_alarms)
        self._iteration_hooks = _find_hooks(
            Watcher.iterated, [one for one in watchers if one not in with_alarms]
        )
        bare_watchers = [one for one in watchers if one.wants_bare_messages]
        self._received_hooks = {
            ev.Received: _find_hooks(Watcher.received, watchers),
            _Bare: _find_hooks(Watcher.received, bare_watchers),
        }
        self._published_hooks = {
            True: _find_hooks(Watcher.published, watchers),
            False: _find_hooks(Watcher.published, bare_watchers),
        }
        self._diagnostic_hooks = {
            kind: (
                kind.value,
                _find_hooks(Watcher.logged, [w for w in watchers if _is_subscribed(w, kind)]),
            )
            for kind in ev.DiagnosticKind
        }
        #: Kinds of diagnostic event that no watcher uses and that can be skipped, unless a subclass
        #: intercepts all effects. They are keyed by `id`, which is faster than hashing an enum.
        is_intercepted = type(self).carry_out is not World.carry_out
        self._unused_kinds = frozenset(
            id(kind)
            for kind, (_, hooks) in self._diagnostic_hooks.items()
            if not hooks and not is_intercepted
        )
        self._signed_hooks = _find_hooks(Watcher.signed, watchers)

    # --- nodes --------------------------------------------------------------------------------

    def add_node(
        self,
        secret: bytes,
        peer_id: str,
        *,
        chain: EpochChain,
        journal_created_ms: int,
        error_ms: int = 0,
        drift_ppm: int = 0,
        mono_ms: int = MONO_START_MS,
    ) -> Node:
        """Add a node without starting it. `journal_created_ms` is its journal's creation time."""
        clock = SimulatedClock(
            self.true_ms, mono_ms=mono_ms, error_ms=error_ms, drift_ppm=drift_ppm
        )
        node = self.make_node((len(self.nodes), peer_id), chain, clock, journal_created_ms, secret)
        node.signer.on_sign = lambda digest: self._notify_signed(node, digest)
        self.nodes.append(node)
        self._alarms.add_node(node.index)
        return node

    def make_node(
        self, place: tuple[int, str], chain: EpochChain, clock: SimulatedClock,
        journal_created_ms: int, secret: bytes,
    ) -> Node:  # fmt: skip
        """Create a node. `place` is its (index, peer ID)."""
        journal = self.make_journal(journal_created_ms)
        signer = SimulatedSigner(secret, self.scheme)
        return Node(*place, chain=chain, clock=clock, journal=journal, signer=signer)

    def make_journal(self, journal_created_ms: int) -> SimulatedJournal:
        """Create an empty journal."""
        return SimulatedJournal(journal_created_ms)

    def make_server(self, write_ms: tuple[int, int]) -> DatabaseServer:
        """Create the database server for the world's table."""
        return DatabaseServer(self, self.table, write_ms)

    def make_machine(self, node: Node, remembered: ev.RestoredState) -> Machine:
        """Create a node's state machine from the state restored from its journal."""
        now = self.now(node)
        return Machine(
            chain=node.chain,
            me=node.signer.address,
            boot_ms=now.wall_ms,
            version=self.version,
            restored=remembered,
            now=now,
            protocols=node.protocols,
        )

    def make_stepper(self, node: Node) -> Stepper:
        """Create a node's process state from its current journal and network file."""
        machine = self.make_machine(node, node.journal.load())
        machine.use_database(node.forced_handover)
        signer = node.signer if node.remote is None else None
        return Stepper(machine, WatchedJournal(node, self.watchers), signer)

    def begin(self, index: int, *, lost_volume: bool = False) -> None:
        """Start a node's process, with an empty journal if `lost_volume` is set."""
        node = self.nodes[index]
        if lost_volume:
            node.journal = self.make_journal(self.now(node).wall_ms)
        node.incarnation += 1
        node.stepper = self.make_stepper(node)
        node.alive = True
        node.writes = 0
        node.stopped = None
        node.tick_ms = node.due_ms = -1
        node.spins = 0
        for watcher in self.watchers:
            watcher.began(self.get_moment(node), index, lost_volume=lost_volume)
        self.report_drops(index)
        self.give(index, ev.Tick())
        self._update_peers()
        self.server.connect(index)

    def report_drops(self, index: int) -> None:
        """Notify a running node of the reports that its journal has dropped."""
        node = self.nodes[index]
        while node.alive and node.journal.unreported:
            self.give(index, node.journal.unreported.pop())

    def kill(self, index: int) -> None:
        """Kill a node's process. It loses its in-memory state and any pending responses."""
        node = self.nodes[index]
        node.alive = False
        node.incarnation += 1
        node.iterations_left = node.effects_left = node.journal.cut = node.signer.cut = None
        for watcher in self.watchers:
            watcher.ended(self.get_moment(node), index)
        self._update_peers()

    def _update_peers(self) -> None:
        """Report all running nodes to each other as connected, regardless of link faults."""
        living = frozenset(node.peer_id for node in self.nodes if node.alive)
        for node in self.nodes:
            if node.alive:
                self.give(node.index, ev.PeersChanged(living - {node.peer_id}))

    def cut_power(self, index: int) -> None:
        """Cut a node's power, which kills its process and loses unsynced journal writes."""
        self.nodes[index].journal.lose_power()
        self.kill(index)

    def stop(self, index: int) -> None:
        """Suspend a node's process (SIGSTOP) and queue its incoming events."""
        self.nodes[index].stopped = []

    def cont(self, index: int) -> None:
        """Resume a suspended process (SIGCONT) and deliver its queued events."""
        node = self.nodes[index]
        waiting = node.stopped or []
        node.stopped = None
        for start in range(0, len(waiting), self._batch_size):
            if node.alive:
                self.take(node, waiting[start : start + self._batch_size])
        if node.alive and not waiting:
            self.take(node, [ev.Tick()])

    def inspect(self) -> None:
        """Pass each running honest node's state machine and journal to the watchers."""
        for node in self.nodes:
            if node.alive and node.index not in self.gossip_handlers:
                machine = node.stepper.machine
                moment = self.get_moment(node)
                now = self.now(node)
                adoption = machine.describe_adoption(machine.describe_presence(now), now)
                gaps = machine.describe_completeness(now).gaps
                for watcher in self.watchers:
                    watcher.inspected(moment, node.index, machine, node.journal)
                    watcher.caught_up(moment, node.index, gaps)
                    if adoption.verdict is not None:
                        watcher.doubted_file(moment, node.index, adoption.newest.hash)

    def survey(self) -> None:
        """Tell the watchers which members each running honest node counts as able to sign."""
        for node in self.nodes:
            if node.alive and node.stopped is None and node.index not in self.gossip_handlers:
                now = self.now(node)
                presences = node.stepper.machine.describe_presence(now)
                document = node.chain.get_current(now.wall_ms // 1000)
                obstacles = reachability.find_obstacles(presences, document)
                online = {one.member for one in presences if reachability.is_present(one)}
                for watcher in self.watchers:
                    watcher.counted(self.get_moment(node), node.index, online - obstacles.keys())

    # --- time ---------------------------------------------------------------------------------

    def now(self, node: Node) -> Now:
        """Return the node's current clock readings."""
        return node.clock.read(self.true_ms)

    def get_moment(self, node: Node) -> Moment:
        """Return the true time together with the node's clock readings."""
        now = self.now(node)
        return Moment(self.true_ms, now.wall_ms, now.mono_ms)

    def give(self, index: int, event: ev.Event, after_ms: int = 0) -> None:
        """Deliver an event to a node after a delay."""
        # Gossip survives a restart of the receiver. Other events belong to the current process.
        incarnation = -1 if isinstance(event, ev.Received) else self.nodes[index].incarnation
        self._push(after_ms, index, incarnation, event)

    def schedule(self, after_ms: int, action: Action) -> None:
        """Run an action after a delay."""
        self._push(after_ms, -1, -1, action)

    def _push(
        self, after_ms: int, index: int, incarnation: int, entry: ev.Event | Action | None
    ) -> None:
        self._schedule.add(self.true_ms + after_ms, (index, incarnation, entry))

    def run_until_ms(self, true_ms: int) -> None:
        """Process all events up to and including `true_ms`."""
        while taken := self._schedule.take_next(true_ms):
            self.true_ms, entries = taken
            self._process(entries)
        self.true_ms = true_ms

    def _process(self, entries: deque[Entry]) -> None:
        """Process the current millisecond's entries, including any that they add to it."""
        if self.links.step_ms > 1 and len(entries) > 1:
            # Group simultaneous broadcasts by node, so that each node handles them in one batch.
            ordered = sorted(entries, key=_get_node)
            entries.clear()
            entries.extend(ordered)
        while entries:
            index, incarnation, entry = entries.popleft()
            if index < 0:
                entry()  # type: ignore[operator,misc]  # a negative index marks an action
                continue
            node = self.nodes[index]
            if entry is None:
                if node.tick_ms != self.true_ms or incarnation != node.incarnation:
                    continue
                node.tick_ms = node.due_ms = -1
                if node.stopped is not None:
                    continue
                entry = _TICK
            elif incarnation >= 0 and incarnation != node.incarnation:
                continue
            if index in self.gossip_handlers:
                self._call_handler(index, entry)  # type: ignore[arg-type]  # a node index marks an event
            elif node.alive:
                events: list[ev.Event] = [entry]  # type: ignore[list-item]  # as above
                if entries and entries[0][0] == index:
                    self._extend_batch(entries, node, events)
                if node.stopped is None:
                    self.take(node, events)
                else:
                    node.stopped += events

    def _extend_batch(self, entries: deque[Entry], node: Node, events: list[ev.Event]) -> None:
        """Add the node's directly following events in this millisecond to the same batch."""
        while len(events) < self._batch_size and entries:
            index, incarnation, entry = entries[0]
            if index != node.index or incarnation not in (-1, node.incarnation) or entry is None:
                return
            events.append(entry)  # type: ignore[arg-type]  # a node index marks an event
            entries.popleft()

    def _call_handler(self, index: int, event: ev.Event) -> None:
        if isinstance(event, ev.Received):
            self.gossip_handlers[index](event.author, event.data)
        elif isinstance(event, ev.RequestReceived) and index in self.streams.request_handlers:
            self.streams.request_handlers[index](event.peer, event.token, event.data)

    # --- loop iteration -----------------------------------------------------------------------

    def take(self, node: Node, events: Sequence[ev.Event]) -> None:
        """Run one loop iteration of a node with these events and execute its effects."""
        index = node.index
        now = node.clock.read(self.true_ms)
        moment = node.moment = Moment(self.true_ms, now.wall_ms, now.mono_ms)
        for hook in self._iteration_hooks:
            hook(moment, index)
        if now.mono_ms >= self._alarms.mono_ms[index]:
            self._fire_alarms(moment, index)
        for event in events:
            if isinstance(event, ev.Received):
                for received_hook in self._received_hooks[type(event)]:
                    received_hook(moment, index, event.author, event.data)
            elif event is not _TICK:
                self._notify_event(moment, node, event)
        try:
            outward = node.stepper.take(events, now)
            if node.iterations_left is not None:
                node.iterations_left -= 1
                if node.iterations_left < 0:
                    # Kill the process after journaling and signing, but before any output.
                    raise PowerCutError
            for effect in outward:
                if effect.__class__ is ev.Diagnostic and id(effect.kind) in self._unused_kinds:
                    continue
                self.carry_out(node, effect, moment)
        except PowerCutError:
            self.cut_power(node.index)
            return
        due_ms = node.stepper.machine.get_deadline_ms(now)
        # Most iterations leave the deadline unchanged, so its tick is already scheduled.
        if due_ms != node.due_ms or due_ms <= now.mono_ms:
            self._set_tick(node, due_ms, now)

    def _fire_alarms(self, moment: Moment, index: int) -> None:
        """Clear a node's alarms and notify the watchers that use them, which then set new ones."""
        self._alarms.clear(index)
        for hook in self._alarm_hooks:
            hook(moment, index)

    def _set_tick(self, node: Node, due_ms: int, now: Now) -> None:
        node.due_ms = due_ms
        node.spins = node.spins + 1 if due_ms <= now.mono_ms else 0
        if node.spins > SPINS_MAX:
            raise SpinError(
                f"node {node.index} is in a busy loop: its deadline {due_ms} ms is not after"
                f" the current monotonic time {now.mono_ms} ms"
            )
        tick_ms = max(node.clock.find_true_ms(due_ms), self.true_ms + (node.spins > 0))
        if tick_ms != node.tick_ms:
            node.tick_ms = tick_ms
            self._schedule.add(tick_ms, (node.index, node.incarnation, None))

    def _notify_event(self, moment: Moment, node: Node, event: ev.Event) -> None:
        if isinstance(event, ev.ResponseReceived):
            # Convert the response to a gossip message, so that watchers need only one decoder.
            message = _to_message(event.data)
            if message is not None:
                for watcher in self.watchers:
                    watcher.response_received(moment, node.index, event.peer, message)
        elif isinstance(event, ev.Stored | ev.StoreRefused | ev.StoreDown):
            node.writes = 0
        elif isinstance(event, ev.PeersChanged):
            for watcher in self.watchers:
                watcher.peers_changed(moment, node.index, event.peers)
        elif isinstance(event, ev.StoreUp):
            for watcher in self.watchers:
                watcher.connected(moment, node.index)
        elif isinstance(event, ev.Observed):
            prices = tuple([one.price for one in event.prices])
            for watcher in self.watchers:
                watcher.observed(moment, node.index, event.epoch, event.round, prices)

    def carry_out(self, node: Node, effect: Outward, moment: Moment) -> None:  # noqa: PLR0912  # one case per effect type
        """Execute one outward effect of a node's loop iteration."""
        if node.effects_left is not None and not isinstance(effect, ev.Diagnostic):
            node.effects_left -= 1
            if node.effects_left < 0:
                raise PowerCutError
        match effect:
            case ev.Diagnostic():
                self._notify_diagnostic(node, effect, moment)
            case ev.Publish():
                self.send(node.index, effect.data, moment=moment)
            case ev.Sign():
                self._sign_remotely(node, effect, moment)
            case ev.Penalize():
                self._penalize(node, effect, moment)
            case ev.Fetch():
                self._fetch(node, effect, moment)
            case ev.Write():
                self.server.write(node, effect, moment)
            case ev.KeepHandover():
                self.server.keep_handover(node, effect, moment)
            case ev.ReadHandovers():
                self.server.read_handovers(node, effect)
            case ev.ReadDigests() | ev.ReadRows() | ev.ReadPacked() | ev.Correct():
                self.server.audit(node, effect)
            case ev.SendRequest():
                self.streams.ask(node, effect)
            case ev.SendResponse():
                self.streams.answer(node, effect)

    def route_stream(self, sender: int, receiver: int) -> int | None:
        """Return a stream's delay in milliseconds, or None if the data is lost."""
        return next(iter(self.links.route(sender, receiver, self.true_ms)), None)

    def relay_response(self, responder: int, requester: int, data: bytes) -> bytes | None:
        """Return a response as the requester receives it.

        Subclasses may alter it or return None.
        """
        del responder, requester
        return data

    def _notify_diagnostic(self, node: Node, diagnostic: ev.Diagnostic, moment: Moment) -> None:
        kind, watchers = self._diagnostic_hooks[diagnostic.kind]
        if not watchers:
            return
        event = LoggedEvent(
            kind,
            diagnostic.pair,
            diagnostic.round,
            diagnostic.id,
            diagnostic.count,
            diagnostic.reason,
            diagnostic.author,
            diagnostic.epoch,
            diagnostic.member,
            diagnostic.absent,
        )
        for hook in watchers:
            hook(moment, node.index, event)

    def _notify_signed(self, node: Node, digest: bytes) -> None:
        for hook in self._signed_hooks:
            hook(node.moment, node.index, digest)

    # --- simulated I/O ------------------------------------------------------------------------

    def send(
        self,
        author: int,
        data: bytes,
        to: Iterable[int] | None = None,
        moment: Moment | None = None,
    ) -> None:
        """Send a gossip message from `author` to all other nodes, or only to those in `to`."""
        moment = moment or self.get_moment(self.nodes[author])
        is_of_round = is_of_rounds(data)
        kind = ev.Received if is_of_round and names_reports(data) else _Bare
        for hook in self._published_hooks[is_of_round]:
            hook(moment, author, data)
        event = kind(self.nodes[author].peer_id, data)
        receivers = range(len(self.nodes)) if to is None else to
        others = [node for node in receivers if node != author]
        true_ms = self.true_ms
        for delay_ms, arrived in self.links.spread(author, others, true_ms, data).items():
            # The message is delivered even if the receiver restarts in the meantime.
            entries: list[Entry] = [(receiver, -1, event) for receiver in arrived]
            self._schedule.add_all(true_ms + delay_ms, entries)

    def _sign_remotely(self, node: Node, effect: ev.Sign, moment: Moment) -> None:
        for watcher in self.watchers:
            watcher.sign_requested(moment, node.index, effect.digest, effect.purpose.value)
        if node.remote is not None:
            self.give(node.index, node.remote.respond(effect), node.remote.latency_ms)

    def _penalize(self, node: Node, effect: ev.Penalize, moment: Moment) -> None:
        for watcher in self.watchers:
            watcher.penalized(moment, node.index, effect.author, effect.reason)
        for other in self.nodes:
            if other.peer_id == effect.author:
                self.links.refuse(node.index, other.index, self.true_ms)

    def _fetch(self, node: Node, effect: ev.Fetch, moment: Moment) -> None:
        for watcher in self.watchers:
            watcher.fetched(moment, node.index, effect.epoch, effect.round)
        self._query(node, node.incarnation, effect, self.true_ms, 0)

    def _query(
        self, node: Node, incarnation: int, effect: ev.Fetch, began_ms: int, retries: int
    ) -> None:
        """Make one attempt at a fetch. If the sources are down, schedule the next one."""
        if node.incarnation != incarnation:
            return
        elapsed_ms = self.true_ms - began_ms
        deadline_ms = effect.deadline_ms - elapsed_ms
        last_ms = effect.last_ms - elapsed_ms
        quotes = self.market.observe(node.index, effect.pairs, self.true_ms, deadline_ms, last_ms)
        delay_ms = quotes.delay_ms
        if node.index in self.market.failing:
            backoff_ms = self.market.draw_backoff_ms(retries, effect.deadline_ms)
            delay_ms = min(max(delay_ms, backoff_ms), last_ms)
            if delay_ms < last_ms:
                retry = partial(self._query, node, incarnation, effect, began_ms, retries + 1)
                self.schedule(delay_ms, retry)
                return
        given = zip(effect.pairs, quotes.prices, strict=True)
        prices = tuple(
            [
                SourcePrice(pair, 0, reason="timeout")
                if price is None
                else SourcePrice(pair, price, 0, ("simulated",))
                for pair, price in given
            ]
        )
        self.give(node.index, ev.Observed(effect.epoch, effect.round, prices), delay_ms)

    def get_true_moment(self) -> Moment:
        """Return the true time, for an event that belongs to no node."""
        return Moment(self.true_ms, self.true_ms, self.true_ms)


def _get_node(entry: Entry) -> int:
    return entry[0]


def _find_hooks(
    hook: Callable[..., None], watchers: Iterable[Watcher]
) -> list[Callable[..., None]]:
    """Return the bound hook of each watcher that overrides it."""
    name = hook.__name__
    return [getattr(one, name) for one in watchers if getattr(type(one), name) is not hook]


def _is_subscribed(watcher: Watcher, kind: ev.DiagnosticKind) -> bool:
    return watcher.diagnostic_kinds is None or kind.value in watcher.diagnostic_kinds


def _to_message(response: bytes) -> bytes | None:
    """Encode a response's reports as a gossip message; return None for other responses."""
    try:
        kind, reports = msgspec.msgpack.decode(response)
    except (msgspec.MsgspecError, TypeError, ValueError):
        return None
    return msgspec.msgpack.encode([1, [], reports, [], [], []]) if kind == "reports" else None
