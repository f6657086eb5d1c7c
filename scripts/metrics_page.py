"""Generates the tables in docs/metrics.md from the declared metrics and alerts.

Run `python scripts/metrics_page.py docs/metrics.md` or `make docs`. This is a separate script
because it needs both the node and the operator package, which must not import each other.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any, Final

from gossip_price.evm.push_metrics import FAMILIES as PUSHER_FAMILIES
from gossip_price.telemetry.metrics import BOOTSTRAP_FAMILIES, NODE_FAMILIES
from gossip_price_operator.metrics import FAMILIES as OPERATOR_FAMILIES
from gossip_price_operator.rule_files import ALERTS, PLAIN
from settings_page import fill_page, format_table

_COLUMNS: Final = ("Name", "Type", "Labels", "Description")


def format_metrics(families: Iterable[Any]) -> str:
    """Return a Markdown table of the metrics, sorted by name."""
    return format_table(
        _COLUMNS, [_make_row(one) for one in sorted(families, key=lambda one: one.name)]
    )


def format_deprecated() -> str:
    """Return the table of deprecated metrics with their replacements."""
    rows = [(*_make_row(one), f"`{one.replacement}`") for one in NODE_FAMILIES if one.replacement]
    return format_table((*_COLUMNS, "Replacement"), rows)


def _make_row(family: Any) -> tuple[str, ...]:
    # Node and operator declarations are different tuples that begin with the same four fields.
    kind, name, description, labels, *_ = family
    return f"`{name}`", kind, ", ".join(f"`{label}`" for label in labels), description


def format_bootstrap() -> str:
    """Return the names of a bootstrap node's metrics as a comma-separated list."""
    return ", ".join(f"`{family.name}`" for family in BOOTSTRAP_FAMILIES)


def format_alerts() -> str:
    """Return a Markdown table of all alerts, each linked to its runbook."""
    rows = []
    for alert in ALERTS:
        rule = alert.render(PLAIN)
        rows.append(
            (
                f"[{alert.name}](runbooks/{alert.name}.md)",
                alert.severity,
                rule["for"],
                alert.meaning,
            )
        )
    return format_table(("Alert", "Severity", "For", "Condition"), rows)


TABLES: Final[Mapping[str, Callable[[], str]]] = {
    "node": lambda: format_metrics(one for one in NODE_FAMILIES if not one.replacement),
    "deprecated": format_deprecated,
    "bootstrap": format_bootstrap,
    "operator": lambda: format_metrics(OPERATOR_FAMILIES),
    "pusher": lambda: format_metrics(PUSHER_FAMILIES),
    "alerts": format_alerts,
}

if __name__ == "__main__":
    page = Path(sys.argv[1])
    page.write_text(fill_page(page.read_text(), TABLES))
