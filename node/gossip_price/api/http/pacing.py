"""ASGI middleware that limits requests by the time that they actually take.

It runs each handler step by step, charges the time to the `Pacer`, and waits for a turn before each
step, so routes need no cost estimates. A step ends when the handler waits for I/O, or calls
`asyncio.sleep(0)` after STEP_S. Handlers must make that call in long loops, and must not move work
to threads, or to other tasks than those of `start_paced`, where it would not be counted.
"""

from __future__ import annotations

import asyncio
import math
import types
from collections import Counter
from collections.abc import Awaitable, Callable, Generator
from dataclasses import dataclass
from typing import Any, Final

from starlette.types import ASGIApp, Message, Receive, Scope, Send

from gossip_price.adapters.rate_limiter import KeyedBuckets
from gossip_price.api.http.pacer import LIGHT_BURST_S, LIGHT_SHARE, Pacer
from gossip_price.api.http.problems import ProblemError, make_problem
from gossip_price.api.http.rate_limit import (
    CLIENTS_MAX,
    DEFAULT_LIMITS,
    Limits,
    explain_ignored_proxy,
    find_client,
)

#: Time after which a handler yields to the event loop at its next opportunity.
STEP_S: Final = 0.002
#: The most that a step is charged beyond its CPU time. That covers a wait for the disk or for a CPU
#: quota, but not a pause of the whole process, which is no work of the request.
WAIT_CHARGED_MAX_S: Final = 0.1
#: Time charged for parsing a request, which the server does before the handler starts.
OVERHEAD_S: Final = 0.0002
#: Maximum requests in progress, in total and for one client. Streams do not count.
REQUESTS_MAX: Final = 384
CLIENT_REQUESTS_MAX: Final = 256
#: Price streams have their own slots, so that all of them can reconnect at once. These spare ones
#: let further requests reach the route, which refuses them with 503.
_PRICE_STREAMS: Final = frozenset({"/api/v1/prices/stream", "/hermes/v2/updates/price/stream"})
_SPARE_STREAMS: Final = 64
#: A request that has taken this long is expensive. The limits on those bound latency and memory.
EXPENSIVE_S: Final = 0.05
EXPENSIVE_MAX: Final = 16
CLIENT_EXPENSIVE_MAX: Final = 8
#: How long a further expensive request waits for its turn before it is refused.
EXPENSIVE_WAIT_S: Final = 25.0
_SLOT_POLL_S: Final = 0.05
_RETRY: Final = {"retry-after": "2"}
#: These are never refused, and wait only if their own client polls them heavily.
_MONITORING: Final = frozenset(
    {"/livez", "/readyz", "/metrics", "/api/v1/status", "/api/v1/health", "/api/v1/alerts"}
)
_SCOPE_KEY: Final = "gossip_price.paced_request"
_PACING_KEY: Final = "gossip_price.pacing"


def set_priority(scope: Scope, get_priority_s: Callable[[], float]) -> None:
    """Let a request's steps go first whenever `get_priority_s` returns a positive time.

    That time is how much longer the priority lasts. It must be short, because no budget applies.
    With `math.inf`, which is for ending a request at shutdown, steps do not wait for a turn at all.
    """
    scope[_SCOPE_KEY].get_priority_s = get_priority_s


def park(scope: Scope) -> None:
    """Move a request that is about to wait for seconds to separate slots, to leave room for others.

    Raises ProblemError if too many are waiting.
    """
    pacing: Pacing = scope[_PACING_KEY]
    if not pacing.parked.take(scope[_SCOPE_KEY]):
        raise ProblemError(429, "too many requests are waiting; retry later", headers=_RETRY)
    pacing.requests.release(scope[_SCOPE_KEY])


def start_paced[T](
    scope: Scope,
    work: Callable[[], Awaitable[T]],
    *,
    client: str | None = None,
    get_priority_s: Callable[[], float] = float,
) -> asyncio.Task[T]:
    """Start work that several open streams share, in a task that is paced like a request.

    Its time is charged to `client`, by default that of the request `scope`.
    """
    pacing: Pacing = scope[_PACING_KEY]
    request = _Request(client or scope[_SCOPE_KEY].client, is_monitoring=False, has_responded=True)
    request.get_priority_s = get_priority_s

    async def run() -> T:
        return await pacing.run(work(), request)

    return asyncio.create_task(run())


@dataclass(eq=False)
class _Request:
    """A request in progress. `client` is the key of its time budget."""

    client: str
    is_monitoring: bool
    spent_s: float = 0.0
    has_responded: bool = False
    get_priority_s: Callable[[], float] = float


class _Slots:
    """A set of requests, limited in total and per client."""

    def __init__(self, total_max: int, client_max: int) -> None:
        self._total_max = total_max
        self._client_max = client_max
        self._held: set[_Request] = set()
        self._counts: Counter[str] = Counter()

    def take(self, request: _Request) -> bool:
        """Add the request if there is room, and return whether it holds a slot."""
        is_full = len(self._held) >= self._total_max
        if not (
            request in self._held or is_full or self._counts[request.client] >= self._client_max
        ):
            self._held.add(request)
            self._counts[request.client] += 1
        return request in self._held

    def release(self, request: _Request) -> None:
        """Remove the request if it holds a slot."""
        if request in self._held:
            self._held.remove(request)
            self._counts[request.client] -= 1
            if not self._counts[request.client]:
                del self._counts[request.client]


