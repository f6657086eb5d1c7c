"""A `--url` with a path or query, against a node's real routes."""

import asyncio
import time
from urllib.parse import parse_qsl, urlencode

import pytest

from gossip_price.api import make_app
from gossip_price.api.http.server import AppServer
from gossip_price.cli import run
from support.api.api_node import ApiNode
from support.api.wired_node import make_site, refuse_database
from support.protocol.networks import make_network

COMMANDS = ["price ETH-USD --trust {trust}", "status", "explain ETH-USD", "export -"]
PREFIX = "/SECRETa"


def add_gateway(app):
    """Return the app behind a proxy that removes its own prefix and key from each request."""

    async def forward(scope, receive, send):
        if scope["type"] == "http":
            query = [one for one in parse_qsl(scope["query_string"].decode()) if one[0] != "key"]
            scope |= {
                "path": scope["path"].removeprefix(PREFIX),
                "raw_path": scope["raw_path"].removeprefix(PREFIX.encode()),
                "query_string": urlencode(query).encode(),
            }
        await app(scope, receive, send)

    return forward


@pytest.fixture
async def call(tmp_path, capsys):
    network = make_network(4, interval=600, start=int(time.time()) // 600 * 600)
    node = ApiNode(network, tmp_path)
    node.settle(network.signed(0), stored=True)
    site = make_site(node, refuse_database)
    server = AppServer("127.0.0.1:0", add_gateway(make_app(site.routes)))
    await server.start()

    async def call(command, suffix):
        words = command.format(trust=f"0x{network.document.hash.hex()}").split()
        code = await asyncio.to_thread(run, [*words, "--url", server.url + suffix])
        output, errors = capsys.readouterr()
        assert "SECRET" not in output + errors
        return code, output + errors

    yield call
    await server.aclose()
    await site.aclose()
    node.journal.close()


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize(
    "suffix", ["/api/v1", "/api/v1/prices?limit=1", "/docs", "/hermes", f"{PREFIX}/api/v1/"]
)
async def test_error_says_to_remove_the_path(call, command, suffix):
    code, text = await call(command, suffix)
    assert code == 2
    assert "remove the path, such as /api/v1," in text
    assert "***" not in text


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("suffix", ["/?pair=ETH-USD&range=24h", f"{PREFIX}?key=SECRETb&q=SECRETc"])
async def test_error_says_to_remove_the_query_of_a_dashboard_link(call, command, suffix):
    code, text = await call(command, suffix)
    assert code == 2
    assert "remove the query" in text
    assert "***" not in text


async def test_real_prefix_and_key_work(call):
    code, text = await call(COMMANDS[0], f"{PREFIX}/?key=SECRETb#ETH-USD")
    assert (code, text.split()[0]) == (0, "ETH-USD")
