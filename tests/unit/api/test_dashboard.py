"""Tests how the dashboard's files are served, and that vendored files match their manifest."""

from __future__ import annotations

import gzip
import hashlib
import json
import re
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import httpx
import msgspec
import pytest

from gossip_price.api import make_app
from gossip_price.api.dashboard import make_page_routes, read_assets
from gossip_price.formats.responses.history import CandleList, PairList
from gossip_price.formats.responses.network import Network
from gossip_price.formats.responses.prices import PriceList
from gossip_price.formats.responses.rounds import Event, RoundList
from gossip_price.formats.responses.sources import SourceAnswers
from support.api.fake_node import FakeNode

ROOT = Path(__file__).parents[3]
STATIC = ROOT / "node/gossip_price/api/static"
VENDORED = [STATIC / "vendor", ROOT / "tests/page/vendor"]
OWN = sorted(path for path in STATIC.rglob("*") if path.is_file() and "vendor" not in path.parts)


@pytest.fixture
async def client() -> AsyncIterator[httpx.AsyncClient]:
    transport = httpx.ASGITransport(make_app(make_page_routes()))
    async with httpx.AsyncClient(transport=transport, base_url="http://node") as client:
        yield client


async def test_csp_allows_only_same_origin_and_requires_trusted_types(
    client: httpx.AsyncClient,
) -> None:
    response = await client.get("/")
    assert response.headers["content-type"] == "text/html; charset=utf-8"
    policy = dict(
        directive.split(" ", 1)
        for directive in response.headers["content-security-policy"].split("; ")
    )
    assert policy["default-src"] == "'none'"
    assert (policy["script-src"], policy["style-src"]) == ("'self'", "'self'")
    assert policy["require-trusted-types-for"] == "'script'"
    assert response.headers["x-content-type-options"] == "nosniff"


def test_index_has_no_inline_scripts_or_styles() -> None:
    html = (STATIC / "index.html").read_text()
    assert re.findall(r"<script(?![^>]* src=)", html) == []
    assert re.findall(r"<style|\sstyle=|\son[a-z]+=", html) == []


@pytest.mark.parametrize("path", OWN, ids=lambda path: path.name)
def test_own_files_have_no_external_urls_or_html_injection(path: Path) -> None:
    text = path.read_text()
    assert re.findall(r"(?:https?:)?//[a-z0-9]", text.replace("http://www.w3.org/", "")) == []
    forbidden = r"innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\(|new Function"
    assert re.findall(forbidden, text) == []


async def test_serves_every_file_that_the_index_references(client: httpx.AsyncClient) -> None:
    html = (STATIC / "index.html").read_text()
    named = set(re.findall(r'(?:src|href)="(page/[^"]+)"', html))
    assert len(named) >= 5
    for path in named:
        assert (await client.get(f"/{path}")).status_code == 200, path


async def test_matching_etag_returns_304(client: httpx.AsyncClient) -> None:
    first = await client.get("/page/main.js")
    assert first.headers["cache-control"] == "no-cache"
    for tag in (first.headers["etag"], f'"other", W/{first.headers["etag"]}', "*"):
        again = await client.get("/page/main.js", headers={"if-none-match": tag})
        assert (again.status_code, again.content) == (304, b"")
    other = await client.get("/page/main.js", headers={"if-none-match": '"other"'})
    assert other.status_code == 200


async def test_compresses_text_if_client_accepts_gzip(client: httpx.AsyncClient) -> None:
    plain = await client.get("/page/page.css", headers={"accept-encoding": "gzip;q=0"})
    assert "content-encoding" not in plain.headers
    assert plain.content == (STATIC / "page.css").read_bytes()
    packed = await client.get("/page/page.css", headers={"accept-encoding": "br, gzip"})
    assert packed.headers["content-encoding"] == "gzip"
    assert packed.content == plain.content
    assert int(packed.headers["content-length"]) < len(plain.content) / 2
    assert packed.headers["etag"] != plain.headers["etag"]
    assert packed.headers["vary"] == "accept-encoding"


