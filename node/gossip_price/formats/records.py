"""Read the records of any input of `verify`: API prices in JSON, or an export in any format.

The format is detected from the content. Records are only split here, so that other processes can
parse them.
"""

from __future__ import annotations

import shutil
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from itertools import chain
from pathlib import Path
from typing import Any, BinaryIO, Final, NamedTuple

from gossip_price.formats.csv_rows import HEADER_CHARS_MAX, find_header, read_csv
from gossip_price.formats.export_rows import ExportError, is_row, select_columns
from gossip_price.formats.parquet_input import read_parquet
from gossip_price.formats.price_file import list_objects
from gossip_price.formats.price_json import PriceFormatError
from gossip_price.user_files import format_size, open_stream

#: The limit for each cell of an export except `epochs`. The signatures of 256 members take 45 KB.
CELL_CHARS_MAX: Final = 128 << 10

_PARQUET_MAGIC: Final = b"PAR1"


class Record(NamedTuple):
    """An API price or the known columns of an export's row, with its location in the input.

    `size` is roughly the number of characters that were read for it.
    """

    place: str
    fields: dict[str, Any]
    is_row: bool
    size: int


@contextmanager
def open_records(name: str) -> Iterator[Iterator[Record]]:
    """Open a file, or standard input for `-`. Raises OSError and PriceFormatError."""
    with ExitStack() as stack:
        if file := _open_parquet(name, stack):
            yield _to_records(stack.enter_context(closing(read_parquet(file))))
        else:
            yield _read_text(stack.enter_context(open_stream(name)))


def _open_parquet(name: str, stack: ExitStack) -> BinaryIO | None:
    """Return the input as a seekable file if it is Parquet, without consuming any other input."""
    if name == "-":
        peek = getattr(sys.stdin and sys.stdin.buffer, "peek", None)
        if peek is None or not peek(len(_PARQUET_MAGIC)).startswith(_PARQUET_MAGIC):
            return None
        copy = stack.enter_context(tempfile.TemporaryFile())  # noqa: SIM115  # closed by the stack
        shutil.copyfileobj(sys.stdin.buffer, copy)
        copy.flush()  # before the decoder's process inherits the buffer
        return copy
    with suppress(OSError):  # `open_stream` explains the error
        if Path(name).is_file():
            file = stack.enter_context(Path(name).open("rb"))  # noqa: SIM115  the stack closes it
            is_parquet = file.read(len(_PARQUET_MAGIC)) == _PARQUET_MAGIC
            file.seek(0)  # on macOS, /dev/stdin shares its position
            return file if is_parquet else None
    return None


def _read_text(chunks: Iterator[str]) -> Iterator[Record]:
    start, is_json = "", False
    for chunk in chunks:
        start += chunk
        is_json = start.lstrip().startswith(("{", "["))
        if is_json or len(start) > HEADER_CHARS_MAX:
            break
    header = None if is_json else find_header(start)
    chunks = chain([start], chunks)
    return _to_records(read_csv(chunks, *header)) if header else _read_json(chunks)


def _to_records(rows: Iterator[tuple[str, dict[str, Any]]]) -> Iterator[Record]:
    for place, row in rows:
        size = sum(map(len, filter(None, row.values())))
        if size > CELL_CHARS_MAX:
            _check_cells(place, row)
        yield Record(place, row, is_row=True, size=size)


def _check_cells(place: str, row: dict[str, Any]) -> None:
    """Refuse oversized cells, which would otherwise be copied to workers and stay in caches."""
    for name, cell in row.items():
        if name != "epochs" and isinstance(cell, str) and len(cell) > CELL_CHARS_MAX:
            raise ExportError(
                f"{place}: {name} is larger than the limit of {format_size(CELL_CHARS_MAX)}; keep"
                " this cell as it was exported"
            )


def _read_json(chunks: Iterator[str]) -> Iterator[Record]:
    size = 0

    def measure(chunk: str) -> str:
        nonlocal size
        size += len(chunk)
        return chunk

    for place, value in list_objects(map(measure, chunks)):
        try:
            row = select_columns(value) if is_row(value) else None
        except PriceFormatError as error:
            raise PriceFormatError(f"{place}: {error}") from error
        _check_cells(place, row or {})
        yield Record(place, row or value, row is not None, size)
        size = 0
