"""Find the block that was the latest at a given time, from the headers of few other blocks."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable
from math import ceil
from typing import Final

from gossip_price.adapters.sources.chain_head import Header
from gossip_price.pricing.quotes import SourceError
from gossip_price.pricing.reasons import Reason

#: How far before the head the first search looks, and by what factor each step may extend that.
_REACH: Final = 64
#: Irregular blocks can defeat interpolation, so after this many steps every other one bisects.
_INTERPOLATIONS: Final = 4

ReadHeader = Callable[[int], Awaitable[Header]]


class BlockTimes:
    """The headers that searches have read. Each search sees the chain up to its own `head`."""

    def __init__(self) -> None:
        self._headers: dict[int, Header] = {}

    def __contains__(self, header: Header) -> bool:
        return self._headers.get(header.number) == header

    def forget(self, before_s: int, head: Header) -> None:
        """Drop the headers that no search from `before_s` on needs, or that `head` contradicts."""
        headers = [
            header
            for header in self._headers.values()
            if header.number < head.number or header.time_s >= head.time_s
        ]
        first = max((header.number for header in headers if header.time_s <= before_s), default=0)
        self._headers = {header.number: header for header in headers if header.number >= first}

    def get(self, time_s: int, head: Header) -> Header | None:
        """Return the last block that is not dated after `time_s`, if that needs no request."""
        if head.time_s <= time_s:
            return head
        below, above = self._bracket(time_s, head)
        return below if below is not None and above.number - below.number == 1 else None

    async def find(self, time_s: int, head: Header, read: ReadHeader) -> Header:
        """Return the last block that is not dated after `time_s`, or raise `SourceError`."""
        self._headers[head.number] = head
        steps = 0
        while (found := self.get(time_s, head)) is None:
            below, above = await self.enclose(time_s, head, read)
            gap = above.number - below.number
            steps += 1
            if steps > _INTERPOLATIONS and steps % 2:
                offset = gap // 2
            else:
                # Blocks can share a second, and the last of them is wanted.
                offset = int(gap * (time_s + 0.5 - below.time_s) / (above.time_s - below.time_s))
            if gap > 1:
                number = below.number + max(1, offset)
                self._headers[number] = await read(number)
        return found

    async def refresh(self, numbers: Iterable[int], read: ReadHeader) -> None:
        """Read headers again, in case their blocks have been replaced. Raises `SourceError`."""
        for number in numbers:
            self._headers[number] = await read(number)

    async def enclose(self, time_s: int, head: Header, read: ReadHeader) -> tuple[Header, Header]:
        """Return the closest known blocks around a time before `head`, reading back if needed."""
        while True:
            below, oldest = self._bracket(time_s, head)
            if below is not None:
                return below, oldest
            if oldest.number == 0:
                raise SourceError(Reason.RPC, "the chain is younger than the window")
            distance = _REACH
            if seen := head.number - oldest.number:
                rate = seen / max(1, head.time_s - oldest.time_s)
                # Aim a little too far, so that this is usually the last step.
                distance = min(ceil(1.1 * rate * (head.time_s - time_s)) + 1, _REACH * seen)
            number = max(0, head.number - distance)
            self._headers[number] = await read(number)

    def _bracket(self, time_s: int, head: Header) -> tuple[Header | None, Header]:
        """Return the last known block that is not dated after `time_s`, and the next known one."""
        earlier = [header for header in self._headers.values() if header.number < head.number]
        below = max((header for header in earlier if header.time_s <= time_s), default=None)
        later = (header for header in earlier if below is None or header.number > below.number)
        return below, min(later, default=head)
