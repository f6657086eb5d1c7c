"""The SQL counterpart of `proofs.row_digest`."""

from __future__ import annotations

from typing import Final

#: The hash of the row `p`. The id, pair and price are truncated, so that an oversized one changes
#: the hash instead of failing the statement. A price with more than 18 decimals keeps its trailing
#: zeros, because verification rejects it. Joining the proof is much faster than casting it to text,
#: and the bounds reveal any other array that joins to the same text.
ROW_HASH: Final = """
sha256(convert_to(concat(
    left(p.id, 80), ' ', left(p.pair, 80), ' ',
    left(CASE WHEN scale(p.price) > 18 THEN p.price ELSE trim_scale(p.price) END::text, 80), ' ',
    array_dims(p.proof), '{' || array_to_string(p.proof, ',', 'NULL') || '}'), 'UTF8'))
"""

#: An aggregate over the rows `p` of one report, whose column `hash` is `ROW_HASH`.
ROWS_DIGEST: Final = "sha256(string_agg(p.hash, '' ORDER BY p.hash))"

#: Whether the row `p` differs from the previous row in its report or its quorum. It holds for at
#: least one row of each distinct quorum in any order of rows, and normally for only one, so that
#: the signatures are formatted once and not for every row.
IS_NEW_QUORUM: Final = """
(p.round, p.epoch, p.prices, p.first_signer, p.sign_data) IS DISTINCT FROM (
    lag(p.round) OVER (), lag(p.epoch) OVER (), lag(p.prices) OVER (),
    lag(p.first_signer) OVER (), lag(p.sign_data) OVER ())
"""
