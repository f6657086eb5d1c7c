"""Runs anvil with a funded wallet, and the `push` command."""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, closing, contextmanager
from pathlib import Path

from chain.client import Anvil
from gossip_price.crypto import get_address
from support.localnet.live_network import make_environment

KEY = (7).to_bytes(32)


def find_program(name: str) -> Path:
    programs = list(Path(__file__).parent.glob(f"node_modules/@foundry-rs/{name}-*/bin/{name}"))
    assert programs, f"{name} is not installed; run `make test-chain`"
    return programs[0]


@contextmanager
def start_anvil(*options: str) -> Iterator[Anvil]:
    command = [find_program("anvil"), "--host", "127.0.0.1", "--port", "0", *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            address = next(line for line in process.stdout if "Listening on" in line).split()[-1]
            anvil = Anvil(f"http://{address}")
            with closing(anvil.http):
                anvil.request("anvil_setLoggingEnabled", False)  # nothing reads the pipe any more
                anvil.request("anvil_setBalance", f"0x{get_address(KEY).hex()}", hex(10**20))
                yield anvil
        finally:
            process.terminate()


class Command:
    """A running pusher's log."""

    def __init__(self, output: asyncio.StreamReader) -> None:
        self._output = output
        self.events = []

    async def wait_for(self, name: str) -> dict:
        async for line in self._output:
            self.events.append(event := json.loads(line))
            if event["event"] == name:
                return event
        raise AssertionError(f"the pusher exited: {self.events}")


@asynccontextmanager
async def start_pusher(*options: str, timeout_s: int = 90) -> AsyncIterator[Command]:
    command = (sys.executable, "-m", "gossip_price", "push", "--log-format", "json", *options)
    process = await asyncio.create_subprocess_exec(
        *command, stdout=subprocess.PIPE, env=make_environment()
    )
    pusher = Command(process.stdout)
    try:
        async with asyncio.timeout(timeout_s):
            yield pusher
    finally:
        print(*pusher.events, sep="\n")
        process.terminate()
        try:
            await asyncio.wait_for(process.communicate(), 30)
        finally:
            if process.returncode is None:
                process.kill()
    assert process.returncode == 0
