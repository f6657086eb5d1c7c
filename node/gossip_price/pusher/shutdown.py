"""Stops the pusher on SIGTERM, Ctrl-C or SIGHUP, within a deadline."""

from __future__ import annotations

import signal
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Final

from gossip_price.system import hangup
from gossip_price.system.service import exit_now

DEADLINE_S: Final = 2
_SIGNALS: Final = (signal.SIGTERM, signal.SIGINT)


@contextmanager
def stopping_on_signal() -> Iterator[None]:
    """End the block on a signal, or the whole process if that takes over DEADLINE_S.

    The signal raises KeyboardInterrupt, so that it also ends a request. That exception can arise
    anywhere: a finalizer discards it, or it leaves a lock held or a thread half started, so that
    the cleanup hangs or fails. The pusher stores no state, so it loses nothing by exiting without
    the cleanup.
    """
    receiver, sender = socket.socketpair()
    sender.setblocking(False)
    ended = threading.Event()

    def enforce_deadline() -> None:
        with receiver:
            while numbers := receiver.recv(1):
                if numbers[0] == signal.SIGHUP:
                    hangup.hang_up()  # sends SIGTERM, which a blocked main thread could not
                elif numbers[0] in _SIGNALS and not ended.wait(DEADLINE_S):
                    exit_now(hangup.get_service_exit_code())

    threading.Thread(target=enforce_deadline, name="shutdown", daemon=True).start()
    # The interpreter writes each signal's number here even if the main thread is blocked.
    previous = signal.set_wakeup_fd(sender.fileno())
    try:
        with suppress(KeyboardInterrupt):
            for number in _SIGNALS:
                signal.signal(number, _interrupt)
            yield
    except Exception:
        if signal.getsignal(signal.SIGTERM) is _ignore:  # the signal has arrived
            exit_now(hangup.get_service_exit_code())
        raise
    finally:
        ended.set()
        signal.set_wakeup_fd(previous)
        sender.close()


def _interrupt(*_: object) -> None:
    """Raise KeyboardInterrupt once. A second signal must not interrupt the cleanup."""
    for number in _SIGNALS:
        signal.signal(number, _ignore)
    raise KeyboardInterrupt


def _ignore(*_: object) -> None:
    """Do nothing. Unlike SIG_IGN, this also handles a signal that is already pending."""
