"""Source credentials never leak, even if the source echoes them and debug logging is on."""

from __future__ import annotations

import asyncio
import json
import sys
from pathlib import Path

import httpx
import pytest

from gossip_price.cli.network import make_network
from gossip_price.spec.parse import make_resource, parse_network
from support.localnet.live_network import DEADLINE_S, find_free_ports, make_environment
from support.sources.canned_server import CannedServer, make_response
from support.sources.pool_chain import make_market, make_source

MARK = "hunter2"
ROUTES = ("status", "network", "rounds", "prices", "sources")
PAGES = ("/metrics", *(f"/api/v1/{route}" for route in ROUTES))


@pytest.mark.slow
async def test_secrets_appear_in_no_log_response_or_metric(tmp_path: Path) -> None:
    network = make_network(tmp_path, parse_network(make_resource({"price": {"interval": 2}})).spec)
    node = network.nodes[0]
    port = find_free_ports(2)
    token = tmp_path / "token"
    token.write_text(f"{MARK}-file\n")
    source = {
        "name": "paid",
        "url": "http://paid.invalid/p",
        "path": ["p"],
        "headers": {"X-Key": {"file": str(token)}},
        "query": {"key": {"env": "PAID_TOKEN"}},
    }
    pool = make_source([make_market() | {"pair": "ETH-USD"}]) | {"url": "http://chain.invalid/"}
    async with CannedServer.start() as server:
        rejection = make_response(f"bad keys {MARK}-file {MARK}-env", status="403 Forbidden")
        server.serve(f"{source['url']}?key={MARK}-env", rejection)
        server.serve(pool["url"], make_response("no", status="403 Forbidden"))
        process = await asyncio.create_subprocess_exec(
            *(sys.executable, "-m", "gossip_price", "node"),
            env=make_environment()
            | {
                "PAID_TOKEN": f"{MARK}-env",
                "HTTPS_PROXY": f"http://me:{MARK}@other.invalid:1",
                "GP_NETWORK_FILE": str(tmp_path / "network.json"),
                "GP_IDENTITYKEY_FILE": str(node.identity_key),
                "GP_SIGNINGKEY_FILE": str(node.signing_key),
                "GP_JOURNAL_FILE": str(node.journal),
                "GP_CONNECTIONADDR": f"/ip4/127.0.0.1/tcp/{port}",
                "GP_HTTPADDR": f"127.0.0.1:{port + 1}",
                "GP_SOURCES": json.dumps([source, pool]),
                "GP_PRICE_BOUNDS": '{"ETH-USD": {"sources": ["paid", "chain"]}}',
                "GP_POOL_SEED": MARK * 4,
                "GP_SOURCE_PROXY": server.url.replace("//", f"//me:{MARK}@"),
                "GP_LOGLEVEL": "debug",
            },
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT,
        )
        assert process.stdout is not None
        shown = ""
        try:
            async with asyncio.timeout(DEADLINE_S):
                while "bad keys" not in shown:
                    line = await process.stdout.readline()
                    assert line, shown
                    shown += line.decode()
            async with httpx.AsyncClient(base_url=f"http://127.0.0.1:{port + 1}") as client:
                for page in PAGES:
                    response = await client.get(page)
                    assert response.status_code in (200, 503)  # the node has no database
                    shown += response.text
        finally:
            process.terminate()
            shown += (await process.communicate())[0].decode()
    assert f"x-key: {MARK}-file" in server.heads[0].lower()
    assert "proxy-authorization: basic" in server.heads[0].lower()
    assert 'source="paid"' in shown
    assert 'source="chain"' in shown
    assert MARK not in shown
