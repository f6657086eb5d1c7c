"""Verify all rows of a report at once, by rebuilding its Merkle tree.

This is only a shortcut. It accepts nothing that the check of a single row refuses, and it reports
no failure: rows that it does not accept are checked one by one.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from gossip_price.formats.export_rows import is_amount
from gossip_price.network.document import Document
from gossip_price.proofs.merkle import PriceTree, compute_leaves, compute_price_ids
from gossip_price.proofs.notation import parse_price
from gossip_price.proofs.types import PRICE_MAX, Report


def match_report(
    columns: Mapping[str, Sequence[Any]], report: Report, document: Document
) -> list[bytes] | None:
    """Return the ids of the rows if they are the whole of `report`, and otherwise None.

    `columns` has the rows' `PRICE_COLUMNS`. The caller must have verified `report` and the other
    columns, which all rows share, by checking one of the rows.
    """
    try:
        pairs, texts = zip(*[str.split(cell, " ", 1) for cell in columns["signed"]], strict=True)
        amounts = list(map(parse_price, texts))
    except (TypeError, ValueError):
        return None
    if not document.pair_set.issuperset(pairs) or min(amounts) < 1 or max(amounts) > PRICE_MAX:
        return None
    tree = PriceTree(compute_leaves(pairs, amounts))
    if tree.root != report.prices:
        return None
    ids = compute_price_ids(report.compute_id(document.separator), tree.leaves)
    shown = tuple(columns.get("price", texts))
    is_match = (
        list(columns["id"]) == ["0x" + id_.hex() for id_ in ids]
        and list(columns.get("proof", ())) == tree.format_proofs(" ")
        and tuple(columns.get("pair", pairs)) == pairs
        and (shown == texts or all(map(is_amount, shown, texts)))
    )
    return ids if is_match else None
