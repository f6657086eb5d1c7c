"""The synchronous client, which runs the asyncio client in a background thread."""

from __future__ import annotations

import asyncio
import os
import threading
import weakref
from collections.abc import AsyncGenerator, Coroutine, Generator, Iterable
from concurrent.futures import CancelledError
from contextlib import suppress
from datetime import timedelta
from typing import Any, Self, TypeVar

from gossip_price.client.asynchronous import TIMEOUT_S, AsyncClient
from gossip_price.client.prices import CurrentPrice
from gossip_price.system.user_files import FilePath

_T = TypeVar("_T")


class Client:
    """Fetches and verifies current prices. Threads may share it. See AsyncClient for arguments."""

    def __init__(
        self,
        nodes: str | Iterable[str],
        trust: str,
        *,
        state: FilePath | None = None,
        max_age: timedelta | float | None = None,
        timeout: timedelta | float = TIMEOUT_S,
        require_band: bool = False,
    ) -> None:
        self._client = AsyncClient(
            nodes, trust, state=state, max_age=max_age, timeout=timeout, require_band=require_band
        )
        self._worker = _Worker(self._client)
        weakref.finalize(self, self._worker.stop).atexit = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def trusted_epoch(self) -> str:
        """The hash of the newest trusted epoch, which may not have started yet."""
        return self._client.trusted_epoch

    def latest(self, pair: str) -> CurrentPrice:
        """Return the newest verified price that any node has. Raises ClientError."""
        return self._worker.run(self._client.latest(pair))

    def stream(self, *pairs: str) -> Generator[CurrentPrice]:
        """Yield the current price of each pair, and then every newer one when it is proven.

        A slow reader skips to each pair's newest price. Closing the client ends the iteration.
        Raises ClientError if no valid price arrives for about the maximum age, or at once if
        retrying cannot help.
        """
        # The event loop closes `batches` once nothing refers to it.
        batches = self._client._stream_batches(pairs)
        yield from self._worker.run(_take(batches))
        with suppress(_ClosedError):
            while True:
                yield from self._worker.run(_take(batches))

    def close(self) -> None:
        """Stop all requests and the background thread."""
        self._worker.stop()
        self._worker.join()


class _ClosedError(RuntimeError):
    def __init__(self) -> None:
        super().__init__("the client is closed")


class _Worker:
    """An event loop in a thread. It starts on first use, so a server may fork before that."""

    def __init__(self, client: AsyncClient) -> None:
        self._client = client
        self._lock = threading.RLock()
        self._thread = threading.Thread(target=self._serve, name="gossip-price", daemon=True)
        self._loop: asyncio.AbstractEventLoop | None = None
        self._pid = 0
        self._stopping = asyncio.Event()
        self._is_stopped = False

    def run(self, call: Coroutine[Any, Any, _T]) -> _T:
        with self._lock:
            if self._loop is None and not self._is_stopped:
                self._loop, self._pid = asyncio.new_event_loop(), os.getpid()
                self._thread.start()
            if self._loop is None or self._is_stopped:
                call.close()
                raise _ClosedError
            if self._pid != os.getpid():
                call.close()
                raise RuntimeError("the client was used before a fork; create one in each process")
            future = asyncio.run_coroutine_threadsafe(call, self._loop)
        try:
            return future.result()
        except CancelledError:
            raise _ClosedError from None
        finally:
            future.cancel()

    def stop(self) -> None:
        with self._lock:
            if self._loop is not None and not self._is_stopped and self._pid == os.getpid():
                self._loop.call_soon_threadsafe(self._stopping.set)
            self._is_stopped = True

    def join(self) -> None:
        if self._thread.is_alive():
            self._thread.join()

    def _serve(self) -> None:
        loop = self._loop
        assert loop is not None  # noqa: S101  set before the thread starts
        with asyncio.Runner(loop_factory=lambda: loop) as runner:
            runner.run(self._wait())

    async def _wait(self) -> None:
        await self._stopping.wait()
        calls = asyncio.all_tasks() - {asyncio.current_task()}
        for task in calls:
            task.cancel()
        await asyncio.gather(*calls, return_exceptions=True)
        await self._client.close()


async def _take(items: AsyncGenerator[_T]) -> _T:
    return await anext(items)