@pytest.mark.parametrize(
    "path", ["/page/", "/page/nothing.js", "/page/../routes.py", "/page/%2e%2e/routes.py", "/page"]
)
async def test_unknown_paths_return_404(client: httpx.AsyncClient, path: str) -> None:
    response = await client.get(path)
    assert response.status_code == 404
    assert response.headers["content-type"] == "application/problem+json"


async def test_allows_head_and_rejects_post(client: httpx.AsyncClient) -> None:
    assert (await client.post("/")).status_code == 405
    head = await client.head("/")
    assert (head.status_code, head.content) == (200, b"")


def test_the_page_needs_under_three_seconds_of_a_slow_phones_bandwidth() -> None:
    """This catches a large new library or font. `make bench-page` measures the actual times."""
    bytes_per_s = 200_000  # Chromium's "slow 4G"
    assets = read_assets()
    assert sum(len(asset.packed or asset.content) for asset in assets.values()) < 3 * bytes_per_s
    assert all(
        gzip.decompress(asset.packed) == asset.content for asset in assets.values() if asset.packed
    )


@pytest.mark.parametrize("directory", VENDORED, ids=["page", "tests"])
def test_vendored_files_match_npm_except_for_relative_imports(directory: Path) -> None:
    manifest: dict[str, Any] = json.loads((directory / "manifest.json").read_text())
    listed = set()
    for name, package in manifest.items():
        package_dir = directory / name.removeprefix("@").replace("/", "-")
        assert re.fullmatch(r"\d+\.\d+\.\d+", package["version"])
        assert "LICENSE" in package["files"], f"{name} has no licence beside it"
        for path, sha256 in package["files"].items():
            data = (package_dir / path).read_bytes()
            if name != "@noble/hashes":
                data = re.sub(rb" from '(\.\./)+noble-hashes/", b" from '@noble/hashes/", data)
            assert hashlib.sha256(data).hexdigest() == sha256, f"{name}: {path}"
            listed.add(package_dir / path)
    present = {path for path in directory.rglob("*") if path.is_file()}
    assert present - listed == {directory / "manifest.json"}


def test_rejects_static_file_with_unknown_suffix(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "static").mkdir()
    (tmp_path / "static" / "index.exe").touch()
    monkeypatch.setattr("gossip_price.api.dashboard.STATIC_DIRECTORY", tmp_path / "static")
    with pytest.raises(ValueError, match=r"index\.exe: its suffix is not one of"):
        make_page_routes()


def test_fake_node_responses_match_api_schemas() -> None:
    node = FakeNode()
    node.silence(3)
    node.add_source_result("kraken", "2935.1", ratio=0.0001, latencyMs=84)
    record = node.begin_round(node.round_index)
    node.observe(record, 0)
    node.propose(record, 1)
    node.sign(record, 0)
    node.sign(record, 2)
    node.store(record)
    node.lose(node.begin_round(node.round_index + 1), "split")
    responses = [
        (Network, node.describe_network()),
        (
            RoundList,
            {"now": node.describe_network()["now"], "pair": node.pair, "rounds": node.rounds},
        ),
        (SourceAnswers, node.describe_sources()),
        (PairList, node.history.describe_pairs()),
        (
            CandleList,
            node.history.describe_candles(node.pair, "1m", node.document.start),
        ),
        (PriceList, {"prices": node.proven + node.prices, "next": None}),
        *((Event, event) for event in node.events),
    ]
    for schema, fake in responses:
        read = msgspec.convert(fake, schema)
        parsed = msgspec.to_builtins(read)
        assert find_unknown(fake, parsed, schema.__name__) == []


def find_unknown(fake: Any, parsed: Any, path_prefix: str) -> list[str]:
    """Return the paths of non-null fields in `fake` that the response schema does not define."""
    if isinstance(fake, dict) and isinstance(parsed, dict):
        return [
            found
            for key, value in fake.items()
            for found in (
                find_unknown(value, parsed[key], f"{path_prefix}.{key}")
                if key in parsed
                else []
                if value is None
                else [f"{path_prefix}.{key}"]
            )
        ]
    if isinstance(fake, list):
        return [
            found
            for at, (one, other) in enumerate(zip(fake, parsed, strict=True))
            for found in find_unknown(one, other, f"{path_prefix}[{at}]")
        ]
    return []
