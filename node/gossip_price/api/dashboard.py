"""Serves the dashboard's static files, which are read into memory at startup.

`/` is the page and `/page/…` are its assets. The files contain no network data. The page fetches
that from the API of the same node, and its Content Security Policy forbids all other origins.
"""

from __future__ import annotations

import gzip
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import Final

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from gossip_price.api.http.etags import accepts_gzip, make_etag, make_gzip_etag, matches_etag

#: The directory of dashboard files, relative to this package.
STATIC_DIRECTORY: Final = "static"
INDEX: Final = "index.html"
#: Content type by file suffix. A file with any other suffix is a packaging error.
CONTENT_TYPES: Final = {
    ".html": "text/html; charset=utf-8",
    ".js": "text/javascript; charset=utf-8",
    ".css": "text/css; charset=utf-8",
    ".svg": "image/svg+xml",
    ".woff2": "font/woff2",
    ".json": "application/json",
    "": "text/plain; charset=utf-8",
}
#: Suffixes of formats that are already compressed.
_PACKED: Final = frozenset({".woff2"})
HEADERS: Final = {
    # Allow only same-origin resources, no inline code and no framing. Trusted Types make the
    # browser refuse to turn strings into HTML or script, so a dashboard bug cannot inject text sent
    # by a peer. The `security` middleware adds its other headers.
    "content-security-policy": (
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
        "font-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
        "frame-ancestors 'none'; require-trusted-types-for 'script'"
    ),
    "cross-origin-resource-policy": "same-origin",
    # Browsers revalidate on every load. A 304 costs a few hundred bytes, and files of different
    # releases are never mixed.
    "cache-control": "no-cache",
    "vary": "accept-encoding",
}


@dataclass(frozen=True)
class Asset:
    """A static file, held in its gzip encoding if that is smaller, as browsers request it."""

    body: bytes
    is_packed: bool
    content_type: str
    etag: str

    @property
    def content(self) -> bytes:
        """The file's original bytes."""
        return gzip.decompress(self.body) if self.is_packed else self.body

    @property
    def packed(self) -> bytes | None:
        """The gzip encoding, or None if gzip would not shrink the file."""
        return self.body if self.is_packed else None


def make_page_routes() -> list[BaseRoute]:
    """Return the dashboard routes, `/` and `/page/{path}`.

    Raises ValueError if a file has an unknown suffix.
    """
    assets = read_assets()

    async def index(request: Request) -> Response:
        return _make_response(request, assets[INDEX])

    async def asset(request: Request) -> Response:
        found = assets.get(request.path_params["path"])
        if found is None:
            raise HTTPException(404)
        return _make_response(request, found)

    return [
        Route("/", index, methods=["GET"]),
        Route("/page/{path:path}", asset, methods=["GET"]),
    ]


def read_assets() -> dict[str, Asset]:
    """Read all dashboard files, keyed by relative path.

    Raises ValueError if a file has an unknown suffix.
    """
    directory = Path(__file__).parent / STATIC_DIRECTORY
    return {path: _make_asset(path, file.read_bytes()) for path, file in _walk(directory, "")}


def _walk(directory: Path, prefix: str) -> Iterator[tuple[str, Path]]:
    for entry in directory.iterdir():
        path = prefix + entry.name
        if entry.is_dir():
            yield from _walk(entry, path + "/")
        else:
            yield path, entry


def _make_asset(path: str, content: bytes) -> Asset:
    suffix = PurePosixPath(path).suffix
    if suffix not in CONTENT_TYPES:
        raise ValueError(
            f"cannot serve dashboard file {path}: its suffix is not one of {sorted(CONTENT_TYPES)}"
        )
    # A fixed mtime makes the compressed bytes identical in every process.
    packed = content if suffix in _PACKED else gzip.compress(content, 9, mtime=0)
    is_packed = len(packed) < len(content)
    body = packed if is_packed else content
    return Asset(body, is_packed, CONTENT_TYPES[suffix], make_etag(content))


def _make_response(request: Request, asset: Asset) -> Response:
    packed = asset.packed if accepts_gzip(request) else None
    etag = asset.etag if packed is None else make_gzip_etag(asset.etag)
    headers = {**HEADERS, "content-type": asset.content_type, "etag": etag}
    if matches_etag(request, asset.etag):
        return Response(status_code=304, headers=headers)
    if packed is None:
        return Response(asset.content, headers=headers)
    return Response(packed, headers={**headers, "content-encoding": "gzip"})
