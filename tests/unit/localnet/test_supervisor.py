"""The supervisor, with real small processes."""

from __future__ import annotations

import asyncio
import os
import random
import signal
import sys
from collections.abc import AsyncIterator, Callable
from pathlib import Path

import pytest

from gossip_price.localnet.supervisor import (
    Backoff,
    Child,
    ChildConfigurationError,
    ChildEvent,
    Exited,
    Line,
    Restarted,
    Supervisor,
    describe_exit,
)
from support.localnet.process_state import is_gone

DEADLINE_S = 20.0
NODE = Path(__file__).parents[3] / "node"


def get_pids(supervisor: Supervisor) -> dict[str, int]:
    return {child.name: process.pid for child, process in supervisor._processes.items()}


class EventLog:
    """Records the supervisor's events and lets a test wait for them."""

    def __init__(self) -> None:
        self.events: list[ChildEvent] = []
        self._changed = asyncio.Event()

    def write(self, event: ChildEvent) -> None:
        self.events.append(event)
        self._changed.set()

    async def wait(
        self, predicate: Callable[[ChildEvent], bool], count: int = 1
    ) -> list[ChildEvent]:
        async with asyncio.timeout(DEADLINE_S):
            while len(found := [one for one in self.events if predicate(one)]) < count:
                self._changed.clear()
                await self._changed.wait()
        return found

    async def wait_line(self, text: str, count: int = 1) -> None:
        await self.wait(lambda one: isinstance(one, Line) and one.text == text, count)


@pytest.fixture
def log() -> EventLog:
    return EventLog()


@pytest.fixture
async def supervisor(log: EventLog) -> AsyncIterator[Supervisor]:
    """A supervisor with a very short restart backoff."""
    rng = random.Random(1)  # noqa: S311  # seeded for reproducibility
    supervisor = Supervisor(log.write, rng=rng, backoff=Backoff(first_s=0.01, max_s=0.02))
    yield supervisor
    supervisor.kill()
    await supervisor.stop()


def child(
    name: str, program: str, *arguments: str, stage: int = 0, grace_s: float = DEADLINE_S
) -> Child:
    environment = {"PATH": os.environ["PATH"], "GREETING": "hello"}
    command = (sys.executable, "-u", "-c", program, *arguments)
    return Child(name, command, environment, stage, grace_s)


SLEEPER = "import signal; print('ready'); signal.pause()"
POLITE = """
import signal, sys
def leave(*_):
    print('leaving')
    sys.exit(0)
signal.signal(signal.SIGTERM, leave)
print('ready')
while True:
    signal.pause()
"""
STUBBORN = """
import signal
signal.signal(signal.SIGTERM, lambda *_: print('no'))
print('ready')
while True:
    signal.pause()
"""


async def wait_until(condition: Callable[[], bool]) -> None:
    async with asyncio.timeout(DEADLINE_S):
        while not condition():  # noqa: ASYNC110  # there is no event for a non-child's exit
            await asyncio.sleep(0.01)


async def test_forwards_stdout_and_stderr_line_by_line(
    supervisor: Supervisor, log: EventLog
) -> None:
    program = (
        "import os, sys, signal\n"
        "print('one'); print('two', file=sys.stderr); print(os.environ['GREETING'])\n"
        "sys.stdout.write('last, without an end'); sys.stdout.flush(); sys.exit(3)"
    )
    supervisor.start(child("talker", program))
    await log.wait_line("last, without an end")
    lines = [one.text for one in log.events if isinstance(one, Line)]
    assert lines[:4] == ["one", "two", "hello", "last, without an end"]


async def test_splits_oversized_line(supervisor: Supervisor, log: EventLog) -> None:
    program = "import signal; print('x' * 300_000, end='', flush=True); print(); signal.pause()"
    supervisor.start(child("babbler", program))

    def count() -> int:
        return sum(len(one.text) for one in log.events if isinstance(one, Line))

    await wait_until(lambda: count() == 300_000)
    assert len(log.events) > 1


async def test_restarts_killed_child_and_reports_it(supervisor: Supervisor, log: EventLog) -> None:
    supervisor.start(child("node-1", SLEEPER))
    await log.wait_line("ready")
    first = get_pids(supervisor)["node-1"]
    os.kill(first, signal.SIGKILL)
    await log.wait_line("ready", count=2)
    second = get_pids(supervisor)["node-1"]
    assert second != first
    exited, restarted = (one for one in log.events if not isinstance(one, Line))
    assert isinstance(exited, Exited)
    assert (exited.name, exited.how) == ("node-1", "killed by SIGKILL")
    assert restarted == Restarted("node-1", second)


async def test_does_not_restart_child_after_configuration_error(
    supervisor: Supervisor, log: EventLog
) -> None:
    supervisor.start(child("node-1", "import sys; print('GP_X: no'); sys.exit(2)"))
    async with asyncio.timeout(DEADLINE_S):
        error = await supervisor.wait_for_configuration_error()
    assert isinstance(error, ChildConfigurationError)
    assert str(error) == "node-1 rejected its configuration:\nGP_X: no"
    assert log.events == [Line("node-1", "GP_X: no")]
    assert get_pids(supervisor) == {}


