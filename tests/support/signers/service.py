"""Serves a signing service on loopback, with added latency and errors."""

from __future__ import annotations

import random
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Self

from werkzeug import Request, Response
from werkzeug.serving import WSGIRequestHandler, make_server


class _QuietHandler(WSGIRequestHandler):
    def log(self, *_: object) -> None:
        pass


class Service:
    """A subclass answers the requests that get neither a `scripted` response nor a random error."""

    url: str

    def __init__(self, latency_s: float = 0, error_rate: float = 0) -> None:
        self.latency_s = latency_s
        self.error_rate = error_rate
        self.scripted: list[Response] = []
        self.requests = self.errors = 0
        self._rng = random.Random(1)  # noqa: S311  # only chooses the failing requests
        self._closed = threading.Event()

    def add_key(self, secret: bytes) -> str:
        """Hold a private key, and return its signer URI."""
        raise NotImplementedError

    def answer(self, request: Request) -> Response:
        raise NotImplementedError

    def make_error(self) -> Response:
        return Response("Internal Server Error", 500)

    @contextmanager
    def serve(self, tls: ssl.SSLContext | None = None) -> Iterator[Self]:
        server = make_server(
            "127.0.0.1",
            0,
            Request.application(self._handle),
            threaded=True,
            request_handler=_QuietHandler,
            ssl_context=tls,
        )
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{server.port}"
        thread = threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True)
        thread.start()
        try:
            yield self
        finally:
            self._closed.set()
            server.shutdown()
            thread.join()

    def _handle(self, request: Request) -> Response:
        request.get_data()
        self.requests += 1
        self._closed.wait(self.latency_s)
        if self.scripted:
            return self.scripted.pop(0)
        if self._rng.random() < self.error_rate:
            self.errors += 1
            return self.make_error()
        return self.answer(request)
