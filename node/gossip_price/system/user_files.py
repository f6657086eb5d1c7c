"""The reader for every file that a user supplies: encodings, size limits and OS errors.

It returns text and parses no format. Its errors never quote a file's content, which may be secret.
"""

from __future__ import annotations

import codecs
import errno
import io
import os
import re
import select
import stat
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import BinaryIO, Final, Literal

#: A manifest or configuration file. Kubernetes itself stores at most 1.5 MiB per resource.
YAML_BYTES_MAX: Final = 4 << 20
#: A key, password, token or URL.
SECRET_BYTES_MAX: Final = 64 << 10
#: A network file, a list of epochs or one list of prices. 1,000 epochs of 256 members take 40 MB.
JSON_BYTES_MAX: Final = 64 << 20
#: How long a named pipe may be without a writer. A writer may then take as long as it needs.
PIPE_WAIT_S: Final = 2.0

_CHUNK_BYTES: Final = 1 << 16
_SAVE_AS_UTF8: Final = "save it as plain text in UTF-8"
#: UTF-32 comes first, because its little-endian mark starts with that of UTF-16.
_WIDE_ENCODINGS: Final = ("utf-32-le", "utf-32-be", "utf-16-le", "utf-16-be")
#: Maps the bytes that `surrogateescape` preserves to Windows-1252 characters.
_WINDOWS_1252: Final = {
    0xDC00 + byte: bytes([byte]).decode("cp1252", "replace") for byte in range(0x80, 0x100)
}
_NOT_UTF8: Final = re.compile("[\udc80-\udcff]")
_COMMENT: Final = re.compile(r"(?<!\S)#.*")
_FIXES: Final = {
    errno.ENOENT: "check the path",
    errno.ENOTDIR: "check the path",
    errno.EISDIR: "name a file in it",
    errno.EACCES: "give this user read access to the file and its directories",
    errno.ELOOP: "check where the links point",
    errno.ENAMETOOLONG: "give the path of a file, not its content",
}

FilePath = str | os.PathLike[str]
Fallback = Literal["anywhere", "comments", "nowhere"]
"""Where bytes that are not UTF-8 are read as Windows-1252.

The code page is a guess, and a wrong guess would change a password without any error.
"""


class UserFileError(OSError):
    """A file cannot be read. The message is `path: reason`; `reason` gives the cause and the fix.

    `errno` is the operating system's error number, or None if the content is at fault.
    """

    def __init__(self, path: FilePath, reason: str, number: int | None = None) -> None:
        super().__init__(number, reason, os.fspath(path))
        self.reason = reason

    def __str__(self) -> str:
        """Return the path, the cause and the fix on one line."""
        return f"{self.filename}: {self.reason}"


class MissingFileError(UserFileError, FileNotFoundError):
    """The file does not exist."""


class OversizedFileError(UserFileError):
    """The file exceeds its size limit."""


def read_text(
    path: FilePath,
    *,
    limit: int,
    windows_1252: Fallback = "anywhere",
    check: Callable[[FilePath, os.stat_result], None] | None = None,
) -> str:
    """Return the text of a file or pipe of at most `limit` bytes, with LF line endings.

    `check` gets the status of the open file and may refuse it by raising. Raises UserFileError.
    """
    with _reporting(path), _open(path, os.O_NONBLOCK) as file:
        status = os.fstat(file.fileno())
        if check is not None:
            check(path, status)
        raw = _wait_for_writer(path, file) if stat.S_ISFIFO(status.st_mode) else b""
        os.set_blocking(file.fileno(), True)
        content = bytearray(raw)
        while max(len(content), status.st_size) <= limit:
            if not (chunk := file.read(_CHUNK_BYTES)):
                return decode(bytes(content), path, windows_1252)
            content += chunk
    raise OversizedFileError(
        path, f"larger than the limit of {format_size(limit)}; check that it is the right file"
    )


def read_secret(
    path: FilePath,
    *,
    limit: int = SECRET_BYTES_MAX,
    check: Callable[[FilePath, os.stat_result], None] | None = None,
) -> str:
    """Return a secret without surrounding whitespace. Raises UserFileError, as `read_text`."""
    return read_text(path, limit=limit, windows_1252="nowhere", check=check).strip()


def require_regular(path: FilePath, status: os.stat_result) -> None:
    """Refuse pipes and devices: the `check` for a file that is read more than once."""
    if not stat.S_ISREG(status.st_mode):
        raise UserFileError(
            path, "a pipe or device cannot be read repeatedly; save the content to a regular file"
        )


