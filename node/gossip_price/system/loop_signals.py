"""Delivers stop signals and hangups to the running event loop."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Callable
from contextlib import suppress

from gossip_price.system import hangup


def catch_signals() -> asyncio.Event:
    """Return an event that SIGTERM, SIGINT or a hangup sets."""
    stop = asyncio.Event()
    add_stop_handlers(on_signal=stop.set, on_hangup=stop.set)
    return stop


def add_stop_handlers(*, on_signal: Callable[[], None], on_hangup: Callable[[], None]) -> None:
    """Call `on_signal` in the loop for each SIGTERM or SIGINT, and `on_hangup` for a hangup."""
    loop = asyncio.get_running_loop()
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, on_signal)

    def pass_to_loop() -> None:
        with suppress(RuntimeError):  # the loop is closed, so the program is already exiting
            loop.call_soon_threadsafe(on_hangup)

    hangup.on_hangup(pass_to_loop)
