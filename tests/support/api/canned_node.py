"""A local HTTP server with canned API responses, for commands that query a node."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

Responses = dict[str, dict[str, Any]]


class Node:
    """A fake node that serves a configured (status, body) for each path."""

    def __init__(self) -> None:
        self.responses: dict[str, tuple[int, bytes]] = {}
        node = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                code, body = node.responses.get(self.path, (404, b"{}"))
                self.send_response(code)
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_: Any) -> None: ...

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}"

    def serve(self, responses: Responses) -> None:
        self.responses = {
            path: (200, json.dumps(body).encode()) for path, body in responses.items()
        }


@contextmanager
def run_node() -> Iterator[Node]:
    served = Node()
    thread = threading.Thread(target=served.server.serve_forever, args=(0.01,))
    thread.start()
    try:
        yield served
    finally:
        served.server.shutdown()
        thread.join()
        served.server.server_close()
