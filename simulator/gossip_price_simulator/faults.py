"""Fault definitions and the actions that start and end each fault.

To add a fault, add its actions to `KINDS` and its probability and strength to `plan`.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

from gossip_price.core.events import Closing, NetworkChanged, Purpose
from gossip_price.core.limits import WAITING_BYTES_MAX
from gossip_price.network.document import DocumentError
from gossip_price.network.epochs import EpochChain
from gossip_price_simulator import scripts
from gossip_price_simulator.compaction import compact_world
from gossip_price_simulator.database_server import STORE
from gossip_price_simulator.facts import Watcher
from gossip_price_simulator.nodes import Node
from gossip_price_simulator.rng import Rng
from gossip_price_simulator.tampering import TABLE_ATTACKS, list_waiting
from gossip_price_simulator.world import World


class Fault(NamedTuple):
    """A fault that lasts from `start_ms` to `end_ms` of true time.

    `node` is the affected node, or -1 if the fault is not specific to one. `value` is the strength,
    in a unit that depends on the kind. `group` lists the nodes on one side of a partition.
    """

    kind: str
    start_ms: int
    end_ms: int
    node: int = -1
    value: int = 0
    group: tuple[int, ...] = ()


Act = Callable[[World, Fault], None]


class Kind(NamedTuple):
    """The actions that start and end one kind of fault.

    `disturbs` tells checkers what the fault affects. `after_ms` is the recovery time that they
    allow after it ends. `disables` names what keeps the node from signing while it runs.
    """

    begin: Act
    end: Act
    disturbs: str
    after_ms: int = 0
    disables: str = ""


def _nothing(world: World, fault: Fault) -> None:
    """Do nothing, for a fault that needs no action at its start or end."""


# --- the network --------------------------------------------------------------------------------


def _start_loss(world: World, fault: Fault) -> None:
    world.links.loss_permille += fault.value


def _end_loss(world: World, fault: Fault) -> None:
    world.links.loss_permille -= fault.value


def _start_duplication(world: World, fault: Fault) -> None:
    world.links.copies_permille += fault.value


def _end_duplication(world: World, fault: Fault) -> None:
    world.links.copies_permille -= fault.value


def _start_latency(world: World, fault: Fault) -> None:
    world.links.extra_ms += fault.value


def _end_latency(world: World, fault: Fault) -> None:
    world.links.extra_ms -= fault.value


def _start_node_latency(world: World, fault: Fault) -> None:
    far_ms = world.links.far_ms
    far_ms[fault.node] = far_ms.get(fault.node, 0) + fault.value


def _end_node_latency(world: World, fault: Fault) -> None:
    far_ms = world.links.far_ms
    far_ms[fault.node] -= fault.value
    if not far_ms[fault.node]:
        del far_ms[fault.node]


def _list_links(world: World, fault: Fault) -> list[tuple[int, int]]:
    inside = set(fault.group)
    links = [(a, b) for a in sorted(inside) for b in range(len(world.nodes)) if b not in inside]
    return links if fault.kind == "oneway" else links + [(b, a) for a, b in links]


def _partition(world: World, fault: Fault) -> None:
    for link in _list_links(world, fault):
        world.links.break_link(*link)


def _heal_partition(world: World, fault: Fault) -> None:
    for link in _list_links(world, fault):
        world.links.restore_link(*link)


# --- clocks -------------------------------------------------------------------------------------


def _step_clock(world: World, fault: Fault) -> None:
    world.nodes[fault.node].clock.error_ms += fault.value


def _step_back(world: World, fault: Fault) -> None:
    world.nodes[fault.node].clock.error_ms -= fault.value


def _boot_with_wrong_clock(world: World, fault: Fault) -> None:
    _step_clock(world, fault)
    _restart(world, fault)


def _boot_with_right_clock(world: World, fault: Fault) -> None:
    _step_back(world, fault)
    _restart(world, fault)


def _misdate_journal(world: World, fault: Fault) -> None:
    """Start with a new journal whose date is later than the true time, or than the clock."""
    _step_clock(world, fault._replace(value=max(0, fault.value)))
    _start_with_new_volume(world, fault)
    _step_clock(world, fault._replace(value=min(0, fault.value)))


def _correct_clock(world: World, fault: Fault) -> None:
    """Correct the clock and, for half of the faults, restart the node."""
    (_boot_with_right_clock if fault.end_ms % 2 else _step_back)(world, fault)


# --- remote signers -----------------------------------------------------------------------------


def _slow_signer(world: World, fault: Fault, sign: int = 1) -> None:
    remote = world.nodes[fault.node].remote
    if remote is not None:
        remote.latency_ms += sign * fault.value


def _refuse(*purposes: Purpose) -> Act:
    """Return the action that makes a signer refuse exactly these purposes."""

    def act(world: World, fault: Fault) -> None:
        remote = world.nodes[fault.node].remote
        if remote is not None:
            remote.refused = purposes

    return act


# --- processes and volumes ----------------------------------------------------------------------

#: The points in a loop iteration at which a process can be killed.
BOUNDARIES: Final = (
    "immediately",
    "before the commit",
    "after the commit",
    "after signing",
    "before any output",
    "between outputs",
    "power cut",
)


def _kill(world: World, fault: Fault) -> None:
    node = world.nodes[fault.node]
    if not node.alive:
        return
    boundary = BOUNDARIES[fault.value % len(BOUNDARIES)]
    count = fault.value // len(BOUNDARIES)
    match boundary:
        case "immediately":
            world.kill(fault.node)
        case "before the commit":
            node.journal.cut = (count, False)
        case "after the commit":
            node.journal.cut = (count, True)
        case "after signing":
            node.signer.cut = count
        case "before any output":
            node.iterations_left = count
        case "between outputs":
            node.effects_left = count
        case _:
            world.cut_power(fault.node)


def _restart(world: World, fault: Fault) -> None:
    if world.nodes[fault.node].alive:
        world.kill(fault.node)
    _boot(world, world.nodes[fault.node])
    world.begin(fault.node)


def _start_with_new_volume(world: World, fault: Fault) -> None:
    if world.nodes[fault.node].alive:
        world.kill(fault.node)
    world.begin(fault.node, lost_volume=True)


def _roll_back_file(world: World, fault: Fault) -> None:
    """Restart the node with a network file that lacks its latest epoch."""
    node = world.nodes[fault.node]
    if node.alive:
        world.kill(fault.node)
    node.replaced_chains.append(node.chain)
    node.chain = EpochChain(node.chain.documents[:-1] or node.chain.documents)
    # A node whose journal records the newer epoch refuses to start. Any other node runs on the
    # outdated epoch.
    with suppress(DocumentError):
        world.begin(fault.node)


def _restore_file(world: World, fault: Fault) -> None:
    """Give the node the newest network file that any node has, or its own original if newer."""
    node = world.nodes[fault.node]
    chains = [*(other.chain for other in world.nodes), *node.replaced_chains]
    node.chain = max(chains, key=lambda one: len(one.documents))
    if node.alive:
        world.give(fault.node, NetworkChanged(node.chain))
    else:
        world.begin(fault.node)


def _black_out(world: World, fault: Fault) -> None:
    """Cut the power of all nodes simultaneously."""
    for node in world.nodes:
        if node.alive:
            world.cut_power(node.index)


def _restore_power(world: World, fault: Fault) -> None:
    for node in world.nodes:
        if node.index not in world.gossip_handlers:
            _boot(world, node)
            world.begin(node.index)


def _boot(world: World, node: Node) -> None:
    """Reset the monotonic clock, as a reboot does."""
    now = world.now(node)
    error_ms = now.wall_ms - world.true_ms
    node.clock.reset(
        world.true_ms, mono_ms=5_000 + node.incarnation, error_ms=error_ms, drift_ppm=0
    )


def _go_offline(world: World, fault: Fault) -> None:
    """Kill the node without warning at the start of a long absence."""
    if world.nodes[fault.node].alive:
        world.kill(fault.node)


def _come_online(world: World, fault: Fault) -> None:
    """Restart the node with its volume or, in one of three cases, with an empty one."""
    if fault.value:
        _restart(world, fault)
    else:
        _start_with_new_volume(world, fault)


def _shut_down(world: World, fault: Fault) -> None:
    if world.nodes[fault.node].alive:
        world.give(fault.node, Closing())


def _stop(world: World, fault: Fault) -> None:
    if world.nodes[fault.node].alive and world.nodes[fault.node].stopped is None:
        world.stop(fault.node)


def _cont(world: World, fault: Fault) -> None:
    if world.nodes[fault.node].stopped is not None:
        world.cont(fault.node)


def _fill_disk(world: World, fault: Fault) -> None:
    world.nodes[fault.node].journal.full = True


def _empty_disk(world: World, fault: Fault) -> None:
    world.nodes[fault.node].journal.full = False


def _damage_report(world: World, fault: Fault) -> None:
    """Drop a report from the journal. A node that is down learns of it when it starts."""
    node = world.nodes[fault.node]
    dropped = node.journal.drop(fault.value)
    if dropped is None:
        return
    for watcher in world.watchers:
        watcher.dropped(world.get_moment(node), node.index, dropped.round, dropped.id)
    world.report_drops(node.index)


# --- the database -------------------------------------------------------------------------------


def _store_down(world: World, fault: Fault) -> None:
    world.server.stop()


def _store_up(world: World, fault: Fault) -> None:
    world.server.start()


def _cut_from_store(world: World, fault: Fault) -> None:
    world.server.unreachable.add(fault.node)
    world.server.disconnect(fault.node)


def _join_store(world: World, fault: Fault) -> None:
    world.server.unreachable.discard(fault.node)
    world.server.connect(fault.node)


def _slow_store(world: World, fault: Fault) -> None:
    world.server.write_ms = (fault.value, fault.value // 2)


def _quick_store(world: World, fault: Fault) -> None:
    world.server.write_ms = (2, 5)


def _start_response_loss(world: World, fault: Fault) -> None:
    rng = Rng(fault.start_ms, "answers")
    world.server.loses_response = lambda: rng.chance(fault.value)


def _end_response_loss(world: World, fault: Fault) -> None:
    world.server.loses_response = lambda: False


def _back_up(world: World, fault: Fault) -> None:
    world.table.back_up()


def _restore(world: World, fault: Fault) -> None:
    if world.table.up:
        world.server.restore_backup()


def _fail_over(world: World, fault: Fault) -> None:
    """Switch to an empty database with a different store ID."""
    world.server.store = bytes([world.server.store[0] + 1]) * len(STORE)
    world.table.back_up_nothing()
    _restore(world, fault)


def _return_to_empty_database(world: World, fault: Fault) -> None:
    _restore_power(world, fault)
    world.schedule(100, lambda: _fail_over(world, fault))


def _attack_table(world: World, fault: Fault) -> None:
    """Modify the table directly, as an attacker with database access."""
    TABLE_ATTACKS[fault.kind](world, Rng(fault.start_ms, fault.kind), fault.value)


def _start_compaction(world: World, fault: Fault) -> None:
    """From now on, compact the table in the middle of every second audit read."""
    rng = Rng(fault.start_ms, "compact")
    world.server.between_tiers = lambda: compact_world(world) if rng.chance(500) else None


#: How long the write queues stay small after a `backlog` outage, so that they refill in steps.
_BACKLOG_MS: Final = 30_000


def _start_backlog(world: World, fault: Fault) -> None:
    """Stop the database, and shrink the nodes' budgets so that this outage exceeds them."""
    world.server.stop()
    _set_budgets(world, fault.value)
    for watcher in world.watchers:
        watcher.queues_shrunk(world.get_true_moment())
    for node in world.nodes:
        node.journal.loaded_max = 3


