"""A node charges a peer for CPU time, and not for the time in which its process did not run."""

from __future__ import annotations

import asyncio
import os
import signal
import sys
from collections.abc import AsyncIterator

import pytest

from interop.go_peer import DEADLINE_S
from interop.peers import Peers, make_labels
from support.p2p.p2p_network import peer_id

#: More than the burst of CPU time that a non-member may use.
SUSPENSION_S = 0.3


@pytest.fixture
async def output(transport: str) -> AsyncIterator[asyncio.StreamReader]:
    """The output of suspended_node.py, which runs for the duration of the test."""
    process = await asyncio.create_subprocess_exec(
        *(sys.executable, "-m", "interop.suspended_node", transport),
        stdout=asyncio.subprocess.PIPE,
        env=os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)},
    )

    async def keep_resuming() -> None:
        while True:
            await asyncio.sleep(SUSPENSION_S)
            process.send_signal(signal.SIGCONT)

    resuming = asyncio.create_task(keep_resuming())
    assert process.stdout is not None
    yield process.stdout
    resuming.cancel()
    process.kill()
    await process.communicate()


async def read_line(output: asyncio.StreamReader) -> str:
    async with asyncio.timeout(DEADLINE_S):
        return (await output.readline()).decode().strip()


async def test_a_throttled_node_keeps_an_honest_peer(
    peers: Peers, output: asyncio.StreamReader
) -> None:
    peer = await peers.start_go()
    await peer.run("connect", address=await read_line(output))
    await peer.wait_for(lambda record: record.counts["grafts"])  # Go publishes only to its mesh.

    for label in make_labels(8):
        await peer.publish([label])
        assert await read_line(output) == label
        await peer.run("ping", peer=peer_id(1))
        assert (await peer.read_record()).counts["disconnected"] == 0
