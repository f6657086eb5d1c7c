"""Read the records of any input of `verify`: API prices in JSON, or an export in any format.

The format is detected from the content. Records are only split and grouped here, so that other
processes can parse them.
"""

from __future__ import annotations

import shutil
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from itertools import chain
from pathlib import Path
from typing import Any, BinaryIO, Final, NamedTuple

from gossip_price.formats.csv_rows import HEADER_CHARS_MAX, CsvTable, find_header
from gossip_price.formats.export_rows import (
    PRICE_COLUMNS,
    REPORT_COLUMNS,
    ExportError,
    is_row,
    select_columns,
)
from gossip_price.formats.parquet_input import read_parquet
from gossip_price.formats.price_file import list_objects
from gossip_price.formats.price_json import PriceFormatError
from gossip_price.system.user_files import format_size, open_stream

#: The limit for each cell of an export except `epochs`. The signatures of 256 members take 45 KB.
CELL_CHARS_MAX: Final = 128 << 10
#: A record ends at this many rows or characters. A larger report becomes several records.
RECORD_ROWS_MAX: Final = 4096
RECORD_CHARS_MAX: Final = 8 << 20

_PARQUET_MAGIC: Final = b"PAR1"


class Record(NamedTuple):
    """An API price, or consecutive rows of an export that differ only in `PRICE_COLUMNS`.

    `place` is the location of the first price in the input, and `fields` are its fields or known
    columns. `size` is roughly the number of characters that were read for the record.
    """

    place: str
    fields: dict[str, Any]
    is_row: bool
    size: int
    #: The location of each row, and its cells in those `PRICE_COLUMNS` that the input has.
    places: Sequence[str] = ()
    columns: Mapping[str, Sequence[Any]] = {}

    def split(self) -> Iterator[tuple[str, dict[str, Any]]]:
        """Yield the location and the fields of each price."""
        yield self.place, self.fields
        for at in range(1, len(self.places)):
            own = {name: cells[at] for name, cells in self.columns.items()}
            yield self.places[at], self.fields | own


#: A price's location, content and size, and what the rows of its report share (None if no row).
_Entry = tuple[str, Any, int, object]


@contextmanager
def open_records(name: str) -> Iterator[Iterator[Record]]:
    """Open a file, or standard input for `-`. Raises OSError and PriceFormatError."""
    with ExitStack() as stack:
        if file := _open_parquet(name, stack):
            yield _read_parquet(stack.enter_context(closing(read_parquet(file))))
        else:
            yield read_text_records(stack.enter_context(open_stream(name)))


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


def read_text_records(chunks: Iterator[str]) -> Iterator[Record]:
    """Return the records of JSON or CSV text. Raises PriceFormatError."""
    start = ""
    is_json = False
    for chunk in chunks:
        start += chunk
        is_json = start.lstrip().startswith(("{", "["))
        if is_json or len(start) > HEADER_CHARS_MAX:
            break
    header = None if is_json else find_header(start)
    chunks = chain([start], chunks)
    if header:
        return _read_csv(chunks, *header)
    return map(_to_record, _group(_list_json(chunks)))


def _read_csv(chunks: Iterator[str], skipped: int, delimiter: str) -> Iterator[Record]:
    table = CsvTable(chunks, skipped, delimiter)
    for group in _group(table):
        yield _join_rows(group, table.places, table.read_column)


def _read_parquet(rows: Iterator[tuple[str, dict[str, Any]]]) -> Iterator[Record]:
    entries = (
        (place, row, sum(map(len, filter(None, row.values()))), [*map(row.get, REPORT_COLUMNS)])
        for place, row in rows
    )
    return map(_to_record, _group(entries))


def _list_json(chunks: Iterator[str]) -> Iterator[_Entry]:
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
        # Each line has its own columns, and values such as 1 and true compare equal.
        shared = None if row is None else (*row, *map(_to_key, map(row.get, REPORT_COLUMNS)))
        yield place, row or value, size, shared
        size = 0


def _to_key(value: Any) -> object:
    return value if isinstance(value, str) else [repr(value)]


def _group(entries: Iterable[_Entry]) -> Iterator[list[_Entry]]:
    """Group the consecutive rows of each report. An error follows the entries before it."""
    group: list[_Entry] = []
    key = None
    total = 0
    try:
        for entry in entries:
            _, _, size, shared = entry
            is_alone = shared is None or size > CELL_CHARS_MAX
            if group and (is_alone or shared != key):
                yield group
                group = []
                total = 0
            group.append(entry)
            key = shared
            total = total + size
            if is_alone or len(group) >= RECORD_ROWS_MAX or total >= RECORD_CHARS_MAX:
                yield group
                group = []
                total = 0
    except Exception:
        if group:
            yield group
        raise
    if group:
        yield group


def _to_record(group: list[_Entry]) -> Record:
    place, fields, size, shared = group[0]
    if shared is None:
        return Record(place, fields, is_row=False, size=size)
    return _join_rows(group, fields, lambda name, rows: [row[name] for row in rows])


def _join_rows(
    group: list[_Entry], names: Iterable[str], read: Callable[[str, Sequence[Any]], list[Any]]
) -> Record:
    """Return the record of a group of rows. `read` returns a column of the given rows."""
    places, rows, sizes, _ = zip(*group, strict=True)
    fields = {name: read(name, rows[:1])[0] for name in names}
    _check_cells(places[0], fields)  # a row that is large enough to fail is alone in its group
    columns = {name: read(name, rows) for name in PRICE_COLUMNS if name in fields}
    return Record(places[0], fields, is_row=True, size=sum(sizes), places=places, columns=columns)


def _check_cells(place: str, row: dict[str, Any]) -> None:
    """Refuse oversized cells, which would otherwise be copied to workers and stay in caches."""
    for name, cell in row.items():
        if name != "epochs" and isinstance(cell, str) and len(cell) > CELL_CHARS_MAX:
            raise ExportError(
                f"{place}: {name} is larger than the limit of {format_size(CELL_CHARS_MAX)}; keep"
                " this cell as it was exported"
            )
