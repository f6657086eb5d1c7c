"""The table of faults that the status command, the dashboard and the alerts must all report."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from gossip_price.core.events import StoreDown
from gossip_price.network.epochs import EpochChain
from gossip_price.network.status_response import HAS_BACKLOG, NO_DATABASE, StatusOutlier
from gossip_price.pricing.price_check import Wait
from gossip_price.pricing.reasons import Reason
from support.monitoring.monitored_world import MonitoredWorld
from support.protocol.networks import PAIR, make_network
from support.protocol.world import PRICE

#: The dashboard opens with PAIR selected, so the faults concern this one.
TOKEN = "ZED-USD"
REFUSED = ("has refused its network file, and may not start again", "(see its log)")


@dataclass(frozen=True)
class FaultCase:
    """A lasting fault in a network with the default rounds of ten minutes.

    The node `seen_by` reports it as `kind`, with a text that matches `pattern`. `alerts` are all
    that fire. With `is_one_scraped`, other organisations run every node but member 0.
    """

    cause: Callable[[MonitoredWorld], object]
    kind: str
    pattern: str
    alerts: tuple[str, ...]
    seen_by: int | str = 0
    members: int = 4
    is_one_scraped: bool = False


def start_world(monkeypatch, members=4, interval=600):
    """Return a healthy network that has stored a price."""
    world = MonitoredWorld(
        make_network(members, interval=interval, pairs=(PAIR, TOKEN)), monkeypatch
    )
    world.run_minutes(3)
    return world


def quote(prices, pairs=(TOKEN,)):
    """Return a cause that sets some members' prices. None makes their sources fail."""
    changes = {(member, pair): price for member, price in prices.items() for pair in pairs}
    return lambda world: world.market.price_by_pair.update(changes)


def refuse_file(target):
    return lambda world: world.select(target).own_problems.append(REFUSED)


def stop(*members):
    return lambda world: [world.kill(member) for member in members]


def lose_database(*nodes, reason="db.internal:5432 refused the connection"):
    """Return a cause that affects some nodes, by default all."""

    def cause(world):
        for index in nodes or range(len(world.nodes)):
            world.give(index, StoreDown(reason))

    return cause


def plan_epoch(world, minutes, **changes):
    """Return the epochs with a further one, which starts in about `minutes`."""
    network = world.network
    start_index = 60 * (world.minute + minutes) // network.document.interval + 1
    following = network.follow(start_index=start_index, **changes)
    return EpochChain([network.document, following.document])


def _leave_behind(world):
    chain = plan_epoch(world, 5)
    for node in world.nodes:
        if node.index != 1:
            world.adopt(node.index, chain)


def _deafen(world):
    world.drops = lambda sender, receiver, _data: (sender, receiver) == (2, 1)


def _skew_clock(world):
    world.nodes[1].clock.error_ms = -8_000


def _fill_journal(world):
    world.nodes[1].journal.full = True
    world.select(1).ready_problems["journal"] = "cannot write to the journal"


