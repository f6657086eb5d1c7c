"""Keeps the trusted epochs up to date by requesting them from all nodes.

A node can hide a handover but cannot forge one. Prices therefore wait for the lists of all nodes,
and an epoch is pinned only after every node has had its full timeout to show a rival.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from gossip_price.adapters.node_api import NodeError
from gossip_price.client.chain import TrustedChain
from gossip_price.client.errors import ClientError
from gossip_price.client.node import GRACE_S, Node, summarize
from gossip_price.client.state import StateFile
from gossip_price.proofs.epoch_book import EpochBook
from gossip_price.verifier import UnprovenError

#: Prices wait for a refresh if the last one is older. At half this age, one starts early.
FRESH_S: Final = 10.0
#: The least time between two refreshes, which a node can provoke by naming an unknown epoch.
PAUSE_S: Final = 1.0

_Response = tuple[bytes | None, str | None] | NodeError


@dataclass
class _NodeList:
    """A node's latest epoch list, and the chain's tip after it was last merged."""

    body: bytes
    etag: str | None
    tip: bytes | None = None


class EpochTracker:
    """Refreshes `chain` from `nodes`, and saves it in `state` if that is given."""

    def __init__(self, nodes: Sequence[Node], chain: TrustedChain, state: StateFile | None) -> None:
        self.chain = chain
        self._nodes = nodes
        self._state = state
        self._lists: dict[Node, _NodeList] = {}
        self._failures: dict[Node, UnprovenError] = {}
        self._state_error: ClientError | None = None
        self._started = -math.inf
        #: Monotonic and Unix time of the last success. Only the latter counts system sleep.
        self._refreshed = (-math.inf, -math.inf)
        self._task: asyncio.Task[None] | None = None
        self._merged = asyncio.Event()
        self._is_closed = False

    async def close(self) -> None:
        """Stop a refresh that is in progress."""
        self._is_closed = True
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait([self._task])
        self._merged.set()

    async def ensure_fresh(self) -> None:
        """Return once the chain is recent enough to verify prices. Raises ClientError."""
        age = self._get_age_s()
        if age > FRESH_S or self._state_error is not None:
            await self.refresh()
        elif age > FRESH_S / 2:
            self._start()
        self.chain.check_conflict()

    def get_fresh_book(self) -> EpochBook | None:
        """Return the book if `ensure_fresh` has nothing to do. Any thread may call this."""
        is_fresh = self._get_age_s() <= FRESH_S / 2 and self._state_error is None
        return self.chain.get_built_book() if is_fresh else None

    async def refresh(self) -> None:
        """Wait for the next refresh. Raises ClientError."""
        before = self._refreshed
        if self._task is not None and self._merged.is_set():
            await asyncio.wait([self._task])
        self._start()
        await self._merged.wait()
        if self._is_closed:
            raise ClientError("unavailable", "the client is closed")
        if self._task is not None and self._task.done():
            self._task.result()
        if self._state_error is not None:
            raise self._state_error.with_traceback(None)
        self.chain.check_conflict()
        if self._refreshed is before:
            raise summarize("no node provided the trusted epochs", self._failures)

    def _get_age_s(self) -> float:
        monotonic, unix = self._refreshed
        return max(time.monotonic() - monotonic, time.time() - unix)

    def _start(self) -> None:
        if not self._is_closed and (self._task is None or self._task.done()):
            self._merged = asyncio.Event()
            self._task = asyncio.create_task(self._run(self._merged))

    async def _run(self, merged: asyncio.Event) -> None:
        requests: dict[asyncio.Task[_Response], Node] = {}
        try:
            await asyncio.sleep(max(0, self._started + PAUSE_S - time.monotonic()))
            self._started = time.monotonic()
            await self._synchronize()
            expected = [node for node in self._nodes if "epochs" not in node.timed_out]
            requests = {asyncio.create_task(self._request(node)): node for node in self._nodes}
            await asyncio.wait(requests, timeout=GRACE_S)
            if awaited := [task for task, node in requests.items() if node in expected]:
                await asyncio.wait(awaited)
            # Merging starts only now, so that a costly list cannot make another node time out.
            if self._merge(requests) and requests:
                self._refreshed = (time.monotonic(), time.time())
                merged.set()
            if requests:
                await asyncio.wait(requests)
                self._merge(requests)
            if len(self._failures) < len(self._nodes):
                self.chain.pin()
                await self._synchronize()
                self._refreshed = (time.monotonic(), time.time())
        except ClientError as error:
            self._state_error = error
        finally:
            merged.set()
            for task in requests:
                task.cancel()
            await asyncio.gather(*requests, return_exceptions=True)

    async def _request(self, node: Node) -> _Response:
        listed = self._lists.get(node)
        try:
            return await node.get("epochs", {}, listed.etag if listed else None)
        except NodeError as error:
            return error

    def _merge(self, requests: dict[asyncio.Task[_Response], Node]) -> bool:
        """Remove and merge the finished requests. Return whether any was usable."""
        answered = []
        for task in [one for one in requests if one.done()]:
            node = requests.pop(task)
            response = task.result()
            answered.append(node)
            if isinstance(response, NodeError):
                self._failures[node] = response
                self._lists.pop(node, None)
            elif response[0] is not None:
                self._lists[node] = _NodeList(response[0], response[1])
        # One list can supply a link that another lacks, so repeat until the chain stops growing.
        while stale := [node for node, one in self._lists.items() if one.tip != self.chain.tip]:
            for node in stale:
                try:
                    self.chain.merge(self._lists[node].body)
                except UnprovenError as error:
                    self._failures[node] = error
                else:
                    self._failures.pop(node, None)
                self._lists[node].tip = self.chain.tip
        return any(node not in self._failures for node in answered)

    async def _synchronize(self) -> None:
        if self._state is not None:
            saved = await asyncio.to_thread(self._state.advance, self.chain.list_pinned())
            self.chain.restore(saved)
            self._state_error = None
