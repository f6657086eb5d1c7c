"""Entity tags and content encodings, for conditional requests (RFC 9110, section 13.1.2)."""

from __future__ import annotations

import hashlib
import re
from typing import Final

from starlette.requests import Request

_REFUSED: Final = re.compile(r"q=0(\.0*)?")


def make_etag(content: bytes) -> str:
    """Return the quoted ETag of `content`."""
    return f'"{hashlib.sha256(content).hexdigest()[:32]}"'


def make_gzip_etag(etag: str) -> str:
    """Return the ETag of the gzip encoding of the content with `etag`."""
    return f'{etag[:-1]}-gzip"'


def matches_etag(request: Request, etag: str) -> bool:
    """Return whether the request's If-None-Match matches `etag`, in any content encoding."""
    condition = ",".join(request.headers.getlist("if-none-match"))
    tags = [part.strip().removeprefix("W/").strip('"') for part in condition.split(",")]
    return "*" in tags or any(known.removesuffix("-gzip") == etag[1:-1] for known in tags)


def accepts_gzip(request: Request) -> bool:
    """Return whether the request's Accept-Encoding lists gzip with a non-zero weight."""
    for part in ",".join(request.headers.getlist("accept-encoding")).lower().split(","):
        name, _, weight = part.partition(";")
        if name.strip() == "gzip":
            return _REFUSED.fullmatch(weight.replace(" ", "")) is None
    return False
