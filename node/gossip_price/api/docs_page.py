"""Serves the API reference at `/docs` and `/openapi.json`.

The HTML page is rendered from the OpenAPI document. It works without internet access, and its only
script is the dashboard's choice of theme. Both are built on request, because most nodes never get
one.
"""

from __future__ import annotations

import asyncio
import re
import time
from collections.abc import Callable, Iterator, Mapping
from functools import cache, lru_cache
from html import escape
from pathlib import Path
from typing import Any

from msgspec import json
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from gossip_price.api.dashboard import HEADERS
from gossip_price.api.docs_examples import render_example
from gossip_price.api.openapi.document import make_openapi

_CODE = re.compile(r"`([^`]+)`")
_BOLD = re.compile(r"\*\*([^*]+)\*\*")


def make_docs_routes(
    get_pair: Callable[[], str] = lambda: "ETH-USD",
    wall_ms: Callable[[], int] = lambda: time.time_ns() // 1_000_000,
) -> list[BaseRoute]:
    """Return the routes for `/openapi.json`, `/docs`, and the page's stylesheet and icon.

    `get_pair` and `wall_ms` give the pair and the time for the page's examples.
    """
    style = (Path(__file__).parent / "docs.css").read_bytes()
    icon = (Path(__file__).parent / "static" / "icon.svg").read_bytes()

    @cache
    def build_openapi() -> bytes:
        return json.encode(make_openapi())

    @lru_cache(maxsize=1)
    def build_page(pair: str, unix_s: int) -> bytes:
        return make_page(json.decode(build_openapi()), pair, unix_s).encode()

    async def show_openapi(_request: Request) -> Response:
        await asyncio.sleep(0)  # lets a round that is being agreed go first
        return _make_response(build_openapi(), "application/json")

    async def show_page(_request: Request) -> Response:
        await asyncio.sleep(0)
        # The next full minute is after the newest price, and limits how often the page is built.
        next_minute_s = 60 * (wall_ms() // 60_000 + 1)
        response = _make_response(build_page(get_pair(), next_minute_s), "text/html")
        # The default policy forbids the theme's script.
        response.headers["content-security-policy"] = HEADERS["content-security-policy"]
        return response

    async def show_style(_request: Request) -> Response:
        return _make_response(style, "text/css")

    async def show_icon(_request: Request) -> Response:
        return _make_response(icon, "image/svg+xml")

    async def redirect_to_page(_request: Request) -> Response:
        # A relative redirect works behind a proxy's path prefix and does not echo the Host header.
        return Response(status_code=308, headers={"location": "../docs"})

    return [
        Route("/openapi.json", show_openapi, methods=["GET"]),
        Route("/docs", show_page, methods=["GET"]),
        Route("/docs/", redirect_to_page, methods=["GET"]),
        Route("/docs.css", show_style, methods=["GET"]),
        Route("/docs.svg", show_icon, methods=["GET"]),
    ]


def _make_response(content: bytes, media_type: str) -> Response:
    return Response(content, media_type=media_type, headers={"cache-control": "no-cache"})


def make_page(openapi: Mapping[str, Any], pair: str, unix_s: int) -> str:
    """Render an OpenAPI document as an HTML page, with examples for a pair and a time."""
    info = openapi["info"]
    paths = openapi["paths"]
    schemas = openapi["components"]["schemas"]
    title = f"{escape(info['title'])} API"
    return "\n".join(
        [
            "<!doctype html>",
            '<html lang="en"><head><meta charset="utf-8">',
            '<meta name="viewport" content="width=device-width, initial-scale=1">',
            '<meta name="color-scheme" content="light dark">',
            f'<title>{title}</title><link rel="icon" href="docs.svg" type="image/svg+xml">',
            '<link rel="stylesheet" href="docs.css">',
            '<script src="page/theme.js"></script></head><body>',
            f"<header><h1>{title}</h1><p>Version {escape(info['version'])} · "
            '<a href="openapi.json">openapi.json</a> · <a href="./">dashboard</a>&ensp;',
            '<button type="button" id="theme">Theme: <b>auto</b></button></p>',
            f"<p>{_render_markdown(info['description'])}</p></header>",
            "<nav aria-label='Endpoints'><ul>",
            *(f'<li><a href="#{_make_element_id(path)}"><code>{escape(path)}</code></a></li>'
              for path in paths),
            "</ul></nav><main>",
            *(part for path in paths
              for part in _show_endpoint(path, openapi, render_example(path, pair, unix_s))),
            "<h2 id='schemas'>Schemas</h2>",
            *(part for name, schema in schemas.items() for part in _show_schema(name, schema)),
            "</main></body></html>",
        ]
    )  # fmt: skip


def _show_endpoint(path: str, openapi: Mapping[str, Any], example: str) -> Iterator[str]:
    operation = openapi["paths"][path]["get"]
    yield f'<section id="{_make_element_id(path)}"><h2><code>GET {escape(path)}</code></h2>'
    yield f"<p><strong>{escape(operation['summary'])}.</strong>"
    yield f"{_render_markdown(operation['description'])}</p>"
    yield example
    if operation["parameters"]:
        yield "<table><caption>Parameters</caption><thead><tr><th>name</th><th>in</th>"
        yield "<th>description</th></tr></thead><tbody>"
        for one in operation["parameters"]:
            yield f"<tr><td><code>{escape(one['name'])}</code></td><td>{escape(one['in'])}</td>"
            description = _render_markdown(one["description"]) + _show_bounds(one["schema"])
            description += " Required." if one["required"] else ""
            yield f"<td>{description}</td></tr>"
        yield "</tbody></table>"
    yield "<table><caption>Responses</caption><thead><tr><th>status</th><th>description</th></tr>"
    yield "</thead><tbody>"
    for status, response in operation["responses"].items():
        found = response
        if "$ref" in response:
            found = openapi["components"]["responses"][status]
        description = _render_markdown(found["description"])
        for media_type, content in found.get("content", {}).items():
            description += f" <code>{escape(media_type)}</code> {_show_type(content['schema'])}"
        yield f"<tr><td><code>{escape(status)}</code></td><td>{description}</td></tr>"
    yield "</tbody></table></section>"


def _show_schema(name: str, schema: Mapping[str, Any]) -> Iterator[str]:
    yield f'<section id="{_make_element_id(name)}"><h3>{escape(name)}</h3>'
    yield f"<p>{_render_markdown(schema.get('description', ''))}</p>"
    if "properties" in schema:
        yield "<table><thead><tr><th>field</th><th>type</th><th>description</th></tr>"
        yield "</thead><tbody>"
        for field, kind in schema["properties"].items():
            description = _render_markdown(kind.get("description", ""))
            yield f"<tr><td><code>{escape(field)}</code></td><td>{_show_type(kind)}</td>"
            yield f"<td>{description}</td></tr>"
        yield "</tbody></table>"
    elif "enum" in schema:
        yield f"<p>{_show_type(schema)}</p>"
    yield "</section>"


def _show_type(schema: Mapping[str, Any]) -> str:
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        return f'<a href="#{_make_element_id(name)}">{escape(name)}</a>'
    if "anyOf" in schema:
        return " or ".join(_show_type(one) for one in schema["anyOf"])
    if "enum" in schema:
        return ", ".join(f"<code>{escape(str(one))}</code>" for one in schema["enum"])
    if "const" in schema:
        return f"<code>{escape(str(schema['const']).lower())}</code>"
    kind = schema.get("type", "any")
    if kind == "array":
        return f"list of {_show_type(schema.get('items', {}))}"
    if isinstance(kind, list):
        return " or ".join(escape(one) for one in kind)
    return escape(kind) + (f" ({escape(schema['format'])})" if "format" in schema else "")


def _show_bounds(schema: Mapping[str, Any]) -> str:
    if "maximum" not in schema:
        return ""
    bounds = f"{schema['minimum']} to {schema['maximum']}"
    return f" Range: {bounds}." + (f" Default: {schema['default']}." if "default" in schema else "")


def _make_element_id(text: str) -> str:
    """Convert a path or schema name to an HTML element ID."""
    return re.sub(r"[^a-zA-Z0-9]+", "-", text).strip("-")


def _render_markdown(text: str) -> str:
    """Escape a description and render its Markdown code spans and bold text as HTML."""
    return _BOLD.sub(r"<strong>\1</strong>", _CODE.sub(r"<code>\1</code>", escape(text)))
