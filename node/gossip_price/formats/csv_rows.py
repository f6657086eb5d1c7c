"""Write an export as CSV, and read it back after spreadsheets or other tools have saved it."""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from typing import Any, BinaryIO, Final

from gossip_price.formats.export_rows import COLUMNS, Cells, ExportError, find_columns
from gossip_price.formats.json_values import ENTRIES_MAX
from gossip_price.formats.price_json import PriceFormatError
from gossip_price.user_files import JSON_BYTES_MAX, format_size

#: The header must be within this many characters of the start. Lines before it are ignored.
HEADER_CHARS_MAX: Final = 1 << 16
#: The `epochs` cell of an export's only row may hold as much as a network file.
ROW_CHARS_MAX: Final = JSON_BYTES_MAX
ROW_DELIMITERS_MAX: Final = ENTRIES_MAX

_DELIMITERS: Final = ",;\t|"
_NAME: Final = re.compile(rf"""[\s"'\ufeff]*({"|".join(COLUMNS)})[\s"']*""", re.IGNORECASE)
_PLAIN: Final = re.compile(r"[0-9]+(\.[0-9]+)?")
_AMBIGUOUS: Final = re.compile(r"[1-9][0-9]{0,2},[0-9]{3}")
_LOCALIZED: Final = re.compile(
    r"(?P<whole>[0-9]+|[1-9][0-9]{0,2}(?P<group>[,.'\s])[0-9]{3}(?:(?P=group)[0-9]{3})*)"
    r"(?P<rest>(?!(?P=group))[.,][0-9]+(?:[eE][-+]?[0-9]+)?)?"
)
#: How databases and data frames write a missing value.
_EMPTY: Final = frozenset({"", "NA", "NaN", "nan", "NULL", "null", "None", r"\N", "N/A", "#N/A"})


def write_csv(file: BinaryIO, columns: Sequence[str], rows: Iterable[Cells]) -> None:
    """Write a header and `rows`."""
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    rows, batch = iter(rows), [tuple[Any, ...](columns)]
    batch += islice(rows, 100)
    while batch:
        writer.writerows(batch)
        file.write(text.getvalue().encode())
        text.seek(0)
        text.truncate()
        batch = list(islice(rows, 100))


def find_header(start: str) -> tuple[int, str] | None:
    """Return the number of lines before the header and the delimiter, or None if not an export."""
    for number, line in enumerate(start[:HEADER_CHARS_MAX].split("\n")):
        for delimiter in _DELIMITERS:
            if sum(1 for cell in line.split(delimiter) if _NAME.fullmatch(cell)) >= 2:
                return number, delimiter
    return None


def read_csv(
    chunks: Iterator[str], skipped: int, delimiter: str
) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield each row's location and known columns. Raises ExportError."""
    csv.field_size_limit(ROW_CHARS_MAX)
    lines = _Lines(chunks, delimiter)
    reader = csv.reader(islice(lines, skipped, None), delimiter=delimiter, skipinitialspace=True)
    line = skipped + 1
    try:
        header = next(reader)
        places = find_columns(tuple(header))
        line = skipped + reader.line_num + 1
        for cells in reader:
            if cells != header and any(map(str.strip, cells)):
                yield f"line {line}", _to_row(cells, len(header), places, delimiter)
            lines.row_chars = lines.row_delimiters = 0
            line = skipped + reader.line_num + 1
    except (csv.Error, PriceFormatError) as error:
        raise ExportError(f"line {line}: {error}") from error


def _to_row(cells: list[str], width: int, places: dict[str, int], delimiter: str) -> dict[str, Any]:
    # Some tools omit empty cells at the end of a row, and most rows have no epochs.
    needed = 1 + max(place for name, place in places.items() if name != "epochs")
    if len(cells) < needed or any(map(str.strip, cells[width:])):
        raise PriceFormatError(
            f"the row has {len(cells)} cells and the header {width}; check that the file is"
            " complete and has nothing below its rows"
        )
    cells += [""] * (width - len(cells))
    row = {name: cells[place].strip() for name, place in places.items()}
    row |= {name: "" for name in ("root", "proof", "epochs") if row.get(name) in _EMPTY}
    for name in ("price", "round"):
        if name in row:
            row[name] = _normalize_number(row[name], delimiter)
    return row


def _normalize_number(text: str, delimiter: str) -> str:
    """Remove digit grouping and replace a decimal comma, unless the result would be a guess."""
    if _PLAIN.fullmatch(text):
        return text
    if _AMBIGUOUS.fullmatch(text):  # 2,500 is a decimal only in the locales that use semicolons
        return text.replace(",", ".") if delimiter == ";" else text
    if match := _LOCALIZED.fullmatch(text):
        return re.sub(r"\D", "", match["whole"]) + (match["rest"] or "").replace(",", ".")
    return text


class _Lines:
    """Splits text into lines, and limits the size of the row that they belong to."""

    def __init__(self, chunks: Iterator[str], delimiter: str) -> None:
        self._chunks = chunks
        self._delimiter = delimiter
        self.row_chars = self.row_delimiters = 0

    def __iter__(self) -> Iterator[str]:
        parts: list[str] = []
        for chunk in self._chunks:
            *ended, rest = chunk.split("\n")
            for part in ended:
                self._count(part)
                # Concatenated files keep their byte order marks.
                yield "".join([*parts, part, "\n"]).lstrip("\ufeff")
                parts.clear()
            self._count(rest)
            parts.append(rest)
        yield "".join(parts).removesuffix("\x1a")  # `copy a+b` appends Ctrl-Z

    def _count(self, part: str) -> None:
        self.row_chars += len(part) + 1
        if self.row_chars > ROW_CHARS_MAX:
            raise PriceFormatError(
                f"the row is larger than the limit of {format_size(ROW_CHARS_MAX)}; check for an"
                " unclosed quote"
            )
        self.row_delimiters += part.count(self._delimiter)
        if self.row_delimiters > ROW_DELIMITERS_MAX:
            raise PriceFormatError(
                f"the row exceeds the limit of {ROW_DELIMITERS_MAX:,} delimiters; check that it is"
                " the right file"
            )
