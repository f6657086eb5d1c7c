"""Short rounds share a write of the evidence, and neither requests nor memory depend on that."""

import asyncio
from types import SimpleNamespace

import pytest

from gossip_price.adapters.evidence import recorder
from gossip_price.core.events import DiagnosticKind
from support.api.recording_member import RecordingMember
from support.protocol.networks import PRICE, make_network

NETWORK = make_network(4, interval=1)
DELAY_S = 0.01


class RunningMember(RecordingMember):
    """A member whose recorder runs. `writes` receives the number of rounds in each write."""

    def __init__(self, directory, network=NETWORK):
        super().__init__(directory, network)
        self.writes = asyncio.Queue()
        loop = asyncio.get_running_loop()
        append = self.recorder.file.append

        def count(entries):
            append(entries)
            loop.call_soon_threadsafe(self.writes.put_nowait, len(entries))

        self.recorder.file.append = count
        self.task = asyncio.create_task(self.recorder.run())

    def observe(self, *indexes):
        for index in indexes:
            self.emit(DiagnosticKind.OBSERVED, index, prices=(PRICE,))

    async def wait_for_write(self):
        return await asyncio.wait_for(self.writes.get(), 30)

    async def require_no_write(self):
        await asyncio.sleep(10 * DELAY_S)
        assert self.writes.empty()


@pytest.fixture
async def member(tmp_path, monkeypatch, request):
    """A member that has written its first round, so that a batch has just begun."""
    monkeypatch.setattr(recorder, "WRITE_DELAY_S", DELAY_S)
    monkeypatch.setattr(recorder, "BATCH_S", getattr(request, "param", 3600))
    member = RunningMember(tmp_path)
    assert await member.wait_for_write() == 0
    member.observe(0)
    assert await member.wait_for_write() == 1
    yield member
    member.task.cancel()
    await asyncio.wait([member.task])


@pytest.mark.parametrize("member", [0.2], indirect=True)
async def test_batch_is_written_without_a_further_round(member):
    member.observe(1, 2)
    assert await member.wait_for_write() == 2


@pytest.mark.parametrize("interval", [15, 60, 600])
async def test_default_and_longer_rounds_wait_for_no_batch(tmp_path, monkeypatch, interval):
    monkeypatch.setattr(recorder, "WRITE_DELAY_S", DELAY_S)
    monkeypatch.setattr(recorder, "BATCH_S", 3600)
    member = RunningMember(tmp_path, make_network(4, interval=interval))
    assert await member.wait_for_write() == 0
    for index in (0, 0, 1):  # the second event is late
        member.observe(index)
        assert await member.wait_for_write() == 1
    member.task.cancel()
    await asyncio.wait([member.task])


async def test_shutdown_writes_the_batch(member):
    for index in (1, 2):
        member.observe(index)
        await member.require_no_write()
    member.task.cancel()
    await member.recorder.aclose()
    assert await member.wait_for_write() == 2


async def test_requests_for_a_pending_round_share_one_write(member):
    member.observe(1)
    assert (await member.recorder.read(NETWORK.round(0)))[0] == NETWORK.round(0)
    await member.require_no_write()
    found = await asyncio.gather(*(member.recorder.read(NETWORK.round(1)) for _ in range(5)))
    assert {round_ for round_, _ in found} == {NETWORK.round(1)}
    assert await member.wait_for_write() == 1
    await member.require_no_write()


@pytest.mark.parametrize(
    ("pairs", "rounds"), [(recorder.BATCH_PAIRS, 1), (1, recorder.FETCHED_MAX // 2)]
)
async def test_many_quotes_are_written_early(member, monkeypatch, pairs, rounds):
    monkeypatch.setattr(recorder, "trace", lambda _outcome, **_: {})
    outcome = SimpleNamespace(plan=SimpleNamespace(pairs=("ETH-USD",) * pairs))
    for index in range(1, rounds + 1):
        await member.require_no_write()
        member.recorder.take_quotes(NETWORK.document.hash, NETWORK.round(index), outcome)
    assert await member.wait_for_write() == rounds


async def test_catching_up_is_written_before_the_limit(member):
    count = recorder.PENDING_MAX - 1
    member.observe(*range(1, count + 1))
    assert await member.wait_for_write() == count
