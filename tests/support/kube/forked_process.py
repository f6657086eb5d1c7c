"""Runs Python code in a fork of a server process that has already imported the operator."""

from __future__ import annotations

import asyncio
import gc
import multiprocessing
import os
from pathlib import Path


class ForkedProcess:
    """A running program, with the part of `asyncio.subprocess.Process` that the tests use."""

    def __init__(self, program: str, environ: dict[str, str], log: Path) -> None:
        context = multiprocessing.get_context("forkserver")
        context.set_forkserver_preload(["gossip_price_operator.process.app"])
        log.touch()
        self._process = context.Process(target=_run, args=(program, environ, log), daemon=True)
        self._process.start()
        self.pid = self._process.pid

    @property
    def returncode(self) -> int | None:
        return self._process.exitcode

    def send_signal(self, number: int) -> None:
        os.kill(self.pid, number)

    def kill(self) -> None:
        self._process.kill()

    async def wait(self) -> int:
        while self.returncode is None:  # noqa: ASYNC110 - another process
            await asyncio.sleep(0.02)
        return self.returncode


def _run(program: str, environ: dict[str, str], log: Path) -> None:
    gc.freeze()  # a collection would copy every page that the fork shares with the server
    os.environ.clear()
    os.environ.update(environ)
    with log.open("ab") as out:
        os.dup2(out.fileno(), 1)
        os.dup2(out.fileno(), 2)
    exec(program, {"__name__": "__main__"})  # noqa: S102 - the test's own code