def _end_backlog(world: World, fault: Fault) -> None:
    world.server.start()
    world.schedule(_BACKLOG_MS, lambda: _set_budgets(world, WAITING_BYTES_MAX))


def _set_budgets(world: World, bytes_max: int) -> None:
    for node in world.nodes:
        if node.alive and node.index not in world.gossip_handlers:
            node.stepper.machine.limit_write_queue(bytes_max)


_POISON_MS: Final = 150_000


def _poison(world: World, fault: Fault) -> None:
    """Make a database constraint reject some of the rows that are about to be written."""
    waiting = sorted(list_waiting(world))
    world.server.poison(Rng(fault.start_ms, "poison").sample(waiting, fault.value))
    # Ignore the planned end time: the constraint must last until these rows have settled and a node
    # has tried to write them.
    world.schedule(_POISON_MS, lambda: world.server.poison(()))


# --- sources ------------------------------------------------------------------------------------


def _lag(world: World, fault: Fault) -> None:
    world.market.lag_s[fault.node] = fault.value


def _end_lag(world: World, fault: Fault) -> None:
    world.market.lag_s.pop(fault.node, None)


def _shift(world: World, fault: Fault) -> None:
    world.market.shift_bp[fault.node] = fault.value


def _end_shift(world: World, fault: Fault) -> None:
    world.market.shift_bp.pop(fault.node, None)


