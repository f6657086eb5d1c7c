"""No program that is given a URL shows a key in it, even if the server echoes the key."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator, Awaitable, Callable

import pytest

from gossip_price.adapters.signer.web3signer import Web3Signer
from gossip_price.adapters.sources.fetch import make_client
from gossip_price.cli import run
from gossip_price.client import AsyncClient, ClientError
from gossip_price.markets.sources import Source
from gossip_price.parsing.signer_uri import SignerUri
from gossip_price.ports import SignerError
from gossip_price.pusher.node_source import NodeSource
from support.sources.canned_server import make_response
from support.sources.price_observer import observe

KEY = "zqxjWvkp7Hgf"
IN_USER = f"http://me:{KEY}@HOST"
IN_PATH = f"http://HOST/{KEY}"
IN_QUERY = f"http://HOST?k={KEY}"
PLACES = pytest.mark.parametrize("template", [IN_USER, IN_PATH, IN_QUERY])


@pytest.fixture
async def host() -> AsyncIterator[str]:
    """A server that refuses every request, and quotes the key whole, shortened and in capitals."""
    body = json.dumps({"detail": f"refused {KEY} {KEY[:8]} {KEY.upper()}"})

    async def refuse(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        writer.write(make_response(body, status="403 Forbidden"))
        writer.close()

    async with await asyncio.start_server(refuse, "127.0.0.1", 0) as server:
        yield f"127.0.0.1:{server.sockets[0].getsockname()[1]}"


def check(message: str) -> None:
    assert "refused *** *** ***" in message
    assert KEY[:4] not in message.lower()


async def ask_client(url: str) -> str:
    async with AsyncClient(url, trust="0x" + "11" * 32) as client:
        with pytest.raises(ClientError) as caught:
            await client.latest("ETH-USD")
    return str(caught.value)


async def ask_pusher(url: str) -> str:
    async with make_client() as client:
        node = NodeSource(url, client)
        await node.refresh_epochs()
    return f"{node.name}: {node.epochs_error}"


@pytest.mark.parametrize("template", [IN_PATH, IN_QUERY])
async def test_source(template: str, host: str) -> None:
    """A source's URL cannot have user info."""
    url = template.replace("HOST", host)
    check((await observe(Source("paid", url, ("price",))))[0].detail)


@PLACES
@pytest.mark.parametrize("ask", [ask_client, ask_pusher])
async def test_reader(ask: Callable[[str], Awaitable[str]], template: str, host: str) -> None:
    check(await ask(template.replace("HOST", host)))


@PLACES
@pytest.mark.parametrize("command", [["status"], ["export", "-"]])
async def test_command(command: list[str], template: str, host: str, capsys) -> None:
    assert await asyncio.to_thread(run, [*command, "--url", template.replace("HOST", host)]) == 2
    check(capsys.readouterr().err)


async def test_signer(host: str) -> None:
    """A signer's URL can have neither user info nor a query."""
    url = IN_PATH.replace("HOST", host)
    signer = Web3Signer(SignerUri.parse(f"web3signer:{url}?key=0x{'11' * 20}"))
    with pytest.raises(SignerError) as caught:
        await signer.connect(None)
    await signer.close()
    check(str(caught.value))
