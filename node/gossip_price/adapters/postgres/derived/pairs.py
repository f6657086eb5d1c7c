"""Check `packed_pairs` against the epochs."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final

from gossip_price.adapters.postgres.compaction import INSERT_PAIRS
from gossip_price.adapters.postgres.connection import Connection
from gossip_price.adapters.postgres.derived.fault import Fault
from gossip_price.network.document import Document

# An epoch may have lost all its rows, so the first packed report of each is looked up as well.
_LIST_EPOCHS: Final = """
SELECT epoch FROM packed_pairs
UNION
SELECT first.epoch FROM epochs AS e, LATERAL (
    SELECT epoch FROM packed_reports WHERE round >= date_part('epoch', e.start_time)::bigint
    ORDER BY round LIMIT 1
) AS first
WHERE isfinite(e.start_time)
"""
_FIND_WRONG: Final = """
WITH given AS (
    SELECT epoch, string_to_array(pairs, ' ') AS pairs
    FROM unnest($1::bytea[], $2::text[]) AS given (epoch, pairs)
), expected AS (
    SELECT epoch, place::integer - 1, pair
    FROM given, unnest(pairs) WITH ORDINALITY AS one (pair, place)
), stored AS (
    SELECT epoch, place, pair FROM packed_pairs WHERE epoch = ANY ($1)
)
SELECT DISTINCT epoch
FROM ((TABLE expected EXCEPT TABLE stored) UNION ALL (TABLE stored EXCEPT TABLE expected)) AS wrong
"""
_FIND_UNUSED: Final = """
SELECT unnest($1::bytea[]) EXCEPT SELECT DISTINCT epoch FROM packed_reports WHERE epoch = ANY ($1)
"""
_DELETE: Final = "DELETE FROM packed_pairs WHERE epoch = ANY ($1::bytea[])"


async def list_epochs(connection: Connection) -> set[bytes]:
    """Return the hashes of the epochs that have, or need, rows in `packed_pairs`."""
    return {epoch for (epoch,) in await connection.fetch(_LIST_EPOCHS)}


async def check_pairs(
    connection: Connection,
    epochs: Collection[bytes],
    documents: Mapping[bytes, Document],
    *,
    repairs: bool,
) -> list[Fault]:
    """Check that `packed_pairs` has exactly the pairs of each of `epochs`.

    The rows of an epoch that has packed reports but no valid document stay, because they are then
    the only record of its pairs.
    """
    known = [epoch for epoch in epochs if epoch in documents]
    pairs = [" ".join(documents[epoch].pairs) for epoch in known]
    records = await connection.fetch(_FIND_WRONG, known, pairs)
    if unknown := [epoch for epoch in epochs if epoch not in documents]:
        records += await connection.fetch(_FIND_UNUSED, unknown)
    wrong = sorted(epoch for (epoch,) in records)
    if repairs and wrong:
        await connection.execute(_DELETE, wrong)
        for epoch in set(wrong).intersection(known):
            await connection.execute(INSERT_PAIRS, epoch, documents[epoch].pairs)
    return [
        Fault("packed_pairs", f"the pairs of epoch 0x{epoch[:32].hex()} match no stored epoch")
        for epoch in wrong
    ]
