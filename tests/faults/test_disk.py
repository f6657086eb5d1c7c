"""Fills the disk that holds a journal, and makes the journal unavailable."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from faults.fault_network import filter_events
from faults.fault_table import report
from faults.privileges import require_root
from faults.real_network import RealNetwork
from gossip_price.localnet.postgres import EmbeddedPostgres
from gossip_price.network.transports import TransportChoice

VICTIM = 1


@contextmanager
def small_disk(directory: Path) -> Iterator[Path]:
    """Mount a 1 MB tmpfs."""
    require_root("mount a tmpfs")
    directory.mkdir()
    subprocess.run(
        ["mount", "-t", "tmpfs", "-o", "size=1m", "gossip-price-fault", directory], check=True
    )
    try:
        yield directory
    finally:
        subprocess.run(["umount", "--lazy", directory], check=True)


def fill(path: Path) -> None:
    """Write to the file until the disk is full."""
    with path.open("wb", buffering=0) as file:
        try:
            while True:
                file.write(bytes(4096))
        except OSError:
            return


@pytest.mark.long
def test_node_signs_on_a_full_disk_but_not_without_its_journal(
    work_dir: Path, postgres: EmbeddedPostgres, template: str, transport: TransportChoice
) -> None:
    """The other three members keep a quorum. A second cycle confirms a complete recovery."""
    with small_disk(work_dir / "disk") as disk:
        (directory := disk / "node").mkdir()
        network = RealNetwork(
            work_dir, postgres, template, transport, journals={VICTIM: directory / "journal.sqlite"}
        )
        try:
            network.start()
            with network.disturbed("disk", VICTIM):
                network.wait_until_signing(VICTIM)
                fill(disk / "ballast")
                network.wait_for_event("stored", 3, after=network.mark())
                network.wait_until_signing(VICTIM, network.mark())
                (disk / "ballast").unlink()
                for _ in range(2):
                    before = network.mark()
                    directory.rename(disk / "moved")
                    network.wait_for_event("journal_failed", node=VICTIM, after=before)
                    full = network.mark()
                    network.wait_for_event("stored", 2, after=full)
                    votes = {
                        fact.values[0] for fact in network.facts.all[:full] if fact.kind == "voted"
                    }
                    signed = [
                        fact
                        for fact in network.facts.all[full:]
                        if fact.node == VICTIM and fact.kind == "signed" and fact.values[0] in votes
                    ]
                    assert not signed, "the node signed a vote that its journal could not persist"
                    assert not filter_events(network.facts.all[full:], "signed", VICTIM)
                    (disk / "moved").rename(directory)
                    freed = network.mark()
                    network.wait_for_event("journal_recovered", node=VICTIM, after=full)
                    network.wait_until_signing(VICTIM, freed)
            network.end_faults()
            report("journal disk full, then unavailable", "1 + 2", network.finish(), transport)
        finally:
            network.close()