def _fail(world: World, fault: Fault) -> None:
    world.market.failing.add(fault.node)


def _end_failure(world: World, fault: Fault) -> None:
    world.market.failing.discard(fault.node)


def _blind(world: World, fault: Fault) -> None:
    world.market.blind.add(fault.node)


def _end_blindness(world: World, fault: Fault) -> None:
    world.market.blind.discard(fault.node)


def _delay(world: World, fault: Fault) -> None:
    world.market.delay_ms[fault.node] = fault.value


def _end_delay(world: World, fault: Fault) -> None:
    world.market.delay_ms.pop(fault.node, None)


KINDS: Final[dict[str, Kind]] = {
    "loss": Kind(_start_loss, _end_loss, "network", 5_000),
    "copies": Kind(_start_duplication, _end_duplication, ""),
    "slow": Kind(_start_latency, _end_latency, "network", 20_000),
    "far": Kind(_start_node_latency, _end_node_latency, "network", 20_000),
    "partition": Kind(_partition, _heal_partition, "network", 1_000),
    "oneway": Kind(_partition, _heal_partition, "network", 1_000),
    "clock": Kind(_step_clock, _step_back, "node", 20_000),
    "kill": Kind(_kill, _restart, "node", 20_000),
    "blackout": Kind(_black_out, _restore_power, "all", 30_000),
    "volume": Kind(_kill, _start_with_new_volume, "node", 30_000),
    "away": Kind(_go_offline, _come_online, "node", 30_000),
    "oldfile": Kind(_roll_back_file, _restore_file, "node", 30_000),
    "leave": Kind(_shut_down, _restart, "node", 20_000),
    "stop": Kind(_stop, _cont, "node", 20_000),
    "disk": Kind(_fill_disk, _empty_disk, "node", 20_000, "journal"),
    "damage": Kind(_damage_report, _nothing, ""),
    "database": Kind(_store_down, _store_up, "database", 30_000),
    "unreachable": Kind(_cut_from_store, _join_store, "database", 30_000),
    "slowbase": Kind(_slow_store, _quick_store, "database", 10_000),
    "answers": Kind(_start_response_loss, _end_response_loss, "database", 10_000),
    "restore": Kind(_back_up, _restore, "database", 60_000),
    "failover": Kind(_nothing, _fail_over, "database", 60_000),
    "squat": Kind(_attack_table, _nothing, "database", 60_000),
    "tamper": Kind(_attack_table, _nothing, "database", 60_000),
    "delete": Kind(_attack_table, _nothing, "database", 60_000),
    "invent": Kind(_attack_table, _nothing, "database"),
    "poison": Kind(_poison, _nothing, ""),
    "lag": Kind(_lag, _end_lag, "node", 1_000),
    "disagree": Kind(_shift, _end_shift, "node", 1_000),
    "sources": Kind(_fail, _end_failure, "node", 1_000),
    "blind": Kind(_blind, _end_blindness, "node", 1_000),
    "slowsource": Kind(_delay, _end_delay, "node", 20_000),
    "compact": Kind(_start_compaction, _nothing, ""),
    "packed": Kind(_attack_table, _nothing, "database", 60_000),
    "flood": Kind(_attack_table, _nothing, "database", 60_000),
    "backlog": Kind(_start_backlog, _end_backlog, "database", 120_000),
    "jump": Kind(_step_clock, _correct_clock, "node", disables="clock"),
    "jumpboot": Kind(_boot_with_wrong_clock, _correct_clock, "node", disables="clock"),
    "jumpvolume": Kind(_misdate_journal, _correct_clock, "node", disables="clock"),
    "remote": Kind(_nothing, _nothing, ""),
    "slowsigner": Kind(_slow_signer, partial(_slow_signer, sign=-1), "node", 20_000),
    "nosigner": Kind(_refuse(*Purpose), _refuse(), "node", 10_000, "signer"),
    "novotes": Kind(_refuse(Purpose.VOTE), _refuse(), "node", 10_000, "signer"),
    "outage": Kind(_fail, _end_failure, "sources"),
    "rewind": Kind(lambda world, _: scripts.rewind(world), _nothing, "all"),
    "relive": Kind(lambda world, _: scripts.repeat_journaled(world), _nothing, "all", 60_000),
    "amnesia": Kind(lambda world, _: scripts.repeat_stored(world), _nothing, "all", 60_000),
    "mislead": Kind(lambda world, _: scripts.mislead(world), _nothing, "all", 60_000),
    "ahead": Kind(lambda world, _: scripts.return_ahead(world), _nothing, "all", 60_000),
    "fork": Kind(lambda world, _: scripts.offer_rival(world), _store_up, "all", 60_000),
    "pages": Kind(_nothing, lambda world, _: scripts.scan_in_pages(world), "database", 60_000),
    "crawl": Kind(_store_down, lambda world, _: scripts.crawl(world), "database", 300_000),
    "expire": Kind(lambda world, _: scripts.halt(world), _return_to_empty_database, "all", 90_000),
}


