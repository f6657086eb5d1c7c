"""Odd encodings and unreadable bodies, from a JSON-RPC endpoint, a node and a price source."""

from __future__ import annotations

import asyncio
import gzip
import json
import zlib
from contextlib import closing
from functools import partial

import httpx
import pytest

from gossip_price.adapters.http_body import BODY_BYTES_MAX, read_error_body
from gossip_price.adapters.http_client import get_node_tls
from gossip_price.adapters.node_api import NodeApi, NodeError
from gossip_price.adapters.rpc_errors import RpcError
from gossip_price.adapters.sources.fetch import fetch, make_client
from gossip_price.evm.provider import BoundedProvider
from gossip_price.pricing.quotes import SourceError
from support.sources.canned_server import CannedServer, make_response

BODY = b'{"result": "0x1"}'
ERRORS = (RpcError, NodeError, SourceError)
each_reader = pytest.mark.parametrize("reader", ["rpc", "node", "source"])


async def read(reader: str, *responses: bytes) -> object:
    async def respond(response: bytes, writer: asyncio.StreamWriter) -> None:
        # Closing before the request's body has arrived would reset the connection.
        writer.write(response)
        writer.write_eof()
        await asyncio.Event().wait()

    async with CannedServer.start() as server, make_client(tls=get_node_tls()) as client:
        url = server.serve("/p", *(partial(respond, one) for one in responses))
        if reader == "source":
            return json.loads((await fetch(client, url, 30)).body)
        if reader == "node":
            node = NodeApi(server.url, partial(client.send, stream=True), 30, BODY_BYTES_MAX)
            return json.loads((await node.request("/p", {}))[0])
        with closing(BoundedProvider(url)) as provider:
            return await asyncio.to_thread(provider.make_request, "eth_chainId", [])


def encode(encoding: str, body: bytes, status: str = "200 OK") -> bytes:
    extra = f"content-encoding: {encoding}\r\nretry-after: 7\r\nlocation: /p\r\n"
    return make_response(body, status=status, extra=extra)


@pytest.mark.slow
@each_reader
async def test_readable_body_is_accepted_under_any_label(reader):
    for encoding, body in (
        *((label, BODY) for label in ("", "UTF-8", "none", "br", "identity, identity")),
        ("utf-8, GZIP", gzip.compress(BODY)),
        *(("deflate", zlib.compress(BODY, wbits=bits)) for bits in (9, 15, -15, 31)),
    ):
        assert await read(reader, encode(encoding, body)) == {"result": "0x1"}


@each_reader
async def test_decompression_is_bounded(reader):
    large = bytes(BODY_BYTES_MAX + 1)
    for encoding, body, cause in (
        ("none, gzip", gzip.compress(large, 1), "exceeds the limit"),
        ("deflate", zlib.compress(large, 1, wbits=-15), "exceeds the limit"),
        ("gzip, gzip", gzip.compress(gzip.compress(BODY)), "unsupported content encoding"),
        ("zstd", b"\x28\xb5\x2f\xfd", "unsupported content encoding"),
    ):
        with pytest.raises(ERRORS, match=cause):
            await read(reader, encode(encoding, body))


@each_reader
async def test_retry_after_survives_an_unreadable_body(reader):
    for response in (
        encode("gzip", b"", "429 Busy"),
        encode("gzip", BODY, "429 Busy"),
        encode("gzip, gzip", BODY, "429 Busy"),
        encode("identity", BODY, "429 Busy")[:-3],
    ):
        with pytest.raises(ERRORS, match="status 429") as caught:
            await read(reader, response)
        assert caught.value.retry_after_s == 7


async def test_stalled_error_body_counts_as_empty():
    async def stall():
        yield b"{"
        await asyncio.Event().wait()

    assert await read_error_body(httpx.Response(429, content=stall()), 99, 0.01) == b""


async def test_body_of_an_rpc_redirect_is_not_decompressed():
    redirect = encode("gzip", b"not gzip", "307 Moved")
    assert await read("rpc", redirect, make_response(BODY)) == {"result": "0x1"}
