"""Writes a service's log so that no destination can stop the service.

A thread does the writing, because any write can block: `poll` does not promise room for a whole
line, and O_NONBLOCK would also affect the other processes that share the descriptor.
"""

from __future__ import annotations

import os
import select
import threading
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from typing import Final

#: Lines are dropped once this many bytes are waiting.
CAPACITY: Final = 2**20
#: A destination that takes longer than this for one write has stalled.
STALL_S: Final = 0.1


class LogBuffer:
    """A bounded queue of lines for one descriptor. Any thread or signal handler may write to it.

    It is in one of three states, and returns to the first when everything has been written:

    1. The reader keeps up. `write` waits for its lines, so that even SIGKILL loses nothing.
    2. One such wait has timed out. `write` queues its lines, and waits only if the queue is full.
    3. That wait has timed out too. `write` drops and counts its lines.

    `describe_loss` returns the line that takes the place of a number of dropped lines. `on_failure`
    is called with the first error in writing.
    """

    def __init__(
        self,
        descriptor: int,
        describe_loss: Callable[[int], str],
        on_failure: Callable[[OSError], None] = lambda _: None,
    ) -> None:
        self._destination = _Destination(descriptor, describe_loss, on_failure)
        # Entered directly, because KeyboardInterrupt in `Condition.__enter__` would leave it held.
        self._lock = threading.RLock()
        self._changed = threading.Condition(self._lock)
        self._unfinished_line = b""
        self._chunks: deque[bytes] = deque()
        self._queued_bytes = 0
        self._dropped_lines = 0
        self._is_idle = True
        self._is_behind = False
        #: The process in which the thread serves `write`, until `close`.
        self._pid: int | None = os.getpid()
        threading.Thread(target=self._write_queue, name="log", daemon=True).start()

    def write(self, data: bytes) -> None:
        """Write or drop together all the lines that `data` completes."""
        if self._pid != os.getpid():
            # After a fork or at the interpreter's exit, the thread is gone and may hold the lock.
            if self._is_idle:
                self._destination.write_if_ready(data)
            return
        with self._lock:
            text = self._unfinished_line + data
            end = len(text) if len(text) > CAPACITY else text.rfind(b"\n") + 1
            self._unfinished_line = text[end:]
            if end:
                self._add_lines(text[:end])

    def close(self, timeout_s: float) -> None:
        """Wait up to `timeout_s` for the queue to be written. Later writes bypass it."""
        if self._pid != os.getpid():
            return
        with self._lock:
            # Even an empty chunk makes the destination report the lines that it failed to write.
            self._enqueue(b"" if self._dropped_lines else self._unfinished_line)
            self._unfinished_line = b""
            self._changed.wait_for(lambda: self._is_idle, timeout_s)
            self._pid = None
            self._changed.notify_all()

    def _add_lines(self, lines: bytes) -> None:
        if not self._dropped_lines:
            self._changed.wait_for(self._has_room, STALL_S)
        if self._dropped_lines or not self._has_room():
            self._dropped_lines += lines.count(b"\n")
            return
        self._enqueue(lines)
        if not self._is_behind:
            self._is_behind = not self._changed.wait_for(lambda: self._is_idle, STALL_S)

    def _has_room(self) -> bool:
        return self._queued_bytes < CAPACITY

    def _enqueue(self, lines: bytes) -> None:
        # Joined lines need fewer writes. Up to PIPE_BUF, a pipe's other writers cannot split them.
        if self._chunks and len(self._chunks[-1]) + len(lines) <= select.PIPE_BUF:
            self._chunks[-1] += lines
        else:
            self._chunks.append(lines)
        self._queued_bytes += len(lines)
        self._is_idle = False
        self._changed.notify_all()

    def _write_queue(self) -> None:
        while (chunk := self._take_chunk()) is not None:
            self._destination.write(chunk)

    def _take_chunk(self) -> bytes | None:
        """Wait for the next chunk, which is empty if there is only a loss to report.

        Returns None once the buffer is closed and empty.
        """
        with self._lock:
            while not (self._chunks or self._dropped_lines):
                self._is_idle = True
                self._is_behind = False
                self._changed.notify_all()
                if self._pid is None:
                    return None
                self._changed.wait()
            if not self._chunks:
                self._destination.lost_lines += self._dropped_lines
                self._dropped_lines = 0
                return b""
            if not self._has_room():
                self._changed.notify_all()
            chunk = self._chunks.popleft()
            self._queued_bytes -= len(chunk)
            return chunk


class _Destination:
    """A descriptor whose writes may fail, and the number of lines that it has yet to report."""

    def __init__(
        self,
        descriptor: int,
        describe_loss: Callable[[int], str],
        on_failure: Callable[[OSError], None],
    ) -> None:
        self._descriptor = descriptor
        self._describe_loss = describe_loss
        self._on_failure = on_failure
        self._has_failed = False
        #: What a failure, such as a full disk, has cut off. It comes first, to complete its line.
        self._remainder = b""
        self.lost_lines = 0

    def write(self, lines: bytes) -> None:
        """Report any lost lines, then write `lines` or count them as lost. This may block."""
        if self.lost_lines and self._begin(f"{self._describe_loss(self.lost_lines)}\n".encode()):
            self.lost_lines = 0
        if self.lost_lines or not self._begin(lines):
            self.lost_lines += lines.count(b"\n")

    def write_if_ready(self, data: bytes) -> None:
        """Write as much of `data` as the descriptor has room for."""
        with suppress(OSError):
            while data and select.select([], [self._descriptor], [], 0)[1]:
                data = data[os.write(self._descriptor, data[: select.PIPE_BUF]) :]

    def _begin(self, lines: bytes) -> bool:
        """Write `lines`, and return whether at least their beginning was written."""
        self._remainder = self._write_until_failure(self._remainder)
        if self._remainder:
            return False
        unwritten = self._write_until_failure(lines)
        if unwritten == lines:
            return False
        self._remainder = unwritten
        return True

    def _write_until_failure(self, data: bytes) -> bytes:
        """Return the part of `data` that could not be written."""
        try:
            while data:
                try:
                    data = data[os.write(self._descriptor, data) :]
                except BlockingIOError:  # another process has made the descriptor non-blocking
                    select.select([], [self._descriptor], [])
        except OSError as error:
            if not self._has_failed:
                self._has_failed = True
                self._on_failure(error)
        return data
