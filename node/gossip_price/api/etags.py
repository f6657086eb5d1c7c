"""Entity tags, for conditional requests (RFC 9110, section 13.1.2)."""

from __future__ import annotations

import hashlib

from starlette.requests import Request


def make_etag(content: bytes) -> str:
    """Return the quoted ETag of `content`."""
    return f'"{hashlib.sha256(content).hexdigest()[:32]}"'


def matches_etag(request: Request, etag: str) -> bool:
    """Return whether the request's If-None-Match matches `etag`, in any content encoding."""
    condition = ",".join(request.headers.getlist("if-none-match"))
    tags = [part.strip().removeprefix("W/").strip('"') for part in condition.split(",")]
    return "*" in tags or any(known.removesuffix("-gzip") == etag[1:-1] for known in tags)
