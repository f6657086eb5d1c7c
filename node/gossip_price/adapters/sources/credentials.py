"""Read the credentials of price sources, and redact them from error text.

Credentials are read again for every observation, so that a rotated key takes effect.
"""

from __future__ import annotations

import html
import os
import re
from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import Final
from urllib.parse import parse_qsl, unquote, urlsplit

from gossip_price.adapters.sources.response import CUT, SourceError
from gossip_price.network.source_syntax import Credential
from gossip_price.user_files import UserFileError, read_secret, require_regular

_HIDDEN: Final = "***"
#: Each word of a credential such as `Bearer KEY` is also redacted if it is at least this long.
_WORD_LENGTH_MIN: Final = 4
#: Shorter query values, such as in `type=MINI`, are treated as parameters and not as keys.
_KEY_LENGTH_MIN: Final = 8
#: Any long path segment may be a key, whatever characters it has.
_KEY_IN_PATH: Final = re.compile(r".{16,}")
_BACKSLASHES: Final = re.compile(r"\\+")
#: Matches an escape sequence that was truncated in the middle.
_PARTIAL_ESCAPE: Final = re.compile(rf"[\\%&][^\s{CUT}]{{0,5}}(?={CUT})")


class Secrets:
    """Redacts credentials from text before it reaches a log, a response or a metric.

    Servers often echo a credential in their error responses, possibly in escaped form.
    """

    def __init__(self, values: Iterable[str]) -> None:
        words = {
            word
            for value in values
            for word in (value, *value.split())
            if word and (word == value or len(word) >= _WORD_LENGTH_MIN)
        }
        # Treat consecutive backslashes as one character, because each escaping layer doubles them.
        patterns = [
            [_make_char_pattern(char) for char in _BACKSLASHES.sub(r"\\", word)]
            for word in sorted(words, key=len, reverse=True)
        ]
        self._words = [(re.compile("".join(word), re.IGNORECASE), word) for word in patterns]

    def hide(self, text: str) -> str:
        """Return `text` with all credentials redacted, including one cut short by truncation."""
        for whole, word in self._words:
            text = whole.sub(_HIDDEN, text)
            if CUT not in text:
                continue
            position = 0
            while position < len(text):
                end = _find_end(word, text, position)
                if end > position:
                    text = text[:position] + _HIDDEN + text[end:]
                    position += len(_HIDDEN)
                else:
                    position += 1
        return text


def _find_end(word: Sequence[str], text: str, start: int) -> int:
    """Return the end of a truncated credential that begins at `start`, or `start` if none does."""
    position = start
    for char in word:
        if text.startswith(CUT, position):
            return position
        if found := re.compile(char, re.IGNORECASE).match(text, position):
            position = found.end()
        else:
            half = _PARTIAL_ESCAPE.match(text, position)
            return half.end() if half else start
    return position


@lru_cache(maxsize=128)
def _make_char_pattern(char: str) -> str:
    """Return a regex that matches a character literally or with JSON, URL or HTML escaping."""
    code = ord(char)
    entities = (re.escape(html.escape(char)), f"&#0*{code};", f"&#x0*{code:x};")
    # The literal form comes last, because it can be a prefix of an escaped form.
    forms = "|".join(dict.fromkeys((f"%{code:02x}", f"u{code:04x}", *entities, re.escape(char))))
    return rf"\\*(?:{forms})" if char != "\\" else f"(?:{forms})+"


def find_keys(url: str) -> list[str]:
    """Return the parts of a configured URL that may be API keys or other credentials."""
    parts = urlsplit(url)
    values = [value for _, value in parse_qsl(parts.query) if len(value) >= _KEY_LENGTH_MIN]
    names = (*parts.path.split("/"), *(one for one in parts.query.split("&") if "=" not in one))
    segments = [unquote(name) for name in names if _KEY_IN_PATH.fullmatch(name)]
    userinfo = [unquote(part) for part in (parts.username, parts.password) if part]
    return [value for value in (*values, *segments, *userinfo) if "{" not in value]


def read_credentials(given: Sequence[tuple[str, Credential]]) -> dict[str, str]:
    """Read credentials from their environment variables or files, and return them by name.

    Raises `SourceError`, naming the variable or file, if a value is missing or invalid.
    """
    return {name: _read(credential) for name, credential in given}


def _read(credential: Credential) -> str:
    position, name = credential
    if position == "env":
        value = os.environ.get(name, "").strip()
        where = f"environment variable {name}"
    else:
        where = f"file {name}"
        try:
            value = read_secret(name, check=require_regular)
        except UserFileError as error:
            raise SourceError("credential", f"{where}: {error.reason}") from None
    if not value or not value.isascii() or not value.isprintable():
        raise SourceError("credential", f"{where} must contain one line of printable ASCII")
    return value
