"""Read the credentials of price sources, and redact them from error text.

Credentials are read again for every observation, so that a rotated key takes effect.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final
from urllib.parse import quote

from gossip_price.markets.presets import PRESETS
from gossip_price.markets.source_syntax import KEY, REFUSED, Credential
from gossip_price.markets.sources import Source
from gossip_price.parsing.redaction import redact_url
from gossip_price.pricing.quotes import SourceError
from gossip_price.pricing.reasons import Reason
from gossip_price.system.user_files import UserFileError, read_secret, require_regular

#: These contain no key, and their words, such as `symbol`, are common in useful error messages.
_PUBLIC_URLS: Final = {
    part.url for preset in PRESETS.values() for part in (preset, preset.stream) if part
}


@dataclass(frozen=True, repr=False)
class Credentials:
    """The values of a source's credentials. `url_key` is empty if it has none."""

    headers: Mapping[str, str]
    query: Mapping[str, str]
    url_key: str

    def fill_url(self, url: str) -> str:
        """Return the URL with its key, which is encoded so that it stays within the path."""
        return url.replace(KEY, quote(self.url_key, safe=""))

    def hide(self, text: str, *urls: str) -> str:
        """Return error text without these values and the secret parts of `urls`."""
        return hide_keys(text, urls, [*self.headers.values(), *self.query.values(), self.url_key])


def hide_keys(text: str, urls: Iterable[str], credentials: Iterable[str]) -> str:
    """Return error text without a source's credentials and the secret parts of its URLs."""
    # A placeholder is filled with public symbols.
    private = (re.sub(r"\{\w*\}", "&", url) for url in urls if url not in _PUBLIC_URLS)
    return redact_url(text, *private, credentials=credentials)


def read_credentials(source: Source) -> Credentials:
    """Read a source's credentials from their environment variables or files.

    Raises `SourceError`, naming the variable or file, if a value is refused, missing or invalid.
    """
    return Credentials(
        headers={name: _read(credential) for name, credential in source.headers},
        query={name: _read(credential) for name, credential in source.query},
        url_key=_read(source.url_key) if source.url_key else "",
    )


def _read(credential: Credential) -> str:
    place, name = credential
    if place == REFUSED:
        raise SourceError(Reason.CREDENTIAL, name)
    if place == "env":
        where = f"environment variable {name}"
        if name not in os.environ:
            detail = f"{where} is not set; set it, or use `secret` instead of `env` on Kubernetes"
            raise SourceError(Reason.CREDENTIAL, detail)
        value = os.environ[name].strip()
    else:
        where = f"file {name}"
        try:
            value = read_secret(name, check=require_regular)
        except UserFileError as error:
            raise SourceError(Reason.CREDENTIAL, f"{where}: {error.reason}") from None
    if not value:
        raise SourceError(Reason.CREDENTIAL, f"{where} is empty")
    if not value.isascii() or not value.isprintable():
        raise SourceError(Reason.CREDENTIAL, f"{where} must contain one line of printable ASCII")
    return value
