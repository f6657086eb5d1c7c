"""Turns a hangup into one request to stop.

A hangup is SIGHUP or the loss of the program's output. A closing terminal causes several of them,
so only the first counts. By default it sends SIGTERM to this process, which gives it the cleanup
that the running command has for that signal.
"""

from __future__ import annotations

import os
import signal
import threading
from collections.abc import Callable

#: Acquired by the first hangup, and never released.
_first_hangup = threading.Lock()


def _terminate() -> None:
    os.kill(os.getpid(), signal.SIGTERM)


_action: Callable[[], None] = _terminate


def install_handlers() -> None:
    """Exit on SIGTERM until a command replaces that handler, and treat SIGHUP as a hangup."""
    # PID 1 in a container has no default signal actions, so it would ignore SIGTERM without this.
    signal.signal(signal.SIGTERM, lambda *_: os._exit(get_exit_code()))
    if not is_sighup_ignored():
        signal.signal(signal.SIGHUP, lambda *_: hang_up())


def is_sighup_ignored() -> bool:
    """Return whether the program must outlive its terminal, as under `nohup`."""
    return signal.getsignal(signal.SIGHUP) == signal.SIG_IGN


def hang_up() -> None:
    """Ask the program to stop, unless an earlier hangup has. Any thread may call this."""
    if _first_hangup.acquire(blocking=False):
        _action()


def on_hangup(action: Callable[[], None]) -> None:
    """Replace the effect of a hangup. `action` may run in any thread or in a signal handler."""
    global _action  # noqa: PLW0603  # like a signal handler, it belongs to the process
    _action = action


def has_happened() -> bool:
    """Return whether there has been a hangup."""
    return _first_hangup.locked()


def get_exit_code() -> int:
    """Return the exit code of a command that SIGTERM or a hangup has interrupted."""
    return 128 + (signal.SIGHUP if has_happened() else signal.SIGTERM)
