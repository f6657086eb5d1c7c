"""Extracts the metric and label names from a PromQL expression."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Final

import promql_parser

#: Series that alerts use but no process of ours exports, with their own labels.
FOREIGN: Final = {
    "kubelet_volume_stats_available_bytes": {"persistentvolumeclaim"},
    "gossip_price:database_capacity_bytes": set[str](),
    "up": {"gossip_price"},
    "ALERTS": {"alertname", "alertstate", "severity", "network_job", "member", "fault"},
}


@dataclass
class QueryNames:
    """The names used in a PromQL expression.

    `metrics` maps each metric to the labels in its matchers, `grouped` holds the labels used for
    grouping or vector matching, and `selectors` holds the text of each selector.
    """

    metrics: dict[str, set[str]] = field(default_factory=dict)
    grouped: set[str] = field(default_factory=set)
    selectors: set[str] = field(default_factory=set)


def find_names(expr: str) -> QueryNames:
    """Return the names used in an expression. Raises ValueError for invalid PromQL."""
    named = QueryNames()

    def visit(node: Any) -> None:
        match type(node).__name__:
            case "VectorSelector":
                assert node.name, f"a selector without a name in {expr}"
                matched = {matcher.name for matcher in node.matchers.matchers}
                named.metrics.setdefault(node.name, set()).update(matched)
                named.selectors.add(str(node))
            case "AggregateExpr" if node.modifier is not None:
                named.grouped.update(node.modifier.labels)
            case "BinaryExpr" if node.modifier is not None:
                named.grouped.update(node.modifier.group_labels or ())
                matching = node.modifier.matching
                named.grouped.update(matching.labels if matching is not None else ())

    promql_parser.walk(promql_parser.parse(expr), visit)
    return named