async def test_error_names_missing_command(supervisor: Supervisor, log: EventLog) -> None:
    supervisor.start(Child("ghost", ("/nonexistent/program",), {}))
    await log.wait_line("/nonexistent/program: No such file or directory")


async def test_stop_terminates_children_in_stage_order(
    supervisor: Supervisor, log: EventLog
) -> None:
    supervisor.start(child("bootstrap", POLITE, stage=1))
    supervisor.start(child("node-1", POLITE))
    supervisor.start(child("node-2", POLITE))
    await log.wait_line("ready", count=3)
    pids = get_pids(supervisor).values()
    await supervisor.stop()
    assert all(map(is_gone, pids))
    leaving = [one.name for one in log.events if one == Line(one.name, "leaving")]
    assert sorted(leaving[:2]) == ["node-1", "node-2"]
    assert leaving[2:] == ["bootstrap"]
    assert not [one for one in log.events if isinstance(one, Exited)]


async def test_kills_child_after_grace_period(supervisor: Supervisor, log: EventLog) -> None:
    supervisor.start(child("stubborn", STUBBORN, grace_s=0.05))
    await log.wait_line("ready")
    pid = get_pids(supervisor)["stubborn"]
    await supervisor.stop()
    assert is_gone(pid)


async def test_stop_does_not_wait_for_pending_restart(log: EventLog) -> None:
    supervisor = Supervisor(log.write, backoff=Backoff(first_s=3600, max_s=3600))
    supervisor.start(child("crasher", "raise SystemExit(1)"))
    await log.wait(lambda one: isinstance(one, Exited))
    async with asyncio.timeout(DEADLINE_S):
        await supervisor.stop()


async def test_grandchildren_do_not_outlive_child(supervisor: Supervisor, log: EventLog) -> None:
    program = (
        "import subprocess, sys\n"
        "grandchild = subprocess.Popen([sys.executable, '-c', 'import signal; signal.pause()'])\n"
        "print(grandchild.pid)\n"
        "sys.exit(1)"
    )
    supervisor.start(child("parent", program))
    await log.wait(lambda one: isinstance(one, Exited))
    pid = int(next(one.text for one in log.events if isinstance(one, Line)))
    await wait_until(lambda: is_gone(pid))


async def test_children_run_in_their_own_session(supervisor: Supervisor, log: EventLog) -> None:
    supervisor.start(child("node-1", SLEEPER))
    await log.wait_line("ready")
    pid = get_pids(supervisor)["node-1"]
    assert os.getsid(pid) == pid != os.getsid(0)


@pytest.mark.parametrize("platform", sorted({sys.platform, "darwin"}))
async def test_children_die_when_supervisor_is_killed(tmp_path: Path, platform: str) -> None:
    tether = tmp_path / "tether.py"
    source = (NODE / "gossip_price" / "localnet" / "tether.py").read_text()
    tether.write_text(source.replace("sys.platform", repr(platform)))
    program = f"""
import asyncio, sys
sys.path.insert(0, {str(NODE)!r})
from gossip_price.localnet.supervisor import Child, Line, Supervisor, tether
tether.__file__ = {str(tether)!r}
async def main():
    def on_event(event):
        print(*(one.pid for one in supervisor._processes.values()), flush=True)
    supervisor = Supervisor(on_event)
    supervisor.start(Child("node-1", (sys.executable, "-u", "-c", {SLEEPER!r}), {{}}))
    await asyncio.Event().wait()
asyncio.run(main())
"""
    middle = await asyncio.create_subprocess_exec(
        sys.executable, "-c", program, stdout=asyncio.subprocess.PIPE
    )
    assert middle.stdout is not None
    pid = int(await middle.stdout.readline())
    assert not is_gone(pid)
    middle.kill()
    await middle.wait()
    await wait_until(lambda: is_gone(pid))


def test_backoff_doubles_with_jitter_up_to_a_limit() -> None:
    backoff = Backoff(first_s=1, max_s=8)
    rng = random.Random(7)  # noqa: S311  # seeded for reproducibility
    for exits, full in [(1, 1), (2, 2), (3, 4), (4, 8), (5, 8), (1000, 8)]:
        pauses = [backoff.compute_pause(exits, rng) for _ in range(50)]
        assert all(full / 2 <= pause <= full for pause in pauses)
        assert len(set(pauses)) > 1


@pytest.mark.parametrize(
    ("code", "expected"),
    [(0, "exit code 0"), (1, "exit code 1"), (-9, "killed by SIGKILL")],
)
def test_describes_exit_code_or_signal(code: int, expected: str) -> None:
    assert describe_exit(code) == expected


def test_child_repr_omits_environment() -> None:
    shown = repr(Child("node-1", ("true",), {"GP_DATABASEURL": "postgresql://u:secret@h/d"}))
    assert "secret" not in shown
