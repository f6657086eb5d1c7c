"""The island's transport keeps the contract of the real ones, or honest nodes would be banned."""

from __future__ import annotations

import asyncio
from contextlib import aclosing

import pytest

from faults.island_node import DatagramTransport
from gossip_price.ports import RequestError
from support.localnet.live_network import DEADLINE_S

PEERS = ("requester", "responder")


async def start(directory, peer, respond=None):
    transport = DatagramTransport(directory, PEERS.index(peer), PEERS)
    await transport.start(lambda *_: None, respond)
    return aclosing(transport)


async def test_empty_response_is_a_refusal(work_dir):
    async def refuse(_peer, _data):
        """Respond as an engine that has stopped."""
        return b""

    async with await start(work_dir, "responder", refuse), await start(work_dir, PEERS[0]) as one:
        with pytest.raises(RequestError, match="refused"):
            await one.request("responder", b"request", DEADLINE_S)


async def test_restarted_node_ignores_response_to_its_former_process(work_dir):
    received = asyncio.Queue()
    is_released = asyncio.Event()

    async def echo_late(_peer, data):
        received.put_nowait(data)
        await is_released.wait()
        return data

    async with await start(work_dir, "responder", echo_late):
        async with await start(work_dir, "requester") as former:
            lost = asyncio.create_task(former.request("responder", b"old", DEADLINE_S))
            await received.get()
            lost.cancel()
        async with await start(work_dir, "requester") as restarted:
            response = asyncio.create_task(restarted.request("responder", b"new", DEADLINE_S))
            await received.get()
            is_released.set()
            assert await response == b"new"
