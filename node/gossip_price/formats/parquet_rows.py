"""Write an export as Parquet. Requires pyarrow."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import islice
from typing import BinaryIO, Final

import pyarrow as pa
import pyarrow.parquet as pq

from gossip_price.formats.export_rows import Cells
from gossip_price.proofs.types import PRICE_DECIMALS

#: A row group is held in memory until it has this size before compression.
GROUP_BYTES: Final = 16 << 20
BATCH_ROWS: Final = 1024

_TYPES: Final = {
    "time": pa.timestamp("ms", tz="UTC"),
    "price": pa.decimal128(38, PRICE_DECIMALS),
    "round": pa.int64(),
}


def write_parquet(file: BinaryIO, columns: Sequence[str], rows: Iterable[Cells]) -> None:
    """Write `rows` with a timestamp type for `time` and a decimal type for `price`."""
    schema = pa.schema([(name, _TYPES.get(name, pa.string())) for name in columns])
    rows = iter(rows)
    group = []
    size = 0
    # A page can end only after a write batch, and a reader holds whole pages in memory.
    with pq.ParquetWriter(file, schema, compression="zstd", write_batch_size=64) as writer:
        while batch := list(islice(rows, BATCH_ROWS)):
            arrays = [
                pa.array(values, pa.int64() if field.name == "round" else pa.string()).cast(
                    field.type
                )
                for field, values in zip(schema, zip(*batch, strict=True), strict=True)
            ]
            group.append(pa.record_batch(arrays, schema=schema))
            size += group[-1].nbytes
            if size >= GROUP_BYTES:
                writer.write_table(pa.Table.from_batches(group))
                group = []
                size = 0
        if group:
            writer.write_table(pa.Table.from_batches(group))
