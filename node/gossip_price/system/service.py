"""The output and exit of a service: `node`, `push`, `feed` or the operator.

A service keeps working whatever happens to its output, because all of it is a log.
"""

from __future__ import annotations

import atexit
import io
import os
import sys
import time
from collections.abc import Buffer, Callable
from typing import Final, NoReturn

from gossip_price.system.log_buffer import LogBuffer

#: How long an exiting service waits for the readers of its log, in total.
FLUSH_TIMEOUT_S: Final = 1.0

_buffers: list[LogBuffer] = []


class _LogStream(io.FileIO):
    """A standard stream that writes through a `LogBuffer`."""

    def __init__(self, descriptor: int, log: LogBuffer) -> None:
        super().__init__(descriptor, "w", closefd=False)
        self._log = log

    def write(self, data: Buffer, /) -> int:
        text = bytes(data)
        self._log.write(text)
        return len(text)


def _describe_loss_plainly(lines: int) -> str:
    return f"log_dropped lines={lines}"


_describe_loss: Callable[[int], str] = _describe_loss_plainly


def describe_loss_with(describe: Callable[[int], str]) -> None:
    """Set the function that formats the line about a number of dropped lines."""
    global _describe_loss  # noqa: PLW0603  # like the log's format, it belongs to the process
    _describe_loss = describe


def buffer_output(describe_failure: Callable[[OSError], str]) -> None:
    """Put a `LogBuffer` under `sys.stdout` and `sys.stderr`, and flush it at exit.

    If the two have different destinations, the first failure of standard output is described on
    standard error.
    """

    def describe_loss(lines: int) -> str:
        return _describe_loss(lines)

    def report_failure(error: OSError) -> None:
        if sys.stderr:
            sys.stderr.write(describe_failure(error))

    # A stream may be closed, or replaced by a program that calls `main`.
    has_stderr = isinstance(sys.stderr, io.TextIOWrapper)
    if has_stderr:
        _buffers.append(LogBuffer(sys.stderr.fileno(), describe_loss))
        _redirect("stderr", _buffers[-1])
    if isinstance(sys.stdout, io.TextIOWrapper):
        # With one destination, as after `2>&1`, one buffer keeps the lines in order.
        if not (has_stderr and os.path.sameopenfile(sys.stdout.fileno(), sys.stderr.fileno())):
            _buffers.append(LogBuffer(sys.stdout.fileno(), describe_loss, report_failure))
        _redirect("stdout", _buffers[-1])
    atexit.register(_flush)  # this runs after an uncaught exception has been printed


def exit_now(code: int) -> NoReturn:
    """End the process without any cleanup, except for flushing a service's log."""
    try:
        _flush()
    finally:
        os._exit(code)


def _flush() -> None:
    deadline = time.monotonic() + FLUSH_TIMEOUT_S
    for log in _buffers:
        log.close(deadline - time.monotonic())


def _redirect(name: str, log: LogBuffer) -> None:
    original: io.TextIOWrapper = getattr(sys, name)
    original.flush()
    stream = _LogStream(original.fileno(), log)
    replacement = io.TextIOWrapper(stream, original.encoding, original.errors, write_through=True)
    setattr(sys, name, replacement)
