"""Removes credentials from text before it reaches a log, a response or the terminal.

Providers put API keys in the path, the query, the userinfo or a subdomain, and no rule tells a key
from an ordinary word. `redact` therefore treats all of these parts of a URL as secret.
"""

from __future__ import annotations

import html
import re
from base64 import b64encode
from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import Final
from urllib.parse import quote, unquote, unquote_plus

#: Marks truncated text.
CUT: Final = "…"
_HIDDEN: Final = "***"
#: Any run of this many characters of a secret is redacted, because servers echo shortened keys.
#: A shorter part of a URL, such as `v2`, is redacted only as a whole word.
_RUN_LENGTH: Final = 6
#: Each word of a credential such as `Bearer KEY` is also redacted if it is at least this long.
_WORD_LENGTH_MIN: Final = 4
_PARTS: Final = re.compile(r"([a-z][a-z0-9+.-]*://)?(?:([^/?#]*)@)?([^/?#]*)(.*)", re.I | re.S)
#: Any URL, including one that a server redirected to. JSON may escape its slashes.
_URL: Final = re.compile(r"\b(?:https?|wss?):(?:\\*/){2}\S*", re.IGNORECASE)
#: A long run of backslashes is shortened, because searching it for a secret takes quadratic time.
_BACKSLASHES: Final = re.compile(r"(\\{64})\\+")
#: Matches an escape sequence that was truncated in the middle.
_PARTIAL_ESCAPE: Final = re.compile(rf"[\\%&][^\s{CUT}]{{0,5}}(?={CUT})")
#: The forms of a password that can be recognised in any text. Group 1 precedes the password.
_PASSWORDS: Final = tuple(
    re.compile(pattern, re.IGNORECASE)
    for pattern in (
        r"([?&]\w*password=)[^\s&]+",
        r"(postgres(?:ql)?(?:\+\w+)?://[^\s:/@]*:)\S*(?=@)",  # it may contain an unescaped @
        r"((?:https?|wss?)://)[^\s/]*(?=@)",  # the user name may be a key
        r"""(password["']?\s*[=:]\s*)(?:"[^"]*"|'[^']*'|[^\s&,;'")}]+)""",
        r"(\bpassword\s+')[^']*",  # SQL
    )
)


def redact_url(text: str, *urls: str, credentials: Iterable[str] = ()) -> str:
    """Return `text` without any URL, the secret parts of `urls`, or `credentials`.

    Servers echo secrets in their errors, so escaped, shortened and truncated forms are found too.
    """
    words, fragments = _compile(urls, tuple(credentials))
    text = _URL.sub("<URL>", _BACKSLASHES.sub(r"\1", text))
    for whole, word in words:
        text = whole.sub(_HIDDEN, text)
        if CUT in text:
            text = _hide_truncated(word, text)
    hidden = {at for found in fragments.finditer(text) for at in range(*found.span(1))}
    return "".join(
        char if at not in hidden else "" if at - 1 in hidden else _HIDDEN
        for at, char in enumerate(text)
    )


def show_url(url: str) -> str:
    """Return the scheme, host and port of a URL, which need not be valid."""
    scheme, _, host, rest = _PARTS.findall(url.strip())[0]
    # An unescaped / ? or # in a password turns the text before it into the host.
    return f"{scheme}{_HIDDEN if '@' in rest else host}"


def hide_passwords(text: str) -> str:
    """Hide the passwords in URLs, settings and SQL, for text whose secrets are not known."""
    for pattern in _PASSWORDS:
        text = pattern.sub(rf"\1{_HIDDEN}", text)
    return text


@lru_cache(maxsize=64)  # a failing source is redacted for every pair in every round
def _compile(
    urls: tuple[str, ...], credentials: tuple[str, ...]
) -> tuple[list[tuple[re.Pattern[str], list[str]]], re.Pattern[str]]:
    """Return the patterns of each long secret and its characters, and one for all fragments."""
    parts = {part for url in urls for part in _list_secrets(url)}
    long = {part for part in parts if len(part) >= _RUN_LENGTH}.union(filter(None, credentials))
    long |= {word for one in credentials for word in one.split() if len(word) >= _WORD_LENGTH_MIN}
    # Treat consecutive backslashes as one character, because each escaping layer doubles them.
    words = [
        [_make_char_pattern(char) for char in re.sub(r"\\+", r"\\", secret)]
        for secret in sorted(long, key=len, reverse=True)
    ]
    runs = {one[at : at + _RUN_LENGTH] for one in long for at in range(len(one) - _RUN_LENGTH + 1)}
    short = sorted(parts - long, key=len, reverse=True)
    fragments = [*map(re.escape, runs), *(rf"(?<!\w){re.escape(one)}(?!\w)" for one in short)]
    return (
        [(re.compile("".join(word), re.IGNORECASE), word) for word in words],
        re.compile(f"(?=({'|'.join(fragments)}))", re.IGNORECASE),
    )


def _list_secrets(url: str) -> set[str]:
    _, userinfo, host, rest = _PARTS.findall(url.strip())[0]
    # A small number, as in `limit=1`, is no key, and would garble statuses and IP addresses.
    parts = [one for one in re.split(r"[/?#&=;]", rest) if not re.fullmatch("[0-9]{1,3}", one)]
    parts += userinfo.split(":", 1)
    parts += [label for label in host.split(".")[:-2] if len(label) >= _RUN_LENGTH]
    if "@" in rest:  # see `show_url`
        parts += host.split(":")
    if userinfo:
        basic = unquote(userinfo if ":" in userinfo else f"{userinfo}:")
        parts.append(b64encode(basic.encode(errors="replace")).decode())
    plain = {form for part in parts for form in (part, unquote(part), unquote_plus(part))}
    quoted = {quote(part, safe="", errors="replace") for part in plain}
    return {part for part in plain | quoted | {ascii(one)[1:-1] for one in plain} if part.strip()}


def _hide_truncated(word: Sequence[str], text: str) -> str:
    beginning = re.compile(f"{word[0]}|{_PARTIAL_ESCAPE.pattern}", re.IGNORECASE)
    position = 0
    while found := beginning.search(text, position):
        position = found.start()
        if (end := _find_end(word, text, position)) > position:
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


def _make_char_pattern(char: str) -> str:
    """Return a regex that matches a character literally or with JSON, URL or HTML escaping."""
    code = ord(char)
    entities = (re.escape(html.escape(char)), f"&#0*{code};", f"&#x0*{code:x};")
    # The literal form comes last, because it can be a prefix of an escaped form.
    forms = "|".join(dict.fromkeys((f"%{code:02x}", f"u{code:04x}", *entities, re.escape(char))))
    return rf"\\*(?:{forms})" if char != "\\" else f"(?:{forms})+"
