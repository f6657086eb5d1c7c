"""The request/response protocol for sync requests, with one stream per request.

Requests and responses are opaque bytes with a 4-byte length prefix, which is checked against a
limit before the body is read. The caller chooses the peer, and the responder interprets the
request.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Final

from gossip_price.adapters.libp2p.counters import Counters
from gossip_price.adapters.libp2p.limits import UnsupportedProtocolError
from gossip_price.adapters.libp2p.running_time import wait_running_time
from gossip_price.adapters.libp2p.stack import Host, Stream
from gossip_price.core.limits import SYNC_REQUEST_BYTES_MAX, SYNC_RESPONSE_BYTES_MAX
from gossip_price.ports import RequestError

#: Maximum concurrent inbound requests, with at most one per peer. Each can hold a response of up to
#: `SYNC_RESPONSE_BYTES_MAX` (960 KiB) in memory.
INBOUND_REQUESTS_MAX: Final = 64
#: Timeout for reading a request, handling it and sending the response. Serving for longer than the
#: requester waits would be useless.
SERVE_TIMEOUT_S: Final = 5.0
_LENGTH_BYTES: Final = 4

Respond = Callable[[str, bytes], Awaitable[bytes]]


def make_sync_protocol_id(network_id: bytes) -> str:
    """Return the libp2p protocol id for a network's sync requests."""
    return f"/gossip-price/{network_id.hex()[:16]}/sync/1.0.0"


class _OversizeError(Exception):
    """The peer's length prefix exceeds the size limit."""


class Exchange:
    """Sends and serves sync requests on one host."""

    def __init__(
        self,
        host: Host[Stream],
        network_id: bytes,
        *,
        counters: Counters,
        may_request: Callable[[str], bool],
        penalize: Callable[[str, str], None],
    ) -> None:
        """Set up the protocol without serving it yet.

        `may_request(peer)` decides whether a peer's requests are served. `penalize(peer, reason)`
        is called for a peer that sends an oversized request.
        """
        self._host = host
        self._protocol = make_sync_protocol_id(network_id)
        self._counters = counters
        self._may_request = may_request
        self._penalize = penalize
        self._in_flight: set[str] = set()
        self._serving: set[str] = set()

    # --- outbound requests ----------------------------------------------------------------------

    async def request(self, peer: str, data: bytes, deadline_s: float) -> bytes:
        """Send a request to a connected peer and return its response.

        Raises RequestError if the request fails or no response arrives within `deadline_s` seconds.
        """
        if peer not in self._host.sessions:
            raise RequestError("unconnected", f"{peer} is not connected")
        if peer in self._in_flight:
            raise RequestError("busy", f"an earlier request to {peer} is still in flight")
        self._in_flight.add(peer)
        self._counters.asked += 1
        try:
            return await wait_running_time(
                asyncio.ensure_future(self._send_request(peer, data)), deadline_s
            )
        except RequestError:
            self._counters.unanswered += 1
            raise
        except TimeoutError:
            self._counters.unanswered += 1
            raise RequestError("timeout", f"no response within {deadline_s} s") from None
        finally:
            self._in_flight.discard(peer)

    async def _send_request(self, peer: str, data: bytes) -> bytes:
        stream: Stream | None = None
        try:
            stream = await self._host.open(peer, [self._protocol])
            _write(stream, data)
            response = await _read(stream, SYNC_RESPONSE_BYTES_MAX)
            stream.leave()
            stream = None
        except UnsupportedProtocolError as error:
            raise RequestError("refused", str(error)) from error
        except _OversizeError as error:
            raise RequestError("too_large", str(error)) from error
        except (OSError, TimeoutError) as error:
            raise RequestError("broken", str(error) or repr(error)) from error
        finally:
            if stream is not None:
                stream.reset()
        if not response:
            raise RequestError("refused", "the peer declined the request with an empty response")
        return response

    # --- inbound requests -----------------------------------------------------------------------

    def serve(self, respond: Respond) -> None:
        """Start serving requests with `respond`, which returns empty bytes to decline one."""

        async def handle(stream: Stream) -> None:
            peer = stream.session.peer
            if (
                not self._may_request(peer)
                or peer in self._serving
                or len(self._serving) >= INBOUND_REQUESTS_MAX
            ):
                self._counters.refused_questions += 1
                return
            self._serving.add(peer)
            try:
                async with asyncio.timeout(SERVE_TIMEOUT_S):
                    request = await _read(stream, SYNC_REQUEST_BYTES_MAX)
                    # If the requester resets the stream or disconnects, this task is cancelled.
                    _write(stream, await respond(peer, request))
                    await stream.drain()
                    self._counters.answered += 1
            except _OversizeError as error:
                self._penalize(peer, f"oversized sync request: {error}")
            finally:
                self._serving.discard(peer)

        self._host.serve(self._protocol, handle)


def _write(stream: Stream, data: bytes) -> None:
    stream.write(len(data).to_bytes(_LENGTH_BYTES, "big") + data)


async def _read(stream: Stream, bytes_max: int) -> bytes:
    length = int.from_bytes(await stream.read(_LENGTH_BYTES), "big")
    if length > bytes_max:
        raise _OversizeError(f"message of {length} bytes exceeds the limit of {bytes_max}")
    return await stream.read(length)
