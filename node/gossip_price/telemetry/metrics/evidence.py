"""Metrics for sources that are wrong for a long time, and for the evidence file."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable
from typing import Final

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from gossip_price.network.status_response import StatusEvidence
from gossip_price.readmodel.source_watch import OUTLIERS_SHOWN_MAX, SAMPLES, SourceWatch
from gossip_price.telemetry.families import Family

_OUTLIER_SINCE = Family(
    "gauge",
    "gossip_price_source_outlier_since_timestamp_seconds",
    "Time since which the source has been an outlier for the pair. A series exists only while it"
    f" is one, and only for the {OUTLIERS_SHOWN_MAX} longest-lasting pairs of each source.",
    ("source", "pair"),
)
_DISTANCE = Family(
    "gauge",
    "gossip_price_source_distance_ratio",
    "The source's typical distance from the signed price, where 0.01 is 1%. Each round gives a"
    f" mean over its pairs, and this is the median of {SAMPLES} recent rounds. NaN at first.",
    ("source",),
)
_FAILURES = Family(
    "counter", "gossip_price_evidence_failures_total", "Failures to write or read evidence."
)
_OLDEST = Family(
    "gauge",
    "gossip_price_evidence_oldest_round_timestamp_seconds",
    "Start of the oldest round that this member can explain, or 0 if there is none.",
)
_SIZE = Family("gauge", "gossip_price_evidence_size_bytes", "Size of the evidence file.")
EVIDENCE_FAMILIES: Final = (_OUTLIER_SINCE, _DISTANCE, _FAILURES, _OLDEST, _SIZE)


class EvidenceCollector(Collector):
    """Exports the findings of `watch` about the current sources, and the evidence file's state."""

    def __init__(
        self,
        list_sources: Callable[[], Iterable[str]],
        watch: SourceWatch,
        describe: Callable[[], StatusEvidence],
    ) -> None:
        self._list_sources = list_sources
        self._watch = watch
        self._describe = describe

    def collect(self) -> Iterable[Metric]:
        """Yield the current values."""
        outliers = self._watch.list_outliers()
        evidence = self._describe()
        yield _OUTLIER_SINCE.show_all(
            {(one.source, pair): since for one in outliers for pair, since in one.since.items()}
        )
        known = self._watch.get_distances()
        yield _DISTANCE.show_all({(one,): known.get(one, math.nan) for one in self._list_sources()})
        yield _FAILURES.show(evidence.failures)
        yield _OLDEST.show(evidence.oldest_round or 0)
        yield _SIZE.show(evidence.bytes)