class Pacing:
    """Delays requests that exceed a time budget, and returns 429 if too many are in progress."""

    def __init__(self, app: ASGIApp, pacer: Pacer, limits: Limits = DEFAULT_LIMITS) -> None:
        self._app = app
        self._pacer = pacer
        self.requests = _Slots(REQUESTS_MAX, CLIENT_REQUESTS_MAX)
        self.parked = _Slots(REQUESTS_MAX, CLIENT_REQUESTS_MAX)
        self._streams = _Slots(limits.streams_max + _SPARE_STREAMS, limits.burst)
        self._expensive = _Slots(EXPENSIVE_MAX, CLIENT_EXPENSIVE_MAX)
        self._monitors = KeyedBuckets(LIGHT_SHARE, LIGHT_BURST_S, CLIENTS_MAX, pacer.now_s)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Handle one request."""
        client = find_client(scope)
        is_monitoring = scope["path"] in _MONITORING
        request = _Request(client + scope["path"] if is_monitoring else client, is_monitoring)
        scope[_SCOPE_KEY] = request
        scope[_PACING_KEY] = self

        async def send_noting(message: Message) -> None:
            if message["type"] == "http.response.start":
                request.has_responded = True
                kind = dict(message.get("headers", ())).get(b"content-type", b"")
                if kind.startswith(b"text/event-stream"):
                    self.requests.release(request)
            await send(message)

        slots = self._streams if scope["path"] in _PRICE_STREAMS else self.requests
        if not is_monitoring and not slots.take(request):
            detail = "too many requests are in progress; retry later, with fewer at a time"
            detail += explain_ignored_proxy(scope)
            await make_problem(429, detail, headers=_RETRY)(scope, receive, send)
            return
        try:
            if not is_monitoring or self._monitors.get(request.client).get_delay_s(0):
                await self._pacer.request_turn(request.client)
            self._charge(request, OVERHEAD_S)
            await self.run(self._app(scope, receive, send_noting), request)
        finally:
            slots.release(request)
            self.parked.release(request)
            self._expensive.release(request)

    @types.coroutine
    def run[T](self, handler: Awaitable[T], request: _Request) -> Generator[Any, None, T]:
        """Await `handler`, and wait for a turn each time that it could continue."""
        steps = handler.__await__()
        error: BaseException | None = None
        while True:
            try:
                awaited = self._step(steps, error, request)
            except StopIteration as stop:
                result: T = stop.value
                return result
            error = None
            try:
                if awaited is None:
                    yield from self._limit_expensive(request).__await__()
                else:
                    yield awaited
                # After I/O the handler may hold a database connection that others are waiting for.
                is_urgent = awaited is not None and not request.has_responded
                if (priority_s := request.get_priority_s()) < math.inf:
                    yield from self._pacer.request_turn(
                        request.client, is_urgent=is_urgent, priority_s=priority_s
                    )
            except BaseException as raised:  # noqa: BLE001  # the next step raises it in the handler
                error = raised

    def _step[T](
        self, steps: Generator[Any, None, T], error: BaseException | None, request: _Request
    ) -> object:
        """Run one step. Return the future that the handler waits for, or None if it only yields."""
        now_s = self._pacer.now_s
        began_s = now_s()
        began_cpu_s = self._pacer.cpu_s()
        try:
            awaited = steps.send(None) if error is None else steps.throw(error)
            while awaited is None and now_s() - began_s < STEP_S:
                awaited = steps.send(None)
            return awaited
        finally:
            spent_s = now_s() - began_s
            if spent_s > WAIT_CHARGED_MAX_S:
                spent_s = min(spent_s, self._pacer.cpu_s() - began_cpu_s + WAIT_CHARGED_MAX_S)
            self._charge(request, spent_s)

    def _charge(self, request: _Request, seconds: float) -> None:
        request.spent_s += seconds
        self._pacer.charge(request.client, seconds)
        if request.is_monitoring:
            self._monitors.get(request.client).spend(seconds)

    async def _limit_expensive(self, request: _Request) -> None:
        """Wait while this request is expensive and too many others are. Raises ProblemError."""
        if request.spent_s < EXPENSIVE_S or request.has_responded or request.is_monitoring:
            return
        deadline_s = self._pacer.now_s() + EXPENSIVE_WAIT_S
        while not self._expensive.take(request):
            if self._pacer.now_s() >= deadline_s:
                raise ProblemError(
                    429,
                    "too many expensive requests are in progress; retry later, lower `limit`, or"
                    " use /api/v1/candles, which builds no proofs",
                    headers=_RETRY,
                )
            await asyncio.sleep(_SLOT_POLL_S)
