"""Metrics of the format 1 release that are derived from diagnostic events.

That release had one report and one row per pair. A report now covers all pairs of a round, so it
counts once here for each pair that has a price in it.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import compress
from typing import Final

from prometheus_client.core import Metric

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.core.observations import select_listed
from gossip_price.network.document import Document
from gossip_price.telemetry.families import Family

#: Format 1 allowed this many pairs. Further pairs get no deprecated series.
DEPRECATED_PAIRS_MAX: Final = 64

_STORED = Family(
    "counter",
    "gossip_price_rows_stored_total",
    "Rows written to the database by this node.",
    ("pair",),
    replacement="gossip_price_reports_stored_total",
)
_REFUSED = Family(
    "counter",
    "gossip_price_rows_refused_total",
    "Rows that the database rejected permanently.",
    replacement="gossip_price_reports_refused_total",
)
_HEALED = Family(
    "counter",
    "gossip_price_reports_healed_total",
    "Prices that gained signatures through a request to a peer.",
    ("pair",),
    replacement="gossip_price_reports_repaired_total",
)
_OBSERVED_ROUND = Family(
    "gauge",
    "gossip_price_observed_round_timestamp_seconds",
    "Start time of the last round in which this node observed a price for the pair.",
    ("pair",),
    replacement="gossip_price_rounds_unobserved_in_a_row",
)
DEPRECATED_FAMILIES: Final = (_STORED, _REFUSED, _HEALED, _OBSERVED_ROUND)


class DeprecatedMetrics:
    """Tracks DEPRECATED_FAMILIES for the node whose address is `me`."""

    def __init__(self, me: bytes) -> None:
        self._me = me
        self._documents: dict[bytes, Document] = {}
        self._stored: dict[tuple[str, ...], int] = {}
        self._healed: dict[tuple[str, ...], int] = {}
        self._observed_round: dict[tuple[str, ...], int] = {}
        self._refused = 0

    def add_epoch(self, document: Document) -> None:
        """Start the counters of an epoch's new pairs at zero."""
        self._documents[document.hash] = document
        for pair in document.listed_pairs[:DEPRECATED_PAIRS_MAX]:
            self._stored.setdefault((pair,), 0)
            self._healed.setdefault((pair,), 0)

    def observe(self, diagnostic: Diagnostic) -> None:
        """Count one diagnostic event."""
        match diagnostic.kind:
            case DiagnosticKind.STORED if diagnostic.member == self._me:
                for labels in self._list_priced(diagnostic):
                    self._stored[labels] += 1
            case DiagnosticKind.REPAIRED:
                for labels in self._list_priced(diagnostic):
                    self._healed[labels] += 1
            case DiagnosticKind.OBSERVED if diagnostic.member == self._me:
                if document := self._documents.get(diagnostic.epoch):
                    pairs = document.listed_pairs[:DEPRECATED_PAIRS_MAX]
                    for gone in self._observed_round.keys() - {(pair,) for pair in pairs}:
                        del self._observed_round[gone]  # a removed pair would look stale
                for labels in self._list_priced(diagnostic):
                    self._observed_round[labels] = diagnostic.round
            case DiagnosticKind.POISON:
                # The event has no prices if the report has left memory; it had at least one.
                self._refused += max(1, sum(price > 0 for price in diagnostic.prices))

    def collect(self) -> Iterable[Metric]:
        """Yield the current values of the deprecated metrics."""
        yield _STORED.show_all(self._stored)
        yield _REFUSED.show(self._refused)
        yield _HEALED.show_all(self._healed)
        yield _OBSERVED_ROUND.show_all(self._observed_round)

    def _list_priced(self, diagnostic: Diagnostic) -> list[tuple[str]]:
        if (document := self._documents.get(diagnostic.epoch)) is None:
            return []
        prices = select_listed(document, diagnostic.prices)[:DEPRECATED_PAIRS_MAX]
        return [(pair,) for pair in compress(document.listed_pairs, prices)]
