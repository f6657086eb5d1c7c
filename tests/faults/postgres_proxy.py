"""A Postgres proxy that records SQL statements and drops connections during an INSERT.

It listens on a Unix socket, so processes in other network namespaces can also reach it. It parses
only the framing of the Postgres protocol and the text of statements.
"""

from __future__ import annotations

import socket
import threading
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

from gossip_price.parsing.database_url import DatabaseUrl

_NAME: Final = ".s.PGSQL.5432"
_CHUNK: Final = 1 << 16
_STARTUP: Final = 196_608
#: The points during an INSERT at which the proxy can drop the connection.
ROLLED_BACK: Final = "disconnect between Execute and Sync (rolled back)"
IN_FLIGHT: Final = "disconnect after Sync (outcome unknown)"
COMMITTED: Final = "disconnect before the response (committed)"
CUTS: Final = (ROLLED_BACK, IN_FLIGHT, COMMITTED)


class PostgresProxy:
    """A threaded proxy that calls `get_upstream` for the server's URL on each new connection."""

    def __init__(self, directory: Path, get_upstream: Callable[[], str]) -> None:
        directory.mkdir(exist_ok=True)
        self.directory = directory
        #: The statements of each connection, in order.
        self.statements: list[list[str]] = []
        self.cuts: list[str] = []
        self._get_upstream = get_upstream
        self._armed: list[str] = []
        self._lock = threading.Lock()
        self._open: set[socket.socket] = set()
        self._closed = False
        self._listener = socket.socket(socket.AF_UNIX)
        self._listener.bind(str(directory / _NAME))
        self._listener.listen(64)
        threading.Thread(target=self._accept, daemon=True).start()

    def get_url(self, database: str) -> str:
        """Return the URL for connecting to a database through the proxy."""
        return f"postgresql://postgres@/{database}?host={self.directory}"

    def cut_next(self, *where: str) -> None:
        """Drop the connection during the next price INSERTs, once at each given point, in order."""
        with self._lock:
            self._armed += where

    def close(self) -> None:
        """Stop listening and drop every connection."""
        self._closed = True
        with suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        for each in list(self._open):
            _drop(each)

    def _accept(self) -> None:
        while not self._closed:
            try:
                client, _ = self._listener.accept()
            except OSError:
                return
            threading.Thread(target=self._serve, args=(client,), daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        server = socket.socket(socket.AF_UNIX)
        self._open |= {client, server}
        try:
            directory = DatabaseUrl.parse(self._get_upstream()).hosts[0][0]
            server.connect(f"{directory}/{_NAME}")
            wire = _Connection(self, client, server)
            threading.Thread(target=wire.forward_responses, daemon=True).start()
            wire.forward_requests()
        except OSError:
            pass  # The database is unavailable, so close the client's connection too.
        finally:
            _drop(client)
            _drop(server)
            self._open -= {client, server}

    def take_cut(self) -> str | None:
        """Return the point at which to interrupt the current INSERT, or None to let it complete."""
        with self._lock:
            if not self._armed:
                return None
            self.cuts.append(self._armed.pop(0))
            return self.cuts[-1]


class _Connection:
    def __init__(self, proxy: PostgresProxy, client: socket.socket, server: socket.socket) -> None:
        self._proxy = proxy
        self._client = client
        self._server = server
        self._texts: list[str] = []
        self._drops_response = False
        self._parsed = ""
        self._cut: str | None = None

    def forward_responses(self) -> None:
        with suppress(OSError):
            while data := self._server.recv(_CHUNK):
                if self._drops_response:
                    break
                self._client.sendall(data)
        _drop(self._client)
        _drop(self._server)

    def forward_requests(self) -> None:
        buffer = b""
        started = False
        while data := self._client.recv(_CHUNK):
            buffer += data
            while frame := _take_frame(buffer, started=started):
                buffer = buffer[len(frame) :]
                if not started:
                    # Cancel and TLS requests also lack a type byte, but are not startup messages.
                    started = int.from_bytes(frame[4:8], "big") == _STARTUP
                    if started:
                        self._proxy.statements.append(self._texts)
                elif not self._pass(frame):
                    return
                self._server.sendall(frame)
                if self._cut == IN_FLIGHT and frame[:1] == b"S":
                    return

    def _pass(self, frame: bytes) -> bool:
        """Record a client frame and return whether the connection should stay open."""
        kind = frame[:1]
        if kind == b"Q":
            self._texts.append(_read_text(frame, 5))
        elif kind == b"P":
            self._parsed = _read_text(frame, frame.index(b"\0", 5) + 1)
        elif kind == b"E":
            # Record a statement on Execute, because asyncpg parses some statements twice.
            self._texts.append(self._parsed)
            if "INSERT INTO prices" in self._parsed:
                self._cut = self._proxy.take_cut()
                self._drops_response = self._cut == COMMITTED
        # The Execute has been forwarded. Withholding its Sync prevents the commit.
        return not (kind == b"S" and self._cut == ROLLED_BACK)


def _take_frame(buffer: bytes, *, started: bool) -> bytes:
    """Return the first complete frame, or empty bytes if more data is needed."""
    head = 1 if started else 0
    if len(buffer) < head + 4:
        return b""
    end = head + int.from_bytes(buffer[head : head + 4], "big")
    return buffer[:end] if len(buffer) >= end else b""


def _read_text(frame: bytes, start: int) -> str:
    return frame[start : frame.index(b"\0", start)].decode()


def _drop(each: socket.socket) -> None:
    with suppress(OSError):
        each.shutdown(socket.SHUT_RDWR)
    each.close()
