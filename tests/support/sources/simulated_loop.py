"""An event loop with a simulated clock, for code that opens no sockets."""

from __future__ import annotations

import asyncio
import selectors
from collections.abc import Callable, Coroutine
from typing import Any

from gossip_price.proofs.types import Now


class _SkippingSelector(selectors.DefaultSelector):
    """Advances a simulated clock instead of waiting."""

    now_s = 0.0

    def select(self, timeout: float | None = None) -> Any:
        self.now_s += timeout or 0
        return []


class SimulatedLoop(asyncio.SelectorEventLoop):
    """An event loop that never waits, and the members' clock."""

    def __init__(self) -> None:
        self._skipping = _SkippingSelector()
        super().__init__(self._skipping)

    def time(self) -> float:
        """Return the simulated time in seconds."""
        return self._skipping.now_s

    def now(self) -> Now:
        """Return the simulated time as a node's clock does."""
        return Now(ms := int(self.time() * 1_000), ms)


def simulate[T](main: Callable[[SimulatedLoop], Coroutine[None, None, T]]) -> T:
    """Run `main` on a new simulated loop, which it receives as its clock."""
    loop = SimulatedLoop()
    with asyncio.Runner(loop_factory=lambda: loop) as runner:
        return runner.run(main(loop))
