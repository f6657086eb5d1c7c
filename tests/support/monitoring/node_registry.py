"""A registry with all of a node's collectors, in which every diagnostic event has occurred."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace
from typing import Final

from prometheus_client import CollectorRegistry

from gossip_price.adapters.journal.space import JournalUsage
from gossip_price.adapters.libp2p.counters import Counters
from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.core.reachability import MemberPresence
from gossip_price.core.storage.write_queue import Backlog
from gossip_price.formats.responses.network import NetworkFault
from gossip_price.network.epochs import EpochChain
from gossip_price.network.status_response import StatusEvidence, StatusOutlier
from gossip_price.ports import Connection
from gossip_price.proofs.types import Now, SourcePrice
from gossip_price.readmodel.live import Deviation
from gossip_price.readmodel.storage import StorageStatus
from gossip_price.telemetry.metrics import (
    BacklogCollector,
    EpochCollector,
    EvidenceCollector,
    FaultCollector,
    HealthCollector,
    JournalCollector,
    JumpCollector,
    MembersCollector,
    NodeMetrics,
    PairStateCollector,
    PriceAgeCollector,
    SourceCollector,
    StorageCollector,
    TransportCollector,
    make_registry,
)
from support.protocol.networks import PAIR, PRICE, START, make_network

NETWORK: Final = make_network(4)
NOW: Final = Now(START * 1_000, 5_000)
BACKLOG: Final = Backlog(2, 1_500, 3, 61_000, START)


def make_full_registry(journal: Path) -> CollectorRegistry:
    """Return a registry in which every metric of a node has at least one sample."""
    document = NETWORK.document
    me, other = document.addresses[:2]
    peers = [member.peer_id for member in document.members]
    registry = make_registry()
    metrics = NodeMetrics(registry, [document], me=me, wall_s=lambda: float(START))
    for kind in DiagnosticKind:
        metrics.observe(
            Diagnostic(
                kind,
                epoch=document.hash,
                round=START,
                prices=(PRICE,),
                pair=PAIR,
                member=me if kind in (DiagnosticKind.OBSERVED, DiagnosticKind.STORED) else other,
                count=1,
                needed=3,
                ms=500,
                reason="why",
            )
        )
    outlier = StatusOutlier(source="coinbase", count=1, since={PAIR: START})
    watch = SimpleNamespace(list_outliers=lambda: [outlier], get_distances=dict)
    evidence = StatusEvidence(oldest_round=START, bytes=1, max_bytes=2, failures=0, problem=None)
    for collector in (
        EvidenceCollector(lambda: ["coinbase"], watch, lambda: evidence),
        FaultCollector(lambda: [NetworkFault("relay", document.members[1].address, "")]),
        JumpCollector(lambda: {"ETH-USD": 1}),
        SourceCollector(
            lambda: ({("coinbase", "ok"): 3}, {("coinbase", "ok"): 3}),
            lambda: {"coinbase": 0},
            lambda: [SourcePrice(PAIR, PRICE, sources=("coinbase",))],
            lambda _pair: 1,
        ),
        TransportCollector(Counters(delivered=7, dials=5).snapshot, lambda: ["a", "b"]),
        EpochCollector(lambda: EpochChain([document]), me, lambda: START),
        PriceAgeCollector(lambda: EpochChain([document]), {}.get),
        PairStateCollector(lambda: document, dict, tuple),
        BacklogCollector(lambda: BACKLOG, lambda: START),
        JournalCollector(journal, JournalUsage),
        StorageCollector(lambda: StorageStatus(database_bytes=9, table_bytes={"prices": 5})),
        MembersCollector(
            lambda: NOW,
            lambda: document,
            lambda now: (
                MemberPresence(me, is_me=True, received=now, clock_ms=now.wall_ms),
                MemberPresence(other, received=now, clock_ms=now.wall_ms),
            ),
            lambda: [Connection(peers[1], is_inbound=True, since_ms=0, ping_ms=12.0)],
            lambda: {other: Deviation(PAIR, 0.05, 3)},
            get_names=lambda: {document.members[1].address: "Globex"},
        ),
        HealthCollector(lambda: {"clock": "behind"}, lambda: 1),
    ):
        registry.register(collector)
    return registry
