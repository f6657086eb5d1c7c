"""A compact list of report keys, for collections that cover a week of reports."""

from __future__ import annotations

import struct
from collections.abc import Iterable, Iterator
from typing import Final

from gossip_price.proofs.types import Key

_KEY: Final = struct.Struct(">Q32s")


class KeyList:
    """A list of (round, id) keys that takes 40 bytes per key instead of about 170."""

    __slots__ = ("_data",)

    def __init__(self, keys: Iterable[Key] = ()) -> None:
        self._data = bytearray()
        for key in keys:
            self.append(key)

    def append(self, key: Key) -> None:
        """Add a key at the end."""
        self._data += _KEY.pack(*key)

    def __len__(self) -> int:
        return len(self._data) // _KEY.size

    def __iter__(self) -> Iterator[Key]:
        return _KEY.iter_unpack(self._data)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, KeyList | tuple | list) and list(self) == list(other)

    __hash__ = None  # type: ignore[assignment]  # the list is mutable
