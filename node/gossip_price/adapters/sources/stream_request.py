"""What an observation asks of a stream. Unlike `stream`, this does not load websockets."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True)
class StreamRequest:
    """The pairs and credentials of a connection. Changing either requires a new connection."""

    pairs: tuple[str, ...]
    headers: Mapping[str, str] = field(repr=False)
    query: Mapping[str, str] = field(repr=False)