@contextmanager
def open_stream(name: str) -> Iterator[Iterator[str]]:
    """Open a file of any size, or standard input for `-`, and give its text in chunks.

    Raises UserFileError.
    """
    if name == "-":
        if not sys.stdin:
            raise UserFileError("standard input", "it is closed; name a file instead")
        yield read_stream(sys.stdin.buffer, "standard input")
        return
    with _reporting(name):
        file = _open(name)
    with file:
        yield read_stream(file, name)


def read_stream(file: BinaryIO, name: FilePath = "input") -> Iterator[str]:
    """Yield the text of an open file in chunks, as it arrives. Raises UserFileError."""
    return map(_apply_windows_1252, _decode_chunks(file, name))


def decode(raw: bytes, name: FilePath = "input", windows_1252: Fallback = "anywhere") -> str:
    """Return the text of a file's bytes. Raises UserFileError."""
    text = "".join(_decode_chunks(io.BytesIO(raw), name))
    # Concatenated files keep their byte order marks, and `copy a+b` appends Ctrl-Z.
    text = text.lstrip("\ufeff").replace("\n\ufeff", "\n").removesuffix("\x1a")
    if windows_1252 != "anywhere":
        checked = _COMMENT.sub("", text) if windows_1252 == "comments" else text
        if found := _NOT_UTF8.search(checked):
            line = checked.count("\n", 0, found.start()) + 1
            raise UserFileError(name, f"line {line} is not UTF-8; {_SAVE_AS_UTF8}")
    return _apply_windows_1252(text)


def format_size(size: int) -> str:
    """Return a size limit in the largest unit that states it exactly."""
    for unit, name in ((1 << 20, "MiB"), (1 << 10, "KiB")):
        if size % unit == 0:
            return f"{size // unit} {name}"
    return f"{size} bytes"


def _open(path: FilePath, flags: int = 0) -> io.FileIO:
    try:
        return io.FileIO(path, opener=lambda name, usual: os.open(name, usual | flags))
    except ValueError:
        raise UserFileError(
            repr(os.fspath(path)), "not a valid file name; check the path"
        ) from None


def _wait_for_writer(path: FilePath, pipe: io.FileIO) -> bytes:
    """Return what a non-blocking pipe holds so far, once it has or had a writer."""
    poll = select.poll()
    poll.register(pipe, select.POLLIN)
    if poll.poll(PIPE_WAIT_S * 1000):
        return b""
    first: bytes | None = pipe.read(1)  # None if the writer has not written yet
    if first == b"":
        raise UserFileError(path, "no process writes to this pipe; start the writer first")
    return first or b""


@contextmanager
def _reporting(path: FilePath) -> Iterator[None]:
    try:
        yield
    except UserFileError:
        raise
    except OSError as error:
        fix = _FIXES.get(error.errno or 0, "check that it is a readable file")
        kind = MissingFileError if error.errno == errno.ENOENT else UserFileError
        raise kind(path, f"{error.strerror or error}; {fix}", error.errno) from error


def _decode_chunks(file: BinaryIO, name: FilePath) -> Iterator[str]:
    """Yield text in which bytes that are invalid in a UTF-8 file appear as lone surrogates."""
    read = getattr(file, "read1", file.read)
    with _reporting(name):
        raw = b""
        while len(raw) < 4 and (more := read(_CHUNK_BYTES)):
            raw += more
        encoding = _detect_encoding(raw)
        errors = "surrogateescape" if encoding == "utf-8" else "strict"
        decoder = io.IncrementalNewlineDecoder(
            codecs.getincrementaldecoder(encoding)(errors), translate=True
        )
        raw = raw.removeprefix("\ufeff".encode(encoding)) or read(_CHUNK_BYTES)
        while True:
            try:
                text = decoder.decode(raw, final=not raw)
            except UnicodeDecodeError:
                raise UserFileError(
                    name, f"truncated or invalid {encoding[:6].upper()}; {_SAVE_AS_UTF8}"
                ) from None
            if "\0" in text:
                raise UserFileError(
                    name, f"binary data, or text in several encodings; {_SAVE_AS_UTF8}"
                )
            yield text
            if not raw:
                return
            raw = read(_CHUNK_BYTES)


def _detect_encoding(start: bytes) -> str:
    """Return the encoding in which the first character is a byte order mark or Latin-1."""
    for encoding in _WIDE_ENCODINGS:
        first = start[:4].decode(encoding, "replace")[:1]
        if first == "\ufeff" or "\0" < first <= "\xff":
            return encoding
    return "utf-8"


def _apply_windows_1252(text: str) -> str:
    return text if text.isascii() or not _NOT_UTF8.search(text) else text.translate(_WINDOWS_1252)
