"""Prometheus metrics of nodes and bootstrap nodes.

Each metric is declared once, as a `Family` in the module that sets its value. `node` derives
metrics from diagnostic events, and the other collectors read current state at scrape time.
"""

from gossip_price.telemetry.families import Family, order
from gossip_price.telemetry.metrics.backlog import BACKLOG_FAMILIES, BacklogCollector
from gossip_price.telemetry.metrics.epoch import EPOCH_FAMILIES, EpochCollector
from gossip_price.telemetry.metrics.evidence import EVIDENCE_FAMILIES, EvidenceCollector
from gossip_price.telemetry.metrics.faults import FAULT_FAMILIES, FaultCollector
from gossip_price.telemetry.metrics.health import HEALTH_FAMILIES, HealthCollector
from gossip_price.telemetry.metrics.jumps import JUMP_FAMILIES, JumpCollector
from gossip_price.telemetry.metrics.members import MEMBER_FAMILIES, MembersCollector
from gossip_price.telemetry.metrics.node import DIAGNOSTIC_FAMILIES, NodeMetrics
from gossip_price.telemetry.metrics.pair_states import PAIR_STATE_FAMILIES, PairStateCollector
from gossip_price.telemetry.metrics.price_age import PRICE_AGE_FAMILIES, PriceAgeCollector
from gossip_price.telemetry.metrics.process import PROCESS_FAMILIES, make_registry
from gossip_price.telemetry.metrics.sources import SOURCE_FAMILIES, SourceCollector
from gossip_price.telemetry.metrics.storage import (
    STORAGE_FAMILIES,
    JournalCollector,
    StorageCollector,
)
from gossip_price.telemetry.metrics.transport import TRANSPORT_FAMILIES, TransportCollector

#: The metrics that a bootstrap node exports. Other nodes export NODE_FAMILIES.
BOOTSTRAP_FAMILIES = order((*PROCESS_FAMILIES, *TRANSPORT_FAMILIES, *FAULT_FAMILIES))
NODE_FAMILIES = order(
    (
        *BOOTSTRAP_FAMILIES,
        *DIAGNOSTIC_FAMILIES,
        *SOURCE_FAMILIES,
        *EVIDENCE_FAMILIES,
        *EPOCH_FAMILIES,
        *BACKLOG_FAMILIES,
        *STORAGE_FAMILIES,
        *HEALTH_FAMILIES,
        *MEMBER_FAMILIES,
        *JUMP_FAMILIES,
        *PRICE_AGE_FAMILIES,
        *PAIR_STATE_FAMILIES,
    )
)

__all__ = [
    "BOOTSTRAP_FAMILIES",
    "NODE_FAMILIES",
    "BacklogCollector",
    "EpochCollector",
    "EvidenceCollector",
    "Family",
    "FaultCollector",
    "HealthCollector",
    "JournalCollector",
    "JumpCollector",
    "MembersCollector",
    "NodeMetrics",
    "PairStateCollector",
    "PriceAgeCollector",
    "SourceCollector",
    "StorageCollector",
    "TransportCollector",
    "make_registry",
]
