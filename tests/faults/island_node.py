"""A lightweight node: the real engine, state machine, journal, signer and store.

Without libp2p and HTTP, it starts in tens of milliseconds, so a test can kill hundreds per minute.
It reaches its peers over Unix datagram sockets and computes prices from a formula. Its clock and
event loop both run `SPEED` times as fast as real time.
"""

from __future__ import annotations

import asyncio
import os
import random
import selectors
import signal
import socket
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

import msgspec

from faults.node_process import redirect_output, tie_to_parent
from faults.recorder import Recorder
from faults.watched import (
    Tracer,
    WatchedJournal,
    WatchedSending,
    WatchedSigner,
    WatchedStepper,
    WatchedStore,
    watch,
)
from gossip_price.core.machine import Machine
from gossip_price.engine import Engine, watch_store
from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.ports import Connection, Deliver, RequestError, Respond
from gossip_price.proofs.types import Now, SourcePrice

SPEED: Final = 4
#: Fraction of gossip messages to drop. The loss makes nodes request reports from each other.
_LOSS: Final = 0.15
_MESSAGE, _REQUEST, _RESPONSE = range(3)


class IslandConfig(NamedTuple):
    """A lightweight node's configuration. `anchor` is one instant as (monotonic ns, wall ms)."""

    directory: Path
    node: int
    incarnation: int
    documents: tuple[bytes, ...]
    secret: bytes
    anchor: tuple[int, int]
    database: str
    crash_point: str | None
    hit: int


def to_wall_ms(anchor: tuple[int, int], ns: int) -> int:
    """Convert the host's monotonic nanoseconds to the accelerated wall clock in milliseconds."""
    return anchor[1] + (ns - anchor[0]) * SPEED // 1_000_000


