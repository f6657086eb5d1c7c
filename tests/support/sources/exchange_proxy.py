"""An HTTPS proxy that forwards nothing, and answers for the presets' exchanges itself.

With its variables, real processes run unmodified manifests. It has no streams.
"""

from __future__ import annotations

import json
import ssl
import threading
import time
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import unquote

from support.sources import wire_formats
from support.sources.certificates import make_certificate

_NAMES = {venue.host: name for name, venue in wire_formats.VENUES.items()}


class _Exchange(BaseHTTPRequestHandler):
    def do_GET(self):
        self._send(*self.server.respond(self.headers["Host"], unquote(self.path)))

    def do_POST(self):
        content = self.rfile.read(int(self.headers["Content-Length"]))
        self._send(200, json.dumps(self.server.apis[self.headers["Host"]](content)))

    def _send(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def do_CONNECT(self):
        if self.path.removesuffix(":443") not in self.server.hosts:
            self.send_error(502)
            return
        self.send_response(200)
        self.end_headers()
        with (
            suppress(OSError),
            self.server.tls.wrap_socket(self.request, server_side=True) as inner,
        ):
            _Exchange(inner, self.client_address, self.server)

    def log_message(self, *_):
        pass


@contextmanager
def serve_exchanges(directory, prices, apis):
    """Yield the GP_* variables of a proxy whose exchanges have `prices`, by coin.

    `apis` has a function for each further host, which returns its JSON response. It takes the
    body of a POST request.
    """

    def respond(host, target):
        if host in apis:
            return 200, json.dumps(apis[host]())
        now_s = time.time()
        tickers = {
            coin: wire_formats.Ticker(price, price * 0.999, price * 1.001, 100, now_s)
            for coin, price in prices.items()
        }
        return wire_formats.respond(_NAMES[host], target, tickers, now_s)[:2]

    hosts = [*_NAMES, *apis]
    certificate = make_certificate(directory, hosts)
    with ThreadingHTTPServer(("127.0.0.1", 0), _Exchange) as server:
        server.hosts = hosts
        server.apis = apis
        server.respond = respond
        server.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        server.tls.load_cert_chain(certificate)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield {
                "GP_SOURCE_PROXY": f"http://127.0.0.1:{server.server_port}",
                "GP_SOURCE_CAFILE": str(certificate),
            }
        finally:
            server.shutdown()
