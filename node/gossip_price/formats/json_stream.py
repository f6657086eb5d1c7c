"""Split a stream of text into JSON values: one document, JSON Lines, or concatenated documents."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Any, Final

from gossip_price.formats.json_values import DECODER, check_limits, describe_json_error
from gossip_price.system.user_files import JSON_BYTES_MAX, format_size

#: Any number of values up to this size may follow each other. From the start of a larger one, the
#: rest of the input is measured before it is decoded, so that oversized input fails quickly.
STREAMED_MAX: Final = 1 << 20

#: Whitespace, the byte order marks of concatenated files, `jq --seq`'s separator, and Ctrl-Z.
_SEPARATORS: Final = re.compile(r"[\s\ufeff\x1e\x1a]*")


class JsonStreamError(ValueError):
    """The input is not JSON, or exceeds a limit."""


def read_values(chunks: Iterator[str]) -> Iterator[tuple[int, Any]]:
    """Yield each top-level value with the line on which it starts. Raises JsonStreamError."""
    text = ""
    start = 0
    line = 1
    while True:
        if separators := _SEPARATORS.match(text, start):
            line = line + separators[0].count("\n")
            start = separators.end()
        try:
            value, end = DECODER.raw_decode(text, start)
        except json.JSONDecodeError as error:
            # No JSON token spans lines, so more input can only fix an error in the last line.
            rest = text[start:]
            longer = _extend(rest, chunks) if text.find("\n", error.pos) < 0 else rest
            if not longer:
                return
            if len(longer) == len(rest):
                lines_before = line - 1 - text.count("\n", 0, start)
                raise JsonStreamError(describe_json_error(error, lines_before)) from None
            text = longer
            start = 0
        except (ValueError, ArithmeticError) as error:
            raise JsonStreamError(f"line {line}: {describe_json_error(error)}") from None
        else:
            yield line, value
            line = line + text.count("\n", start, end)
            start = end


def _extend(text: str, chunks: Iterator[str]) -> str:
    """Append input to an incomplete value. Doubling keeps repeated decoding linear overall."""
    wanted = min(2 * len(text), STREAMED_MAX) if len(text) <= STREAMED_MAX else JSON_BYTES_MAX
    parts = [text]
    size = len(text)
    for chunk in chunks:
        parts.append(chunk)
        size += len(chunk)
        if size > wanted:
            break
    if size > JSON_BYTES_MAX:
        fix = "write one price per line (JSON Lines), which has no limit"
        raise JsonStreamError(f"larger than the limit of {format_size(JSON_BYTES_MAX)}; {fix}")
    text = "".join(parts)
    try:
        check_limits(text)
    except ValueError as error:
        raise JsonStreamError(str(error)) from None
    return text
