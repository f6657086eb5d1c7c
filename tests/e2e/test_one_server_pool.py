"""docs/guides/own-token.md on one server, with Uniswap's v2 contracts and a block every 2 s.

The window and the rounds are the guide's. A local API with USDC at 1 replaces the exchanges.
"""

from __future__ import annotations

import json
import re
import threading
import time
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx
import pytest

from chain import own_token
from chain.client import Anvil
from chain.own_token import PRICE
from e2e import measured
from e2e.one_server import open_outside, open_server
from e2e.programs import ROOT, run
from e2e.waiting import eventually

EXCHANGES = "      - kraken\n      - bitstamp\n      - coingecko\n"


class Dollar(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b'{"USDC-USD": 1}')

    def log_message(self, *_):
        pass


@contextmanager
def serve_dollar(host):
    with ThreadingHTTPServer((host, 0), Dollar) as api:
        threading.Thread(target=api.serve_forever, daemon=True).start()
        yield f"http://{host}:{api.server_port}/"
        api.shutdown()


def compile_contracts():
    directory = ROOT / "tests" / "chain"
    run("npm", "ci", "--silent", "--ignore-scripts", "--prefix", str(directory))
    return json.loads(run("node", str(directory / "compile.js")))


def count_requests(server):
    metrics = httpx.get(f"{server.node_url}/metrics").text
    pattern = r'^gossip_price_source_requests_total\{.*source="chain".*\} (\S+)'
    return sum(map(float, re.findall(pattern, metrics, re.MULTILINE)))


@pytest.mark.long
def test_feed_ignores_a_brief_swap_and_follows_a_lasting_move(tmp_path):
    compiled = compile_contracts()
    with (
        open_outside(*own_token.list_anvil_options()) as outside,
        closing((chain := Anvil(outside.rpc)).http),
        serve_dollar(outside.host) as api,
        open_server("acme", tmp_path, outside) as server,
    ):
        chain.compiled = compiled
        pool = own_token.create_pool(chain)
        source = json.dumps({"name": "local", "url": api, "path": ["{pair}"]})
        edits = {EXCHANGES: f"      - {source}\n", "https://rpc.example.com": outside.rpc}
        _, output = server.check_sources(own_token.read_manifest(pool, edits))
        with (server.directory / "config" / "manifest.yaml").open("a") as manifest:
            manifest.write(own_token.find_floor(output))
        server.initialize()
        server.deploy("ACME-USD")
        first = server.read_feed()
        assert first[1] == pytest.approx(PRICE * 10**8, abs=1)

        pool.spike_to(100 * PRICE)
        passed_s = time.time() + 700

        def list_prices():
            rows = server.query("SELECT round, price FROM prices WHERE pair = 'ACME-USD'")
            return {int(row.split("|")[0]): float(row.split("|")[1]) for row in rows}

        eventually("the swap has left the window", lambda: max(list_prices()) > passed_s, 900, 10)
        prices = list_prices()
        assert sorted(prices) == list(range(min(prices), max(prices) + 1, 60))
        assert list(prices.values()) == pytest.approx([PRICE] * len(prices))
        assert server.read_feed() == first

        # The metric lags by a window, which has passed by now.
        start_s, sent = time.time(), count_requests(server)
        pool.move_to(1.05 * PRICE)
        moved_s = chain.get_time_s()
        eventually("the feed moves", lambda: server.read_feed() != first, 600, 5)
        round_s, answer = server.read_feed()
        assert answer == pytest.approx(1.05 * PRICE * 10**8, abs=1)
        assert round_s < moved_s + 420 + 60
        hourly = (count_requests(server) - sent) * 3_600 / (time.time() - start_s)
        figures = f"5% move signed after {round_s - moved_s} s; {hourly:.0f} requests an hour"
        measured.report("A pool on one server", figures)
