"""App-wide behaviour: rate limits, security headers, CORS, bootstrap routes and caching."""

from __future__ import annotations

import httpx
import pytest
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response
from starlette.routing import Route

from gossip_price.api import NetworkFacts, NetworkPage, make_absent_routes, make_app
from gossip_price.api.http.rate_limit import (
    BURST,
    find_client,
    make_client_buckets,
)
from gossip_price.proofs.types import Now
from support.api.api_node import connect
from support.protocol.networks import make_network


async def hello(_request: Request) -> Response:
    return PlainTextResponse("hello")


async def broken(_request: Request) -> Response:
    raise RuntimeError("internal bug")


async def framed(_request: Request) -> Response:
    return PlainTextResponse("x", headers={"Content-Security-Policy": "default-src 'self'"})


ROUTES = [
    Route("/api/v1/hello", hello),
    Route("/api/v1/status", hello),
    Route("/api/v1/health", hello),
    Route("/api/v1/alerts", hello),
    Route("/livez", hello),
    Route("/metrics", hello),
    Route("/broken", broken),
    Route("/framed", framed),
]


class Clock:
    def __init__(self) -> None:
        self.s = 1_000.0

    def __call__(self) -> float:
        return self.s


async def test_rate_limited_client_gets_429_with_retry_after() -> None:
    client = connect(make_app(ROUTES, limiter=make_client_buckets(lambda: 0)))
    for _ in range(BURST):
        assert (await client.get("/api/v1/hello")).status_code == 200
    refused = await client.get("/api/v1/hello")
    assert refused.status_code == 429
    assert refused.headers["content-type"] == "application/problem+json"
    assert int(refused.headers["retry-after"]) >= 1
    assert "20 requests per second exceeded" in refused.json()["detail"]


async def test_rate_limit_spares_other_clients_and_probes() -> None:
    limiter = make_client_buckets(lambda: 0)
    app = make_app(ROUTES, limiter=limiter)
    client = connect(app)
    while limiter.get("127.0.0.1").take(1):
        pass
    assert (await client.get("/api/v1/hello")).status_code == 429
    for path in ("/livez", "/metrics", "/api/v1/status", "/api/v1/health", "/api/v1/alerts"):
        assert (await client.get(path)).status_code == 200
    assert (await connect(app, "192.0.2.7").get("/api/v1/hello")).status_code == 200


@pytest.mark.parametrize(
    ("host", "client"),
    [
        ("192.0.2.1", "192.0.2.1"),
        ("2001:db8:1:2:3:4:5:6", "2001:0db8:0001:0002"),
        ("2001:db8:1:2::9", "2001:0db8:0001:0002"),
        ("::ffff:192.0.2.1", "192.0.2.1"),
        ("testclient", "testclient"),
    ],
)
def test_rate_limit_key_is_ipv4_address_or_ipv6_prefix(host: str, client: str) -> None:
    assert find_client({"client": (host, 1)}) == client


@pytest.mark.parametrize("path", ["/api/v1/hello", "/nothing", "/broken"])
async def test_every_response_has_security_headers(path: str) -> None:
    transport = httpx.ASGITransport(make_app(ROUTES), raise_app_exceptions=False)
    async with httpx.AsyncClient(transport=transport, base_url="http://node") as client:
        headers = (await client.get(path)).headers
    policy = headers["content-security-policy"]
    assert "default-src 'none'" in policy
    assert "frame-ancestors 'none'" in policy
    assert "unsafe" not in policy
    assert headers["x-content-type-options"] == "nosniff"
    assert headers["referrer-policy"] == "no-referrer"


async def test_route_can_override_content_security_policy() -> None:
    response = await connect(make_app(ROUTES)).get("/framed")
    assert response.headers.get_list("content-security-policy") == ["default-src 'self'"]


async def test_cors_is_disabled_by_default() -> None:
    client = connect(make_app(ROUTES))
    response = await client.get("/api/v1/hello", headers={"origin": "https://a.example"})
    assert not any(name.startswith("access-control") for name in response.headers)


async def test_cors_allows_only_configured_origins() -> None:
    client = connect(make_app(ROUTES, cors_origins=("https://a.example",)))
    for path in ("/api/v1/hello", "/nothing"):
        response = await client.get(path, headers={"origin": "https://a.example"})
        assert response.headers["access-control-allow-origin"] == "https://a.example"
        assert "access-control-allow-credentials" not in response.headers
    response = await client.get("/api/v1/hello", headers={"origin": "https://b.example"})
    assert "access-control-allow-origin" not in response.headers
    preflight = {"origin": "https://a.example", "access-control-request-method": "DELETE"}
    assert (await client.options("/api/v1/hello", headers=preflight)).status_code == 400


async def test_cors_lets_pages_resume_events_and_read_retry_after() -> None:
    client = connect(make_app(ROUTES, cors_origins=("https://a.example",)))
    client.headers["origin"] = "https://a.example"
    preflight = {
        "access-control-request-method": "GET",
        "access-control-request-headers": "cache-control,last-event-id",
    }
    assert (await client.options("/api/v1/hello", headers=preflight)).status_code == 200
    response = await client.get("/api/v1/hello")
    assert response.headers["access-control-expose-headers"] == "Retry-After, ETag"


@pytest.mark.parametrize(
    "path",
    ["/candles", "/pairs", "/prices", "/prices/latest", "/prices/0x00", "/rounds", "/events"],
)
async def test_bootstrap_node_refers_clients_to_a_member(path: str) -> None:
    response = await connect(make_app(make_absent_routes())).get("/api/v1" + path)
    assert response.status_code == 404
    assert "query a member" in response.json()["detail"]


async def test_bootstrap_node_refers_pyths_clients_to_a_member() -> None:
    response = await connect(make_app(make_absent_routes())).get("/hermes/v2/updates/price/latest")
    assert (response.status_code, "query a member" in response.json()["detail"]) == (404, True)


def test_network_response_is_cached_in_proportion_to_build_time() -> None:
    clock = Clock()
    made = []

    def gather() -> NetworkFacts:
        made.append(clock.s)
        clock.s += 0.1  # Simulated build time.
        return NetworkFacts(Now(0, 0), make_network(4).document, None, is_bootstrap=True)

    page = NetworkPage(gather, clock)
    for _ in range(100):
        page.read()
        clock.s += 0.1
    # Over about ten seconds, building takes at most a twentieth of the time.
    assert len(made) == 5
