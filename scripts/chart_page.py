#!/usr/bin/env python3
"""Regenerate the values and RBAC tables in the chart's README.

Run `scripts/chart_page.py charts/gossip-price/README.md`. Text outside the begin and end markers is
left unchanged.
"""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import yaml

from gossip_price_operator.manifests.rbac import NETWORKS, OWN

VALUES = Path(__file__).parents[1] / "charts" / "gossip-price" / "values.yaml"
WHERE = {
    "Watched namespaces": NETWORKS,
    "Operator's namespace": OWN,
}


def list_values(text: str) -> Iterator[tuple[str, Any, str]]:
    """Yield the path, default and description of each value with a `# -- …` comment, in order."""
    path: list[tuple[int, str]] = []
    description: str | None = None
    values = yaml.safe_load(text)
    for line in text.splitlines():
        if found := re.match(r" *# -- (.*)", line):
            description = found.group(1)
        elif found := re.match(r"( *)([A-Za-z]+):", line):
            indent = len(found.group(1))
            path = [(depth, name) for depth, name in path if depth < indent]
            path.append((indent, found.group(2)))
            if description is not None:
                default = values
                for _, name in path:
                    default = default[name]
                yield ".".join(name for _, name in path), default, description
                description = None


def format_values() -> str:
    """Return the Markdown table of chart values."""
    rows = (
        (f"`{path}`", f"`{json.dumps(default)}`", description)
        for path, default, description in list_values(VALUES.read_text(encoding="utf-8"))
    )
    return format_table(("Value", "Default", "Description"), rows)


def format_permissions() -> str:
    """Return the Markdown table of the operator's RBAC permissions."""
    rows = (
        (
            _join(f"`{name}`" for name in permission.resources),
            _join(permission.verbs),
            where,
            permission.reason,
        )
        for where, permissions in WHERE.items()
        for permission in permissions
    )
    return format_table(("Resources", "Verbs", "Scope", "Purpose"), rows)


def _join(words: Iterable[str]) -> str:
    return ", ".join(words)


def format_table(head: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> str:
    """Return a Markdown table."""
    lines = [head, tuple("---" for _ in head), *rows]
    escaped = ([cell.replace("|", "\\|") for cell in row] for row in lines)
    return "\n".join(f"| {' | '.join(row)} |" for row in escaped)


def rewrite(page: str) -> str:
    """Return the page with its tables regenerated."""
    for name, table in (("values", format_values()), ("rbac", format_permissions())):
        begin, end = f"<!-- begin {name} -->\n", f"\n<!-- end {name} -->"
        if page.count(begin) != 1 or page.count(end) != 1:
            raise SystemExit(f"the page must have exactly one begin and one end marker for {name}")
        head, _, rest = page.partition(begin)
        page = head + begin + table + end + rest.partition(end)[2]
    return page


if __name__ == "__main__":
    target = Path(sys.argv[1])
    target.write_text(rewrite(target.read_text(encoding="utf-8")), encoding="utf-8")
