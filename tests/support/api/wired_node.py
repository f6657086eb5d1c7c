"""A node's read models as `NodeSite` wires them, with a real journal and no database."""

from __future__ import annotations

from functools import cache
from types import SimpleNamespace
from typing import Any

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.core.sync.missed_rounds import COMPLETE
from gossip_price.markets.presets import PRESETS
from gossip_price.ports import StoreUnavailableError
from gossip_price.proofs.types import SignedReport
from gossip_price.readmodel.status import Self
from gossip_price.runtime.node_site import NodeSite
from gossip_price.runtime.site import NodeContext
from support.api.api_node import ApiNode, make_diagnostic, make_source


def make_site(
    node: ApiNode,
    database_url: Any,
    own_problems: Any = (),
    completeness: Any = COMPLETE,
    **options: Any,
) -> NodeSite:
    """Return the site of a process that starts with the node's journal."""
    transport: Any = SimpleNamespace(get_peers=tuple, get_connections=tuple)
    machine: Any = SimpleNamespace(
        find_proven=node.find_proven,
        find_settled=node.find_settled,
        get_handover=lambda epoch: node.handovers.get(epoch, ()),
        describe_presence=lambda now: (),
        describe_adoption=lambda presences, now: None,
        describe_completeness=lambda now: completeness,
        store=None,
        presence_changes=0,
    )
    return NodeSite(
        NodeContext(
            Self(False, "16Uiu2", None, "0.1.0"),
            get_chain=lambda: node.chain,
            transport=transport,
            find_problems=dict,
            find_own_problems=lambda: own_problems,
        ),
        machine=machine,
        journal=node.journal,
        restored=node.journal.load(),
        database_url=database_url,
        has_database=database_url is not refuse_database,
        get_sources=cache(lambda: [make_source(PRESETS["coinbase"])]),
        **options,
    )


class WiredNode(ApiNode):
    """An `ApiNode` whose diagnostic events go to `site`. Tests must patch the site's clock."""

    def start_site(self) -> None:
        """Create `site` from the journal."""
        self.site = make_site(self, refuse_database)

    def observe(self, *notes: Diagnostic) -> None:
        for note in notes:
            for observe in self.site.observers:
                observe(note)

    def settle_late(self, signed: SignedReport) -> None:
        """Settle a report without moving the clock to its round."""
        record = self.network.record(signed)
        self.proven_memory[record.id] = self.memory[record.id] = record
        self.journal.write([record])
        for kind in (DiagnosticKind.PROVEN, DiagnosticKind.SETTLED):
            self.observe(make_diagnostic(kind, self.network, signed))


def refuse_database() -> str:
    raise StoreUnavailableError("no database is configured")
