"""Removes every part of an endpoint's URL that could be a credential from error text.

Providers put API keys in the path, the query, the userinfo or a subdomain, and no rule tells a key
from an ordinary word. All of these parts are therefore treated as secret.
"""

from __future__ import annotations

import re
from base64 import b64encode
from typing import Final
from urllib.parse import quote, unquote, unquote_plus

from gossip_price.adapters.sources.credentials import Secrets

_HIDDEN: Final = "***"
#: Any run of this many characters of a secret is redacted, because servers echo shortened keys.
#: A shorter secret, such as `v2`, is redacted only as a whole word.
_RUN_LENGTH: Final = 6
_PARTS: Final = re.compile(r"(?:[a-z][a-z0-9+.-]*://)?(?:([^/?#]*)@)?([^/?#]*)(.*)", re.I | re.S)
#: Any URL, including one that a server redirected to. JSON may escape its slashes.
_URL: Final = re.compile(r"\b(?:https?|wss?):(?:\\*/){2}\S*", re.IGNORECASE)


def redact_url(text: str, url: str) -> str:
    """Return `text` without URLs and without the secret parts of `url`, in any common encoding."""
    secrets = _list_secrets(url)
    long = [secret for secret in secrets if len(secret) >= _RUN_LENGTH]
    text = Secrets(long).hide(_URL.sub("<URL>", text))
    runs = {
        re.escape(secret[at : at + _RUN_LENGTH])
        for secret in long
        for at in range(len(secret) - _RUN_LENGTH + 1)
    }
    words = [rf"(?<!\w){re.escape(one)}(?!\w)" for one in secrets if len(one) < _RUN_LENGTH]
    hidden = {
        at
        for pattern in (*runs, *words)
        for found in re.finditer(f"(?=({pattern}))", text, re.IGNORECASE)
        for at in range(*found.span(1))
    }
    return "".join(
        char if at not in hidden else "" if at - 1 in hidden else _HIDDEN
        for at, char in enumerate(text)
    )


def _list_secrets(url: str) -> set[str]:
    userinfo, host, rest = _PARTS.findall(url.strip())[0]
    parts = [*userinfo.split(":", 1), *re.split(r"[/?#&=;]", rest)]
    parts += [label for label in host.split(".")[:-2] if len(label) >= _RUN_LENGTH]
    if userinfo:
        basic = unquote(userinfo if ":" in userinfo else f"{userinfo}:")
        parts.append(b64encode(basic.encode(errors="replace")).decode())
    plain = {form for part in parts for form in (part, unquote(part), unquote_plus(part))}
    quoted = {quote(part, safe="", errors="replace") for part in plain}
    return {part for part in plain | quoted | {ascii(one)[1:-1] for one in plain} if part.strip()}
