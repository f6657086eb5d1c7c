"""Builders of small journal records. Different numbers give different records."""

from __future__ import annotations

from pathlib import Path

from gossip_price.adapters.journal.store import SqliteJournal
from gossip_price.core.events import VoteRecord
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.types import (
    Observation,
    ProvenRecord,
    Report,
    Signature,
    SignedReport,
    pack_prices,
)
from support.protocol.networks import make_network

ADDRESS = bytes(range(20))
CHAIN = EpochChain([make_network(4).document])
CREATED_MS = 1_700_000_000_123


def open_journal(path: Path, **changes: object) -> SqliteJournal:
    values = {"address": ADDRESS, "chain": CHAIN, "now_ms": CREATED_MS, **changes}
    return SqliteJournal(path, **values)  # type: ignore[arg-type]  # tests override any argument


def make_id(number: int) -> bytes:
    return number.to_bytes(32, "big")


def make_vote(round_: int, number: int = 0) -> VoteRecord:
    return VoteRecord(round_, make_id(number))


def make_proven(
    round_: int, number: int, signers: int = 3, last_signed_ms: int = 0, *, observers: int = 2
) -> ProvenRecord:
    prices = pack_prices((1, 0, number))
    signed = SignedReport(
        Report(bytes(32), round_, make_id(number)),
        prices,
        tuple(Signature(member, bytes(65)) for member in range(signers)),
        tuple(
            Observation(bytes(32), round_, member, prices, bytes(65)) for member in range(observers)
        ),
    )
    return ProvenRecord(make_id(number), signed, last_signed_ms)
