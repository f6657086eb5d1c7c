"""Limits on the time that requests take. Handlers advance a manual clock instead of working."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable

import httpx
import pytest
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response
from starlette.routing import Route

from gossip_price.api import make_app
from gossip_price.api.http import pacer, pacing
from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.network.epochs import EpochChain
from gossip_price.readmodel.agreement import AGREEING_MAX_MS, MARGIN_MS, Agreement
from support.api.api_node import connect
from support.protocol.networks import START, make_network

STEP_S = 0.01


class Site:
    """An app whose requests take `steps` steps each. `steps` counts them by client."""

    def __init__(self) -> None:
        self.now_s = 0.0
        self.cpu_s = 0.0
        #: The time and the CPU time of each step.
        self.step_s = self.step_cpu_s = STEP_S
        self.is_agreeing = False
        self.steps: Counter[str] = Counter()
        self.ended = 0
        paths = ("/api/v1/work", "/api/v1/status", "/api/v1/health", "/livez")
        self.app = make_app(
            [Route(path, self._work) for path in paths],
            pacer=pacer.Pacer(
                lambda: self.is_agreeing, lambda: self.now_s, cpu_s=lambda: self.cpu_s
            ),
        )

    async def _work(self, request: Request) -> Response:
        assert request.client is not None
        try:
            for _ in range(int(request.query_params["steps"])):
                self.now_s += self.step_s
                self.cpu_s += self.step_cpu_s
                self.steps[request.client.host] += 1
                await asyncio.sleep(0)
        finally:
            self.ended += 1
        return PlainTextResponse("done")

    def get(
        self, steps: int, host: str = "a", path: str = "/api/v1/work"
    ) -> asyncio.Task[httpx.Response]:
        return asyncio.create_task(connect(self.app, host).get(path, params={"steps": steps}))

    async def run_until(self, is_done: Callable[[], bool]) -> None:
        """Run the event loop, and advance the clock whenever no handler does."""
        while not is_done():
            before = self.now_s
            for _ in range(6):
                await asyncio.sleep(0)
            if self.now_s == before:
                self.now_s += STEP_S

    async def run_for(self, seconds: float) -> None:
        end_s = self.now_s + seconds
        await self.run_until(lambda: self.now_s >= end_s)


@pytest.fixture
def site(monkeypatch: pytest.MonkeyPatch) -> Site:
    monkeypatch.setattr(pacer, "_POLL_S", 0)
    monkeypatch.setattr(pacing, "_SLOT_POLL_S", 0)
    return Site()


async def cancel(*tasks: asyncio.Task[httpx.Response]) -> None:
    for task in tasks:
        task.cancel()
    await asyncio.wait(tasks)


@pytest.mark.parametrize(
    ("hosts", "share"), [("aaaa", pacer.CLIENT_SHARE), ("abcd", pacer.TOTAL_SHARE)]
)
async def test_requests_get_only_their_share_of_time(site: Site, hosts: str, share: float) -> None:
    readers = [site.get(10**6, host) for host in hosts]
    await site.run_for(3)  # Use up the bursts.
    site.steps.clear()
    await site.run_for(4)
    assert site.steps.total() * STEP_S == pytest.approx(4 * share, rel=0.1)
    assert max(site.steps.values()) - min(site.steps.values()) <= 2
    await cancel(*readers)
    assert site.ended == len(readers)


async def test_heavy_load_waits_for_the_round_but_monitoring_does_not(site: Site) -> None:
    reader = site.get(100)
    await site.run_for(0.2)
    site.is_agreeing = True
    await site.run_for(2 * STEP_S)
    before = site.steps["a"]
    monitors = [site.get(0, path=path) for path in ("/livez", "/api/v1/status", "/api/v1/health")]
    await site.run_for(0.5)
    assert site.steps["a"] == before
    assert [one.result().status_code for one in monitors] == [200, 200, 200]
    site.is_agreeing = False
    await site.run_until(reader.done)
    assert reader.result().text == "done"


@pytest.mark.parametrize("host", ["a", "b"])
@pytest.mark.parametrize(("cpu_s", "wait_s"), [(STEP_S, 0), (12, 22)], ids=["pause", "work"])
async def test_long_step_delays_later_requests_only_if_it_was_work(site, host, cpu_s, wait_s):
    site.step_s = 12
    site.step_cpu_s = cpu_s
    first = site.get(1, "a")
    await site.run_until(lambda: site.steps["a"] == 1)
    resumed_s = site.now_s
    await site.run_until(site.get(0, host).done)
    assert wait_s - 1 <= site.now_s - resumed_s <= 1.5 * wait_s + 0.5
    await site.run_until(first.done)


async def test_light_load_does_not_wait_for_the_round(site: Site) -> None:
    site.is_agreeing = True
    assert (await site.get(0)).status_code == 200


@pytest.mark.parametrize(
    ("hosts", "accepted"),
    [("a" * 10, pacing.CLIENT_EXPENSIVE_MAX), ("abcdef" * 3, pacing.EXPENSIVE_MAX)],
)
async def test_surplus_expensive_requests_get_429_while_cheap_ones_pass(
    site: Site, hosts: str, accepted: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pacing, "EXPENSIVE_WAIT_S", 0)
    readers = [site.get(10**6, host) for host in hosts]
    await site.run_until(lambda: site.steps.total() > 8 * len(hosts))
    cheap = site.get(1)
    await site.run_until(cheap.done)
    assert cheap.result().status_code == 200
    refused = [one.result() for one in readers if one.done()]
    assert len(refused) == len(hosts) - accepted
    assert {(one.status_code, one.headers["retry-after"]) for one in refused} == {(429, "2")}
    await cancel(*readers)
    again = site.get(10)
    await site.run_until(again.done)
    assert again.result().status_code == 200


async def test_surplus_expensive_requests_wait_for_their_turn(site: Site) -> None:
    readers = [site.get(10) for _ in range(3 * pacing.CLIENT_EXPENSIVE_MAX)]
    await site.run_until(lambda: all(one.done() for one in readers))
    assert {one.result().status_code for one in readers} == {200}


async def test_requests_in_progress_are_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pacing, "CLIENT_REQUESTS_MAX", 2)
    site = Site()
    responses = await asyncio.gather(*(site.get(1, host) for host in "aaab"))
    assert [one.status_code for one in responses] == [200, 200, 429, 200]


@pytest.mark.parametrize(("interval", "longest_ms"), [(15, AGREEING_MAX_MS), (1, 500)])
def test_round_is_being_agreed_until_it_is_proven_or_takes_too_long(
    interval: int, longest_ms: int
) -> None:
    chain = EpochChain([make_network(4, interval=interval).document])
    clock = [0]
    agreement = Agreement(lambda: chain, lambda: START * 1000 + clock[0])

    def check(*times_ms: int) -> list[int]:
        found = []
        for time_ms in times_ms:
            clock[0] = time_ms
            found.append(agreement.is_agreeing())
        return found

    assert check(-MARGIN_MS - 1, -MARGIN_MS, longest_ms - 1, longest_ms) == [0, 1, 1, 0]
    clock[0] = 80
    agreement.observe(Diagnostic(DiagnosticKind.PROVEN, round=START - interval))
    assert check(200, 80) == [1, 1]
    agreement.observe(Diagnostic(DiagnosticKind.PROVEN, round=START))
    assert check(80, 80 + MARGIN_MS, interval * 1000) == [1, 0, 1]
