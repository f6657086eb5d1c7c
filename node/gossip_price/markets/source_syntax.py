"""Syntax rules for the parts of a price source: URLs, templates, symbols and credentials.

Error messages never quote a URL or a header's value, which may contain an API key.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple
from urllib.parse import urlsplit

from gossip_price.network.document import SYMBOL_PATTERN

#: Placeholders allowed in braces in a URL or path template.
PLACEHOLDERS: Final = ("base", "quote", "pair", "base_lower", "quote_lower", "pair_lower")
#: URL placeholder for a comma-separated list of pairs in one request.
PAIRS: Final = "{pairs}"
#: Placeholder in a URL's path for the credential `urlKey`. Only the request itself has its value.
KEY: Final = "{key}"
URL_LENGTH_MAX: Final = 2_000
#: Maximum length of a path element or an expected echo value.
TEXT_LENGTH_MAX: Final = 1_024
#: Locations from which a credential can be read.
PLACES: Final = ("env", "file", "secret")
#: The place of a credential that a manifest may not read (see `source_keys`).
REFUSED: Final = "refused"

#: Aliases may contain Unicode, because exchanges name markets in any language.
ALIAS: Final = re.compile(r"(?![ |])(?!.*\|\|)[^{}\x00-\x1f\x7f\ud800-\udfff]{1,64}(?<![ |])")
_HEADER: Final = re.compile(r"[A-Za-z0-9_-]{1,64}")
#: Excludes the `:` and `?` of a URL, which may contain an API key.
_PATH_KEY: Final = re.compile(r"[\w{}*=|-]+")
#: Text that every YAML parser reads as a string without quotes.
_BARE_KEY: Final = re.compile(r"(?i)(?!(y|n|yes|no|on|off|true|false|null)$)[a-z_][\w-]*")
BRACES = re.compile(r"\{([^{}]*)\}")


class Credential(NamedTuple):
    """The location of a secret value, which itself never appears in the configuration.

    `place` is `env`, `file` or `secret`. For a Kubernetes Secret, `name` is `name/key`. A file is
    reread every round. If `place` is `REFUSED`, there is no location, and `name` says why.
    """

    place: str
    name: str


def find_currency_problems(
    field: str, names: Sequence[tuple[str, str]], allowed: re.Pattern[str]
) -> Iterator[str]:
    """Yield an error for each repeated symbol, and each that maps to a name not `allowed`."""
    if len(dict(names)) < len(names):
        yield f"{field}: each currency may appear only once"
    for ours, theirs in names:
        if not SYMBOL_PATTERN.fullmatch(ours) or not allowed.fullmatch(theirs):
            expected = (
                "another symbol"
                if allowed is SYMBOL_PATTERN
                else "1 to 64 characters without braces or empty alternatives"
            )
            yield (
                f"{field}: got {ours!r} = {theirs!r}, expected an upper-case currency symbol"
                f" mapped to {'another symbol' if allowed is SYMBOL_PATTERN else expected}"
            )


def find_credential_problems(field: str, given: Sequence[tuple[str, Credential]]) -> Iterator[str]:
    """Yield an error for each credential with an invalid name or location."""
    if len({name.lower() for name, _ in given}) < len(given):
        yield f"{field}: each name may appear only once"
    for name, (place, where) in given:
        if not _HEADER.fullmatch(name):
            # The name is not shown, because it may mistakenly contain the secret value.
            yield f"{field}: names may contain only letters, digits, - and _"
        if place not in (*PLACES, REFUSED) or not where:
            yield f"{field}: {name}: expected a value from one of {', '.join(PLACES)}"


def correct_path(text: str) -> str | None:
    """Return the YAML list for a path such as `$.data[0].price`, or None for any other text."""
    keys = re.findall(r"""[^./,\[\]'" ]+""", text.removeprefix("$"))
    if not (keys and is_text(text) and all(map(_PATH_KEY.fullmatch, keys))):
        return None
    written = (key if _BARE_KEY.fullmatch(key) else f'"{key}"' for key in keys)
    return f"[{', '.join(written)}]"


def is_text(text: str) -> bool:
    """Return whether `text` has a valid length for a path element or an echo."""
    return 1 <= len(text) <= TEXT_LENGTH_MAX


def find_url_problems(url: str, scheme: str = "http") -> list[str]:
    """Return the errors in a URL template, whose scheme is `scheme` or its TLS form."""
    form = f"url: expected {scheme}:// or {scheme}s:// and a fixed host"
    problems = find_template_problems("url", url, (*PLACEHOLDERS, "pairs", "key"))
    if PAIRS in url and len(BRACES.findall(url.replace(KEY, ""))) > 1:
        problems.append("url: {pairs} cannot be combined with other placeholders")
    if len(url) > URL_LENGTH_MAX or not url.isascii() or re.search(r"[\s\x00-\x1f\x7f]", url):
        return [
            *problems,
            f"url: expected at most {URL_LENGTH_MAX} ASCII characters without spaces",
        ]
    try:
        parts = urlsplit(url)
        host = parts.hostname
        userinfo = parts.username or parts.password
        _port = parts.port
    except ValueError:
        # The library's message quotes part of the URL, which may be a password.
        return [*problems, f"{form}, with a valid port number if any"]
    if userinfo:
        # The URL is not shown, because it contains credentials.
        problems.append(
            "url: must not contain a user name or password, because specs and logs are not"
            " secret; use headers, query or urlKey for credentials"
        )
    elif parts.scheme not in (scheme, f"{scheme}s") or not host or "{" in parts.netloc:
        # The URL is not shown, because its query may contain an API key.
        problems.append(form)
    elif KEY in parts.query + parts.fragment:
        problems.append(f"url: {KEY} is allowed only in the path; use `query` for a parameter")
    return problems


def _show(placeholder: str) -> str:
    """Format a placeholder for an error message, hiding text that could be an API key."""
    return f"{{{placeholder}}}" if re.fullmatch("[a-z_]{1,16}", placeholder) else "in braces"


def find_template_problems(
    field: str, template: str, allowed: Sequence[str] = PLACEHOLDERS
) -> list[str]:
    """Return an error for each placeholder that is not `allowed`, and for unmatched braces."""
    problems = [
        f"{field}: unknown placeholder {_show(name)}; expected one of {', '.join(allowed)}"
        for name in BRACES.findall(template)
        if name not in allowed
    ]
    if re.search(r"[{}]", BRACES.sub("", template)):
        problems.append(f"{field}: unmatched brace")
    return problems
