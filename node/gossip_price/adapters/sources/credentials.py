"""Read the credentials of price sources, and redact them from error text.

Credentials are read again for every observation, so that a rotated key takes effect.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Sequence
from typing import Final

from gossip_price.markets.presets import PRESETS
from gossip_price.markets.source_syntax import Credential
from gossip_price.parsing.redaction import redact_url
from gossip_price.pricing.quotes import SourceError
from gossip_price.system.user_files import UserFileError, read_secret, require_regular

#: These contain no key, and their words, such as `symbol`, are common in useful error messages.
_PUBLIC_URLS: Final = {
    part.url for preset in PRESETS.values() for part in (preset, preset.stream) if part
}


def hide_keys(text: str, urls: Iterable[str], credentials: Iterable[str]) -> str:
    """Return error text without a source's credentials and the secret parts of its URLs."""
    # A placeholder is filled with public symbols.
    private = (re.sub(r"\{\w*\}", "&", url) for url in urls if url not in _PUBLIC_URLS)
    return redact_url(text, *private, credentials=credentials)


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
