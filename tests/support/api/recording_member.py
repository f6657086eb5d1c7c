"""One member's evidence file and route, fed with events by hand."""

from __future__ import annotations

from gossip_price.adapters.evidence.file import EvidenceFile
from gossip_price.adapters.evidence.recorder import EvidenceRecorder
from gossip_price.api import make_app, make_evidence_routes
from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.formats.evidence import PATH
from gossip_price.formats.rfc3339 import format_s
from gossip_price.network.epochs import EpochChain
from gossip_price.runtime.evidence_site import EvidenceSite
from support.api.api_node import connect, make_diagnostic
from support.sources.canned_server import ManualClock


class RecordingMember:
    def __init__(self, directory, network, max_bytes=2**26, **app_options):
        self.network = network
        self.document = network.document
        self._proven = {}
        self.clock = ManualClock(network.round(0) * 1000)
        self.chain = EpochChain([self.document])
        self.network_file = None
        self.names = {}
        self.recorder = EvidenceRecorder(
            EvidenceFile(directory / "journal", max_bytes),
            self.document.addresses[0],
            get_chain=lambda: self.chain,
            find_proven=self._proven.get,
            clock=self.clock,
        )
        self.site = EvidenceSite(self.recorder, tuple)
        routes = make_evidence_routes(
            self.recorder,
            lambda: self.chain,
            lambda: self.clock.wall_ms,
            lambda: self.network_file,
            get_names=lambda: self.names,
        )
        self.client = connect(make_app(routes, **app_options))

    def emit(self, kind, index=0, member=0, **fields):
        round_ = self.network.round(index)
        address = self.document.addresses[member]
        self.site.observe(Diagnostic(kind, self.document.hash, round_, member=address, **fields))

    def prove(self, signed):
        record = self.network.record(signed)
        self._proven[record.id] = record
        for one in signed.signatures:
            address = self.document.addresses[one.member]
            self.site.observe(
                make_diagnostic(DiagnosticKind.COSIGNED, self.network, signed, member=address)
            )
        self.site.observe(make_diagnostic(DiagnosticKind.PROVEN, self.network, signed))

    async def get(self, index=0, pair="ETH-USD"):
        """Return the response for the last second of a round, or for the latest round."""
        await self.recorder.flush()
        time = {} if index is None else {"time": format_s(self.network.round(index + 1) - 1)}
        return (await self.client.get(PATH, params={"pair": pair, **time})).json()
