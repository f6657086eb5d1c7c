"""One digest over all database rows of a report, which Postgres can also compute.

Equal digests show that the rows have exactly the expected ids, pairs, prices and proofs.
"""

from __future__ import annotations

from functools import lru_cache
from hashlib import sha256
from itertools import compress
from typing import Final

from gossip_price.proofs.notation import format_price
from gossip_price.proofs.types import compute_price_id, make_price_tree, unpack_prices

#: The bounds of a proof's array by the length of its text, which has 67 characters for each hash.
_BOUNDS: Final = {0: ""} | {67 * count - 1: f"[1:{count}]" for count in range(1, 33)}


# The cache holds the reports of 1 s rounds from their receipt until the audit checks them.
@lru_cache(maxsize=128)
def compute_rows_digest(report_id: bytes, pairs: tuple[str, ...], prices: bytes) -> bytes:
    """Return the SHA-256 of the sorted SHA-256 hashes of one line per row (AUDIT-4).

    A line is `id pair price [1:n]{proof}`, where n is the number of hashes in the proof. An empty
    proof has no bounds.
    """
    tree = make_price_tree(pairs, prices)
    values = unpack_prices(prices)
    names = compress(pairs, values)
    priced = filter(None, values)
    rows = zip(tree.leaves, names, priced, tree.format_proofs(), strict=True)
    hashes = [
        sha256(
            f"0x{compute_price_id(report_id, leaf).hex()} {pair} {format_price(price)}"
            f" {_BOUNDS[len(proof)]}{{{proof}}}".encode()
        ).digest()
        for leaf, pair, price, proof in rows
    ]
    return sha256(b"".join(sorted(hashes))).digest()
