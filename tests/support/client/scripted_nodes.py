"""HTTP servers that act as honest, outdated and Byzantine nodes after a key rotation."""

from __future__ import annotations

import queue
import threading
import time
from collections import Counter
from contextlib import suppress
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import pairwise
from urllib.parse import parse_qs, urlsplit

import msgspec
from msgspec.structs import replace

from gossip_price.crypto import keccak256
from gossip_price.formats.price_json import make_price
from gossip_price.network.bands import name_edges
from gossip_price.network.planner import plan_next
from support.api.response_json import make_epochs
from support.protocol.crafted import hand_over
from support.protocol.networks import SampleNetwork, make_network

PAIRS = ("BTC-USD", "ETH-USD")
HONEST = 2_500_123_456_789_012_345_678
FORGED = 10**18


@cache
def make_rotation():
    """Return past epochs that replace all four keys. Rounds last 1 s."""
    old = make_network(4, interval=1, pairs=PAIRS, start=int(time.time()) - 86_400)
    new = make_network(4, seed="new")
    wanted = replace(old.document, members=new.document.members)
    keys = {
        address: secret
        for one in (old, new)
        for address, secret in zip(one.document.addresses, one.signing_secrets, strict=True)
    }
    way = [old]
    while step := plan_next(
        way[-1].document, wanted, is_proven=True, now_s=way[-1].document.start
    ).document:
        way.append(SampleNetwork(step, tuple(keys[one] for one in step.addresses), ()))
    return tuple(way)


def get_hash(network):
    return "0x" + network.document.hash.hex()


def follow(network, start, **changes):
    """Return a successor with the same members."""
    document = network.document
    changes |= {"epoch": document.epoch + 1, "previous": get_hash(network), "start": start}
    return SampleNetwork(replace(document, **changes), network.signing_secrets, ())


def list_epochs(*way):
    signed = {
        one.document: hand_over(one, following, range(one.document.minimum_signers))
        for one, following in pairwise(way)
    }
    return make_epochs(signed | {way[-1].document: ()})["epochs"]


def sign_rows(network, round_, amount=HONEST):
    return network.rows(network.signed(round_ - network.document.start, amount, observers=()))


def sign_prices(network, round_, amount=HONEST):
    return [make_price(row, network.document) for row in sign_rows(network, round_, amount)]


def list_banded(*pairs):
    """Return the pairs and their edges in the order of an epoch document."""
    return tuple(sorted(one for pair in pairs for one in (pair, *name_edges(pair))))


def attach_bands(prices, document):
    """Return the JSON prices of one report by pair, each with its band if the epoch has one."""
    listed = {one["pair"]: one for one in prices}
    for pair, edges in document.bands.items():
        low, high = ({key: listed[edge][key] for key in ("price", "proof")} for edge in edges)
        listed[pair] |= {"band": {"low": low, "high": high}}
    return listed


class ScriptedNode(ThreadingHTTPServer):
    """Serves `epochs` and `prices`. `faults` maps a route to a function that responds instead."""

    def __init__(self, epochs, prices):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.epochs = epochs
        self.prices = prices
        #: The pairs of an epoch that this node lacks. One of them fails a whole request.
        self.unknown_pairs = set()
        self.faults = {}
        self.requests = Counter()
        self.seen = []
        self.stopped = threading.Event()
        self._events = queue.Queue()
        self._reader = None
        self._thread = threading.Thread(target=self.serve_forever, args=(0.005,))
        self._thread.start()

    def publish(self, prices):
        """Send an event to the newest stream, or close that stream if `prices` is None."""
        self._events.put(prices)

    def stop(self):
        self.stopped.set()
        self.shutdown()
        self._thread.join()
        self.server_close()

    def respond(self, route, query, handler):
        pairs = query.get("pair", [""])[0].split(",")
        prices = [one for one in self.prices if one["pair"] in pairs]
        if route == "epochs":
            body = msgspec.json.encode({"epochs": self.epochs})
            etag = f'"{keccak256(body).hex()}"'
            is_known = handler.headers["If-None-Match"] == etag
            self.requests["unchanged"] += is_known
            handler.send(304 if is_known else 200, b"" if is_known else body, ETag=etag)
        elif self.unknown_pairs.intersection(pairs):
            handler.send(400, b'{"detail": "unknown pair"}')
        elif route == "stream":
            self._stream(prices, handler)
        elif not prices:
            handler.send(404, b'{"detail": "no price"}')
        else:
            handler.send(200, msgspec.json.encode({"prices": prices}))

    def _stream(self, prices, handler):
        self._reader = handler  # a stream that the client has left must not take events
        handler.send(200, b": keepalive\r\n\r\n")
        while prices is not None:
            data = msgspec.json.encode({"prices": prices})
            handler.wfile.write(b"event: prices\ndata: " + data + b"\n\n")
            while self._events.empty() or self._reader is not handler:
                if self.stopped.wait(0.005):
                    return
            prices = self._events.get()


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        url = urlsplit(self.path)
        route = url.path.rpartition("/")[2]
        self.server.requests[route] += 1
        self.server.seen.append((self.path, self.headers["Authorization"]))
        fault = self.server.faults.get(route)
        with suppress(ConnectionError):
            if fault is None or fault(self):
                self.server.respond(route, parse_qs(url.query), self)

    def send(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def delay(seconds):
    """Return a fault that responds correctly, but late."""
    return lambda handler: not handler.server.stopped.wait(seconds)


def hang(handler):
    handler.server.stopped.wait()


def drip(handler):
    handler.send(200)
    while not handler.server.stopped.wait(0.01):
        handler.wfile.write(b" ")


def flood(handler):
    handler.send(200)
    while not handler.server.stopped.is_set():
        handler.wfile.write(b" " * (1 << 20))


def reply(status, body=b"", **headers):
    return lambda handler: handler.send(status, body, **headers)
