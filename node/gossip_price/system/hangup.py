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
_has_happened = threading.Lock()


def _terminate() -> None:
    os.kill(os.getpid(), signal.SIGTERM)


_action: Callable[[], None] = _terminate


def install_handlers() -> None:
    """Exit on SIGTERM until a command replaces that handler, and treat SIGHUP as a hangup."""
    # PID 1 in a container has no default signal actions, so it would ignore SIGTERM without this.
    signal.signal(signal.SIGTERM, lambda *_: os._exit(get_exit_code()))
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:  # as set by nohup
        signal.signal(signal.SIGHUP, lambda *_: hang_up())


def hang_up() -> None:
    """Ask the program to stop, unless an earlier hangup has. Any thread may call this."""
    if _has_happened.acquire(blocking=False):
        _action()


def on_hangup(action: Callable[[], None]) -> None:
    """Replace the effect of a hangup. `action` may run in any thread or in a signal handler."""
    global _action  # noqa: PLW0603  # like a signal handler, it belongs to the process
    _action = action


def get_exit_code() -> int:
    """Return the exit code of a command that SIGTERM or a hangup has interrupted."""
    return 128 + (signal.SIGHUP if _has_happened.locked() else signal.SIGTERM)