class FastClock:
    """Wall and monotonic clocks that run `SPEED` times as fast as real time."""

    def __init__(self, anchor: tuple[int, int]) -> None:
        self._anchor = anchor

    def now(self) -> Now:
        ns = time.monotonic_ns()
        return Now(to_wall_ms(self._anchor, ns), ns * SPEED // 1_000_000)


class _FastSelector(selectors.DefaultSelector):
    def select(self, timeout: float | None = None) -> Any:
        return super().select(None if timeout is None else timeout / SPEED)


class _FastLoop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        super().__init__(_FastSelector())

    def time(self) -> float:
        return super().time() * SPEED


class DatagramTransport:
    """A `ports.Transport` over Unix datagram sockets. Messages to an offline peer are lost."""

    def __init__(self, directory: Path, index: int, peers: tuple[str, ...]) -> None:
        self._directory = directory
        self._index = index
        self._peers = peers
        # A late response to this node's former process must not match a new request.
        self._token = time.monotonic_ns()
        self._rng = random.Random()  # noqa: S311  # only simulates loss
        self._waiting: dict[int, asyncio.Future[bytes]] = {}
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        self._tasks: set[asyncio.Task[None]] = set()

    async def start(self, deliver: Deliver, respond: Respond | None = None) -> None:
        self._deliver = deliver
        self._respond = respond
        path = self._get_path(self._index)
        with suppress(FileNotFoundError):
            os.unlink(path)  # noqa: PTH108  # left by the previous process
        self._socket.bind(path)
        asyncio.get_running_loop().add_reader(self._socket, self._receive)

    def get_addresses(self) -> list[str]:
        return [self._get_path(self._index)]

    def get_peers(self) -> frozenset[str]:
        return frozenset(self._peers) - {self._peers[self._index]}

    def get_connections(self) -> tuple[Connection, ...]:
        return tuple(Connection(peer, False, 0) for peer in sorted(self.get_peers()))

    async def publish(self, data: bytes) -> None:
        for other in range(len(self._peers)):
            if other != self._index and self._rng.random() >= _LOSS:
                self._send(other, _MESSAGE, 0, data)

    async def request(self, peer: str, data: bytes, deadline_s: float) -> bytes:
        self._token += 1
        token = self._token
        future = self._waiting[token] = asyncio.get_running_loop().create_future()
        if not self._send(self._peers.index(peer), _REQUEST, token, data):
            raise RequestError("unconnected", "peer is offline")
        try:
            async with asyncio.timeout(deadline_s):
                response: bytes = await future
        except TimeoutError:
            raise RequestError("timeout", "no response") from None
        finally:
            self._waiting.pop(token, None)
        if not response:
            raise RequestError("refused", "the peer declined the request")
        return response

    def admit(self, peers: frozenset[str]) -> None:
        """Do nothing, because this transport has no connection gating."""

    def penalize(self, peer: str, reason: str) -> None:
        """Do nothing. `WatchedStepper` records penalties, and peers cannot be disconnected."""

    async def aclose(self) -> None:
        asyncio.get_running_loop().remove_reader(self._socket)
        self._socket.close()

    def _get_path(self, index: int) -> str:
        return str(self._directory / f"{index}.socket")

    def _send(self, other: int, kind: int, token: int, data: bytes) -> bool:
        frame = msgspec.msgpack.encode((self._index, kind, token, data))
        try:
            self._socket.sendto(frame, self._get_path(other))
        except OSError:
            return False  # The peer is down or its buffer is full, so the message is lost.
        return True

    def _receive(self) -> None:
        with suppress(BlockingIOError):
            while True:
                sender, kind, token, data = msgspec.msgpack.decode(self._socket.recv(1 << 20))
                if kind == _MESSAGE:
                    self._deliver(self._peers[sender], data)
                elif kind == _REQUEST and self._respond is not None:
                    task = asyncio.ensure_future(self._handle_request(sender, token, data))
                    self._tasks.add(task)
                    task.add_done_callback(self._tasks.discard)
                elif token in self._waiting and not self._waiting[token].done():
                    self._waiting[token].set_result(data)

    async def _handle_request(self, requester: int, token: int, data: bytes) -> None:
        assert self._respond is not None
        response = await self._respond(self._peers[requester], data)
        self._send(requester, _RESPONSE, token, response)


class WatchedDatagrams(WatchedSending, DatagramTransport):
    """The datagram transport with crash points."""


class FormulaSource:
    """A price source that computes prices from the time, with a small offset for each node."""

    def __init__(self, clock: FastClock, index: int) -> None:
        self._clock = clock
        self._index = index

    async def observe(
        self, pairs: Sequence[str], deadline_s: float, last_s: float, max_deviation_bp: int
    ) -> tuple[SourcePrice, ...]:
        unix_s = self._clock.now().wall_ms // 1000
        price = 3_000 * 10**18 + unix_s % 9_973 * 10**14 + self._index
        return tuple(SourcePrice(pair, price, 0, ("formula",)) for pair in pairs)


def run_forked(log: str, config: IslandConfig) -> None:
    """Run a lightweight node in a child process of the fork server."""
    tie_to_parent()
    redirect_output(log)
    loop = _FastLoop()
    asyncio.set_event_loop(loop)
    loop.run_until_complete(_run(config))


async def _run(config: IslandConfig) -> None:
    clock = FastClock(config.anchor)
    tracer = Tracer(
        Recorder(config.directory / "facts", config.node, config.incarnation),
        clock,
        config.crash_point,
        config.hit,
    )
    watch(tracer, WatchedDatagrams)
    tracer.record("began")
    chain = EpochChain([Document.parse(each) for each in config.documents])
    signer = WatchedSigner(config.secret)
    now = clock.now()
    journal = WatchedJournal(
        config.directory / f"{config.node}.sqlite",
        address=signer.address,
        chain=chain,
        now_ms=now.wall_ms,
    )
    machine = Machine(
        chain=chain, me=signer.address, boot_ms=now.wall_ms, version="island",
        restored=journal.load(), now=now,
    )  # fmt: skip
    store = WatchedStore(lambda: config.database, jitter=random.random)
    store.set_epochs(chain.documents)
    transport = WatchedDatagrams(
        config.directory, config.node, tuple(member.peer_id for member in chain.newest.members)
    )
    engine = Engine(
        WatchedStepper(machine, journal, signer),
        transport=transport,
        source=FormulaSource(clock, config.node),
        store=store,
        clock=clock,
        observers=(),
    )
    stop = asyncio.Event()
    add: Callable[..., None] = asyncio.get_running_loop().add_signal_handler
    add(signal.SIGTERM, stop.set)
    await transport.start(engine.deliver, engine.respond)
    running = asyncio.create_task(engine.run())
    await store.start(*watch_store(engine))
    stopped = asyncio.ensure_future(stop.wait())
    await asyncio.wait((stopped, running), return_when=asyncio.FIRST_COMPLETED)
    if running.done():
        running.result()
    await engine.close(4.0)
    await asyncio.gather(running, return_exceptions=True)
    await store.aclose()
    await transport.aclose()
    journal.close()
