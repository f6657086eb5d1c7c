"""The per-peer CPU limit of a node whose own process is throttled."""

from __future__ import annotations

import asyncio
import os
import signal
import sys
from pathlib import Path

import psutil
import pytest

from gossip_price.adapters.libp2p.limits import NON_MEMBER_CPU_BURST_S
from support.p2p.p2p_network import peer_id, run_node, until
from support.p2p.p2p_plugin import BOTH

TESTS = Path(__file__).parents[1]


@pytest.mark.slow
@pytest.mark.parametrize("stack", BOTH)
async def test_peer_is_charged_for_computation_but_not_for_time_spent_stopped(stack: str) -> None:
    async with run_node(1) as sender, asyncio.timeout(60):
        process = await asyncio.create_subprocess_exec(
            sys.executable,
            str(TESTS / "support/p2p/p2p_throttled.py"),
            sender.address,
            stack,
            env={**os.environ, "PYTHONPATH": f"{TESTS}{os.pathsep}{TESTS.parent / 'node'}"},
            stdout=asyncio.subprocess.PIPE,
        )
        assert process.stdout is not None
        try:
            await until(lambda: peer_id(2) in sender.transport.get_peers(), 45)
            for _ in range(2):
                await sender.transport.publish(b"stop")
                await until(lambda: psutil.Process(process.pid).status() == psutil.STATUS_STOPPED)
                await asyncio.sleep(NON_MEMBER_CPU_BURST_S)
                process.send_signal(signal.SIGCONT)
                assert await process.stdout.readline() == b"within\n"
            for expected in (b"within\n", b"over\n"):
                await sender.transport.publish(b"compute")
                assert await process.stdout.readline() == expected
            assert peer_id(2) in sender.transport.get_peers()
        finally:
            process.kill()
            await process.wait()