def _add_outlier(world):
    since = {TOKEN: world.wall_ms // 1000}
    world.select(0).outliers.append(StatusOutlier(source="vendor.internal", count=1, since=since))


def _withhold(world):
    wait = Wait(Reason.JUMP, world.wall_ms // 1000, "", 100 * PRICE, PRICE, delay_s=3_600)
    world.select(0).waits[TOKEN] = wait


def _stall_writes(world):
    world.server.write = lambda *_: None
    world.select(0).own_problems.append((HAS_BACKLOG, "(for 11 minutes)"))


def _hide_prices_from_replica(world):
    world.select("replica").observers = ()


_GLOBEX = r"Globex \(0x\w{4}…\w{4}\)"
_EVERYONE = range(4)

FAULTS = {
    "a pair stops": FaultCase(
        quote(dict.fromkeys(_EVERYONE)),
        "price",
        f"{TOKEN}: the latest settled price is",
        ("NoObservation", "PairUnpriced"),
    ),
    "members disagree": FaultCase(
        quote({0: 2 * PRICE, 1: 2 * PRICE}),
        "disagreement",
        f"disagree on {TOKEN}",
        ("PairUnpriced",),
    ),
    "one node's sources fail": FaultCase(
        quote({0: None}, (PAIR, TOKEN)), "sources", "sources are failing", ("NoObservation",)
    ),
    "others' sources fail": FaultCase(
        quote(dict.fromkeys(range(1, 7))),
        "sources",
        f"Globex, Initech, Hooli, Umbrella, Vandelay and 1 more observe no {TOKEN} price",
        ("PairUnpriced",),
        members=7,
        is_one_scraped=True,
    ),
    "a price is withheld": FaultCase(
        _withhold, "withheld", f"{TOKEN} is withheld: .* too far from the last", ("Withheld",)
    ),
    "a source is wrong": FaultCase(
        _add_outlier, "outlier", f"an outlier for {TOKEN}", ("SourceOutlier",)
    ),
    "a member's price is wrong": FaultCase(
        quote({1: 2 * PRICE}), "member", f"{_GLOBEX} observes deviating prices", ("MemberOff",)
    ),
    "a member is down": FaultCase(
        stop(1),
        "member",
        f"{_GLOBEX} is silent",
        ("MemberSilent", "NodeAbsent", "QuorumWithoutSpare"),
    ),
    "two members are down": FaultCase(
        stop(1, 2),
        "quorum",
        "2 members are online, 3 must sign",
        ("MemberSilent", "NodeAbsent", "QuorumWithoutSpare", "QuorumLost", "NoPriceStored"),
    ),
    "a member is deaf": FaultCase(
        _deafen, "member", f"{_GLOBEX} is not receiving", ("MemberDeaf",)
    ),
    "a clock is wrong": FaultCase(_skew_clock, "member", f"{_GLOBEX} has a skewed", ("ClockOff",)),
    "another organisation's clock is wrong": FaultCase(
        _skew_clock, "member", f"{_GLOBEX} has a skewed", ("Degraded member",), is_one_scraped=True
    ),
    "a journal is full": FaultCase(
        _fill_journal,
        "not_ready",
        "not ready: journal",
        ("NodeNotReady", "QuorumWithoutSpare"),
        seen_by=1,
    ),
    "another organisation's member cannot sign": FaultCase(
        _fill_journal,
        "member",
        f"{_GLOBEX} cannot sign",
        ("Degraded member",),
        members=7,
        is_one_scraped=True,
    ),
    "a member misses an epoch": FaultCase(
        _leave_behind,
        "network_file",
        "network file is outdated",
        ("NetworkFileOutdated", "MemberSilent", "QuorumWithoutSpare"),
        seen_by=1,
    ),
    "all links go through one member": FaultCase(
        lambda world: world.set_links(lambda *ends: 1 in ends),
        "relay",
        f"{_GLOBEX} is the only link",
        ("Degraded relay",),
    ),
    "a member's network file is half copied": FaultCase(
        refuse_file(1), "node", f"{_GLOBEX} has refused", ("Degraded node",), seen_by=1
    ),
    "a bootstrap node's network file is half copied": FaultCase(
        refuse_file("bootstrap"), "node", "node has refused", ("Degraded node",), "bootstrap"
    ),
    "a bootstrap node is unreachable": FaultCase(
        lambda world: world.select("bootstrap").peers.clear(),
        "bootstrap",
        "member is connected to this bootstrap node",
        ("Degraded bootstrap",),
        seen_by="bootstrap",
    ),
    "a replica is cut off": FaultCase(
        lambda world: world.split(world.replica),
        "quorum",
        "0 members are online",
        ("Degraded quorum",),
        seen_by="replica",
    ),
    "only a replica lacks prices": FaultCase(
        _hide_prices_from_replica, "price", "latest settled price", ("Degraded price",), "replica"
    ),
    "one node loses the database": FaultCase(
        lose_database(0), "database", "cannot reach its database", ("Degraded database",)
    ),
    "the database is down": FaultCase(
        lose_database(),
        "database",
        "cannot reach its database",
        ("DatabaseDown", "BacklogOld", "NoPriceStored"),
    ),
    "the database accepts no writes": FaultCase(
        _stall_writes, "storage", HAS_BACKLOG, ("BacklogOld", "NoPriceStored")
    ),
    # The one exception: this is a choice, so it shows but raises no alert.
    "a member runs without a database": FaultCase(
        lose_database(0, reason=NO_DATABASE), "no_database", "kept in the journals", ()
    ),
}
