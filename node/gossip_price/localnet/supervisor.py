"""A process supervisor that starts children, restarts them with backoff and stops them.

Each child runs in its own session, so Ctrl-C reaches only the supervisor. `tether` kills the
children even if the supervisor is killed. Exit code 2 means a configuration error, and a child that
exits with it is not restarted.

The event loop must run in the main thread, because Linux sends the parent-death signal when the
thread that started a child exits.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import random
import signal
import sys
from asyncio.subprocess import DEVNULL, PIPE, STDOUT
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Self

from gossip_price.localnet import tether

#: The exit code that argparse and the node use for an invalid configuration.
EXIT_CONFIGURATION: Final = 2
#: Buffered output without a newline is emitted as a line once it exceeds this size.
LINE_BYTES_MAX: Final = 64 * 1024
#: Number of recent output lines kept per child, to show if it rejects its configuration.
LINES_KEPT: Final = 20
#: Time to wait for a child's remaining output after it exits.
DRAIN_S: Final = 0.5
#: Time to wait for children to exit after SIGKILL.
KILL_S: Final = 1.0


@dataclass(frozen=True, eq=False)
class Child:
    """The definition of a process for the supervisor to keep running.

    Children are stopped in ascending order of `stage`, with SIGTERM and then SIGKILL after the
    longest `grace_s` in the stage. The environment may contain secrets, so the repr omits it.
    """

    name: str
    command: tuple[str, ...]
    environment: Mapping[str, str] = field(repr=False)
    stage: int = 0
    grace_s: float = 3.0


@dataclass(frozen=True)
class Backoff:
    """Capped exponential backoff with jitter for restarting a child process.

    The delay resets to `first_s` after a child has run for `steady_s`.
    """

    first_s: float = 0.5
    max_s: float = 30.0
    steady_s: float = 60.0

    def compute_pause(self, exits: int, rng: random.Random) -> float:
        """Return the restart delay in seconds after the given number of consecutive exits."""
        full = min(self.max_s, self.first_s * 2.0 ** min(exits - 1, 16))
        return full * rng.uniform(0.5, 1.0)


@dataclass(frozen=True)
class Line:
    """One line of a child's stdout or stderr, without the line ending."""

    name: str
    text: str


@dataclass(frozen=True)
class Exited:
    """A child exited and will be restarted in `pause_s` seconds. `how` describes the exit."""

    name: str
    how: str
    pause_s: float


@dataclass(frozen=True)
class Restarted:
    """A child was restarted and now runs as process `pid`."""

    name: str
    pid: int


ChildEvent = Line | Exited | Restarted


class ChildConfigurationError(Exception):
    """A child exited because of a configuration error. `lines` holds its last output."""

    def __init__(self, name: str, lines: Sequence[str]) -> None:
        super().__init__("\n".join([f"{name} rejected its configuration:", *lines]))
        self.name = name
        self.lines = tuple(lines)


