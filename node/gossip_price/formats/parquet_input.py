"""Read an export in Parquet, in a child process with limited memory. Requires pyarrow.

A file's metadata does not say how much memory it needs: footers, dictionaries, run lengths and page
headers all expand, and any stated size may be false. Arrow has no limit of its own, and may abort
when an allocation fails. The kernel therefore enforces the limit, on a process that only decodes.
"""

from __future__ import annotations

import os
import pickle
import resource
import signal
from collections.abc import Generator, Iterator
from contextlib import suppress
from importlib.util import find_spec
from pathlib import Path
from typing import Any, BinaryIO, Final, NoReturn

from gossip_price.formats.export_rows import ExportError, find_columns
from gossip_price.formats.price_json import PriceFormatError
from gossip_price.system.user_files import JSON_BYTES_MAX, format_size

#: What the child may allocate: this much, plus `MEMORY_PER_BYTE` times the size of the file, up to
#: `MEMORY_MAX`. Arrow holds a page of each column three times over, and a page may take 100 MB.
MEMORY_FREE: Final = 384 << 20
MEMORY_PER_BYTE: Final = 8
MEMORY_MAX: Final = 1 << 30
#: All rows together may have this size, plus `EXPANSION_MAX` times that of the file.
EXPANDED_BYTES_FREE: Final = 2 * JSON_BYTES_MAX
#: Each row has a 32-byte id that cannot be compressed, and at most 48 KB of text.
EXPANSION_MAX: Final = 2_000

_BATCH_ROWS: Final = 256
#: The least that a row counts for, so that empty rows are limited too. Real rows are larger.
_ROW_BYTES_MIN: Final = 256
_FIX: Final = "check that it is the right file, or save it as CSV, which is read row by row"

_Row = dict[str, Any]


def read_parquet(file: BinaryIO) -> Generator[tuple[str, _Row]]:
    """Yield each row's location and known columns, as text. Raises ExportError and OSError.

    Closing the generator stops the child. It forks, so start it before any thread that takes locks.
    """
    if find_spec("pyarrow") is None:
        raise ModuleNotFoundError("No module named 'pyarrow'", name="pyarrow")
    size = file.seek(0, os.SEEK_END)
    memory = min(MEMORY_FREE + MEMORY_PER_BYTE * (size >> 20 << 20), MEMORY_MAX)
    reading, writing = os.pipe()
    with os.fdopen(reading, "rb") as source:
        with os.fdopen(writing, "wb") as sink:
            if (child := os.fork()) == 0:
                source.close()  # so that a write fails once the parent is gone
                _run_child(file, sink, memory)
        try:
            yield from _receive(source, memory)
        finally:
            os.kill(child, signal.SIGKILL)
            with suppress(ChildProcessError):  # SIGCHLD is ignored
                os.waitpid(child, 0)


def _receive(source: BinaryIO, memory: int) -> Iterator[tuple[str, _Row]]:
    """Yield the child's rows. It ends them with None, or with the text of an error."""
    number = 0
    try:
        while isinstance(message := pickle.load(source), dict):  # noqa: S301  # from the child
            number += 1
            yield f"row {number}", message
    except (EOFError, pickle.UnpicklingError):
        message = f"the Parquet decoder stopped; probably, {_describe_shortage(memory)}"
    if message is not None:
        raise ExportError(f"row {number + 1}: {message}" if number else message)


def _run_child(file: BinaryIO, sink: BinaryIO, memory: int) -> NoReturn:
    try:
        _limit_memory(memory)
        ending = None
        try:
            for row in _decode(file):
                sink.write(pickle.dumps(row))
        except PriceFormatError as error:
            ending = str(error)
        except Exception as error:  # noqa: BLE001  # the child can only report through the pipe
            cause = " ".join(str(error).split())[:200]
            if isinstance(error, MemoryError) or "bad_alloc" in cause:
                ending = _describe_shortage(memory)
            elif isinstance(error, ImportError):
                ending = f"cannot load pyarrow ({cause}); check the memory limit, or reinstall it"
            else:
                ending = f"invalid Parquet ({cause!r}); check that the file is complete"
        sink.write(pickle.dumps(ending))
        sink.flush()
    finally:
        os._exit(0)


def _describe_shortage(memory: int) -> str:
    return (
        f"decoding needs more memory than the limit of {format_size(memory)}, or than is"
        f" available; {_FIX}"
    )


def _limit_memory(memory: int) -> None:
    # Arrow's own allocators reserve a gigabyte at a time.
    os.environ["ARROW_DEFAULT_MEMORY_POOL"] = "system"
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    with suppress(FileNotFoundError):  # only Linux applies the limit to all allocations
        used = int(Path("/proc/self/statm").read_text().split()[5]) * resource.getpagesize()
        soft, hard = resource.getrlimit(resource.RLIMIT_DATA)
        if soft == resource.RLIM_INFINITY or soft > used + memory:
            resource.setrlimit(resource.RLIMIT_DATA, (used + memory, hard))


def _decode(file: BinaryIO) -> Iterator[_Row]:
    import pyarrow.parquet as pq  # noqa: PLC0415  # only the child loads Arrow

    allowed = EXPANDED_BYTES_FREE + EXPANSION_MAX * file.seek(0, os.SEEK_END)
    # These options read page by page, because other tools write row groups of a gigabyte.
    parquet = pq.ParquetFile(file, buffer_size=1 << 20, pre_buffer=False)
    header = parquet.schema_arrow.names
    written = {name: header[place] for name, place in find_columns(tuple(header)).items()}
    stated = parquet.metadata.num_rows * _ROW_BYTES_MIN
    expanded = 0
    for batch in parquet.iter_batches(_BATCH_ROWS, columns=[*written.values()], use_threads=False):
        columns = [_to_text(name, batch.column(one)) for name, one in written.items()]
        expanded += max(sum(column.nbytes for column in columns), len(batch) * _ROW_BYTES_MIN)
        if max(stated, expanded) > allowed:
            raise PriceFormatError(
                f"the rows expand beyond the limit of {format_size(EXPANDED_BYTES_FREE)} plus"
                f" {EXPANSION_MAX:,} times the size of the file; {_FIX}"
            )
        for values in zip(*(column.to_pylist() for column in columns), strict=True):
            yield dict(zip(written, values, strict=True))


def _to_text(name: str, column: Any) -> Any:
    import pyarrow as pa  # noqa: PLC0415  # only the child loads Arrow

    try:
        if pa.types.is_timestamp(column.type) and column.type.tz:
            column = column.cast(pa.timestamp(column.type.unit, tz="UTC"))
        return column.cast(pa.large_string())
    except pa.ArrowNotImplementedError:
        raise PriceFormatError(
            f"{name}: expected text or numbers; keep the types of the export's columns"
        ) from None
