"""Decides what a program does when its output is closed or cannot be written.

There are three kinds of output:

- A result. A failed write raises OSError, and the program does not exit with 0.
- The log of `up`, declared with `treat_as_log`. A failed write drops the text, and a closed
  terminal or pipe is a hangup.
- The log of a service, declared with `become_service`. Nothing that happens to it has any effect on
  the program.

Messages on standard error are dropped if they cannot be written.
"""

from __future__ import annotations

import errno
import io
import os
import select
import signal
import stat
import sys
import threading
from collections.abc import Buffer, Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Final, Literal, TextIO

from gossip_price.system import hangup, service

_STDERR: Final = 2
_LOG_FAILURE_EFFECT: Final = "log lines are dropped until it works again"
_EXIT_WRITE_FAILED: Final = 2
_EXIT_CLOSED_TERMINAL: Final = 128 + signal.SIGHUP
_EXIT_BROKEN_PIPE: Final = 128 + signal.SIGPIPE


class _Stream(io.FileIO):
    """A standard stream that can drop what it fails to write."""

    def __init__(self, descriptor: int) -> None:
        super().__init__(descriptor, "w", closefd=False)
        self.raises_errors = False
        #: Called with the error of each failed write.
        self.on_error: Callable[[OSError], None] = lambda _: None

    def write(self, data: Buffer, /) -> int:
        try:
            return super().write(data)
        except OSError as error:
            self.on_error(error)
            if self.raises_errors:
                raise
            return memoryview(data).nbytes


class _Output:
    """The stream that has a program's result or log, and the first error in writing it."""

    def __init__(self, stream: _Stream) -> None:
        self._stream = stream
        # `isatty` would not recognise a terminal that has already closed.
        self._is_device = stat.S_ISCHR(os.fstat(stream.fileno()).st_mode)
        #: How a write fails once the other end has closed.
        self._closed_errno = errno.EIO if self._is_device else errno.EPIPE
        self._error: OSError | None = None
        self._is_log = False
        self.needs_reader = False
        stream.raises_errors = True
        stream.on_error = self._handle_error

    def run(self, command: Callable[[], int]) -> int:
        """Run `command` and return its exit code, which is not 0 if its result was lost."""
        try:
            code = command()
        except SystemExit as exit_:  # from argparse, a signal handler, or rich after a broken pipe
            if not isinstance(exit_.code, int):
                raise
            code = exit_.code
        except OSError as error:
            if self._error is None or error.errno != self._error.errno:
                raise
            code = 0  # the command has not reported the error
        hangup.on_hangup(lambda: None)  # the command has ended, so there is nothing to stop
        return code if self._is_log else self._finish_result(code)

    def _finish_result(self, code: int) -> int:
        has_reported = code != 0 and self._error is not None
        self._stream.raises_errors = False  # Python flushes again at exit, which must not fail
        sys.stdout.flush()
        if self._error is None:
            return code
        if self._error.errno == self._closed_errno:
            return _EXIT_CLOSED_TERMINAL if self._is_device else _EXIT_BROKEN_PIPE
        if not has_reported:
            self._report(self._error, "the output is incomplete")
        return code or _EXIT_WRITE_FAILED

    def treat_as_log(self) -> None:
        """Drop what cannot be written, and keep the command's exit code."""
        self._is_log = True
        self._stream.raises_errors = False

    def watch_reader(self) -> None:
        """Hang up if the terminal closes or the reader exits while `needs_reader` is set."""
        self.needs_reader = True
        _call_when_closed(self._stream, self._handle_closed)

    def _handle_closed(self) -> None:
        if self.needs_reader:
            self._handle_error(OSError(self._closed_errno, os.strerror(self._closed_errno)))

    def _handle_error(self, error: OSError) -> None:
        is_first = self._error is None
        if is_first:
            self._error = error
        if self.needs_reader and error.errno == self._closed_errno:
            self._stream.raises_errors = False  # an error would interrupt the command's cleanup
            hangup.hang_up()
        elif is_first and self._is_log:
            self._report(error, _LOG_FAILURE_EFFECT)

    def _report(self, error: OSError, effect: str) -> None:
        with suppress(OSError):  # sys.stderr may be the stream whose write has just failed
            os.write(_STDERR, _describe_failure(error, effect).encode())


_program: str | None = None
_output: _Output | None = None
_is_service = False


def run_program(program: str, command: Callable[[], int]) -> int:
    """Run `command` as the whole process, and return the exit code.

    `program` starts each message.
    """
    global _program, _output  # noqa: PLW0603  # like sys.stdout, they belong to the process
    _program = program
    hangup.install_handlers()
    stdout = _replace("stdout")
    _replace("stderr")
    if stdout is None:
        code = command()
    else:
        _output = _Output(stdout)
        code = _output.run(command)
    return code or (hangup.get_service_exit_code() if _is_service else 0)


def become_service() -> None:
    """Keep running whatever happens to the output, and exit with 129 instead of 0 after SIGHUP.

    Call this before anything keeps a reference to `sys.stdout` or `sys.stderr`. Outside
    `run_program`, it has no effect.
    """
    global _is_service  # noqa: PLW0603  # it belongs to the process
    if _program is not None:
        _is_service = True
        service.buffer_output(lambda error: _describe_failure(error, _LOG_FAILURE_EFFECT))


def treat_as_log() -> None:
    """Drop output that cannot be written, and hang up when the terminal or pipe closes.

    Outside `run_program`, this has no effect.
    """
    if _output is not None:
        _output.treat_as_log()
        _output.watch_reader()


@contextmanager
def needing_reader() -> Iterator[None]:
    """Hang up if the terminal or pipe closes during long work whose only product is that output.

    Print the end of the result after the block, because the reader may exit once it has that.
    """
    if _output is None:
        yield
        return
    _output.watch_reader()
    try:
        yield
    finally:
        _output.needs_reader = False


def _call_when_closed(stream: _Stream, action: Callable[[], None]) -> None:
    """Call `action` in a thread when the other end closes. The next write may never come."""

    def wait() -> None:
        poll = select.poll()
        poll.register(stream, select.POLLHUP)
        ((_, events),) = poll.poll()
        if events & (select.POLLHUP | select.POLLERR):  # otherwise it cannot be polled
            action()

    with suppress(RuntimeError):  # if no thread can start, the next write notices it
        threading.Thread(target=wait, name="output", daemon=True).start()


def _describe_failure(error: OSError, effect: str) -> str:
    return (
        f"{_program}: cannot write the output: {error.strerror}; {effect};"
        " check its destination and the free space\n"
    )


def _replace(name: Literal["stdout", "stderr"]) -> _Stream | None:
    """Put a `_Stream` under `sys.stdout` or `sys.stderr`. Returns None if that is closed."""
    original: TextIO | None = getattr(sys, name)
    if not isinstance(original, io.TextIOWrapper):
        return None
    original.flush()
    stream = _Stream(original.fileno())
    replacement = io.TextIOWrapper(
        stream if original.write_through else io.BufferedWriter(stream),
        original.encoding,
        original.errors,
        line_buffering=original.line_buffering,
        write_through=original.write_through,
    )
    setattr(sys, name, replacement)
    return stream
