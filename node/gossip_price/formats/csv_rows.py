"""Write an export as CSV, and read it back after spreadsheets or other tools have saved it."""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, islice
from operator import itemgetter
from typing import BinaryIO, Final

from gossip_price.formats.export_rows import (
    COLUMNS,
    REPORT_COLUMNS,
    Cells,
    ExportError,
    find_columns,
)
from gossip_price.formats.json_values import ENTRIES_MAX
from gossip_price.formats.price_json import PriceFormatError
from gossip_price.system.user_files import JSON_BYTES_MAX, format_size

#: The header must be within this many characters of the start. Lines before it are ignored.
HEADER_CHARS_MAX: Final = 1 << 16
#: The `epochs` cell of an export's only row may hold as much as a network file.
ROW_CHARS_MAX: Final = JSON_BYTES_MAX
ROW_DELIMITERS_MAX: Final = ENTRIES_MAX

_DELIMITERS: Final = ",;\t|"
_NAME: Final = re.compile(rf"""[\s"'\ufeff]*({"|".join(COLUMNS)})[\s"']*""", re.IGNORECASE)
_PLAIN: Final = re.compile(r"[0-9]+(?:\.[0-9]+)?")
_AMBIGUOUS: Final = re.compile(r"[1-9][0-9]{0,2},[0-9]{3}")
_LOCALIZED: Final = re.compile(
    r"(?P<whole>[0-9]+|[1-9][0-9]{0,2}(?P<group>[,.'\s])[0-9]{3}(?:(?P=group)[0-9]{3})*)"
    r"(?P<rest>(?!(?P=group))[.,][0-9]+(?:[eE][-+]?[0-9]+)?)?"
)
#: How databases and data frames write a missing value.
_EMPTY: Final = frozenset({"", "NA", "NaN", "nan", "NULL", "null", "None", r"\N", "N/A", "#N/A"})


def write_csv(file: BinaryIO, columns: Sequence[str], rows: Iterable[Cells]) -> None:
    """Write a header and `rows`."""
    lines = map(_format_line, chain([tuple(columns)], rows))
    while batch := "".join(islice(lines, 100)):
        file.write(batch.encode())


def _format_line(row: Cells) -> str:
    line = ",".join(["" if cell is None else f"{cell}" for cell in row])
    # The csv module is slow on long cells. Only the JSON in `epochs` needs it, and that has quotes.
    if '"' not in line:
        return line + "\n"
    text = io.StringIO()
    csv.writer(text, lineterminator="\n").writerow(row)
    return text.getvalue()


def find_header(start: str) -> tuple[int, str] | None:
    """Return the number of lines before the header and the delimiter, or None if not an export."""
    for number, line in enumerate(start[:HEADER_CHARS_MAX].split("\n")):
        for delimiter in _DELIMITERS:
            if sum(1 for cell in line.split(delimiter) if _NAME.fullmatch(cell)) >= 2:
                return number, delimiter
    return None


class CsvTable:
    """The rows of a CSV export. Construction and iteration raise ExportError."""

    def __init__(self, chunks: Iterator[str], skipped: int, delimiter: str) -> None:
        csv.field_size_limit(ROW_CHARS_MAX)
        self._delimiter = delimiter
        self._lines = _Lines(chunks, delimiter)
        self._rest = islice(self._lines, skipped, None)
        try:
            self._header = self._split(next(self._rest))
            #: The position of each known column.
            self.places = find_columns(tuple(self._header))
        except (csv.Error, PriceFormatError) as error:
            raise ExportError(f"line {skipped + 1}: {error}") from error

    def __iter__(self) -> Iterator[tuple[str, list[str], int, object]]:
        """Yield each row's location, cells, number of characters and `REPORT_COLUMNS`."""
        lines = self._lines
        header = self._header
        share = itemgetter(*[at for name, at in self.places.items() if name in REPORT_COLUMNS])
        line = lines.count + 1
        try:
            for cells in map(self._split, self._rest):
                if cells != header and any(cells):
                    if len(cells) != len(header):
                        self._fill(cells)
                    yield f"line {line}", cells, lines.row_chars, share(cells)
                lines.row_chars = lines.row_delimiters = 0
                line = lines.count + 1
        except (csv.Error, PriceFormatError) as error:
            raise ExportError(f"line {line}: {error}") from error

    def read_column(self, name: str, rows: Iterable[list[str]]) -> list[str]:
        """Return a known column of `rows`, with numbers and missing values normalised."""
        cells = list(map(itemgetter(self.places[name]), rows))
        if name in ("root", "proof", "epochs"):
            return ["" if cell in _EMPTY else cell for cell in cells]
        if name in ("price", "round") and not all(map(_PLAIN.fullmatch, cells)):
            return [_normalize_number(cell, self._delimiter) for cell in cells]
        return cells

    def _split(self, line: str) -> list[str]:
        if '"' in line:  # a quoted cell may continue in the next lines
            lines = chain([line], self._rest)
            cells = next(csv.reader(lines, delimiter=self._delimiter, skipinitialspace=True))
        else:  # the csv module would take five times as long
            cells = line.split(self._delimiter)
        return list(map(str.strip, cells))

    def _fill(self, cells: list[str]) -> None:
        # Some tools omit empty cells at the end of a row, and most rows have no epochs.
        width = len(self._header)
        needed = 1 + max(place for name, place in self.places.items() if name != "epochs")
        if len(cells) < needed or any(cells[width:]):
            raise PriceFormatError(
                f"the row has {len(cells)} cells and the header {width}; check that the file is"
                " complete and has nothing below its rows"
            )
        cells += [""] * (width - len(cells))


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
        self.count = self.row_chars = self.row_delimiters = 0

    def __iter__(self) -> Iterator[str]:
        parts: list[str] = []
        safe_chars = min(ROW_CHARS_MAX, ROW_DELIMITERS_MAX)
        for chunk in self._chunks:
            start = 0
            while end := chunk.find("\n", start) + 1:
                line = chunk[start:end]
                if self.row_chars or '"' in line or len(line) > safe_chars:
                    line = "".join([*parts, self._measure(line)])
                    parts.clear()
                else:  # a whole row, and too short to exceed either limit
                    self.row_chars = len(line)
                self.count += 1
                yield line.lstrip("\ufeff")  # concatenated files keep their byte order marks
                start = end
            if rest := chunk[start:]:
                parts.append(self._measure(rest))
        yield "".join(parts).removesuffix("\x1a")  # `copy a+b` appends Ctrl-Z

    def _measure(self, part: str) -> str:
        self.row_chars += len(part)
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
        return part
