from __future__ import annotations

import tracemalloc

import msgspec
import pytest

from gossip_price.core import reports
from gossip_price.core.quorum import estimate_bytes
from gossip_price.proofs.types import SignedReport
from support.protocol.networks import START, make_network
from support.protocol.world import World


def test_stored_reports_are_evicted_when_over_the_memory_budget(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(reports, "RECENT_BYTES_MAX", 10_000)
    world = World(make_network(4))
    world.run_until(START + 300)
    for node in world.nodes:
        assert len(node.journal.stored) > 14
        # Three stored reports, plus those of the last minute that are still in progress.
        assert len(node.stepper.machine._reports) <= 3 + 5


@pytest.mark.parametrize(("members", "pairs"), [(4, 1), (4, 200), (100, 1), (100, 20)])
def test_memory_estimate_is_close_to_the_measured_size(members: int, pairs: int) -> None:
    network = make_network(members, pairs=tuple(f"P{number}-USD" for number in range(pairs)))
    raw = msgspec.msgpack.encode(network.signed(members=tuple(range(members))))
    tracemalloc.start()
    try:
        signed = msgspec.msgpack.decode(raw, type=SignedReport)
        taken, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert 0.6 < taken / estimate_bytes(signed) < 1.2