def schedule_fault(world: World, fault: Fault, watchers: tuple[Watcher, ...]) -> None:
    """Schedule a fault's start and end, and notify the watchers in advance."""
    kind = KINDS[fault.kind]
    touched = (fault.node,) if fault.node >= 0 else fault.group
    after_ms = kind.after_ms
    document = world.nodes[0].chain.newest
    if fault.kind == "clock":
        # After a small step back, a node does not observe a round that it has already entered.
        after_ms += abs(fault.value)
    elif kind.disables == "clock":
        # The node must sign the second round that starts after the correction (VOTE-3).
        after_ms = document.interval * 1000
        if fault.kind == "jumpvolume" or (fault.kind == "jumpboot" and fault.value < 0):
            # Its journal is or seems new, which forbids votes for the skew (VOTE-4). The rest
            # allows for its clock's usual error.
            after_ms = max(after_ms, document.skew * 1000 + 500)
    is_tolerated = abs(fault.value) <= (document.interval + document.skew) * 1000
    if kind.disables and not (kind.disables == "clock" and is_tolerated):
        for watcher in watchers:
            watcher.disabled(fault.start_ms, fault.end_ms, fault.node, kind.disables)
        world.schedule(fault.end_ms - 1 - world.true_ms, world.survey)
    for watcher in watchers if kind.disturbs else ():
        watcher.disturbed(fault.start_ms, fault.end_ms + after_ms, kind.disturbs, touched)
    world.schedule(fault.start_ms - world.true_ms, lambda: kind.begin(world, fault))
    world.schedule(fault.end_ms - world.true_ms, lambda: kind.end(world, fault))
