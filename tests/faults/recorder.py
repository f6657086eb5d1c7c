"""Records a node's events ("facts") in a file that survives SIGKILL.

Each process writes `<node>.<incarnation>.facts`, a sequence of MessagePack frames with a 4-byte
length prefix. A frame is (host monotonic ns, wall ms, monotonic ms, kind, values…). The first
timestamp orders the facts of all nodes. The other two come from the node's own clocks.
"""

from __future__ import annotations

import os
import re
import time
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from gossip_price.proofs.types import Now

_NAME = re.compile(r"(\d+)\.(\d+)\.facts")


class Fact(NamedTuple):
    """One recorded event. `incarnation` counts the starts of the node's process."""

    ns: int
    wall_ms: int
    mono_ms: int
    node: int
    incarnation: int
    kind: str
    values: tuple[Any, ...]


class Recorder:
    """Writes one process's facts without buffering, so that they survive SIGKILL."""

    def __init__(self, directory: Path, node: int, incarnation: int) -> None:
        path = directory / f"{node}.{incarnation}.facts"
        self._file = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)

    def record(self, now: Now, kind: str, *values: object) -> None:
        data = msgspec.msgpack.encode(
            (time.monotonic_ns(), now.wall_ms, now.mono_ms, kind, *values)
        )
        os.write(self._file, len(data).to_bytes(4, "big") + data)


class Facts:
    """Incrementally reads all fact files in a directory while nodes append to them."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.all: list[Fact] = []
        self._read: dict[Path, int] = {}

    def read(self) -> list[Fact]:
        """Return the facts added since the last call, and merge them into `all` in time order."""
        new_facts: list[Fact] = []
        for path in sorted(self.directory.glob("*.facts")):
            match = _NAME.fullmatch(path.name)
            if match is None:
                continue
            offset = self._read.get(path, 0)
            with path.open("rb") as file:
                file.seek(offset)
                data = file.read()
            facts, taken = _split(data, int(match[1]), int(match[2]))
            self._read[path] = offset + taken
            new_facts += facts
        new_facts.sort(key=lambda fact: fact.ns)
        if self.all and new_facts and new_facts[0].ns < self.all[-1].ns:
            self.all = sorted(self.all + new_facts, key=lambda fact: fact.ns)
        else:
            self.all += new_facts
        return new_facts


def _split(data: bytes, node: int, incarnation: int) -> tuple[list[Fact], int]:
    facts: list[Fact] = []
    offset = 0
    while offset + 4 <= len(data):
        end = offset + 4 + int.from_bytes(data[offset : offset + 4], "big")
        if end > len(data):
            break  # The frame is still being written, or SIGKILL truncated it.
        ns, wall_ms, mono_ms, kind, *values = msgspec.msgpack.decode(data[offset + 4 : end])
        facts.append(Fact(ns, wall_ms, mono_ms, node, incarnation, kind, tuple(values)))
        offset = end
    return facts, offset
