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
from typing import Any, Self

from gossip_price.client.asynchronous import TIMEOUT_S, AsyncClient
from gossip_price.client.prices import CurrentPrice
from gossip_price.system.user_files import FilePath


class Client:
    """Fetches current prices from several nodes and verifies them.

    Keep one client for the life of the program, in a `with` block or until you call `close`.
    Threads may share it, but each process needs its own.

    Args:
        nodes: The HTTP URLs of 1 to 32 nodes. One honest, reachable node among them is enough.
            `user:password@` in a URL is sent as basic authentication.
        trust: The trusted hash: the hash of one of the network's epochs, as 0x and 64 hex digits.
            Get it from a member, never from a node that supplies the prices.
        state: A file in which to save the epochs that the client learns, so that it still refuses
            former members' keys after a restart. Its directory must be writable, and the file works
            only with the same `trust`. By default, epochs are kept only in memory.
        max_age: The maximum age of a price, counted from the start of its round, in seconds or as a
            `timedelta`. Defaults to twice the network's interval plus 60 s.
        timeout: The time limit of each request, in seconds or as a `timedelta`. Defaults to 3 s.
        require_band: Whether to refuse prices that come without a band. Set it if you act on the
            band, because a node can omit it.

    Raises:
        ValueError: An argument is invalid.
        ClientError: The `state` file is unreadable, damaged or belongs to another trusted hash.
    """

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
        """The hash of the newest epoch that the client trusts, which may not have started yet.

        It begins as `trust`, and advances as the client learns of changes to the network.
        """
        return self._client.trusted_epoch

    def latest(self, pair: str) -> CurrentPrice:
        """Return the newest price of a pair that any node has and that passes verification.

        Call it as often as you like. A price is reused until its round ends, and calls share their
        requests. In a busy program, a new price can therefore arrive 0.25 s late, or 2 s if it was
        missing.

        Args:
            pair: A pair in upper case, such as `ETH-USD`.

        Raises:
            ClientError: No node has a valid current price. You can call this method again.
            ValueError: `pair` is not of the form BASE-QUOTE.
            RuntimeError: The client is closed, or was first used before the process forked.
        """
        return self._worker.run(self._client.latest(pair))

    def stream(self, *pairs: str) -> Generator[CurrentPrice]:
        """Yield the current price of each pair, then each newer one once a quorum has signed it.

        The stream listens to all nodes and reconnects by itself. A slow reader skips to each pair's
        newest price. The stream stays open while any pair has prices, so check `time` to notice
        that one pair has stopped. Closing the client ends the iteration.

        Args:
            *pairs: 1 to 500 pairs, as in `stream("ETH-USD", "BTC-USD")`.

        Raises:
            ClientError: No valid price has arrived for about `max_age`, or retrying cannot help, as
                with a pair that the network lacks.
            ValueError: A pair is not of the form BASE-QUOTE, or there are none or too many.
            RuntimeError: The client was closed before the first price, or was first used before the
                process forked.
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

    def run[T](self, call: Coroutine[Any, Any, T]) -> T:
        with self._lock:
            if self._loop is None and not self._is_stopped:
                self._loop = asyncio.new_event_loop()
                self._pid = os.getpid()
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


async def _take[T](items: AsyncGenerator[T]) -> T:
    return await anext(items)
