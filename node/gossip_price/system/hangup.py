"""Turns a hangup into one request to stop.

A hangup is SIGHUP, or the loss of output that the program needs. A closing terminal causes several
of them, so only the first counts. By default it sends SIGTERM to this process, which gives it the
cleanup that the running command has for that signal.
"""

from __future__ import annotations

import os
import signal
import threading
from collections.abc import Callable

from gossip_price.system.service import exit_now

#: Acquired by the first hangup, and never released.
_first_hangup = threading.Lock()


def _terminate() -> None:
    os.kill(os.getpid(), signal.SIGTERM)


_action: Callable[[], None] = _terminate


def install_handlers() -> None:
    """Exit on SIGTERM until a command replaces that handler, and treat SIGHUP as a hangup."""
    # PID 1 in a container has no default signal actions, so it would ignore SIGTERM without this.
    signal.signal(signal.SIGTERM, lambda *_: exit_now(get_exit_code()))
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:  # as under `nohup`
        signal.signal(signal.SIGHUP, lambda *_: hang_up())


def ignore_as_pid_1() -> None:
    """Ignore SIGHUP in a container's main process. A service calls this before anything else."""
    if os.getpid() == 1:
        signal.signal(signal.SIGHUP, signal.SIG_IGN)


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


def get_service_exit_code() -> int:
    """Return the exit code of a service that has stopped cleanly.

    It is not 0 after a hangup, because a supervisor would take that for a deliberate stop.
    """
    return get_exit_code() if has_happened() else 0
