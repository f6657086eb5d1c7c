"""A member that has lost its journal recovers 600 rounds from its peers.

The history is written to the peers' journals before they start, because catch-up hashes cover only
closed five-minute slots and producing the rounds would take almost an hour. The journals mark the
reports as stored, but the table is empty, as after restoring an old backup. The audits must restore
the rows.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import pytest
from msgspec.structs import replace

from faults.fault_network import filter_events
from faults.fault_table import report
from faults.journal_file import read_journal
from faults.real_network import MEMBERS, RealNetwork
from faults.recorder import Recorder
from gossip_price.adapters.journal.store import SqliteJournal
from gossip_price.adapters.keyfiles import read_key
from gossip_price.core.events import Record, StoredRecord
from gossip_price.localnet.postgres import EmbeddedPostgres
from gossip_price.network.epochs import EpochChain
from gossip_price.network.transports import TransportChoice
from gossip_price.proofs.types import Now, ProvenRecord
from support.protocol.crafted import pack
from support.protocol.networks import PRICE, SampleNetwork

VICTIM: Final = 3
KEEPERS: Final = (0, 1, 2)
ROUNDS: Final = 600
#: The prepared history ends this long ago, so that all of its slots are closed.
AGO_S: Final = 900


def make_past(network: RealNetwork) -> list[ProvenRecord]:
    """Return ROUNDS past reports, signed with the real keys of the members in KEEPERS."""
    document = network.documents[0]
    secrets = tuple(read_key(network.signers[node]) for node in range(MEMBERS))
    sample = SampleNetwork(document, secrets, ())
    end = (int(time.time()) - AGO_S - document.start) // document.interval
    return [
        sample.record(sample.signed(index, PRICE + index, KEEPERS))
        for index in range(end - ROUNDS, end)
    ]


def record_past(network: RealNetwork, past: Sequence[ProvenRecord]) -> None:
    """Record the past observations and proposals as facts, so that the checkers accept them."""
    recorder = Recorder(network.facts.directory, KEEPERS[0], 0)
    mono_ms = time.monotonic_ns() // 10**6
    recorder.record(Now(past[0].last_signed_ms, mono_ms), "began")
    for record in past:
        now = Now(record.last_signed_ms, mono_ms)
        seen = record.signed.observations[0]
        proposal = replace(record.signed, signatures=record.signed.signatures[:1])
        recorder.record(now, "observed", seen.epoch, seen.round, seen.prices)
        recorder.record(now, "published", pack(seen, proposal))


def write_journal(network: RealNetwork, node: int, records: Sequence[Record]) -> None:
    """Write records to a node's journal as if an earlier process had left them."""
    document = network.documents[0]
    journal = SqliteJournal(
        network.journals[node],
        address=document.addresses[node],
        chain=EpochChain([document]),
        now_ms=document.start * 1000,
    )
    journal.write(records)
    journal.close()


@pytest.mark.long
def test_node_with_lost_journal_catches_up_from_peers_not_database(
    work_dir: Path, postgres: EmbeddedPostgres, template: str, transport: TransportChoice
) -> None:
    """The reports must arrive through catch-up, and not through repair or the node's audit."""
    span_s = ROUNDS * 5
    network = RealNetwork(work_dir, postgres, template, transport, age_s=AGO_S + span_s + 60)
    try:
        past = make_past(network)
        record_past(network, past)
        for node in KEEPERS:
            stored = [StoredRecord(record.id) for record in past]
            write_journal(network, node, [*past, *stored])
        assert not network.journals[VICTIM].exists()
        network.start()
        missing = {record.id for record in past}
        network.wait_for(
            lambda _: missing <= read_journal(network.journals[VICTIM]).proven.keys(),
            "the new journal to contain all past reports",
        )
        network.wait_for_event("caught_up", node=VICTIM)
        repaired = {fact.values[3] for fact in filter_events(network.facts.all, "repaired", VICTIM)}
        assert not repaired & missing, "past reports arrived through repair instead of catch-up"
        kept = read_journal(network.journals[VICTIM]).proven
        signers = {tuple(member for member, _ in kept[id_].signatures) for id_ in missing}
        assert signers == {KEEPERS}
        network.end_faults()
        report(
            "journal lost, old database backup",
            f"{ROUNDS} rounds missed",
            network.finish(),
            transport,
        )
    finally:
        network.close()