class Supervisor:
    """Runs child processes and restarts them when they exit, until it is stopped.

    `on_event` is called on the event loop for each output line, exit and restart. It must not block
    or raise.
    """

    def __init__(
        self,
        on_event: Callable[[ChildEvent], None],
        *,
        rng: random.Random | None = None,
        backoff: Backoff | None = None,
    ) -> None:
        self._on_event = on_event
        self._rng = rng or random.Random()  # noqa: S311  # only for jitter
        self._backoff = backoff or Backoff()
        self._stopping = asyncio.Event()
        self._configuration_error: asyncio.Future[ChildConfigurationError] = asyncio.Future()
        self._tasks: dict[Child, asyncio.Task[None]] = {}
        self._processes: dict[Child, _Process] = {}

    def start(self, child: Child) -> None:
        """Start `child` and restart it whenever it exits."""
        task = asyncio.create_task(self._supervise(child), name=f"keep {child.name}")
        task.add_done_callback(self._propagate_failure)
        self._tasks[child] = task

    async def wait_for_configuration_error(self) -> ChildConfigurationError:
        """Wait until a child exits with a configuration error, and return that error."""
        return await asyncio.shield(self._configuration_error)

    async def stop(self) -> None:
        """Stop all children stage by stage, with SIGTERM and then SIGKILL after a grace period.

        Takes at most the sum of each stage's longest grace period, plus one second.
        """
        self._stopping.set()
        for stage in sorted({child.stage for child in self._tasks}):
            members = [child for child in self._tasks if child.stage == stage]
            for child in members:
                self._signal(child, signal.SIGTERM)
            tasks = [self._tasks[child] for child in members]
            await asyncio.wait(tasks, timeout=max(child.grace_s for child in members))
            for child in members:
                self._signal(child, signal.SIGKILL)
        if self._tasks:
            await asyncio.wait(self._tasks.values(), timeout=KILL_S)
        for task in self._tasks.values():
            task.cancel()
        await asyncio.gather(*self._tasks.values(), return_exceptions=True)

    def kill(self) -> None:
        """Send SIGKILL to all children immediately."""
        self._stopping.set()
        for child in self._processes:
            self._signal(child, signal.SIGKILL)

    def _propagate_failure(self, task: asyncio.Task[None]) -> None:
        """Pass a supervision task's exception, such as a failed spawn, to the waiting caller."""
        error = None if task.cancelled() else task.exception()
        if error is not None and not self._configuration_error.done():
            self._configuration_error.set_exception(error)

    async def _supervise(self, child: Child) -> None:
        loop = asyncio.get_running_loop()
        exits = 0
        recent_lines: deque[str] = deque(maxlen=LINES_KEPT)

        def on_line(text: str) -> None:
            recent_lines.append(text)
            self._on_event(Line(child.name, text))

        while not self._stopping.is_set():
            started_at = loop.time()
            code = await self._run(child, on_line, is_restart=exits > 0)
            if self._stopping.is_set():
                return
            if code == EXIT_CONFIGURATION:
                if not self._configuration_error.done():
                    self._configuration_error.set_result(
                        ChildConfigurationError(child.name, recent_lines)
                    )
                return
            exits = 1 if loop.time() - started_at >= self._backoff.steady_s else exits + 1
            pause = self._backoff.compute_pause(exits, self._rng)
            self._on_event(Exited(child.name, describe_exit(code), pause))
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._stopping.wait(), pause)

    async def _run(self, child: Child, on_line: Callable[[str], None], *, is_restart: bool) -> int:
        """Run the child once, forward its output lines and return its exit code."""
        # -I -S speeds up startup; the tether needs only the standard library.
        bound = (sys.executable, "-I", "-S", tether.__file__, str(os.getpid()), *child.command)
        process = await _Process.spawn(bound, child.environment, on_line)
        self._processes[child] = process
        if self._stopping.is_set():  # a stop was requested while the process was starting
            process.send(signal.SIGKILL)
        elif is_restart:
            self._on_event(Restarted(child.name, process.pid))
        try:
            return await process.wait()
        finally:
            del self._processes[child]

    def _signal(self, child: Child, number: signal.Signals) -> None:
        if (process := self._processes.get(child)) is not None:
            process.send(number)


class _Process(asyncio.SubprocessProtocol):
    """One run of a child process.

    asyncio's Process class is unsuitable for two reasons. Its `wait` also waits for the pipes to
    close, which a grandchild that inherited them can delay forever. Its `send_signal` can reap the
    process before the child watcher reads the exit code.
    """

    pid: int
    _transport: asyncio.SubprocessTransport

    def __init__(self, on_line: Callable[[str], None]) -> None:
        self._on_line = on_line
        self._rest = b""
        self._exited = asyncio.Event()
        self._closed = asyncio.Event()

    @classmethod
    async def spawn(
        cls, command: Sequence[str], environment: Mapping[str, str], on_line: Callable[[str], None]
    ) -> Self:
        transport, process = await asyncio.get_running_loop().subprocess_exec(
            lambda: cls(on_line),
            *command,
            stdin=DEVNULL,
            stdout=PIPE,
            stderr=STDOUT,
            env=dict(environment),
            start_new_session=True,
        )
        process._transport = transport
        process.pid = transport.get_pid()
        return process

    async def wait(self) -> int:
        """Wait for the process to exit, kill the rest of its process group and return its exit
        code.
        """
        try:
            await self._exited.wait()
            self._kill_group(signal.SIGKILL)
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._closed.wait(), DRAIN_S)
        finally:
            self._transport.close()
        self._flush()
        code = self._transport.get_returncode()
        return 0 if code is None else code

    def send(self, number: signal.Signals) -> None:
        """Send a signal to the child's process group, unless the child has exited."""
        if not self._exited.is_set():
            self._kill_group(number)

    def pipe_data_received(self, fd: int, data: bytes) -> None:  # noqa: ARG002  # asyncio's API
        """Split the output into lines and forward them (asyncio callback)."""
        *lines, self._rest = (self._rest + data).split(b"\n")
        for line in lines:
            self._on_line(line.decode(errors="replace").rstrip("\r"))
        if len(self._rest) > LINE_BYTES_MAX:
            self._flush()

    def process_exited(self) -> None:
        """Record that the process has exited (asyncio callback)."""
        self._exited.set()

    def connection_lost(self, exc: Exception | None) -> None:  # noqa: ARG002  # asyncio's API
        """Record that the output pipe has closed too (asyncio callback)."""
        self._closed.set()

    def _flush(self) -> None:
        rest = self._rest
        self._rest = b""
        if rest:
            self._on_line(rest.decode(errors="replace"))

    def _kill_group(self, number: signal.Signals) -> None:
        # macOS raises PermissionError for a group that contains only a zombie.
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self.pid, number)


def describe_exit(code: int) -> str:
    """Describe how a process exited, given its `subprocess` return code."""
    if code < 0:
        return f"killed by {signal.Signals(-code).name}"
    return f"exit code {code}"
