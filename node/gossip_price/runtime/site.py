"""Wires the status and network routes that all nodes serve, including bootstrap nodes.

`member` adds the routes for prices and rounds.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field
from types import MappingProxyType
from typing import Final

from starlette.routing import BaseRoute

from gossip_price.adapters.clock import SystemClock
from gossip_price.adapters.libp2p import LibP2pTransport
from gossip_price.api import (
    NetworkFacts,
    NetworkPage,
    make_absent_routes,
    make_docs_routes,
    make_evidence_routes,
    make_monitor_routes,
    make_network_routes,
    make_page_routes,
    make_status_routes,
)
from gossip_price.core.machine import Machine
from gossip_price.core.sync.missed_rounds import COMPLETE, Completeness
from gossip_price.network.epochs import EpochChain
from gossip_price.network.keys import parse_address
from gossip_price.network.status_response import (
    Disagreement,
    StatusDegraded,
    StatusIdle,
    StatusNetworkFile,
)
from gossip_price.pricing.price_check import Wait
from gossip_price.proofs.types import SourcePrice
from gossip_price.readmodel.archive import FoundPrice
from gossip_price.readmodel.live import Deviation
from gossip_price.readmodel.own_verdict import OwnVerdict
from gossip_price.readmodel.status import Self, StatusBoard
from gossip_price.runtime.evidence_site import EvidenceSite

_CLOCK: Final = SystemClock()


@dataclass(frozen=True)
class NodeContext:
    """The inputs of the status and network routes: identity, epochs, transport and readiness."""

    me: Self
    get_chain: Callable[[], EpochChain]
    transport: LibP2pTransport
    find_problems: Callable[[], Mapping[str, str]]
    find_own_problems: Callable[[], Iterable[tuple[str, str]]] = tuple
    get_database_location: Callable[[], str | None] = lambda: None
    get_names: Callable[[], Mapping[str, str]] = dict
    list_waits: Callable[[], Mapping[str, Wait]] = dict
    list_unchecked: Callable[[], list[str]] = list
    describe_idle: Callable[[], Mapping[str, StatusIdle]] = dict
    started_mono_ms: int = field(default_factory=lambda: _CLOCK.now().mono_ms)

    def get_first_pair(self) -> str:
        """Return the first pair of the current epoch."""
        return self.get_chain().get_current(read_wall_ms() // 1000).listed_pairs[0]


class BootstrapSite:
    """The HTTP routes and the faults of a bootstrap node, which serves status but no prices."""

    def __init__(self, context: NodeContext) -> None:
        status = make_status(context)
        network = NetworkPage(lambda: gather(context, None, is_simulated=None))
        verdict = OwnVerdict(network.read, status)
        self.list_faults = verdict.list_faults
        self.routes: tuple[BaseRoute, ...] = (
            *make_status_routes(status.describe),
            *make_network_routes(network, verdict.find),
            *make_monitor_routes(self.list_faults),
            *make_absent_routes(),
            *make_evidence_routes(None, context.get_chain, read_wall_ms),
            *make_docs_routes(context.get_first_pair, read_wall_ms),
            *make_page_routes(),
        )


def make_status(
    context: NodeContext,
    settled: Iterable[FoundPrice] = (),
    *,
    get_seen: Callable[[], Collection[SourcePrice]] = tuple,
    get_source_errors: Callable[[], Mapping[str, str]] = dict,
    get_rejected: Callable[[], Mapping[str, str]] = dict,
    get_queried_s: Callable[[], int | None] = lambda: None,
    find_degraded: Callable[[], Iterable[StatusDegraded]] = tuple,
    get_disagreement: Callable[[], Disagreement | None] = lambda: None,
    evidence: EvidenceSite | None = None,
    describe_file: Callable[[], StatusNetworkFile | None] = lambda: None,
    describe_completeness: Callable[[], Completeness] = lambda: COMPLETE,
) -> StatusBoard:
    """Create the status read model. `settled` holds the newest prices from before the restart."""
    return StatusBoard(
        context.me,
        get_chain=context.get_chain,
        get_peers=context.transport.get_peers,
        find_problems=context.find_problems,
        wall_s=lambda: read_wall_ms() // 1000,
        settled=settled,
        get_seen=get_seen,
        get_source_errors=get_source_errors,
        get_rejected=get_rejected,
        get_queried_s=get_queried_s,
        find_degraded=find_degraded,
        get_disagreement=get_disagreement,
        list_outliers=lambda since_s: evidence.watch.list_outliers(since_s) if evidence else [],
        get_evidence=lambda: evidence.recorder.describe() if evidence else None,
        describe_file=describe_file,
        describe_completeness=describe_completeness,
        find_own_problems=context.find_own_problems,
        get_location=context.get_database_location,
        list_waits=context.list_waits,
        list_unchecked=context.list_unchecked,
        describe_idle=context.describe_idle,
    )


def gather(
    context: NodeContext,
    machine: Machine | None,
    deviations: Mapping[bytes, Deviation] = MappingProxyType({}),
    *,
    is_simulated: bool | None,
    disagreement: Disagreement | None = None,
) -> NetworkFacts:
    """Collect this node's current view of the network. `machine` is None on a bootstrap node."""
    now = _CLOCK.now()
    address = context.me.address
    presences = () if machine is None else machine.describe_presence(now)
    return NetworkFacts(
        now=now,
        document=context.get_chain().get_current(now.wall_ms // 1000),
        me=None if address is None else parse_address(address),
        is_bootstrap=context.me.is_bootstrap,
        is_simulated=is_simulated,
        presences=presences,
        adoption=None if machine is None else machine.describe_adoption(presences, now),
        completeness=COMPLETE if machine is None else machine.describe_completeness(now),
        store=None if machine is None else machine.store,
        deviations=deviations,
        connections=context.transport.get_connections(),
        problems=context.find_problems(),
        disagreement=disagreement,
        names=context.get_names(),
        uptime_ms=now.mono_ms - context.started_mono_ms,
    )


def read_wall_ms() -> int:
    """Return the time in Unix milliseconds."""
    return _CLOCK.now().wall_ms
