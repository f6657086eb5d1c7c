"""Load a user's PEM file of certificate authorities, in any encoding that `user_files` reads."""

from __future__ import annotations

import ssl
from pathlib import Path
from typing import Final

from gossip_price.system.user_files import UserFileError, read_text

PEM_BYTES_MAX: Final = 4 << 20


def load_authorities(context: ssl.SSLContext, path: Path) -> None:
    """Make `context` trust the certificates in `path`. Raises UserFileError."""
    text = read_text(path, limit=PEM_BYTES_MAX)
    try:
        if "BEGIN TRUSTED CERTIFICATE" in text:  # OpenSSL reads this form only from a file
            context.load_verify_locations(path)
        else:  # `cadata` must be ASCII, which comments between certificates need not be
            context.load_verify_locations(cadata=text.encode("ascii", "ignore").decode())
    except (ssl.SSLError, ValueError):
        raise UserFileError(
            path, "a certificate is missing or damaged; export it as PEM (Base64)"
        ) from None
