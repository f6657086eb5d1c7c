"""Shares encoded response bodies between requests, for as long as their inputs are unchanged."""

from __future__ import annotations

import asyncio
import hashlib
from collections import OrderedDict
from collections.abc import Awaitable, Callable
from typing import Final, NamedTuple

from gossip_price.api.http.cacheable import JsonBody

#: How long a request waits for another to build the same body. That one may be delayed by its
#: client's time budget, which must not hold up other clients.
WAIT_S: Final = 1.0
#: Approximate memory that an entry takes in addition to its body.
_ENTRY_BYTES: Final = 2_048


class Built(NamedTuple):
    """A body, and the oldest round among its prices if its lifetime depends on that."""

    body: JsonBody
    oldest_round: int = 0

    @property
    def memory(self) -> int:
        """The bytes that this takes in a cache."""
        return _ENTRY_BYTES + self.body.memory


class BodyCache:
    """The most recently used bodies, up to `bytes_max` in total and half of that for one.

    Evicting a body takes building `bytes_max` of others between two requests for it. Pacing makes
    that slow, so clients that vary their queries do not displace a body that is in demand.
    """

    def __init__(self, bytes_max: int) -> None:
        self._bytes_max = bytes_max
        self.size = 0
        self._kept: OrderedDict[bytes, tuple[object, Built]] = OrderedDict()
        #: One entry for each request that is building a body. The result is None if that failed.
        self._building: dict[tuple[bytes, object], asyncio.Future[Built | None]] = {}

    async def get(
        self, query: bytes, version: object, build: Callable[[], Awaitable[Built]]
    ) -> Built:
        """Return the body for `query` that was started at `version`, or else build it.

        `version` is a hashable value that stands for all other inputs. Errors are not cached.
        """
        key = hashlib.sha256(query).digest()
        kept = self._kept.get(key)
        if kept is not None and kept[0] == version:
            self._kept.move_to_end(key)
            return kept[1]
        if (other := self._building.get((key, version))) is not None:
            await asyncio.wait([other], timeout=WAIT_S)
            return (other.result() if other.done() else None) or await build()
        own = self._building[key, version] = asyncio.get_running_loop().create_future()
        built = None
        try:
            built = self._keep(key, version, await build())
        finally:
            del self._building[key, version]
            own.set_result(built)
        return built

    def _keep(self, key: bytes, version: object, built: Built) -> Built:
        if key in self._kept:
            _, before = self._kept.pop(key)
            self.size -= before.memory
            # The earlier body may already have been compressed.
            built = before if before.body.etag == built.body.etag else built
        if built.memory <= self._bytes_max // 2:
            self._kept[key] = version, built
            self.size += built.memory
        while self.size > self._bytes_max:
            _, (_, evicted) = self._kept.popitem(last=False)
            self.size -= evicted.memory
        return built
