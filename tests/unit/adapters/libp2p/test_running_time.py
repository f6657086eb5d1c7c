"""Timeouts that exclude time during which the process was suspended."""

from __future__ import annotations

import asyncio

import pytest

from gossip_price.adapters.libp2p.running_time import wait_running_time

HOUR_S = 3_600


async def test_suspension_does_not_count_towards_timeout(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """On resumption every timer is due, but the result has not been delivered yet."""
    loop = asyncio.get_running_loop()
    time_s = loop.time
    suspended_s = 0
    monkeypatch.setattr(loop, "time", lambda: time_s() + suspended_s)
    result: asyncio.Future[str] = loop.create_future()

    def suspend() -> None:
        nonlocal suspended_s
        suspended_s = HOUR_S
        loop.call_later(0.01, result.set_result, "queued")

    loop.call_later(0.01, suspend)
    assert await wait_running_time(result, 10) == "queued"


async def test_timeout_raises_and_cancels_the_future() -> None:
    silent: asyncio.Future[None] = asyncio.get_running_loop().create_future()
    with pytest.raises(TimeoutError):
        await wait_running_time(silent, 0.02, step_s=0.01)
    assert silent.cancelled()


async def test_propagates_exception_and_cancellation() -> None:
    loop = asyncio.get_running_loop()
    failed: asyncio.Future[None] = loop.create_future()
    failed.set_exception(ConnectionError("ended"))
    with pytest.raises(ConnectionError, match="ended"):
        await wait_running_time(failed, 10)
    left: asyncio.Future[None] = loop.create_future()
    waiting = asyncio.create_task(wait_running_time(left, 10))
    await asyncio.sleep(0)
    waiting.cancel()
    with pytest.raises(asyncio.CancelledError):
        await waiting
    assert left.cancelled()
