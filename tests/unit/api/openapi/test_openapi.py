"""Validates real responses against the OpenAPI document, and checks the /docs page."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from typing import Any

import httpx
import jsonschema
import openapi_spec_validator
import pytest
from jsonschema import Draft202012Validator
from starlette.routing import BaseRoute, Route

from gossip_price.adapters.postgres.history import PostgresHistory
from gossip_price.api import (
    NetworkFacts,
    NetworkPage,
    make_absent_routes,
    make_app,
    make_docs_routes,
    make_event_routes,
    make_evidence_routes,
    make_monitor_routes,
    make_network_routes,
    make_price_routes,
    make_round_routes,
    make_source_routes,
    make_status_routes,
)
from gossip_price.api.openapi.document import EVENTS, make_openapi
from gossip_price.core.events import DiagnosticKind
from gossip_price.markets.sources import Source
from gossip_price.ports import Connection
from gossip_price.readmodel.live.board import LiveBoard
from gossip_price.readmodel.status import Self, StatusBoard
from gossip_price.runtime.history_site import HistorySite
from support.api.api_node import ApiNode, connect, make_diagnostic, make_source
from support.api.observed_world import ObservedWorld
from support.protocol.networks import PAIR, make_network
from support.sources.canned_server import CannedServer, ManualClock, make_response

NETWORK = make_network(4)
REPORTS = [NETWORK.signed(index) for index in range(3)]
ROWS = [row for signed in REPORTS for row in NETWORK.rows(signed)]
OPENAPI = make_openapi()


def resolve(schema: Any) -> Any:
    """Return a copy of `schema` that forbids undeclared properties."""
    if isinstance(schema, list):
        return [resolve(one) for one in schema]
    if not isinstance(schema, dict):
        return schema
    resolved = {name: resolve(one) for name, one in schema.items()}
    if "properties" in resolved:
        resolved["additionalProperties"] = False
    return resolved


def check(expected: str | dict[str, Any], value: Any) -> None:
    """Validate `value` against a schema, or the component of that name."""
    schema = {
        **({"$ref": f"#/components/schemas/{expected}"} if isinstance(expected, str) else expected),
        "components": resolve(OPENAPI["components"]),
    }
    jsonschema.validate(value, schema, cls=Draft202012Validator)


def find_response_schema(path: str, status: int) -> dict[str, Any]:
    """Return the documented schema of the response with this path and status."""
    response = OPENAPI["paths"][path]["get"]["responses"][str(status)]
    if "$ref" in response:
        response = OPENAPI["components"]["responses"][response["$ref"].rpartition("/")[2]]
    (content,) = response["content"].values()
    return dict(content["schema"])


@pytest.fixture
def node(tmp_path: Path) -> Iterator[ApiNode]:
    node = ApiNode(NETWORK, tmp_path)
    yield node
    node.journal.close()


@pytest.mark.parametrize("where", ["journal", "table"])
async def test_price_responses_match_schema(node: ApiNode, where: str) -> None:
    if where == "journal":
        node.settle(*REPORTS[:2], stored=True)
        node.settle(REPORTS[2])
    else:
        node.table.add(*ROWS)
        node.table.add(ROWS[0], price="1")
        node.wall_ms += 120_000
        node.restart()
    client = connect(node.make_app())
    page = (await client.get("/api/v1/prices")).json()
    check(find_response_schema("/api/v1/prices", 200), page)
    check(
        find_response_schema("/api/v1/prices/latest", 200),
        (await client.get("/api/v1/prices/latest")).json(),
    )
    node.prove(NETWORK.signed(20))
    for query in ("state=proven", "state=proven&brief=true&encoding=evm", "maxAge=1"):
        latest = await client.get(f"/api/v1/prices/latest?{query}")
        check(find_response_schema("/api/v1/prices/latest", latest.status_code), latest.json())
    at = await client.get(
        "/api/v1/prices/at", params={"pair": PAIR, "time": "2028-01-01T00:00:00Z"}
    )
    check(find_response_schema("/api/v1/prices/at", 200), at.json())
    epochs = await client.get("/api/v1/epochs")
    check(find_response_schema("/api/v1/epochs", 200), epochs.json())
    one = await client.get("/api/v1/prices/0x" + ROWS[2].id.hex())
    check(find_response_schema("/api/v1/prices/{id}", 200), one.json())


@pytest.mark.slow
async def test_round_network_and_event_data_match_schema_throughout_a_run() -> None:
    world = ObservedWorld(NETWORK)
    name = find_response_schema("/api/v1/rounds", 200)
    machine = world.nodes[0].stepper.machine
    for second in range(0, 60, 2):
        world.run_until(NETWORK.document.start + second)
        assert isinstance(world.board, LiveBoard)
        client = connect(make_app(make_round_routes(world.board)))
        check(name, (await client.get("/api/v1/rounds")).json())
        now = world.nodes[0].clock.read(world.true_ms)
        facts = NetworkFacts(
            now,
            NETWORK.document,
            NETWORK.document.addresses[0],
            presences=machine.describe_presence(now),
            deviations=world.board.get_deviations(),
            connections=[Connection(NETWORK.document.members[1].peer_id, True, 1, 1.5)],
            problems={"clock": "behind"},
        )
        await check_network(facts)
    assert {event_name for event_name, _ in world.events} <= EVENTS.keys() - {"gap"}
    for _, data in world.events:
        check("Event", {name: value for name, value in data.items() if value is not None})


async def check_network(facts: NetworkFacts) -> None:
    client = connect(make_app(make_network_routes(NetworkPage(lambda: facts))))
    check(
        find_response_schema("/api/v1/network", 200), (await client.get("/api/v1/network")).json()
    )


async def test_bootstrap_network_response_matches_schema() -> None:
    world = ObservedWorld(NETWORK)
    now = world.nodes[0].clock.read(world.true_ms)
    facts = NetworkFacts(now, NETWORK.document, None, is_bootstrap=True, is_simulated=None)
    await check_network(facts)


async def test_status_response_matches_schema(node: ApiNode) -> None:
    board = StatusBoard(
        Self(False, "16Uiu2", NETWORK.document.members[0].address, "1"),
        get_chain=lambda: node.chain,
        get_peers=lambda: ("16Uiu2other",),
        find_problems=dict,
        wall_s=lambda: 1,
    )
    client = connect(make_app(make_status_routes(board.describe)))
    check("Status", (await client.get("/api/v1/status")).json())
    for kind in (DiagnosticKind.PROVEN, DiagnosticKind.SETTLED):
        board.observe(make_diagnostic(kind, NETWORK, REPORTS[0]))
    check("Status", (await client.get("/api/v1/status")).json())


async def test_sources_response_matches_schema_and_is_cached_until_next_query() -> None:
    clock = ManualClock(1_700_000_000_000)
    async with CannedServer.start() as server:
        priced = make_response('{"price": 3000.5, "time": 1699999999}')
        blocked = make_response("not in your country", status="451 Unavailable")
        source = make_source(
            Source("a", server.serve("/a", priced), ("price",), ("time",)),
            Source("b", server.serve("/b", blocked), ("price",)),
            clock=clock,
        )
        client = connect(make_app(make_source_routes(lambda: [source], lambda: [PAIR])))
        before = (await client.get("/api/v1/sources")).json()
        await source.observe([PAIR], 20)
        first = (await client.get(f"/api/v1/sources?pair={PAIR}")).json()
        clock.wall_ms += 15_000
        assert (await client.get(f"/api/v1/sources?pair={PAIR}")).json() == first
        await source.observe([PAIR], 20)
        second = (await client.get(f"/api/v1/sources?pair={PAIR}")).json()
        await source.aclose()
    name = find_response_schema("/api/v1/sources", 200)
    for response in (before, first, second):
        check(name, response)
    assert before.pop("available") is True
    assert before == {"askedAt": None, "needed": 1, "answers": [], "counted": {}, "warnings": []}
    assert (second["counted"], second["needed"]) == ({PAIR: 0}, 2)
    assert second["askedAt"] == "2023-11-14T22:13:35.000Z"
    assert second["answers"] == [
        {
            "source": "a",
            "pair": PAIR,
            "market": PAIR,
            "price": "3000.5",
            "ratio": 0.0,
            "time": "2023-11-14T22:13:19.000Z",
            "latencyMs": 0,
            "reason": None,
            "detail": None,
            "failingSince": None,
        },
        {
            "source": "b",
            "pair": PAIR,
            "market": PAIR,
            "price": None,
            "ratio": None,
            "time": None,
            "latencyMs": None,
            "reason": "http_4xx",
            "detail": "status 451: 'not in your country'",
            "failingSince": "2023-11-14T22:13:20.000Z",
        },
    ]


async def test_error_responses_match_schema(node: ApiNode) -> None:
    node.table.add(ROWS[0], price="1")
    client = connect(node.make_app())
    missing = "/api/v1/prices/0x" + "00" * 32
    invalid = "/api/v1/prices/0x" + ROWS[0].id.hex()
    responses = [
        ("/api/v1/prices", 400, await client.get("/api/v1/prices?limit=x")),
        ("/api/v1/prices/latest", 404, await client.get("/api/v1/prices/latest")),
        ("/api/v1/prices/{id}", 404, await client.get(missing)),
        ("/api/v1/prices/{id}", 502, await client.get(invalid)),
        ("/api/v1/rounds", 400, await client.get("/api/v1/rounds?limit=101")),
        ("/api/v1/events", 400, await client.get("/api/v1/events?x=1")),
        (
            "/api/v1/status",
            400,
            await connect(make_app(make_status_routes(dict))).get("/api/v1/status?x=1"),
        ),
    ]
    node.table.is_up = False
    responses.append(("/api/v1/prices/{id}", 503, await client.get(missing)))
    for path, status, response in responses:
        assert response.status_code == status
        assert response.headers["content-type"] == "application/problem+json"
        check(find_response_schema(path, status), response.json())


def test_document_has_valid_schemas_and_unique_operation_ids() -> None:
    assert OPENAPI["openapi"] == "3.1.0"
    for schema in OPENAPI["components"]["schemas"].values():
        Draft202012Validator.check_schema(schema)
    names = [item["get"]["operationId"] for item in OPENAPI["paths"].values()]
    assert len(set(names)) == len(names)
    text = json.dumps(OPENAPI)
    for name in OPENAPI["components"]["schemas"]:
        if name != "Event":  # OpenAPI 3.1 cannot reference the schema of stream events.
            assert f'"#/components/schemas/{name}"' in text


def list_paths(routes: list[BaseRoute]) -> set[str]:
    return {route.path for route in routes if isinstance(route, Route)}


def test_documented_paths_equal_served_paths(node: ApiNode) -> None:
    facts = NetworkPage(lambda: None)  # type: ignore[arg-type,return-value]  # never called
    api = [
        *make_price_routes(node.archive),
        *make_round_routes(node.board),
        *make_event_routes(node.ring, node.board.list_pairs),
        *make_source_routes(None, list),
        *make_evidence_routes(None, lambda: node.chain, int),
        *make_network_routes(facts),
        *make_monitor_routes(list),
        *make_status_routes(dict),
        *HistorySite(
            node.journal,
            PostgresHistory(str),
            (),
            get_chain=lambda: node.chain,
            get_seen=tuple,
            wall_ms=lambda: node.wall_ms,
        ).routes,
    ]
    assert list_paths(api) == OPENAPI["paths"].keys()
    # Pyth specifies the Hermes routes, so the document only refers to them.
    assert "`/hermes/v2`" in OPENAPI["info"]["description"]
    assert list_paths(make_absent_routes()) - list_paths(api) == {"/hermes/{path:path}"}


async def test_endpoints_accept_exactly_the_documented_parameters(node: ApiNode) -> None:
    node.settle(*REPORTS)
    client = connect(node.make_app())
    good = {
        "pair": PAIR,
        "from": "2027-01-16T00:00:00Z",
        "to": "2027-01-17T00:00:00Z",
        "time": "2027-01-17T00:00:00Z",
        "limit": "1",
        "state": "proven",
        "maxAge": "60",
        "brief": "true",
        "cursor": "1-" + "00" * 32,
    }
    for path, item in OPENAPI["paths"].items():
        if not re.match("/api/v1/(prices|epochs|rounds|sources)", path) or "stream" in path:
            continue
        url = path.replace("{id}", "0x" + ROWS[0].id.hex())
        names = {
            one["name"]: one["required"]
            for one in item["get"]["parameters"]
            if one["in"] == "query"
        }
        required = {name: good[name] for name in names if names[name]}
        for name in [*good, "other"]:
            response = await client.get(url, params=required | {name: good.get(name, "1")})
            assert (response.status_code == 200) == (name in names), (path, name, response.text)


class Page(HTMLParser):
    """Collects the tags, loaded resources, inline code, IDs and links of an HTML page."""

    def __init__(self) -> None:
        super().__init__()
        self.tags: list[str] = []
        self.loads: list[str] = []
        self.inline: list[str] = []
        self.ids: set[str] = set()
        self.links: set[str] = set()

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        values = {name: value or "" for name, value in attrs}
        self.tags.append(tag)
        self.ids |= {values["id"]} if "id" in values else set()
        self.inline += [name for name in values if name == "style" or name.startswith("on")]
        if tag == "a":
            self.links.add(values["href"])
        elif "src" in values or "href" in values:
            self.loads.append(values.get("src") or values["href"])


async def test_the_docs_page_needs_no_internet_and_no_inline_code(node: ApiNode) -> None:
    client = connect(make_app(make_docs_routes()))
    response = await client.get("/docs")
    assert response.headers["content-type"] == "text/html; charset=utf-8"
    page = Page()
    page.feed(response.text)
    assert page.loads == ["docs.svg", "docs.css", "page/theme.js"]
    assert (await client.get("/docs.svg")).headers["content-type"] == "image/svg+xml"
    led = await client.get("/docs/")
    assert (led.status_code, led.headers["location"]) == (308, "../docs")
    assert (await client.get("/docs.css")).headers["content-type"] == "text/css; charset=utf-8"
    assert page.tags.count("script") == 1
    assert page.inline == []
    # Every internal link has a target.
    assert {link[1:] for link in page.links if link.startswith("#")} <= page.ids
    for path, item in OPENAPI["paths"].items():
        assert f"<code>GET {path}</code>" in response.text
        for one in item["get"]["parameters"]:
            assert f"<code>{one['name']}</code>" in response.text


@pytest.mark.slow
async def test_serves_a_valid_openapi_document_unchanged() -> None:
    async with connect(make_app(make_docs_routes())) as client:
        response: httpx.Response = await client.get("/openapi.json")
    assert response.json() == OPENAPI
    openapi_spec_validator.validate(response.json())
