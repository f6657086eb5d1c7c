"""Runs the client vectors in both languages. Responses are passed in memory, not over sockets.

Each function returns two lists of results: of new clients, and of those that have accepted a price.
"""

from __future__ import annotations

import asyncio
import shutil
from pathlib import Path
from unittest.mock import patch

import httpx

from gossip_price.client import AsyncClient, ClientError
from support.verification.verifiers import run_javascript

_CLIENT = Path(__file__).parents[3] / "verifier"


def run_in_javascript(file, directory):
    for path in _CLIENT.glob("client*.js"):
        shutil.copy(path, directory)
    return run_javascript(Path(__file__).with_suffix(".js").read_text(), file, directory)


async def run_in_python(file):
    return [
        await asyncio.gather(*(_run(file, vector, is_used) for vector in file["vectors"]))
        for is_used in (False, True)
    ]


async def _run(file, vector, is_used):
    node = {}

    def respond(request):
        route = request.url.path.rpartition("/")[2]
        body = node["epochs" if route == "epochs" else "prices"]
        if route == "stream":
            node["prices"] = file["endOfStream"]
            body = "".join(f"event: prices\ndata:{one}\n\n" for one in (body, node["prices"]))
        return httpx.Response(200, stream=httpx.ByteStream(body.encode("latin-1")))

    with patch("gossip_price.client.node.Transport", lambda **_: httpx.MockTransport(respond)):
        client = AsyncClient("http://127.0.0.1:1", file["trust"], max_age=1e10, timeout=600)
    async with client:
        if is_used:
            node |= file["beforeHandover" if "epochs" in vector else "base"]
            await client.latest("ETH-USD")
        for field, base in file["base"].items():
            start, end, text = vector.get(field, (0, 0, ""))
            node[field] = base[:start] + text + base[end:]
        try:
            price = await client.latest("ETH-USD")
            value = [f"{price.price:f}", *price.signers, "0x" + price.calldata.hex()]
            band = price.band and [f"{one:f}" for one in price.band]
            result = {"latest": "accepted", "value": value, "band": band}
        except ClientError as error:
            result = {"latest": "refused" if "epochs" in vector else error.reason}
        if "epochs" not in vector:
            stream = client.stream("BTC-USD", "ETH-USD", "SOL-USD")
            pairs = []
            while (pair := (await anext(stream)).pair) != "SOL-USD":
                pairs.append(pair)
            await stream.aclose()
            result["stream"] = sorted(pairs)
    return result
