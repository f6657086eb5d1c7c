"""Builders for valid and invalid protocol messages, and lookups of leader and writer order.

The builders produce only messages that a member could send with its own keys and the data that it
has received.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import msgspec

from gossip_price import crypto
from gossip_price.core.wire import (
    UNSIGNED,
    WIRE_VERSION,
    Envelope,
    Heartbeat,
    Receipt,
    decode,
    encode,
    encode_heard,
)
from gossip_price.proofs.handover import Handover, compute_handover_digest
from gossip_price.proofs.leaders import order_leaders, order_writers
from gossip_price.proofs.types import Observation, SignedReport, Vote
from support.protocol.networks import SampleNetwork

#: The store id of the simulated database.
STORE: Final = b"S" * 32

Part = Observation | SignedReport | Vote | Receipt | Heartbeat


def get_leaders(network: SampleNetwork, round_index: int) -> list[int]:
    """Return the member indices in leader order for a round."""
    document = network.document
    order = order_leaders(document, network.round(round_index))
    return [document.index_by_address[address] for address in order]


def get_writers(network: SampleNetwork, slot: int, members: Sequence[int]) -> list[int]:
    """Return the member indices `members` in writer order."""
    document = network.document
    order = order_writers(STORE, slot, [document.addresses[member] for member in members])
    return [document.index_by_address[address] for address in order]


def pack(*parts: Part) -> bytes:
    """Encode the parts as one envelope."""

    def select[P: Part](kind: type[P]) -> tuple[P, ...]:
        return tuple(part for part in parts if isinstance(part, kind))

    return encode(
        Envelope(
            WIRE_VERSION,
            observations=select(Observation),
            proposals=select(SignedReport),
            votes=select(Vote),
            receipts=select(Receipt),
            heartbeats=select(Heartbeat),
        )
    )


def make_receipt(
    network: SampleNetwork,
    writer: int,
    ids: Sequence[bytes],
    *,
    store: bytes = STORE,
    signer: int | None = None,
) -> Receipt:
    """Return a receipt from member `writer`. Set `signer` to sign with another member's key."""
    document = network.document
    receipt = Receipt(document.addresses[writer], store, document.start, tuple(ids), UNSIGNED)
    secret = network.signing_secrets[writer if signer is None else signer]
    signature = crypto.sign(secret, receipt.compute_digest(document.separator))
    return msgspec.structs.replace(receipt, signature=signature)


def make_heartbeat(
    network: SampleNetwork,
    member: int,
    *,
    boot: int = 1,
    sequence: int = 1,
    store: bytes = STORE,
    epoch: bytes | None = None,
    clock_ms: int = 0,
    connected: bytes = b"",
    heard: bytes | None = None,
    open_: bytes = b"",
    days: bytes = b"",
    handovers: bytes = b"",
    signer: int | None = None,
) -> Heartbeat:
    """Return a heartbeat from `member`. Set `signer` to sign with another member's key.

    `heard` defaults to a message count of zero for every member.
    """
    document = network.document
    beat = Heartbeat(
        document.addresses[member],
        boot,
        sequence,
        epoch or document.hash,
        clock_ms,
        store,
        "t",
        connected,
        encode_heard([0] * len(document.members)) if heard is None else heard,
        open_,
        days,
        handovers,
        UNSIGNED,
    )
    secret = network.signing_secrets[member if signer is None else signer]
    signature = crypto.sign(secret, beat.compute_digest(document.separator))
    return msgspec.structs.replace(beat, signature=signature)


def hand_over(network: SampleNetwork, following: SampleNetwork, members: Sequence[int]) -> Handover:
    """Return the handover signatures of `members` of `network` for the epoch `following`."""
    document = network.document
    digest = compute_handover_digest(document, following.document)
    return tuple(
        (document.addresses[member], crypto.sign(network.signing_secrets[member], digest))
        for member in members
    )


def carries_votes(data: bytes) -> bool:
    return bool(decode(data).votes)


def carries_proposals(data: bytes) -> bool:
    return bool(decode(data).proposals)


def carries_receipts(data: bytes) -> bool:
    return bool(decode(data).receipts)
