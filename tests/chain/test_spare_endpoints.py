"""The `push` command with two proxies in front of anvil, of which the first fails.

With `-s`, each test prints how long its updates took.
"""

from __future__ import annotations

import asyncio
import itertools
import json
import threading
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest

from chain.client import Anvil, Contract
from chain.programs import KEY, start_anvil, start_pusher
from gossip_price.crypto import get_address
from gossip_price.evm.contracts import make_network_code, read_contracts
from gossip_price.proofs.merkle import pad_pair
from support.api.api_node import ApiNode
from support.protocol.networks import PAIR, PRICE, make_network

SECRET = "k3yk3y0123456789"
SEND = "eth_sendRawTransaction"
FAULTS = ("refuses", "hangs", "429", "401", "freezes", "drops", "flaps", "other_chain")


class Proxy(ThreadingHTTPServer):
    """Passes requests to anvil, until it is given one of FAULTS."""

    def __init__(self, anvil: Anvil) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/{SECRET}"
        self.anvil = anvil
        self.fault = ""
        self._block = ""
        self._requests = itertools.count(1)
        self._stopped = threading.Event()

    def fail(self, fault: str) -> None:
        self._block = self.anvil.request("eth_blockNumber")
        self.fault = fault
        if fault == "refuses":
            self.stop()

    def stop(self) -> None:
        self._stopped.set()
        self.shutdown()
        self.server_close()

    def respond(self, call: dict[str, Any]) -> tuple[int, dict[str, Any]]:
        if self.fault == "hangs":
            self._stopped.wait()
        if self.fault in ("429", "401"):
            return int(self.fault), {}
        if self.fault == "flaps" and next(self._requests) % 8 == 0:
            return 401, {}
        if self.fault in ("drops", "freezes") and call["method"] == SEND:
            return 200, {"result": "0x" + "11" * 32}
        if self.fault == "freezes":
            call["params"] = [
                self._block if one in ("latest", "pending") else one for one in call["params"]
            ]
        return 200, self.anvil.http.post(self.anvil.url, json=call).json()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        call = json.loads(self.rfile.read(int(self.headers["content-length"])))
        with suppress(OSError, RuntimeError):  # the pusher has hung up, or the test has ended
            status, body = self.server.respond(call)
            self.send_response(status)
            self.send_header("retry-after", "300")
            self.end_headers()
            self.wfile.write(json.dumps(body).encode())

    def log_message(self, *_: object) -> None:
        pass


@contextmanager
def start_proxy(anvil: Anvil) -> Iterator[Proxy]:
    proxy = Proxy(anvil)
    threading.Thread(target=proxy.serve_forever, args=(0.02,), daemon=True).start()
    try:
        yield proxy
    finally:
        proxy.stop()


async def check_updates(folder: Path, fault: str, *anvil_options: str) -> None:
    network = make_network(4, start=int(time.time()) // 15 * 15 - 30)
    node = ApiNode(network, folder)
    with (
        closing(node.journal),
        start_anvil(*anvil_options) as anvil,
        start_anvil("--chain-id", "5") as other,
        start_proxy(anvil) as first,
        start_proxy(anvil) as spare,
    ):
        address = anvil.transact(make_network_code(network.document)).address
        contract = Contract(anvil, address, read_contracts()["PriceNetwork"].abi)
        (folder / "key").write_text(KEY.hex())
        (folder / "urls").write_text(f"{first.url}\n{spare.url}\n")
        options = ["--chain-file", str(folder / "urls"), "--key", str(folder / "key")]
        options += ["--contract", address, "--chain-id", "31337"]
        mined = []
        seconds = []
        async with node.serve() as url, start_pusher(*options, "--url", url, timeout_s=300) as push:
            for index in range(3):
                started_at = time.monotonic()
                price = (index + 1) * PRICE
                node.prove(network.signed(index, price))
                while contract.functions.latest(pad_pair(PAIR)).call()[0] != price:  # noqa: ASYNC110
                    await asyncio.sleep(0.2)
                seconds.append(round(time.monotonic() - started_at, 1))
                if index == 0:
                    mined.append(await push.wait_for("mined"))
                    first.fail(fault)
                    first.anvil = other if fault == "other_chain" else anvil
            mined += [await push.wait_for("mined") for _ in range(2)]
        sent = [anvil.request("eth_getTransactionByHash", one["transaction"]) for one in mined]
        wallet = f"0x{get_address(KEY).hex()}"
        assert anvil.request("eth_getTransactionCount", wallet, "latest") == "0x3"
    print(f"\nseconds: {fault}, {'timed' if anvil_options else 'on-demand'} blocks: {seconds[1:]}")
    events = [event["event"] for event in push.events]
    assert events.count("sent") == 3
    assert len({one["maxPriorityFeePerGas"] for one in sent}) == 1
    assert ("switched" in events) == (fault != "drops")
    assert SECRET not in str(push.events)


async def test_spare_takes_over_from_an_endpoint_that_is_down(tmp_path: Path) -> None:
    await check_updates(tmp_path, "refuses")


@pytest.mark.long
@pytest.mark.parametrize("blocks", [(), ("--block-time", "2")], ids=["on_demand", "timed"])
@pytest.mark.parametrize("fault", FAULTS)
async def test_each_update_is_paid_once_at_the_usual_tip(
    tmp_path: Path, fault: str, blocks: tuple[str, ...]
) -> None:
    await check_updates(tmp_path, fault, *blocks)
