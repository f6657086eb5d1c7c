"""py-libp2p's multistream-select, with limits on the size and number of messages."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from libp2p.exceptions import BaseLibp2pError
from libp2p.protocol_muxer.multiselect_client import MultiselectClient
from libp2p.protocol_muxer.multiselect_communicator import MultiselectCommunicator
from libp2p.utils.varint import read_varint_prefixed_bytes_limited

from gossip_price.adapters.libp2p.limits import (
    LINE_BYTES_MAX,
    NEGOTIATION_S,
    PROPOSALS_MAX,
    ProtocolError,
    UnsupportedProtocolError,
)


class _Communicator(MultiselectCommunicator):  # type: ignore[misc]  # The library is untyped.
    """Reads one negotiation. The library's class accepts any number of lines of any size."""

    lines = 0
    last_line = ""

    async def read(self) -> str:
        self.lines += 1
        if self.lines > 1 + PROPOSALS_MAX:  # The first line is the multistream version.
            raise ProtocolError(f"more than {PROPOSALS_MAX} protocol proposals")
        line = await read_varint_prefixed_bytes_limited(self.read_writer, LINE_BYTES_MAX)
        if not line.endswith(b"\n"):
            raise ProtocolError("multistream message does not end with a line feed")
        self.last_line = line[:-1].decode(errors="replace")
        return self.last_line


async def propose(connection: Any, protocols: Sequence[str]) -> str:
    """Return the first of `protocols` that the peer accepts. Raises ConnectionError."""
    communicator = _Communicator(connection)
    try:
        return str(await MultiselectClient().select_one_of(protocols, communicator, NEGOTIATION_S))
    except BaseLibp2pError as error:
        kind = UnsupportedProtocolError if communicator.last_line == "na" else ProtocolError
        raise kind(f"protocol negotiation failed: {error}") from error


async def accept(connection: Any, multiselect: Any) -> Any:
    """Return the handler in `multiselect` of the peer's protocol. Raises ConnectionError."""
    try:
        return (await multiselect.negotiate(_Communicator(connection), NEGOTIATION_S))[1]
    except BaseLibp2pError as error:
        raise ProtocolError(f"protocol negotiation failed: {error}") from error
